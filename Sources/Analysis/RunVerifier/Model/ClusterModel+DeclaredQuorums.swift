// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan

/// The roles that the inventory declares quorums, whose members serve only while a majority of the voters runs.
extension ClusterModel {
    struct DeclaredQuorum: Sendable {
        let role: String
        /// The indices of its nodes, observers included.
        let members: [Int]
        let voters: [Int]

        /// ZooKeeper members and brokers follow their own rules, so only other nodes count.
        static func all(in inventory: Inventory, _ kinds: [Kind]) -> [DeclaredQuorum] {
            (inventory.roles ?? []).filter(\.hasQuorum).compactMap { role in
                let members = kinds.indices.filter { kinds[$0] == .host && inventory.nodes[$0].has(role) }
                let voters = members.filter { inventory.nodes[$0].isVoter }
                return voters.isEmpty ? nil : DeclaredQuorum(role: role.name, members: members, voters: voters)
            }
        }
    }

    /// The voters on which it depends whether a node serves.
    func declaredVoters(for index: Int) -> [Int] {
        self.declaredQuorums.filter { $0.members.contains(index) }.flatMap(\.voters)
    }

    /// Whether the node, in the state in which it appears, is a member of a declared quorum that is lost.
    func lacksQuorum(_ index: Int, _ node: NodeState, _ clusterState: AbstractCluster) -> Bool {
        self.declaredQuorums.contains { quorum in
            let running = quorum.voters.count { ($0 == index ? node : clusterState[$0]).isReachable }
            return quorum.members.contains(index) && running < Inventory.quorum(voters: quorum.voters.count)
        }
    }

    /// Extends a node mask by the voters of the nodes' declared quorums, and by those of their quorums in turn.
    func withDeclaredVoters(_ nodes: UInt16) -> UInt16 {
        let all = self.declaredQuorums.reduce(nodes) { all, quorum in
            all & self.mask(quorum.members) == 0 ? all : all | self.mask(quorum.voters)
        }
        return all == nodes ? all : self.withDeclaredVoters(all)
    }
}
