// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Asks a partition's leader where an earlier leader epoch ends in its log.
struct OffsetForLeaderEpochRequest: KafkaRequest {
    static let api = KafkaAPI.offsetForLeaderEpoch

    var epochs: [TopicPartition: Int32]

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.write(Int32(-1))  // the replica id of a client
        let topics = Dictionary(grouping: self.epochs.sorted { $0.key < $1.key }, by: \.key.topic)
        writer.writeList(topics.sorted { $0.key < $1.key }) { writer, topic in
            writer.write(topic.key)
            writer.writeList(topic.value) { writer, entry in
                writer.write(entry.key.partition)
                writer.write(Int32(-1))  // any current leader epoch
                writer.write(entry.value)
                writer.writeTags()
            }
            writer.writeTags()
        }
        writer.writeTags()
    }

    /// Returns the offset after each epoch's last record, for the partitions whose leader knows it.
    func read(from reader: inout KafkaReader, version: Int16) throws(KafkaWireError) -> [TopicPartition: Int64] {
        try reader.readThrottleTime()
        var ends: [TopicPartition: Int64] = [:]
        for _ in 0..<(try reader.readCount(ofAtLeast: 3) ?? 0) {
            let topic = try reader.readString()
            for _ in 0..<(try reader.readCount(ofAtLeast: 18) ?? 0) {
                let (error, index) = (try reader.readErrorCode(), try reader.readInt32())
                _ = try reader.readInt32()  // the latest epoch up to the requested one
                let end = try reader.readInt64()
                try reader.skipTags()
                ends[TopicPartition(topic: topic, partition: index)] = error == .none && end >= 0 ? end : nil
            }
            try reader.skipTags()
        }
        try reader.skipTags()
        return ends
    }
}
