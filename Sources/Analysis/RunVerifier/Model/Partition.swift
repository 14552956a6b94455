// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan

/// One partition's replica brokers and its ISR rules.
///
/// The brokers' states record which replicas are behind.
struct Partition: Sendable {
    let replicas: [Int]

    /// Returns one partition per broker, with further replicas on the next brokers of the same datacenter.
    static func all(on brokers: [Int], of inventory: Inventory) -> [Partition] {
        brokers.map { broker in
            let site = brokers.filter { inventory.nodes[$0].datacenter == inventory.nodes[broker].datacenter }
            let first = site.firstIndex(of: broker) ?? 0
            return Partition(replicas: (0..<min(3, site.count)).map { site[(first + $0) % site.count] })
        }
    }

    func inSync(_ clusterState: AbstractCluster) -> [Int] {
        self.replicas.enumerated().filter { !clusterState[$1][isBehind: $0] }.map(\.element)
    }

    /// Whether the metadata says that a broker's replica works.
    ///
    /// A broker's offline log directory holds the partition that begins at that broker.
    func isListed(_ broker: Int, _ clusterState: AbstractCluster) -> Bool {
        clusterState[broker].isListed && !(clusterState[broker].hasOfflineDirectory && broker == self.replicas[0])
    }

    private func works(_ broker: Int, _ clusterState: AbstractCluster) -> Bool {
        clusterState[broker].isReachable && self.isListed(broker, clusterState)
    }

    private func hasLeader(_ clusterState: AbstractCluster) -> Bool {
        self.replicas.enumerated().contains { !clusterState[$1][isBehind: $0] && self.works($1, clusterState) }
    }

    /// A replica that is not listed leaves the ISR, as long as the partition has a leader.
    func shrink(_ clusterState: inout AbstractCluster) {
        for (rank, broker) in self.replicas.enumerated()
        where !self.isListed(broker, clusterState) && self.hasLeader(clusterState) {
            clusterState[broker][isBehind: rank] = true
        }
    }

    /// Whether the partition has no leader although this broker has a replica, because that replica is out of sync.
    func waits(despite broker: Int, _ clusterState: AbstractCluster) -> Bool {
        self.replicas.contains(broker) && !self.inSync(clusterState).contains(broker) && !self.hasLeader(clusterState)
    }

    func mayCatchUp(_ broker: Int, _ clusterState: AbstractCluster) -> Bool {
        let isBehind = self.replicas.firstIndex(of: broker).map { clusterState[broker][isBehind: $0] } ?? false
        return isBehind && self.works(broker, clusterState) && self.hasLeader(clusterState)
    }

    func catchUp(_ broker: Int, _ clusterState: inout AbstractCluster) {
        if self.mayCatchUp(broker, clusterState), let rank = self.replicas.firstIndex(of: broker) {
            clusterState[broker][isBehind: rank] = false
        }
    }

    /// Wipes a broker's replica.
    ///
    /// The last ISR member stays in the ISR, and leads with an empty log when it returns.
    func empty(_ broker: Int, _ clusterState: inout AbstractCluster) {
        if let rank = self.replicas.firstIndex(of: broker), self.inSync(clusterState) != [broker] {
            clusterState[broker][isBehind: rank] = true
        }
    }
}
