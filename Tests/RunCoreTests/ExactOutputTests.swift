// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests that expressions see only what a command printed, and how they compare it.
@Suite struct ExactOutputTests {
    private static let head = "define: { out: \"steps.read.results[0].stdout\" }"

    /// Runs a read with this report, and then the steps.
    private static func run(_ steps: String, after report: CommandReport, outputs: String = "") throws -> Transcript {
        let read = "  - { id: read, run: { local: true, command: [cat], effect: reads }\(outputs) }\n"
        var run = try Transcript(runbook(read + steps, head: Self.head))
        try run.start()
        let act = try run.begin()
        try run.send(.ended(act.effect, report, at: run.now))
        return run
    }

    private static func printed(_ text: String) -> CommandReport {
        CommandReport(.exited(status: 0), standardOutput: text)
    }

    @Test(arguments: [0, 1])
    func `a host that was not reached has no output`(index: Int) throws {
        let steps = """
              - { id: locks, run: { targets: brokers, command: [ls], effect: reads, batch: { size: 1 } }, if_failed: continue }
              - ensure: steps.locks.results[\(index)].stdout == ''
            """
        var run = try Transcript(runbook(steps))
        try run.start()
        try run.execute(.notSent(reason: "no route"))
        #expect(run.finish?.outcome == .escalated)
        #expect(run.finish?.reason.contains("the stdout of 'locks' is missing, because the step was not sent") == true)
    }

    @Test func `text that is not UTF-8 is shown, but not passed on`() throws {
        let send = "  - run: { local: true, command: [rm], stdin: '${{ out }}', effect: changes }"
        var report = Self.printed("Pr\u{FFFD}fung")
        #expect(try Self.run(send, after: report).acts.last?.setting.input?.value == "Pr\u{FFFD}fung")
        report.nonUTF8 = ["stdout"]
        let refused = try Self.run(send, after: report)
        #expect(refused.acts.count == 1 && refused.finish?.reason.contains("is not UTF-8 text") == true)
        let shown = try Self.run("  - finish: { outcome: succeeded, message: '${{ out }}' }", after: report)
        #expect(shown.finish?.reason == "Pr\u{FFFD}fung (incomplete output)")
        let event = RunEvent.ended("e", report, at: shown.now)
        #expect(try RunEvent(event.record) == event)
    }

    @Test(arguments: [
        ("out.contains('db')", false), ("steps.read.outputs.login != ''", false),
        ("steps.read.outputs.host == 'db'", true),
    ])
    func `of masked output, only the other values are known`(condition: String, isKnown: Bool) throws {
        var report = Self.printed("host=db\nlogin=abc\n")
        report.replaceOutput(masked: "host=db\nlogin=***\n", errors: "")
        let outputs = ", outputs: { host: { type: string }, login: { type: string } }"
        let run = try Self.run("  - ensure: \(condition)", after: report, outputs: outputs)
        #expect(run.finish?.outcome == (isKnown ? RunOutcome.succeeded : .escalated))
        #expect(run.finish?.reason.contains("had a secret, which was masked") == !isKnown)
        let event = RunEvent.ended("e", report, at: run.now)
        #expect(try RunEvent(event.record) == event)
    }

