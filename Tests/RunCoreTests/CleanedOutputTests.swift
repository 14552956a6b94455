// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests that messages show a program's text cleaned, and that decisions are made on the text as it was printed.
@Suite struct CleanedOutputTests {
    private static let out = "steps.read.results[0].stdout"
    private static let red = "\u{1B}[31mfailed\u{1B}[0m"

    /// Returns the reason of a run whose first step prints a text.
    private static func reason(
        _ steps: String,
        printing text: String,
        outputs: String = "",
        note: String = "none"
    ) throws -> String {
        let read = "  - { id: read, run: { local: true, command: [cat], effect: reads }\(outputs) }\n"
        let source = runbook(read + steps, head: "parameters: { note: { type: string } }")
        var run = try Transcript(source, parameters: ["note": .string(note)])
        try run.start()
        let act = try run.begin()
        let report = CommandReport(.exited(status: 0), standardOutput: text).bounded(to: act.outputLimit)
        try run.send(.ended(act.effect, report, at: run.now))
        return try #require(run.finish).reason
    }

    private static func finish(_ message: String) -> String {
        "  - finish: { outcome: succeeded, message: \"\(message)\" }"
    }

    @Test(arguments: ["ensure", "run: { local: true, command: [act], effect: changes }\n    require"])
    func `a false condition shows its value without colours`(verb: String) throws {
        let reason = try Self.reason("  - \(verb): \(Self.out).contains('active')", printing: Self.red + "\n")
        #expect(reason.contains(#"stdout = "failed\n""#), "\(reason)")
    }

    @Test func `a comparison that fails on colours says so`() throws {
        let reason = try Self.reason("  - ensure: \(Self.out) == 'failed'", printing: Self.red)
        #expect(reason.contains("stdout = failed (printed with control characters), expected failed"), "\(reason)")
    }

    @Test func `a condition shows the control characters of a parameter`() throws {
        let reason = try Self.reason("  - ensure: \(Self.out) == parameters.note", printing: "b", note: "a\rb")
        #expect(reason.contains(#"stdout = b, expected "a\rb""#), "\(reason)")
    }

    @Test func `a declared output with colours is unknown, and the reason explains it`() throws {
        let reason = try Self.reason(
            Self.finish("${{ steps.read.outputs.v }}"),
            printing: "v=\(Self.red)\n",
            outputs: ", outputs: { v: { type: enum, values: [active, failed] } }"
        )
        #expect(reason.hasPrefix("(unknown"))
        #expect(reason.contains("is 'failed' (printed with control characters), not "), "\(reason)")
    }

    @Test func `a failed conversion quotes its text without colours`() throws {
        let reason = try Self.reason("  - ensure: int(\(Self.out)) > 0", printing: "\u{1B}[32m5\u{1B}[0m")
        #expect(reason.contains("'5' (printed with control characters) cannot be read as"), "\(reason)")
    }

    @Test func `a progress bar beyond the limit is its last state in a message, and unknown in a condition`() throws {
        let bar = (1...20_000).map { "\rdownloading \($0) of 20000" }.joined()
        let reason = try Self.reason(Self.finish("${{ \(Self.out) }}"), printing: bar)
        #expect(reason == "[…]\ndownloading 20000 of 20000 (incomplete output)")
        #expect(try Self.reason("  - ensure: \(Self.out) != ''", printing: bar).contains("was cut at the output limit"))
    }

    @Test func `a probe's cut output does not end in an old state`() {
        var facts: [String: Fact] = ["stdout": .string("go\n1 of 9\r2 of")]
        #expect(OutputText.kept("stdout", in: facts) == "go\n1 of 9\r2 of")
        facts[OutputLimit.cutFact] = .strings(["stdout"])
        #expect(OutputText.kept("stdout", in: facts) == "go")
    }

    @Test func `a progress bar erases no other element of a list`() throws {
        let reason = try Self.reason(Self.finish("${{ ['a', \(Self.out)] }}"), printing: "1%\r9%")
        #expect(reason == "[a, 9%]")
    }

    @Test(arguments: ["${{ \(Self.out) }}", "${{ said }}"])
    func `a parameter with a carriage return does not keep output from being cleaned`(output: String) throws {
        let steps = "  - set: { said: \"\(Self.out)\" }\n" + Self.finish("${{ parameters.note }} got \(output)")
        #expect(try Self.reason(steps, printing: "1%\r\(Self.red)", note: "x\r") == "x\r got failed")
    }

    @Test(arguments: [
        ("parameters.note.upperAscii()", "", "A\rB"), ("parameters.note + \(Self.out)", Self.red, "a\rbfailed"),
        (Self.out, "a\rb \(Self.red)", "a\rb failed"),
    ])
    func `a parameter cannot hide a part of itself`(expression: String, printed: String, shown: String) throws {
        #expect(try Self.reason(Self.finish("${{ \(expression) }}"), printing: printed, note: "a\rb") == shown)
    }
}
