// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A confirmed view of all partitions, from which each broker's part is taken without reading the rest.
package struct IndexedView: Sendable {
    private struct Position: Comparable {
        let topic: Int32
        let partition: Int32

        static func < (left: Self, right: Self) -> Bool {
            (left.topic, left.partition) < (right.topic, right.partition)
        }
    }

    /// The brokers, and the topics with the ids of their replicas.
    private(set) var view: ClusterView
    /// Whether a partition lacks its leader or a replica.
    let isDegraded: Bool
    let digest: UInt64
    /// The partitions that count for every broker: those that are degraded, or have few replicas.
    private let common: [Position]
    /// The other partitions, by the brokers that have them.
    private let own: [Int32: [Position]]
    private let failedTopics: [MetadataRequest.Topic]

    /// Keeps the earlier index if the brokers and the topics are unchanged.
    init(_ view: ClusterView, after earlier: IndexedView?) {
        if let earlier, earlier.view.brokers == view.brokers, earlier.view.topics == view.topics {
            self = earlier
            self.view = view
        } else {
            self.init(view)
        }
    }

    private init(_ view: ClusterView) {
        var (common, own, isDegraded): ([Position], [Int32: [Position]], Bool) = ([], [:], false)
        for (number, topic) in view.topics.enumerated() {
            for (index, partition) in topic.partitions.enumerated() {
                let position = Position(topic: Int32(number), partition: Int32(index))
                isDegraded = isDegraded || partition.isDegraded
                let isCommon = partition.isDegraded || partition.replicas < KafkaProbe.usualReplicas
                if isCommon {
                    common.append(position)
                }
                for id in partition.replicaIDs {
                    own[id, default: []].append(contentsOf: repeatElement(position, count: isCommon ? 0 : 1))
                }
            }
        }
        (self.view, self.digest, self.isDegraded, self.common, self.own) = (view, view.digest, isDegraded, common, own)
        self.failedTopics = view.topics.filter { $0.error != .none }
    }

    /// The brokers that are listed or have replicas.
    var brokerIDs: Set<Int32> { self.view.ids.union(self.own.keys) }

    /// Returns the view without the partitions that are whole and that a broker does not have.
    func part(of member: Int32?) -> ClusterView {
        var part = self.view
        part.wholeDigest = self.digest
        part.topics = self.failedTopics
        var last: Int32?
        for position in (self.common + (member.flatMap { self.own[$0] } ?? [])).sorted() {
            let topic = self.view.topics[Int(position.topic)]
            if position.topic != last {
                part.topics.append(MetadataRequest.Topic(name: topic.name, error: .none, partitions: []))
                last = position.topic
            }
            var partition = topic.partitions[Int(position.partition)]
            partition.isMemberReplica = member.map(partition.replicaIDs.contains) ?? false
            partition.isMemberInSync = member.map(partition.inSyncIDs.contains) ?? false
            partition.prefersMember = member != nil && partition.replicaIDs.first == member
            part.topics[part.topics.count - 1].partitions.append(partition)
        }
        return part
    }
}
