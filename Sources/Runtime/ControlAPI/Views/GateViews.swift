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

/// The requester, the parameters and the overrides of the run that a gate asks about.
package struct RequestDetail: Hashable, Sendable, Codable {
    package var requestedBy: String
    /// The complete values of the parameters that are not secret.
    package var parameters: [String: String]
    /// A sentence for each override, such as `--force`.
    package var overrides: [String]
    /// All of these as a prompt shows them.
    package var text: String

    package init(requestedBy: String, parameters: [String: String], overrides: [String], text: String) {
        self.requestedBy = requestedBy
        self.parameters = parameters
        self.overrides = overrides
        self.text = text
    }

    private enum CodingKeys: String, CodingKey {
        case requestedBy = "requested_by"
        case parameters = "parameters"
        case overrides = "overrides"
        case text = "text"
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
