// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The committed part of a partition's log, as its leader has reported it.
package struct PartitionPosition: Hashable, Sendable, Codable {
    /// The leader's epoch, which no record before ``end`` exceeds.
    package let epoch: Int32
    /// The offset of the oldest record that had not expired.
    package let start: Int64
    /// The high watermark.
    package let end: Int64

    package init(epoch: Int32, start: Int64, end: Int64) {
        (self.epoch, self.start, self.end) = (epoch, start, end)
    }

    package init(from decoder: any Decoder) throws {
        var values = try decoder.unkeyedContainer()
        self.epoch = try values.decode(Int32.self)
        (self.start, self.end) = (try values.decode(Int64.self), try values.decode(Int64.self))
    }

    /// A list is shorter than an object, and one stored value has all partitions.
    package func encode(to encoder: any Encoder) throws {
        var values = encoder.unkeyedContainer()
        try values.encode(contentsOf: [Int64(self.epoch), self.start, self.end])
    }
}

/// One reading of all partitions from their leaders.
package struct PartitionReading: Sendable {
    package struct Partition: Sendable {
        package let position: PartitionPosition
        /// The offset at which the remembered epoch ends in the leader's log, if it has a later epoch or a lower end.
        package let endOfRememberedEpoch: Int64?

        package init(_ position: PartitionPosition, endOfRememberedEpoch: Int64? = nil) {
            (self.position, self.endOfRememberedEpoch) = (position, endOfRememberedEpoch)
        }
    }

    package struct Topic: Sendable {
        package let id: String
        /// The partitions by index, with `nil` for one whose leader has not answered.
        package var partitions: [Partition?]

        package init(id: String, partitions: [Partition?]) {
            (self.id, self.partitions) = (id, partitions)
        }
    }

    package let clusterID: String?
    /// Every topic that the cluster has, by name.
    package var topics: [String: Topic]

    package init(clusterID: String?, topics: [String: Topic]) {
        (self.clusterID, self.topics) = (clusterID, topics)
    }

    package var isComplete: Bool { self.topics.values.allSatisfy { !$0.partitions.contains { $0 == nil } } }
}
