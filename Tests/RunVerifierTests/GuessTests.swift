// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVerifier
import RunVocabulary
import Testing

/// Conditions over data that the model lacks are tried as true, false and unknown, consistently along a path.
@Suite struct GuessTests {
    private static let approved = Property.dataLossIsApproved.text
    private static let read = "id: read, run: { local: true, command: [state], effect: reads }"
    private static let fetch = "id: get, request: { method: GET, url: 'http://db.example.com/', effect: reads }"
    private static let ask = "id: ask, approve: { message: m, from: [role:sre], timeout: 1m, on_timeout: refused }"
    private static let promote = "id: promote, run: { targets: db, command: [promote], effect: promotes }"
    private static let output = "steps.read.results[0].stdout"
    private static let json = "steps.get.result.json"

    private static func runbook(_ steps: [String], head: String = "") -> String {
        """
        runbook: sample
        targets: { db: { role: db } }
        report_to: [oncall]
        \(head)
        steps:
        \(steps.map { "  - { \($0) }" }.joined(separator: "\n"))
        """
    }

    private static func verify(
        _ steps: [String],
        head: String = "",
        nodes: Int = 1
    ) throws -> (VerificationReport, String) {
        let plan = try Prover.plan(self.runbook(steps, head: head))
        let report = try Prover(nodes: ["db": nodes]).report(on: plan)
        return (report, report.text(of: plan, took: .seconds(1)))
    }

    @Test(arguments: [
        "\(json).status == 'green'", "\(json).nodes.exists(n, n.name == db[0].name)", "\(json).ready",
        "size(\(json).shards) > 2", "has(\(json).leader)", "\(output).matches('^sl[a]ve$')",
        "int(\(output).split('\\\\t')[0]) * 2 > 9", "db[0].labels['tier'] == 'gold'", "db[0].rack != 'a'",
        "steps.read.results[0].stderr.contains('lock')", "run.requested_by == 'ada'", "run.now.getHours() < 18",
    ])
    func `a condition has both results, and the same one each time`(condition: String) throws {
        let (ask, promote) = ("\(Self.ask), when: \"\(condition)\"", "\(Self.promote), when: \"\(condition)\"")
        let (safe, text) = try Self.verify([Self.read, Self.fetch, ask, promote])
        #expect(safe.isProved && safe.warnings.isEmpty && safe.untried.isEmpty, "\(text)")

        let (unsafe, shown) = try Self.verify([
            Self.read, Self.fetch, ask, "\(Self.promote), when: \"!(\(condition))\"",
        ])
        #expect(unsafe.violated == [Self.approved] || unsafe.warnings.map(\.kind) == [.guess], "\(shown)")
        #expect(unsafe.areTracesReal, "\(shown)")
    }

    @Test(arguments: [
        ("\(json).lag > 10", "\(json).lag >= 100"), ("\(json).role != 'a'", "\(json).role == 'b'"),
        ("\(json).role in ['a', 'b']", "'b' == \(json)['role']"), ("size(\(json).all) != 0", "\(json).all.size() >= 1"),
        ("\(json).a < \(json).b", "\(json).b > \(json).a"), ("!\(json).ok", "\(json).ok == false"),
    ])
    func `a condition follows from a stronger one about the same value`(weaker: String, stronger: String) throws {
        let (report, text) = try Self.verify([
            Self.fetch, "\(Self.ask), when: \"\(weaker)\"", "\(Self.promote), when: \"\(stronger)\"",
        ])
        #expect(report.isProved && report.warnings.isEmpty, "\(text)")
    }

    @Test func `a condition can be unknown, and the counterexample says that it is a guess`() throws {
        let choose =
            "id: which, choose: [{ when: \"\(Self.json).ok\", next: ask }, { otherwise: ask }, { if_unknown: promote }]"
        let (report, text) = try Self.verify([Self.fetch, choose, Self.ask, Self.promote])
        #expect(report.violated == [Self.approved], "\(text)")

        let (guessed, shown) = try Self.verify([
            Self.fetch, "\(Self.promote), when: \"\(Self.json).role == 'replica'\"",
        ])
        #expect(guessed.trace(of: Self.approved)?.guesses == ["steps.get.json.role == 'replica' is true"])
        #expect(!guessed.isProved && shown.contains("rests on a guess"), "\(shown)")
    }

