// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A request about the holds on nodes and the silences of runbooks.
package enum MaintenanceRequest: Hashable, Sendable, Codable {
    case start(MaintenanceStart)
    case end(MaintenanceEnd)
    /// Lists the holds of one cluster, or of all for `nil`.
    case list(cluster: String?)
}

/// A request to hold nodes or to silence a runbook.
package struct MaintenanceStart: Hashable, Sendable, Codable {
    package var nodes: [String]?
    /// Selects the nodes that have all of these labels.
    package var labels: [String: String]?
    package var runbook: String?
    package var cluster: String?
    /// A length such as `2h`.
    package var duration: String
    package var reason: String

    package init(_ subject: MaintenanceEnd, duration: String, reason: String) {
        self.nodes = subject.nodes
        self.labels = subject.labels
        self.runbook = subject.runbook
        self.cluster = subject.cluster
        self.duration = duration
        self.reason = reason
    }

    /// The nodes or the runbook, in the form of the request that ends it.
    package var subject: MaintenanceEnd {
        MaintenanceEnd(nodes: self.nodes, labels: self.labels, runbook: self.runbook, cluster: self.cluster)
    }

    private enum CodingKeys: String, CodingKey {
        case nodes = "nodes"
        case labels = "labels"
        case runbook = "runbook"
        case cluster = "cluster"
        case duration = "for"
        case reason = "reason"
    }
}

/// A request to release nodes or to end the silence of a runbook.
package struct MaintenanceEnd: Hashable, Sendable, Codable {
    package var nodes: [String]?
    /// Selects the nodes that have all of these labels.
    package var labels: [String: String]?
    package var runbook: String?
    package var cluster: String?

    package init(nodes: [String]?, labels: [String: String]?, runbook: String?, cluster: String?) {
        self.nodes = nodes
        self.labels = labels
        self.runbook = runbook
        self.cluster = cluster
    }

    /// Parses labels that are written as `KEY=VALUE`.
    package static func labels(_ words: [String]) throws(ControlFailure) -> [String: String] {
        var labels: [String: String] = [:]
        for word in words {
            let parts = word.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
            guard parts.count == 2, labels.updateValue(parts[1], forKey: parts[0]) == nil else {
                throw ControlFailure(.invalid, "write each label as KEY=VALUE, and give each key once")
            }
        }
        return labels
    }

    private enum CodingKeys: String, CodingKey {
        case nodes = "nodes"
        case labels = "labels"
        case runbook = "runbook"
        case cluster = "cluster"
    }
}
