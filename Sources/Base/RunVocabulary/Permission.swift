// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The right to perform an action on a resource, written as `approve:restart_service`, `read:*` or `start:*:staging`.
package struct Permission: Hashable, Sendable {
    package enum Action: String, Hashable, Sendable, CaseIterable {
        case read = "read"
        case start = "start"
        /// Covers denying too.
        case approve = "approve"
        case cancel = "cancel"
        /// Covers continuing too.
        case pause = "pause"
        case settle = "settle"
        /// Covers unfreezing too.
        case freeze = "freeze"
        /// Covers starting and ending maintenance, of `nodes` or of a runbook.
        case maintain = "maintain"
        case audit = "audit"
    }

    /// The clusters in which a right is needed.
    package enum Scope: Hashable, Sendable {
        case allClusters
        case anyCluster
        case cluster(String)
    }

    /// The resource that stands for all resources.
    package static let everything = "*"

    /// `nil` for all actions.
    package let action: Action?
    package let resource: String
    /// The name of the only cluster in which it applies, or `nil` for all.
    package let cluster: String?

    package init(_ action: Action?, on resource: String = Self.everything, in cluster: String? = nil) {
        self.action = action
        self.resource = resource
        self.cluster = cluster
    }

    /// Returns `nil` unless the text is `ACTION:RESOURCE` or `ACTION:RESOURCE:CLUSTER`, in which each part may be `*`.
    package init?(text: String) {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
        func isName(_ part: String) -> Bool {
            part == Self.everything || !part.isEmpty && !part.contains { $0 == "*" || $0.isWhitespace }
        }
        guard (2...3).contains(parts.count), parts.allSatisfy(isName),
            parts[0] == Self.everything || Action(rawValue: parts[0]) != nil
        else {
            return nil
        }
        let cluster = parts.dropFirst(2).first { $0 != Self.everything }
        self.init(Action(rawValue: parts[0]), on: parts[1], in: cluster)
    }

    package var text: String {
        "\(self.action?.rawValue ?? "*"):\(self.resource)" + (self.cluster.map { ":\($0)" } ?? "")
    }

    /// Whether it allows the action on this resource, or on some resource in some cluster for `nil`.
    package func allows(_ action: Action, on resource: String?, in scope: Scope = .allClusters) -> Bool {
        // The audit log covers all clusters.
        guard (self.action ?? action) == action, action != .audit || self.cluster == nil else {
            return false
        }
        guard let resource else {
            return true
        }
        // The resource of a freeze is itself a cluster.
        let scope = action == .freeze ? .cluster(resource) : scope
        return [resource, Self.everything].contains(self.resource)
            && (self.cluster.map { scope == .anyCluster || scope == .cluster($0) } ?? true)
    }

    /// Returns the rights that both permissions grant, or `nil` if there are none.
    package func intersection(_ other: Permission) -> Permission? {
        let resources = Set([self.resource, other.resource]).subtracting([Self.everything])
        let actions = Set([self.action, other.action].compactMap { $0 })
        let clusters = Set([self.cluster, other.cluster].compactMap { $0 })
        guard resources.count < 2, actions.count < 2, clusters.count < 2 else {
            return nil
        }
        return Permission(actions.first, on: resources.first ?? Self.everything, in: clusters.first)
    }
}
