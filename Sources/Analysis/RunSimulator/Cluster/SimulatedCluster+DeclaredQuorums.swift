// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan

/// A role that the scenario declares a quorum, whose members serve only while a majority of its voters runs.
struct DeclaredQuorum: Sendable {
    let role: String
    /// The indices of its hosts, observers included.
    let members: Set<Int>
    let voters: [Int]
    /// Whether too few voters ran when the cluster last settled.
    var isLost = false

    static func all(in cluster: Scenario.Cluster) -> [DeclaredQuorum] {
        cluster.roles.filter(\.hasQuorum).compactMap { role in
            let members = cluster.hosts.indices.filter { cluster.hosts[$0].roles.contains(role.name) }
            let voters = members.filter { cluster.hosts[$0].isVoter }
            return voters.isEmpty ? nil : DeclaredQuorum(role: role.name, members: Set(members), voters: voters)
        }
    }
}

extension SimulatedCluster {
    func isQuorumMember(host index: Int) -> Bool {
        self.declaredQuorums.contains { $0.members.contains(index) }
    }

    /// Whether the node is a member of a declared quorum that is lost.
    func lacksQuorum(_ place: Place?) -> Bool {
        guard case .host(let index) = place else {
            return false
        }
        return self.declaredQuorums.contains { $0.isLost && $0.members.contains(index) }
    }

    /// Counts the running voters, and notes each quorum that was lost or restored.
    mutating func settleDeclaredQuorums() {
        for (index, quorum) in self.declaredQuorums.enumerated() {
            let running = quorum.voters.count { self.hosts[$0].isReachable }
            let needed = Inventory.quorum(voters: quorum.voters.count)
            let isLost = running < needed
            guard isLost != quorum.isLost else {
                continue
            }
            self.declaredQuorums[index].isLost = isLost
            self.note(
                "\(quorum.role) has \(isLost ? "lost" : "regained") its quorum: \(running) of \(quorum.voters.count) "
                    + "voters running, quorum is \(needed)"
            )
        }
    }
}
