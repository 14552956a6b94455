// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Pretend Kafka brokers and the partitions between them.
///
/// The brokers of each datacenter are a cluster of their own. Partition *p* of *n* brokers has its replicas on the brokers *p*, *p* + 1 and *p* + 2 (modulo *n*). A broker that came up is in sync
/// again when it has caught up. Brokers that run serve on while ZooKeeper has no quorum; one that starts then gives up.
struct BrokerGroup: Hashable, Sendable {
    struct Broker: Hashable, Sendable {
        let name: NodeName
        let datacenter: String
        var process: PretendProcess
        var isInSync: Bool
        /// Its disk was emptied, and it has not caught up since.
        var isEmptied = false
    }

    private static let replicas = 3
    private static let leastInSync = 2

    var brokers: [Broker]
    private let partitions: Int

    init(_ cluster: Scenario.Cluster) {
        self.partitions = cluster.partitions
        self.brokers = cluster.brokers.map { broker in
            Broker(
                name: broker.name,
                datacenter: broker.datacenter,
                process: PretendProcess(broker.process == .up ? .up : .down),
                isInSync: broker.process == .up
            )
        }
    }

    /// The brokers of one datacenter.
    func site(_ datacenter: String) -> BrokerGroup {
        var site = self
        site.brokers = self.brokers.filter { $0.datacenter == datacenter }
        return site
    }

    /// Calls `body` with the brokers that have the replicas of a partition, and with how many partitions lie on just these.
    private func eachPlacement(_ body: (_ hosts: [Broker], _ partitions: Int) -> Void) {
        for site in Dictionary(grouping: self.brokers, by: \.datacenter).values {
            for first in 0..<min(site.count, self.partitions) {
                let hosts = (0..<min(Self.replicas, site.count)).map { site[(first + $0) % site.count] }
                body(hosts, (self.partitions - first + site.count - 1) / site.count)
            }
        }
    }

    /// The active one: any that runs.
    var controller: NodeName? {
        let lively = self.brokers.filter(\.process.isLively)
        return (lively.first(where: \.process.isFavoured) ?? lively.first)?.name
    }

    /// Partitions that are offline in every datacenter: where there are several, one is the mirror of the other.
    var servedNowhere: Int {
        Set(self.brokers.map(\.datacenter)).map { self.site($0).health.offline }.min() ?? 0
    }

    /// Partitions of which no copy is left on any disk.
    var lost: Int {
        var lost = 0
        self.eachPlacement { hosts, partitions in lost += hosts.allSatisfy(\.isEmptied) ? partitions : 0 }
        return lost
    }

    /// A broker has caught up with whoever leads; where all are empty, with nothing.
    mutating func catchUp(_ index: Int) {
        self.brokers[index].isInSync = true
        let hasSource = self.brokers.indices.contains {
            $0 != index && self.brokers[$0].process.isLively && !self.brokers[$0].isEmptied
        }
        self.brokers[index].isEmptied = self.brokers[index].isEmptied && !hasSource
    }

    struct Health: Hashable, Sendable {
        var underReplicated = 0
        var offline = 0
        var atLeastInSync = 0
        var underLeastInSync = 0
    }

    var health: Health {
        var health = Health()
        self.eachPlacement { hosts, partitions in
            let replicas = hosts.count
            let alive = hosts.count { $0.process.isLively }
            // The last replica that runs is the leader, and by that in sync.
            let inSync = max(hosts.count { $0.process.isLively && $0.isInSync }, min(alive, 1))
            health.underReplicated += inSync < replicas ? partitions : 0
            health.offline += alive == 0 ? partitions : 0
            health.atLeastInSync += inSync == Self.leastInSync && replicas > Self.leastInSync ? partitions : 0
            health.underLeastInSync += inSync < Self.leastInSync && replicas >= Self.leastInSync ? partitions : 0
        }
        return health
    }
}
