// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// One partition of a topic.
struct TopicPartition: Hashable, Comparable, Sendable {
    var topic: String
    var partition: Int32

    var text: String { "\(self.topic)-\(self.partition)" }

    static func < (left: Self, right: Self) -> Bool {
        (left.topic, left.partition) < (right.topic, right.partition)
    }
}

/// Requests from a partition leader the first offset at or after a time, or the offset at either end of the log.
struct ListOffsetsRequest: KafkaRequest {
    static let api = KafkaAPI.listOffsets

    /// The special timestamp for the offset of the next record.
    static let latest: Int64 = -1
    /// The special timestamp for the oldest offset.
    static let earliest: Int64 = -2
    /// The special timestamp for the record with the highest timestamp, from version 7.
    static let newest: Int64 = -3

    /// The part of the log that counts.
    enum Reach: Sendable {
        /// Up to the first open transaction; needs version 2.
        case stable
        /// Up to the high watermark.
        case replicated
        /// The broker's whole log, even if it is not the leader.
        case local
    }

    struct Answer: Hashable, Sendable {
        var partition: TopicPartition
        var error: KafkaErrorCode
        /// The record's timestamp in Unix milliseconds, or -1 for an end of the log or no record.
        var timestamp: Int64
        /// -1 if no record is that recent.
        var offset: Int64
        /// The leader epoch at that offset, from version 4; otherwise -1.
        var epoch: Int32 = -1
    }

    /// The timestamp to query for each partition, in Unix milliseconds.
    ///
    /// Brokers reject duplicate partitions.
    var wanted: [(topic: String, partitions: [(index: Int32, timestamp: Int64)])]

    var reach: Reach

    /// Groups the partitions by topic and sorts them by name, so that equal requests encode identically.
    init(_ timestamps: [TopicPartition: Int64], reach: Reach = .replicated) {
        self.reach = reach
        self.wanted = Dictionary(grouping: timestamps.keys, by: \.topic)
            .sorted { $0.key < $1.key }
            .map { topic, keys in
                (
                    topic,
                    keys.sorted { $0.partition < $1.partition }.map { ($0.partition, timestamps[$0] ?? Self.latest) }
                )
            }
    }

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.write(Int32(self.reach == .local ? -2 : -1))  // the replica id of a debugging tool, or of a client
        if version >= 2 { writer.write(Int8(self.reach == .stable ? 1 : 0)) }  // isolation level
        writer.writeList(self.wanted) { writer, topic in
            writer.write(topic.topic)
            writer.writeList(topic.partitions) { writer, partition in
                writer.write(partition.index)
                if version >= 4 { writer.write(Int32(-1)) }  // any leader epoch
                writer.write(partition.timestamp)
                writer.writeTags()
            }
            writer.writeTags()
        }
        writer.writeTags()
    }

    func read(from reader: inout KafkaReader, version: Int16) throws(KafkaWireError) -> [Answer] {
        if version >= 2 { try reader.readThrottleTime() }
        var answers: [Answer] = []
        for _ in 0..<(try reader.readCount(ofAtLeast: 3) ?? 0) {
            let topic = try reader.readString()
            answers += try reader.readList(ofAtLeast: 22) { reader throws(KafkaWireError) in
                let index = try reader.readInt32()
                var answer = Answer(
                    partition: TopicPartition(topic: topic, partition: index),
                    error: try reader.readErrorCode(),
                    timestamp: try reader.readInt64(),
                    offset: try reader.readInt64()
                )
                if version >= 4 { answer.epoch = try reader.readInt32() }
                try reader.skipTags()
                return answer
            }
            try reader.skipTags()
        }
        try reader.skipTags()
        return answers
    }
}