    @Test(arguments: [("state == 'up'", RunOutcome.succeeded), ("key != ''", .escalated)])
    func `of a masked body, only the other JSON values are known`(test: String, outcome: RunOutcome) throws {
        let steps = """
              - { id: look, probe: { targets: "[brokers[0]]", http: { port: broker, path: /state } } }
              - ensure: steps.look.results[0].json.\(test)
            """
        var run = try Transcript(runbook(steps))
        try run.start()
        let body = Fact.string(#"{"state": "up", "key": "<secret>"}"#)
        try run.probed(["b1": ["body": body, OutputText.maskedFact: .strings(["body"])]])
        #expect(run.finish?.outcome == outcome)
    }

    @Test(arguments: [
        ("size(moves)", "150"), ("'t-0' in moves", "true"), ("'t-120' in moves", "(incomplete output)"),
        ("moves.slice(0, [100, size(moves)].min())[99]", "t-99"), ("moves.join(' ')", "t-99 and 50 more"),
    ])
    func `a cut list has its size, and unknown entries`(expression: String, shown: String) throws {
        let steps = """
              - { id: look, probe: { targets: "[brokers[0]]", kafka: { ask: [replication] } } }
              - set: { moves: "steps.look.results[0].moves" }
              - finish: { outcome: succeeded, message: "${{ \(expression) }}" }
            """
        var run = try Transcript(runbook(steps))
        try run.start()
        var facts: [String: Fact] = [:]
        facts.setList("moves", to: (0..<150).map { "t-\($0)" })
        try run.probed(["b1": facts])
        #expect(run.finish?.reason.contains(shown) == true, "\(run.finish?.reason ?? "")")
    }

    @Test func `a probe's text that is not UTF-8 is unknown`() throws {
        let steps = """
              - { id: look, probe: { targets: "[brokers[0]]", ssh: { command: [ls] } } }
              - ensure: steps.look.results[0].stdout != ''
            """
        var run = try Transcript(runbook(steps))
        try run.start()
        try run.probed(["b1": ["stdout": .string("\u{FFFD}"), OutputText.nonUTF8Fact: .strings(["stdout"])]])
        #expect(run.finish?.reason.contains("the probe's stdout from b1 is not UTF-8 text") == true)
    }

    @Test(
        arguments: [
            "out == 'primary'", "!('primary' != out)", #"out == 'primary\n'"#, #"out != 'primary\n\n'"#,
            "out in ['primary']", "'primary' in steps.read.results.map(r, r.stdout)", "out <= 'primary'",
            "steps.read.results.map(r, r.stdout).all(s, s == 'primary')", "out.upperAscii() == 'PRIMARY'",
            "out.endsWith('mary')", "out.matches('^primary$')", "copy == 'primary'", #"out != '' && 'a\n' != 'a'"#,
        ],
        ["primary", "primary\n", "primary\r\n"]
    )
    func `a comparison ignores one last newline`(condition: String, output: String) throws {
        let waiver = "  # selfheal: allow RB0482 because texts are compared\n"
        let steps = "  - set: { kept: out }\n  - set: { copy: kept }\n\(waiver)  - ensure: >-\n      \(condition)"
        #expect(try Self.run(steps, after: Self.printed(output)).finish?.outcome == .succeeded)
    }

    @Test(arguments: [("a\n", true), ("a", false)])
    func `a condition can still ask for the newline`(output: String, hasNewline: Bool) throws {
        let run = try Self.run(#"  - ensure: out.endsWith('\n')"#, after: Self.printed(output))
        #expect((run.finish?.outcome == .succeeded) == hasNewline)
    }

    @Test(arguments: ["9007199254740993", "10276657743932975437", "-340282366920938463463374607431768211455"])
    func `a large integer keeps its digits`(digits: String) throws {
        let words = "'${{ fromJSON(out).id }}', '${{ steps.read.outputs.id }}'"
        let run = try Self.run(
            "  - run: { local: true, command: [remove, \(words)], effect: changes }",
            after: Self.printed(#"{"id": \#(digits)}"#),
            outputs: ", outputs: { id: { type: string } }"
        )
        #expect(run.acts.last?.command == .arguments(["remove", digits, digits]))
    }

    @Test(arguments: [("int", "10276657743932975437"), ("number", "9007199254740993")])
    func `an output is unknown if its type would lose digits`(type: String, digits: String) throws {
        let run = try Self.run(
            "  - run: { local: true, command: [remove, '${{ steps.read.outputs.id }}'], effect: changes }",
            after: Self.printed("id=\(digits)"),
            outputs: ", outputs: { id: { type: \(type) } }"
        )
        #expect(run.acts.count == 1 && run.finish?.reason.contains("too many digits for '\(type)'") == true)
    }
}
