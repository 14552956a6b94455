// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookEditor
import RunbookSource
import Testing

/// Tests the editor with groups, branches, routes, named expressions and steps without an id.
@Suite struct StructureTests {
    private static let text = """
        runbook: mend
        targets:
          brokers: { role: kafka_broker }
        define:
          down: brokers.filter(b, !b.serving)
          many: size(down) > 1
        steps:
          - id: look
            probe: { targets: brokers, tcp: { port: broker } }
          - title: Repair
            steps:
              - ensure: has_quorum(brokers)
                else: "Down: ${{ down }}"
              - if: many
                then:
                  - for_each: { as: broker, in: down }
                    steps:
                      - wait: { targets: broker, tcp: { port: broker }, until: result.open }
                        timeout: 1m
                      - id: inner
                        pause: 1s
                if_unknown: escalate
              - id: last
                pause: 1s

        """

    /// Returns the runbook after an edit that contains the cursor.
    private static func edited(_ old: String, _ new: String) throws -> EditedRunbook {
        try EditedRunbook(self.text.replacing(old, with: new), after: self.text)
    }

    @Test func `a group, an if and an ensure are offered their own keys`() throws {
        let group = try Self.edited("  - title: Repair\n", "  - title: Repair\n    ¦\n").completions
        #expect(Set(group) == ["if_failed", "if_unknown", "for_each"])
        let branch = try Self.edited("        if_unknown: escalate", "        ¦").completions
        #expect(Set(branch) == ["id", "title", "else", "if_unknown", "max_visits"])
        let check = try Self.edited("has_quorum(brokers)\n", "has_quorum(brokers)\n        ¦\n").completions
        #expect(Set(check) == ["id", "title", "if_unknown", "max_visits"])
    }

    @Test func `a route is offered its words, and the steps of the enclosing list`() throws {
        let branch = try Self.edited("if_unknown: escalate", "if_unknown: ¦").completions
        #expect(Set(branch) == ["escalate", "fail", "continue", "look", "last"])
        let inLoop = try Self.edited("timeout: 1m", "if_failed: ¦").completions
        #expect(Set(inLoop) == ["escalate", "fail", "continue", "inner"])
        let check = try Self.edited(#"else: "Down: ${{ down }}""#, "if_unknown: ¦").completions
        #expect(check.contains("escalate") && !check.contains("continue"))
        #expect(try Self.edited("if_unknown: escalate", "if_unknown: esc¦alate").hover()?.contains("escalated") == true)
    }

    @Test func `a step without an id has its own scope`() throws {
        #expect(try Self.edited("result.open }", "result.¦").completions.contains("open"))
        let names = try Self.edited("result.open }", "¦").completions
        #expect(Set(names).isSuperset(of: ["broker", "down", "many", "steps", "has_quorum", "problems"]))
        #expect(try !Self.edited("if: many", "if: ¦").completions.contains("broker"))
        #expect(try Self.edited("result.open", "result.op¦en").hover()?.contains("`bool`") == true)
    }

    @Test func `a named expression has a type, a definition and a new name`() throws {
        #expect(try Self.edited("if: many", "if: down[0].¦").completions.contains("serving"))
        #expect(try Self.edited("size(down) > 1", "size(steps.¦").completions.contains("look"))
        let use = try Self.edited("in: down", "in: do¦wn")
        let hover = try #require(use.hover())
        #expect(hover.contains("down: brokers.filter(b, !b.serving)") && hover.contains("`list"))
        #expect(use.document.definition(at: use.cursor)?.span.start.line == 5)
        let edits = try use.document.rename(at: use.cursor, to: "stopped")
        #expect(use.applying(edits) == Self.text.replacing("down", with: "stopped"))
        #expect(throws: RunbookDocument.RenameProblem.self) { try use.document.rename(at: use.cursor, to: "brokers") }
    }

    @Test func `the outline has phases, branches and steps without an id`() throws {
        func text(_ items: [RunbookIndex.Outline]) -> String {
            items.map { $0.name + ($0.children.isEmpty ? "" : " [\(text($0.children))]") }.joined(separator: ", ")
        }
        let outline = try #require(try Self.edited("Repair", "Repair¦").document.index?.outline)
        #expect(
            text(outline) == "brokers, down, many, look, "
                + "Repair [ensure has_quorum(brokers), if many [then [for_each [wait, inner]]], last]"
        )
        #expect(outline.last?.detail == "phase")
    }

    @Test func `each snippet becomes a valid step`() throws {
        let edited = try EditedRunbook("  - ¦")
        let snippets = edited.document.snippets(at: edited.cursor)
        #expect(snippets.count == 6)
        for snippet in snippets {
            let filled = snippet.text.replacing(/\$\{\d:([^}]*)\}/) { $0.1 }.replacing(/\$\d/, with: "pause: 1s")
                .replacing("condition", with: "true").replacing("nodes", with: "brokers").replacing("\n", with: "\n  ")
            let document = try EditedRunbook("runbook: a\ntargets: { brokers: { role: b } }\nsteps:\n  - \(filled)\n¦")
                .document
            #expect(document.diagnostics.filter { $0.severity == .error }.map(\.message) == [], "\(filled)")
        }
        let later = try EditedRunbook("  - id: a\n    ¦")
        #expect(later.document.snippets(at: later.cursor).isEmpty)
    }
}
