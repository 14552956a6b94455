// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Pretend Kafka brokers and the partitions between them.
///
/// The brokers of each datacenter are a cluster of their own. Partition *p* of *n* brokers has its replicas on the brokers *p*, *p* + 1 and *p* + 2
/// (modulo *n*). A replica that does not run leaves the ISR as long as another one of it runs and somebody leads the cluster; the last one stays, and
/// the partition is offline until that is back: no election is unclean. Brokers that run serve on while ZooKeeper has no quorum; one that starts then gives up.
struct BrokerGroup: Hashable, Sendable {
    struct Broker: Hashable, Sendable {
        let name: NodeName
        let datacenter: String
        var process: PretendProcess
        /// The life of its process in which it is about to catch up.
        var catchingUp: Int?
    }

    /// The partitions that lie on the same brokers.
    private struct Placement: Hashable, Sendable {
        let replicas: [Int]
        let partitions: Int
        var inSync: [Int]
        /// The last replica in sync was emptied.
        var isLost = false
    }

    private static let replicas = 3
    private static let leastInSync = 2

    var brokers: [Broker]
    private var placements: [Placement] = []

    init(_ cluster: Scenario.Cluster) {
        self.brokers = cluster.brokers.map { broker in
            Broker(
                name: broker.name,
                datacenter: broker.datacenter,
                process: PretendProcess(broker.process == .up ? .up : .down)
            )
        }
        let sites = Dictionary(grouping: self.brokers.indices) { cluster.brokers[$0].datacenter }
        for site in sites.values.sorted(by: { $0[0] < $1[0] }) {
            for first in 0..<min(site.count, cluster.partitions) {
                let replicas = (0..<min(Self.replicas, site.count)).map { site[(first + $0) % site.count] }
                let partitions = (cluster.partitions - first + site.count - 1) / site.count
                self.placements.append(Placement(replicas: replicas, partitions: partitions, inSync: replicas))
            }
        }
    }

    private func isLively(_ index: Int) -> Bool {
        self.brokers[index].process.isLively
    }

    /// The brokers of one datacenter that run and can be reached.
    func lively(in datacenter: String) -> [Broker] {
        self.brokers.filter { $0.datacenter == datacenter && $0.process.isLively }
    }

    /// The active one: any that runs.
    func controller(in datacenter: String) -> NodeName? {
        let lively = self.lively(in: datacenter)
        return (lively.first(where: \.process.isFavoured) ?? lively.first)?.name
    }

    /// Partitions that are offline in every datacenter: where there are several, one is the mirror of the other.
    var servedNowhere: Int {
        Set(self.brokers.map(\.datacenter)).map { self.health(in: $0).offline }.min() ?? 0
    }

    /// Partitions of which no copy was left that had all of them.
    var lost: Int {
        self.placements.filter(\.isLost).reduce(0) { $0 + $1.partitions }
    }

    /// Whether replicas that do not run are still in an ISR that can do without them.
    var mayShrink: Bool {
        self.placements.contains { $0.inSync.contains(where: self.isLively) && !$0.inSync.allSatisfy(self.isLively) }
    }

    mutating func shrink() {
        for place in self.placements.indices {
            let lively = self.placements[place].inSync.filter(self.isLively)
            self.placements[place].inSync = lively.isEmpty ? self.placements[place].inSync : lively
        }
    }

    mutating func empty(_ index: Int) {
        for place in self.placements.indices {
            if self.placements[place].inSync == [index] {
                self.placements[place].isLost = true
            } else {
                self.placements[place].inSync.removeAll { $0 == index }
            }
        }
    }

    /// The placements of which a broker that runs has a replica that is behind a leader.
    private func behind(_ index: Int) -> [Int] {
        self.placements.indices.filter { place in
            let placement = self.placements[place]
            return placement.replicas.contains(index) && !placement.inSync.contains(index)
                && self.isLively(index) && placement.inSync.contains(where: self.isLively)
        }
    }

    /// The brokers that can catch up, and are not about to.
    var idlers: [Int] {
        guard self.placements.contains(where: { $0.inSync.count < $0.replicas.count }) else {
            return []
        }
        return self.brokers.indices.filter {
            self.brokers[$0].catchingUp != self.brokers[$0].process.life && !self.behind($0).isEmpty
        }
    }

    /// A broker has caught up wherever somebody leads; says whether that is anywhere.
    mutating func catchUp(_ index: Int) -> Bool {
        self.brokers[index].catchingUp = nil
        let places = self.behind(index)
        for place in places {
            self.placements[place].inSync = (self.placements[place].inSync + [index]).sorted()
        }
        return !places.isEmpty
    }

    struct Health: Hashable, Sendable {
        var underReplicated = 0
        var offline = 0
        var atLeastInSync = 0
        var underLeastInSync = 0
    }

    /// Of one datacenter, or of all.
    func health(in datacenter: String? = nil) -> Health {
        var health = Health()
        for placement in self.placements
        where datacenter.map({ self.brokers[placement.replicas[0]].datacenter == $0 }) ?? true {
            let (replicas, partitions) = (placement.replicas.count, placement.partitions)
            let inSync = placement.inSync.count(where: self.isLively)
            health.underReplicated += inSync < replicas ? partitions : 0
            health.offline += inSync == 0 ? partitions : 0
            health.atLeastInSync += inSync == Self.leastInSync && replicas > Self.leastInSync ? partitions : 0
            health.underLeastInSync += inSync < Self.leastInSync && replicas >= Self.leastInSync ? partitions : 0
        }
        return health
    }
}
