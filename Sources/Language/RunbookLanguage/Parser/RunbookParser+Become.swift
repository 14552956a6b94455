// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunbookSource
import RunbookYAML

/// `become: kafka`, `become: none`, or `become: { user: kafka }`.
package enum BecomeSyntax: Sendable {
    case user(String, receipts: String?)
    case none
}

extension RunbookParser {
    func become(_ node: YAMLNode, _ reader: MappingReader) -> Spanned<BecomeSyntax>? {
        guard node.mapping != nil else {
            if case .bool? = node.scalar?.resolved {
                let help = "name the user: become: root, or become: none for the login user"
                self.sink.report(.wrongShape("become", needed: "a user", found: node, help: help))
                return nil
            }
            return reader.text(node, "become").map { text in
                Spanned(text.value == "none" ? .none : .user(text.value, receipts: nil), at: text.span)
            }
        }
        guard var reader = MappingReader(node, what: "'become'", keys: .become, sink: self.sink) else {
            return nil
        }
        defer { reader.finish() }
        let user = reader.requiredText("user", because: "name the user that runs the command: user: kafka")
        _ = reader.word("method", BecomeMethodWord.self)
        let receipts = reader.text("receipts")
        return user.map { Spanned(.user($0.value, receipts: receipts?.value), at: node.span) }
    }

    private enum BecomeMethodWord: String, CaseIterable {
        case sudo
    }
}
