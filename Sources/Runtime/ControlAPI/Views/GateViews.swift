// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A step that can change something once a gate is approved.
package struct PlannedChange: Hashable, Sendable, Codable {
    package var title: String
    /// The effect of its command or request.
    package var effect: String
    /// The nodes that it acts on, or `nil` if it has none, as a local command or a request.
    package var nodes: [String]?
    /// The largest number of nodes that it chooses later; `nodes` are then the candidates, as far as they are known.
    package var atMost: Int?
    /// Whether it is a request, and not a command.
    package var isRequest = false
    /// Whether the run reaches it unless a step fails; otherwise it depends on a condition or a failure.
    package var isCertain = false
    /// Whether it can lose data and has no undo.
    package var irreversible = false

    package init(title: String, effect: String, nodes: [String]?) {
        self.title = title
        self.effect = effect
        self.nodes = nodes
    }

    private enum CodingKeys: String, CodingKey {
        case title = "title"
        case effect = "effect"
        case nodes = "nodes"
        case atMost = "at_most"
        case isRequest = "is_request"
        case isCertain = "is_certain"
        case irreversible = "irreversible"
    }
}

/// A part of a message.
package struct MessagePart: Hashable, Sendable, Codable {
    package var text: String
    /// Whether the runbook's author wrote it; other parts can come from hosts and alerts.
    package var isLiteral: Bool

    package init(text: String, isLiteral: Bool) {
        self.text = text
        self.isLiteral = isLiteral
    }

    private enum CodingKeys: String, CodingKey {
        case text = "text"
        case isLiteral = "is_literal"
    }
}
