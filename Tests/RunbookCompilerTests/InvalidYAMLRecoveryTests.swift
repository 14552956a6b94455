// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookSource
import Testing

/// Tests the further diagnostics for a text that is not valid YAML.
@Suite struct InvalidYAMLRecoveryTests {
    private func codes(_ text: String) -> [Int] {
        CheckedRunbook(path: "broken.yaml", text: text).diagnostics.map { Int($0.code.number) }
    }

    private static let runbook = """
        runbook: mend
        titel: Mend it
        steps:
          - id: look
            pause: 5s
          - id: rest
            pause: 10
          - id: done
            finish: { outcome: succeeded }

        """

    @Test func `other steps and sections are still checked`() {
        #expect(self.codes(Self.runbook) == [102, 105])
        #expect(self.codes(Self.runbook.replacing("    pause: 5s", with: "\tpause: 5s")) == [102, 21, 105])
        #expect(self.codes(Self.runbook.replacing("succeeded }", with: "succeeded")) == [102, 105, 23])
    }

    @Test func `steps lost to a syntax error are not reported as missing`() {
        let text = Self.runbook.replacing("titel", with: "title").replacing(
            "pause: 10",
            with: "pause: 10s\n    next: look"
        )
        #expect(self.codes(text.replacing("    pause: 5s", with: "\tpause: 5s")) == [21])
    }

    @Test func `undefined names are still reported`() {
        let text = Self.runbook.replacing("titel", with: "title").replacing(
            "pause: 10",
            with: "pause: 10s\n    next: rst"
        )
        #expect(self.codes(text.replacing("    pause: 5s", with: "\tpause: 5s")) == [21, 201])
        #expect(self.codes(text.replacing("    pause: 5s", with: "    pause: 5s\n    title: a\n    title: b")) == [13])
    }

    @Test func `possible consequences of a duplicate key are attached as notes`() throws {
        let text = Self.runbook.replacing("titel", with: "title")
            .replacing("pause: 10", with: "pause: 10s\n    next: nowhere")
            .replacing("    pause: 5s", with: "    pause: 5s\n    pause: 6s")
        let found = CheckedRunbook(path: "broken.yaml", text: text).diagnostics
        #expect(found.map(\.code.number) == [13])
        #expect(try #require(found.first).notes.map(\.message) == ["first given here", "there is no step 'nowhere'"])
    }

    @Test func `an unknown key suppresses the unreachable-step error`() {
        let text = Self.runbook.replacing("titel", with: "title")
            .replacing("pause: 10", with: "pause: 10s\n    next: done\n  - id: other\n    pause: 1s")
        #expect(self.codes(text) == [203])
        #expect(self.codes(text.replacing("pause: 5s", with: "pause: 5s\n    afterwards: other")) == [102])
    }

    @Test func `each syntax error is reported once, however often the rest is parsed`() {
        let text = Self.runbook.replacing("titel: Mend it", with: "title: Mend: it").replacing(
            "pause: 10",
            with: "title: \"abc"
        )
        #expect(self.codes(text) == [25, 24])
    }

    @Test func `a command given as one string is still checked for missing keys`() {
        let act = "run: { local: true, command: rm -rf /x }"
        #expect(self.codes("runbook: mend\nsteps:\n  - id: act\n    \(act)\n") == [228, 101])
    }

    @Test func `a value keeps its type`() {
        let steps = "  - id: a\n    set: { x: 1 }\n  - id: b\n    when: run.id == 'a'\n    set: { x: \"'a'\" }\n"
        let notify = "  - id: c\n    notify: { channels: [c], message: \"${{ x }}\" }\n"
        #expect(self.codes("runbook: mend\nsteps:\n\(steps)\(notify)") == [307])
    }

    @Test func `a file that is not a runbook is not parsed as one`() {
        #expect(self.codes("cluster:\n  name: here\npeople:\n\t- { name: ada }\nstore: { folder: /tmp }\n") == [21])
    }
}
