// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Requests the sizes of a broker's replicas.
struct DescribeLogDirsRequest: KafkaRequest {
    static let api = KafkaAPI.describeLogDirs

    struct Reply: Hashable, Sendable {
        var error: KafkaErrorCode
        /// Bytes by partition, without the copies that are being moved between the broker's own directories.
        var sizes: [TopicPartition: Int64] = [:]
        var directories: [String] = []
        var failedDirectories: [String] = []
    }

    /// `nil` for all that the broker has.
    var partitions: [TopicPartition]?

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.write(byTopic: self.partitions)
        writer.writeTags()
    }

    func read(from reader: inout KafkaReader, version: Int16) throws(KafkaWireError) -> Reply {
        try reader.readThrottleTime()
        var reply = Reply(error: version >= 3 ? try reader.readErrorCode() : .none)
        for _ in 0..<(try reader.readCount(ofAtLeast: 5) ?? 0) {
            let (error, path) = (try reader.readErrorCode(), try reader.readString())
            reply.directories.append(path)
            reply.failedDirectories += error == .none ? [] : [path]
            for _ in 0..<(try reader.readCount(ofAtLeast: 3) ?? 0) {
                let topic = try reader.readString()
                for _ in 0..<(try reader.readCount(ofAtLeast: 21) ?? 0) {
                    let partition = TopicPartition(topic: topic, partition: try reader.readInt32())
                    let size = try reader.readInt64()
                    _ = try reader.readInt64()  // offset lag
                    if !(try reader.readBool()) { reply.sizes[partition] = max(size, 0) }
                    try reader.skipTags()
                }
                try reader.skipTags()
            }
            if version >= 4 { try reader.skip(16) }  // total and usable bytes
            try reader.skipTags()
        }
        try reader.skipTags()
        return reply
    }
}

extension KafkaWriter {
    /// Writes a sorted list of topics, each with the indexes of its partitions.
    mutating func write(byTopic partitions: [TopicPartition]?) {
        let topics = partitions.map { Dictionary(grouping: $0, by: \.topic).sorted { $0.key < $1.key } }
        self.writeList(topics) { writer, topic in
            writer.write(topic.key)
            writer.writeList(topic.value.map(\.partition).sorted()) { writer, index in writer.write(index) }
            writer.writeTags()
        }
    }
}
