// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import RunVocabulary

/// Simulated Kafka brokers, their partitions, and the cluster metadata that describes both.
///
/// The brokers of each datacenter are a cluster of their own. Partition *p* of *n* brokers has its replicas on the brokers *p*, *p* + 1 and *p* + 2
/// (modulo *n*). The metadata changes only while there is a quorum, so it can differ from what really runs. The last replica of an ISR stays in it, and
/// the partition is offline until that replica is back: no election is unclean.
struct BrokerGroup: Hashable, Sendable {
    struct Broker: Hashable, Sendable {
        let name: NodeName
        let datacenter: String
        var process: SimulatedProcess
        /// The process incarnation in which a catch-up is scheduled.
        var catchingUp: Int?
        /// Whether the metadata counts it as alive.
        var isListed: Bool
        /// It was killed, and its ZooKeeper session has not expired yet.
        var hasStaleSession = false
        var startup = Startup()
        var isDiskFull = false
        /// It was wiped, and has not started since.
        var isDiskEmpty = false
        /// The placement whose replica lies in an offline log directory.
        var offlinePlacement: Int?
        /// The same, as the metadata knows it.
        var listedOfflinePlacement: Int?
        /// The request handler threads that wait for ZooKeeper.
        var blockedThreads = 0

        /// Whether it answers requests.
        var isResponsive: Bool {
            self.process.isReachable && self.blockedThreads < BrokerGroup.handlerThreads
        }

        fileprivate var isRegistered: Bool {
            self.process.isReachable && !self.process.isIsolated || self.hasStaleSession
        }
    }

    /// The state of a broker's latest start.
    struct Startup: Hashable, Sendable {
        var began = Instant(milliseconds: 0)
        /// It began while the previous ZooKeeper session was alive, so the broker cannot register.
        var meetsStaleSession = false
        /// The logs are loaded, and the broker waits for the KRaft controllers to elect a leader.
        var waitsForQuorum = false
    }

    /// The partitions that share the same replica brokers.
    private struct Placement: Hashable, Sendable {
        let replicas: [Int]
        let partitions: Int
        var inSync: [Int]
        /// Whether the last in-sync replica was wiped.
        var isLost = false
    }

    private static let replicas = 3
    /// Kafka's default `num.io.threads`.
    static let handlerThreads = 8

    var brokers: [Broker]
    private var placements: [Placement] = []
    private let minInSync: Int