    @Test func `a counterexample that needs a guess is a warning if the runbook is proved without guesses`() throws {
        let (report, text) = try Self.verify([
            Self.read, "\(Self.ask), when: \"\(Self.output).contains('a')\"",
            "\(Self.promote), when: \"\(Self.output).startsWith('a')\"",
        ])
        #expect(report.isProved && report.warnings.map(\.kind) == [.guess], "\(text)")
        #expect(!text.contains("✓ \(Self.approved)") && text.contains("! \(Self.approved)"), "\(text)")
    }

    @Test func `a counterexample without a guess is preferred`() throws {
        let (report, text) = try Self.verify([Self.read, "\(Self.promote), when: \"\(Self.output) == 'go'\""])
        #expect(report.trace(of: Self.approved)?.guesses == [] && text.contains("prints 'go'"), "\(text)")
    }

    @Test func `a new result of the same step gets new guesses`() throws {
        let wait =
            "id: up, wait: { http: { url: 'http://db.example.com/' }, until: result.json.ok, every: 1s }, timeout: 1m"
        let boot = "id: boot, probe: { targets: db, ssh: { command: [cat, boot_id] } }"
        let reboot =
            "id: reboot, run: { targets: db, command: [reboot], effect: restarts }, verify: { ssh: { command: "
            + "[cat, boot_id] }, expect: 'result.stdout != steps.boot.results[0].stdout' }"
        let (report, text) = try Self.verify(
            [boot, reboot, wait],
            head: "properties: [{ possible: { ends: succeeded } }]"
        )
        #expect(report.isProved, "\(text)")
    }

    @Test(arguments: [
        "id: promote, run: { targets: \"db.filter(n, n.name == \(json).leader)\", command: [p], effect: promotes }",
        "id: promote, run: { targets: 'db.sortBy(n, \(json).lag[n.name]).slice(0, 1)', command: [p], effect: promotes }",
        "id: each, for_each: { as: x, in: \(json).ids }, steps: [{ id: promote, run: { local: true, "
            + "command: [p, '${{ x }}'], effect: promotes } }]",
        "id: promote, request: { method: POST, url: '${{ \(json).next }}/promote', effect: promotes }",
    ])
    func `targets, loops and commands can come from missing data`(step: String) throws {
        #expect(try Self.verify([Self.fetch, step], head: "deadline: 1h", nodes: 2).0.violated == [Self.approved])
        let (report, text) = try Self.verify([Self.fetch, Self.ask, step], head: "deadline: 1h", nodes: 2)
        #expect(report.isProved, "\(text)")
    }

    @Test(arguments: [
        ("force: { type: bool, default: false }", "parameters.force", "force=true"),
        ("mode: { type: enum, values: [safe, fast], default: safe }", "parameters.mode == 'fast'", "mode=fast"),
        ("topic: { type: string, default: '' }", "parameters.topic != ''", "topic=example"),
        (
            "to: { type: string, default: '' }", "parameters.to.matches('^v[0-9]+([.][0-9]{2})+(-rc|-beta)?$')",
            "to=v1.11"
        ),
    ])
    func `a step that a default rules out is verified with another value`(
        parameter: String,
        when: String,
        value: String
    )
        throws
    {
        let (head, promote) = ("parameters: { \(parameter) }", "\(Self.promote), when: \"\(when)\"")
        #expect(try Self.verify([promote], head: head).0.trace(of: Self.approved)?.otherValue == value)
        let (report, text) = try Self.verify([Self.ask, promote], head: head)
        #expect(report.isProved && report.otherValues == [value], "\(text)")
    }

    @Test func `an optional step that 'before' names is a warning, but an optional approval is not`() throws {
        let head =
            "parameters: { fast: { type: bool, default: false } }\nproperties: [{ before: { first: %, then: fix } }]"
        let fix = "id: fix, run: { targets: db, command: [fix], effect: changes }"
        let (optional, text) = try Self.verify(
            ["\(Self.read), when: '!parameters.fast'", fix],
            head: head.replacing("%", with: "read")
        )
        #expect(optional.isProved && optional.warnings.map(\.kind) == [.otherValue], "\(text)")
        let gate = try Self.verify(
            ["\(Self.ask), when: '!parameters.fast'", fix],
            head: head.replacing("%", with: "ask")
        ).0
        #expect(gate.violated == ["'ask' before 'fix'"])
    }
}
