// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// Counts the voters of one quorum; a held voter counts as down, and an unknown one as neither up nor down.
package struct QuorumCount: Hashable, Sendable {
    /// A larger number of voters in an answer is invalid, and is ignored.
    private static let maximumCount = 10_000

    package let role: String
    package private(set) var up = 0
    package private(set) var down = 0
    /// The held voters that are not down.
    package private(set) var held = 0
    /// The voters that are unreachable or unmonitored, or that the inventory lacks.
    package private(set) var unknown = 0

    package var voters: Int { self.up + self.down + self.held + self.unknown }
    package var needed: Int { Inventory.quorum(voters: self.voters) }

    /// Counts each quorum of one cluster, in the order of the roles' names.
    package static func all(
        in cluster: Inventory,
        health: [String: HealthModel.Health],
        held: Set<NodeName>,
        readings: (NodeName) -> [NodeReading]
    ) -> [QuorumCount] {
        var counts: [String: QuorumCount] = [:]
        var sizes: [String: Int] = [:]
        for node in cluster.nodes {
            for role in cluster.quorums(of: node) {
                counts[role.name, default: QuorumCount(role: role.name)]
                    .add(health[node.name.text] ?? .unknown, isHeld: held.contains(node.name))
                for reading in role.voterQuestion == nil ? [] : readings(node.name) {
                    if case .int(let size)? = reading.facts["quorum_size"], size <= Self.maximumCount {
                        sizes[role.name] = max(sizes[role.name] ?? 0, Int(size))
                    }
                }
            }
        }
        return counts.values.sorted { $0.role < $1.role }.map { count in
            var count = count
            let unlisted = max((sizes[count.role] ?? 0) - count.voters, 0)
            count.unknown += unlisted
            return count
        }
    }

    private init(role: String) {
        self.role = role
    }

    private mutating func add(_ health: HealthModel.Health, isHeld: Bool) {
        switch (health, isHeld) {
        case (.down, _): self.down += 1
        case (_, true): self.held += 1
        case (.up, false): self.up += 1
        case (.unknown, false): self.unknown += 1
        }
    }
}
