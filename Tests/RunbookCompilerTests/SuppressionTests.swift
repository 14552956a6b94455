// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import TestSupport
import Testing

/// Tests comments that suppress a warning.
@Suite struct SuppressionTests {
    private static func stop(_ before: String, _ behind: String) -> String {
        runbook(
            "  - id: halt\n    run: { targets: brokers, service: kafka, do: stop }\n\(before)    timeout: 1m\(behind)"
        )
    }

    @Test func `a warning is suppressed on its line or the line above, with a reason`() throws {
        _ = try plan(of: Self.stop("", "  # selfheal: allow RB0440 because nothing is on them"))
        _ = try plan(of: Self.stop("    # selfheal: allow RB0440 because nothing is on them\n    # and so on\n\n", ""))
        _ = try plan(
            of: runbook(
                """
                  - id: halt
                    # selfheal: allow RB0410, RB0412 because this is the lab
                    run: { targets: brokers, service: kafka, do: stop, batch: { size: 2, max_failures: 1 } }
                    timeout: 6m
                """
            )
        )
    }

    @Test(arguments: ["allow RB0440", "allow RB0440 because", "allow because of it", "deny RB0440 because"])
    func `a suppression without a code or a reason has no effect, and is reported`(words: String) {
        let source = MarkedSource(Self.stop("    ❶# selfheal: \(words)❶\n", ""))
        let found = compile(source).diagnostics
        #expect(found.map(\.code.number) == [458, 440], "\(found)")
        #expect(found.first?.span == source["❶"])
    }

    @Test(arguments: ["440", "RB0498", "RB0201", "rules"])
    func `a suppression of an unknown code or an error is reported at the code`(word: String) {
        let source = MarkedSource(Self.stop("    # selfheal: allow ❶\(word)❶ because of it\n", ""))
        let found = compile(source).diagnostics
        #expect(found.map(\.code.number) == [458, 440], "\(found)")
        #expect(found.first?.span == source["❶"])
        // An unassigned code is probably a typo, but the code of an error is not.
        #expect((found.first?.typo != nil) == (word == "RB0498"), "\(found)")
    }

    @Test func `an unused suppression is reported`() {
        let wrong = "    # selfheal: allow ❶RB0403❶ because of it\n"
        let source = MarkedSource(Self.stop(wrong, ""))
        let found = compile(source).diagnostics
        #expect(found.map(\.code.number) == [459, 440], "\(found)")
        #expect(found.first?.span == source["❶"])
    }

    @Test func `a string is not a comment, and a script's comment covers only its own lines`() {
        let stop = "    run: { targets: ensemble, service: zookeeper, do: stop }\n"
        let title = "    title: \"see # selfheal: allow RB0416 because x\""
        expectProblems([416], in: runbook("  - id: ❶halt❶\n\(stop)\(title)"))
        expectProblems(
            [416],
            in: runbook(
                "  - { id: ❶halt❶, title: \"# selfheal: allow RB0416 because x\", \(stop.dropFirst(4).dropLast()) }"
            )
        )
        let script = """
              - id: write
                run:
                  local: true
                  effect: reads
                  script: |
                    cat <<END
                    # selfheal: allow ❶RB0416❶ because of the text
              - id: ❷halt❷

            """
        expectProblems([459, 416], in: runbook(script + stop))
    }

    @Test(arguments: [402, 423, 445, 449, 471, 499])
    func `a waiver of a warning that is not given is reported as unused`(code: Int) {
        let found = compile(MarkedSource(Self.stop("", "  # selfheal: allow RB0\(code) because of it"))).diagnostics
        #expect(found.map(\.code.number).sorted() == [440, 459], "\(found)")
    }

    @Test func `an error cannot be suppressed`() {
        let text = "  - id: act\n    pause: 5s\n    # selfheal: allow ❶RB0201❶ because of it\n    next: ❷nowhere❷"
        expectProblems([458, 201], in: runbook(text))
    }

    @Test(arguments: [401, 410, 411, 412, 413, 415, 416])
    func `a waiver that only verify may need is not reported as unused`(code: Int) {
        let found = compile(MarkedSource(Self.stop("", "  # selfheal: allow RB0\(code) because of it"))).diagnostics
        #expect(found.map(\.code.number) == [440], "\(found)")
    }
}
