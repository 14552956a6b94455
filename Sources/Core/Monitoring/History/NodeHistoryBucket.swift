// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The histories of the few nodes that share one stored value.
///
/// A fixed number of buckets keeps each write small, and leaves no key behind when a node is removed.
package struct NodeHistoryBucket: Hashable, Sendable, Codable {
    package static let count = 256
    /// The number of changes in one bucket, which keeps it below the store's limit for a value.
    private static let changeLimit = 2_000

    private var nodes: [String: NodeHistory] = [:]

    package init() {}

    /// Returns the bucket of a node; the formula is part of the store's format.
    package static func number(of node: NodeName) -> Int {
        node.text.utf8.reduce(0) { ($0 * 131 + Int($1)) % 65_521 } % self.count
    }

    package subscript(node: NodeName) -> NodeHistory {
        get { self.nodes[node.text] ?? NodeHistory() }
        set { self.nodes[node.text] = newValue }
    }

    /// Ends the health and the holds that ended without an event, such as while no daemon ran.
    package mutating func reconcile(monitored: Set<String>, held: Set<NodeName>, at moment: Instant) {
        for node in self.nodes.keys.map({ NodeName($0) }) {
            if !monitored.contains(node.text) {
                self[node].record(.health(nil, reason: ""), at: moment)
            }
            if !held.contains(node) {
                self[node].record(.hold(nil), at: moment)
            }
        }
    }

    /// Applies the limits on age and count, and drops the nodes of which nothing is left.
    package mutating func trim(at moment: Instant) {
        let limit = min(NodeHistory.changeLimit, Self.changeLimit / max(self.nodes.count, 1))
        self.nodes = self.nodes.compactMapValues { history in
            var history = history
            history.trim(at: moment, limit: limit)
            return history.isEmpty ? nil : history
        }
    }

    private enum CodingKeys: String, CodingKey {
        case nodes = "nodes"
    }
}
