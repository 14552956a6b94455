// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment

/// One broker's view of the cluster.
///
/// A broker that is cut off from its controller keeps reporting stale metadata, so two views are compared before either
/// is trusted.
struct ClusterView: Hashable, Sendable {
    var brokers: [KafkaBroker]
    var clusterID: String?
    var controller: Int32
    /// The topics, if they were requested.
    var topics: [MetadataRequest.Topic]
    var racks: [Int32: String]
    /// The digest of the whole view, if this is a part of it.
    var wholeDigest: UInt64?
    /// The replicas that are being added, for each partition that is being moved; `nil` if that was not read.
    var adding: [TopicPartition: [Int32]]?
    /// The eligible leader replicas of the partitions with an empty ISR, as far as they were read.
    var eligible: [TopicPartition: [Int32]] = [:]

    init(_ reply: MetadataRequest.Reply) {
        self.brokers = reply.brokers.sorted { $0.id < $1.id }
        self.clusterID = reply.clusterID
        self.controller = reply.controller
        self.topics = reply.topics
        self.racks = reply.racks
    }

    func broker(_ id: Int32) -> KafkaBroker? {
        self.brokers.first { $0.id == id }
    }

    var ids: Set<Int32> { Set(self.brokers.map(\.id)) }

    /// A checksum (FNV-1a) of the brokers and of each partition's leader and ISR size, which is the same in every process.
    var digest: UInt64 {
        func mix(_ numbers: [Int32]) -> UInt64 {
            numbers.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64(UInt32(bitPattern: $1))) &* 0x100_0000_01B3 }
        }
        // Brokers list topics and partitions in any order.
        return self.wholeDigest
            ?? self.topics.lazy.flatMap(\.partitions).reduce(mix(self.brokers.map(\.id))) { sum, partition in
                sum &+ mix([partition.index, partition.leader, partition.leaderEpoch, partition.inSync])
            }
    }

    /// The partitions that meet a condition.
    func partitions(where isWanted: (MetadataRequest.Partition) -> Bool) -> Set<TopicPartition> {
        var found: Set<TopicPartition> = []
        for topic in self.topics {
            for partition in topic.partitions where isWanted(partition) {
                found.insert(TopicPartition(topic: topic.name, partition: partition.index))
            }
        }
        return found
    }

    /// The partitions that meet a condition, sorted by topic and index.
    func sortedPartitions(
        where isWanted: (MetadataRequest.Partition) -> Bool
    ) -> [(name: TopicPartition, partition: MetadataRequest.Partition)] {
        self.topics
            .flatMap { topic in
                topic.partitions.filter(isWanted).map {
                    (name: TopicPartition(topic: topic.name, partition: $0.index), partition: $0)
                }
            }
            .sorted { $0.name < $1.name }
    }

    /// Joins a partition's metadata with its move and its eligible leader replicas.
    func state(of partition: MetadataRequest.Partition, in topic: String) -> KafkaObservations.Partition {
        let name = TopicPartition(topic: topic, partition: partition.index)
        var state = KafkaObservations.Partition(
            topic,
            partition.index,
            leader: partition.isOffline ? -1 : partition.leader,
            replicas: partition.replicaIDs,
            inSync: partition.inSyncIDs,
            offline: partition.offlineReplicas
        )
        (state.adding, state.eligible) = (self.adding?[name] ?? [], self.eligible[name] ?? [])
        return state
    }

    /// The states of the partitions that meet a condition.
    func states(where isWanted: (MetadataRequest.Partition) -> Bool) -> [KafkaObservations.Partition] {
        self.topics.flatMap { topic in topic.partitions.filter(isWanted).map { self.state(of: $0, in: topic.name) } }
    }

    /// Describes how two views differ in their brokers and controller, or returns `nil` if they agree.
    func difference(from other: ClusterView, comparesControllers: Bool) -> String? {
        if let own = self.clusterID, let their = other.clusterID, own != their {
            return "it belongs to cluster '\(their)', but this broker belongs to '\(own)'"
        }
        if self.ids != other.ids {
            return "it lists the brokers \(Self.list(other.ids)), but this broker lists \(Self.list(self.ids))"
        }
        if comparesControllers, self.controller != other.controller {
            return "its controller is \(other.controller), but this broker's is \(self.controller)"
        }
        return nil
    }

    /// Describes how two views differ in their partitions, or returns `nil` if they agree.
    func replicationDifference(from other: ClusterView) -> String? {
        let own = (self.partitions(where: \.isUnderReplicated), self.partitions(where: \.isOffline))
        let their = (other.partitions(where: \.isUnderReplicated), other.partitions(where: \.isOffline))
        if own.0 == their.0, own.1 == their.1 { return nil }
        return "it reports different partitions: \(their.0.count) under-replicated and \(their.1.count) offline, "
            + "while this broker reports \(own.0.count) and \(own.1.count)"
    }

    private static func list(_ ids: Set<Int32>) -> String {
        let shown = ids.sorted().prefix(20).map(String.init).joined(separator: ", ")
        return ids.isEmpty ? "none" : ids.count > 20 ? "\(shown) …" : shown
    }
}

extension MetadataRequest.Partition {
    var isUnderReplicated: Bool { self.inSync < self.replicas }
    /// Whether the partition has no leader.
    ///
    /// Error 9 (a missing replica) does not make it offline.
    var isOffline: Bool { self.error == .leaderNotAvailable || (self.leader < 0 && self.error == .none) }
    /// Whether it lacks its leader or a replica.
    var isDegraded: Bool { self.isUnderReplicated || self.isOffline || !self.offlineReplicas.isEmpty }
}
