// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The stored records of one monitor's nodes; a node that is up and has no recent past needs none.
package struct StoredNodes: Hashable, Sendable, Codable {
    struct Entry: Hashable, Sendable, Codable {
        let name: NodeName
        let identity: String
        let record: NodeState.Stored

        private enum CodingKeys: String, CodingKey {
            case name = "name"
            case identity = "identity"
            case record = "record"
        }
    }

    package static let limit = 2_000

    /// Those that keep a repair from starting come first.
    private(set) var entries: [Entry]
    /// Whether the monitor of disks has ever reached a broker.
    var hasBrokerLogin = false

    init(_ records: [(node: Node, record: NodeState.Stored)]) {
        let ranks = records.map { ($0.record.isFlapping ? 0 : 1, -$0.record.exits.ofPort.count, $0.node.name) }
        self.entries = records.indices.sorted { ranks[$0] < ranks[$1] }.prefix(Self.limit).map {
            Entry(name: records[$0].node.name, identity: records[$0].node.identity, record: records[$0].record)
        }
    }

    /// Drops the less important half of the records.
    package mutating func halve() {
        self.entries.removeLast((self.entries.count + 1) / 2)
    }

    /// Returns the records of another monitor that takes over these nodes.
    package func added(to other: Self?) -> Self {
        guard var other else {
            return self
        }
        other.entries += self.entries
        return other
    }

    private enum CodingKeys: String, CodingKey {
        case entries = "entries"
        case hasBrokerLogin = "has_broker_login"
    }
}