    init(_ cluster: Scenario.Cluster) {
        self.minInSync = cluster.minInSyncReplicas
        self.brokers = cluster.brokers.map { broker in
            Broker(
                name: broker.name,
                datacenter: broker.datacenter,
                process: SimulatedProcess(broker.process == .up ? .up : .down),
                isListed: broker.process == .up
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

    /// Whether a broker's replica really works.
    private func works(_ index: Int, at place: Int) -> Bool {
        self.brokers[index].process.isReachable && self.brokers[index].offlinePlacement != place
    }

    /// Whether the metadata says that a broker's replica works.
    private func isListed(_ index: Int, at place: Int) -> Bool {
        self.brokers[index].isListed && self.brokers[index].listedOfflinePlacement != place
    }

    private func hasLeader(_ place: Int) -> Bool {
        self.placements[place].inSync.contains { self.works($0, at: place) && self.isListed($0, at: place) }
    }

    // MARK: Metadata

    /// The brokers of one datacenter that the metadata counts as alive.
    func listed(in datacenter: String) -> [Broker] {
        self.brokers.filter { $0.datacenter == datacenter && $0.isListed }
    }

    /// The active controller according to the metadata.
    func controller(in datacenter: String) -> Broker? {
        let listed = self.listed(in: datacenter)
        return listed.first(where: \.process.isPreferredController) ?? listed.first
    }

    /// The name of the one topic that has all partitions.
    static let topic = "simulated"

    /// One partition of each placement according to the metadata; a broker's id is its position, from 1.
    var listedPartitions: [KafkaObservations.Partition] {
        self.placements.enumerated().map { place, placement in
            let ids = { (brokers: [Int]) in brokers.map { Int32($0 + 1) } }
            return KafkaObservations.Partition(
                Self.topic,
                Int32(place),
                leader: ids(placement.inSync.filter { self.isListed($0, at: place) }).first ?? -1,
                replicas: ids(placement.replicas),
                inSync: ids(placement.inSync),
                offline: ids(placement.replicas.filter { !self.isListed($0, at: place) })
            )
        }
    }

    /// Whether ``updateMetadata()`` would change anything.
    var isMetadataOutdated: Bool {
        self.brokers.contains { $0.isListed != $0.isRegistered || $0.listedOfflinePlacement != $0.offlinePlacement }
            || self.placements.indices.contains { place in
                !self.placements[place].inSync.allSatisfy { self.isListed($0, at: place) } && self.hasLeader(place)
            }
    }

    /// Lists the brokers that are registered, and removes the other replicas from every ISR that has a leader.
    mutating func updateMetadata() {
        for index in self.brokers.indices {
            self.brokers[index].isListed = self.brokers[index].isRegistered
            self.brokers[index].listedOfflinePlacement = self.brokers[index].offlinePlacement
        }
        for place in self.placements.indices where self.hasLeader(place) {
            self.placements[place].inSync = self.placements[place].inSync.filter { self.isListed($0, at: place) }
        }
    }

    // MARK: Disks

    mutating func empty(_ index: Int) {
        for place in self.placements.indices {
            if self.placements[place].inSync == [index] {
                self.placements[place].isLost = true
            } else {
                self.placements[place].inSync.removeAll { $0 == index }
            }
        }
    }

    /// Takes one of a broker's log directories offline.
    ///
    /// It holds the partitions whose preferred leader the broker is, if there are any.
    mutating func failDirectory(of index: Int) {
        self.brokers[index].offlinePlacement =
            self.placements.firstIndex { $0.replicas[0] == index }
            ?? self.placements.firstIndex { $0.replicas.contains(index) }
    }

    /// The number of a broker's replicas that the metadata shows in an offline log directory.
    func offlineReplicas(of index: Int) -> Int {
        self.brokers[index].listedOfflinePlacement.map { self.placements[$0].partitions } ?? 0
    }

    /// The placements with a replica on a broker.
    func placements(on index: Int) -> [Int] {
        self.placements.indices.filter { self.placements[$0].replicas.contains(index) }
    }

    /// The other in-sync replicas of the partitions that a broker would come to lead, which then copy its logs.
    func followers(ifStarted index: Int) -> [Int] {
        let places = self.placements.indices.filter {
            self.placements[$0].inSync.contains(index) && !self.hasLeader($0)
        }
        return Set(places.flatMap { self.placements[$0].inSync }).subtracting([index]).sorted()
    }

    // MARK: Replication

    func hostedReplicas(of index: Int) -> Int {
        self.placements.reduce(0) { $0 + ($1.replicas.contains(index) ? $1.partitions : 0) }
    }

    /// The number of a broker's replicas that the metadata shows out of sync although their partition has a leader.
    func laggingReplicas(of index: Int) -> Int {
        self.placements.enumerated().reduce(0) { sum, entry in
            let (place, placement) = entry
            let inSync = placement.inSync.filter { self.isListed($0, at: place) }
            let isLagging = placement.replicas.contains(index) && !inSync.contains(index) && !inSync.isEmpty
            return sum + (isLagging ? placement.partitions : 0)
        }
    }

    /// The number of a datacenter's replicated partitions whose minimum ISR is all of their replicas.
    func partitionsNeedingAllReplicas(in datacenter: String) -> Int {
        self.placements.filter {
            self.brokers[$0.replicas[0]].datacenter == datacenter && $0.replicas.count > 1
                && $0.replicas.count <= self.minInSync
        }.reduce(0) { $0 + $1.partitions }
    }

    /// Returns the placements in which a running broker's replica is behind a leader.
    private func behind(_ index: Int) -> [Int] {
        self.placements.indices.filter { place in
            let placement = self.placements[place]
            return placement.replicas.contains(index) && !placement.inSync.contains(index)
                && self.works(index, at: place) && self.isListed(index, at: place) && self.hasLeader(place)
        }
    }

    /// The brokers that can catch up and have no catch-up scheduled.
    var brokersReadyToCatchUp: [Int] {
        guard self.placements.contains(where: { $0.inSync.count < $0.replicas.count }) else {
            return []
        }
        return self.brokers.indices.filter {
            self.brokers[$0].catchingUp != self.brokers[$0].process.life && !self.behind($0).isEmpty
        }
    }

    /// Adds a broker to the ISR of its partitions that have a leader, and returns whether there were any.
    mutating func catchUp(_ index: Int) -> Bool {
        let places = self.behind(index)
        for place in places {
            self.placements[place].inSync = (self.placements[place].inSync + [index]).sorted()
        }
        return !places.isEmpty
    }

    /// The number of partitions that are offline in every datacenter.
    ///
    /// Datacenters mirror each other.
    var offlineEverywhere: Int {
        Set(self.brokers.map(\.datacenter)).map { self.health(in: $0).offline }.min() ?? 0
    }

    /// The number of partitions without any complete replica left.
    var lost: Int {
        self.placements.filter(\.isLost).reduce(0) { $0 + $1.partitions }
    }

    /// The number of partitions that have a broker in their ISR.
    func partitionsInSync(on index: Int) -> Int {
        self.placements.filter { $0.inSync.contains(index) }.reduce(0) { $0 + $1.partitions }
    }

    /// The number of partitions that would refuse writes without a broker.
    ///
    /// Those that never have a spare replica do not count.
    func partitionsKept(by index: Int) -> Int {
        self.placements.filter {
            $0.inSync.contains(index) && $0.inSync.count == self.minInSync && $0.replicas.count > self.minInSync
        }.reduce(0) { $0 + $1.partitions }
    }

    struct Health: Hashable, Sendable {
        var underReplicated = 0
        var offline = 0
        var atMinInSync = 0
        var underMinInSync = 0
    }

    /// The real state of the partitions of one datacenter, or of all.
    func health(in datacenter: String? = nil) -> Health {
        self.health(in: datacenter, counting: self.works)
    }

    /// The state of the partitions of one datacenter according to the metadata.
    func listedHealth(in datacenter: String) -> Health {
        self.health(in: datacenter, counting: self.isListed)
    }

    private func health(in datacenter: String?, counting counts: (Int, Int) -> Bool) -> Health {
        var health = Health()
        for (place, placement) in self.placements.enumerated()
        where datacenter.map({ self.brokers[placement.replicas[0]].datacenter == $0 }) ?? true {
            let (replicas, partitions) = (placement.replicas.count, placement.partitions)
            let inSync = placement.inSync.count { counts($0, place) }
            let least = min(self.minInSync, replicas)
            health.underReplicated += inSync < replicas ? partitions : 0
            health.offline += inSync == 0 ? partitions : 0
            health.atMinInSync += inSync == least && replicas > least ? partitions : 0
            health.underMinInSync += inSync < least ? partitions : 0
        }
        return health
    }
}
