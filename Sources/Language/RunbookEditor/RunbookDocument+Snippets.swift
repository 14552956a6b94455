// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource

/// Offers whole steps, with placeholders in the syntax of the Language Server Protocol.
extension RunbookDocument {
    /// The lines after the first are indented relative to the step's dash.
    private static let snippets: [(label: String, detail: String, text: String)] = [
        ("ensure …", "a guard", "title: ${1:What must be true}\n  ensure: ${2:condition}"),
        ("if … then", "a branch", "if: ${1:condition}\n  then:\n    - $0"),
        ("if … then … else", "two branches", "if: ${1:condition}\n  then:\n    - $2\n  else:\n    - $0"),
        ("group …", "a phase", "title: ${1:Name of the phase}\n  steps:\n    - $0"),
        ("for_each …", "a loop", "for_each: { as: ${1:node}, in: ${2:nodes} }\n  steps:\n    - $0"),
        (
            "file …", "a file to write",
            "file:\n    targets: ${1:nodes}\n    path: ${2:/etc/app.conf}\n    mode: \"${3:0644}\"\n    content: |\n      $0"
        ),
    ]

    /// Returns the snippets for a step that has only its dash so far.
    package func snippets(at offset: Int) -> [Completion] {
        let context = CursorContext(file: self.file, utf8Offset: offset)
        guard self.kind == .runbook, context.path.last == .element, context.mayBeKey, context.siblings.isEmpty,
            !context.isComment, !context.isInFlow, let rule = self.rule(at: context.path),
            self.grammar.isNamed("step", rule)
        else {
            return []
        }
        let dash = context.lacksDash ? "- " : ""
        return Self.snippets.map {
            Completion(label: $0.label, kind: .snippet, detail: $0.detail, text: dash + $0.text)
        }
    }
}
