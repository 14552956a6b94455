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

    func inSync(_ world: AbstractCluster) -> [Int] {
        self.replicas.enumerated().filter { !world[$1][isBehind: $0] }.map(\.element)
    }

    /// Whether the metadata says that a broker's replica works.
    ///
    /// A broker's offline log directory holds the partition that begins at that broker.
    func isListed(_ broker: Int, _ world: AbstractCluster) -> Bool {
        world[broker].isListed && !(world[broker].hasOfflineDirectory && broker == self.replicas[0])
    }

    private func works(_ broker: Int, _ world: AbstractCluster) -> Bool {
        world[broker].isLively && self.isListed(broker, world)
    }

    private func hasLeader(_ world: AbstractCluster) -> Bool {
        self.replicas.enumerated().contains { !world[$1][isBehind: $0] && self.works($1, world) }
    }

    /// A replica that is not listed leaves the ISR, as long as the partition has a leader.
    func shrink(_ world: inout AbstractCluster) {
        for (rank, broker) in self.replicas.enumerated() where !self.isListed(broker, world) && self.hasLeader(world) {
            world[broker][isBehind: rank] = true
        }
    }

    /// Whether the partition has no leader although this broker has a replica, because that replica is out of sync.
    func waits(despite broker: Int, _ world: AbstractCluster) -> Bool {
        self.replicas.contains(broker) && !self.inSync(world).contains(broker) && !self.hasLeader(world)
    }

    func mayCatchUp(_ broker: Int, _ world: AbstractCluster) -> Bool {
        let isBehind = self.replicas.firstIndex(of: broker).map { world[broker][isBehind: $0] } ?? false
        return isBehind && self.works(broker, world) && self.hasLeader(world)
    }

    func catchUp(_ broker: Int, _ world: inout AbstractCluster) {
        if self.mayCatchUp(broker, world), let rank = self.replicas.firstIndex(of: broker) {
            world[broker][isBehind: rank] = false
        }
    }

    /// Wipes a broker's replica.
    ///
    /// The last ISR member stays in the ISR, and leads with an empty log when it returns.
    func empty(_ broker: Int, _ world: inout AbstractCluster) {
        if let rank = self.replicas.firstIndex(of: broker), self.inSync(world) != [broker] {
            world[broker][isBehind: rank] = true
        }
    }
}
