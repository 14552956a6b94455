// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The right to perform an action on a resource, written as `approve:restart_service` or `read:*`.
package struct Permission: Hashable, Sendable {
    package enum Action: String, Hashable, Sendable, CaseIterable {
        case read = "read"
        case start = "start"
        /// Covers denying too.
        case approve = "approve"
        case cancel = "cancel"
        case settle = "settle"
        /// Covers unfreezing too.
        case freeze = "freeze"
        case audit = "audit"
    }

    /// The resource that stands for all resources.
    package static let everything = "*"

    /// `nil` for all actions.
    package let action: Action?
    package let resource: String

    package init(_ action: Action?, on resource: String = Self.everything) {
        self.action = action
        self.resource = resource
    }

    /// Returns `nil` unless the text is an action or `*`, a colon, and a name or `*`.
    package init?(text: String) {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 2, parts[0] == "*" || Action(rawValue: parts[0]) != nil, !parts[1].isEmpty,
            parts[1] == Self.everything || !parts[1].contains(where: { $0 == "*" || $0.isWhitespace })
        else {
            return nil
        }
        self.init(Action(rawValue: parts[0]), on: parts[1])
    }

    package var text: String {
        "\(self.action?.rawValue ?? "*"):\(self.resource)"
    }

    /// Whether it allows the action on this resource, or on some resource for `nil`.
    package func allows(_ action: Action, on resource: String?) -> Bool {
        (self.action ?? action) == action && (resource == nil || [resource, Self.everything].contains(self.resource))
    }
}
