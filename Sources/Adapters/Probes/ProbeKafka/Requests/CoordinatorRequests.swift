// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Asks for the broker that coordinates a consumer group.
struct FindCoordinatorRequest: KafkaRequest {
    static let api = KafkaAPI.findCoordinator

    var group: String

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.write(self.group)
        writer.write(Int8(0))  // a group, not a transaction
    }

    func read(
        from reader: inout KafkaReader,
        version: Int16
    ) throws(KafkaWireError) -> (error: KafkaErrorCode, broker: KafkaBroker) {
        try reader.readThrottleTime()
        let error = try reader.readErrorCode()
        try reader.skipString()  // error message
        let broker = KafkaBroker(
            id: try reader.readInt32(),
            host: try reader.readNullableString() ?? "",
            port: try reader.readInt32()
        )
        return (error, broker)
    }
}

/// Commits offsets from outside a group, which the coordinator allows only while the group has no members.
struct OffsetCommitRequest: KafkaRequest {
    static let api = KafkaAPI.offsetCommit

    struct Commit: Sendable {
        var partition: TopicPartition
        var offset: Int64
        var metadata: String
    }

    var group: String
    var commits: [Commit]

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.write(self.group)
        writer.write(Int32(-1))  // no generation
        writer.write("")  // no member
        writer.write(Int64(-1))  // the broker's retention time
        let topics = Dictionary(grouping: self.commits, by: \.partition.topic).sorted { $0.key < $1.key }
        writer.writeList(topics) { writer, topic in
            writer.write(topic.key)
            writer.writeList(topic.value) { writer, commit in
                writer.write(commit.partition.partition)
                writer.write(commit.offset)
                writer.write(commit.metadata)
            }
        }
    }

    /// Returns the first error of a partition.
    func read(from reader: inout KafkaReader, version: Int16) throws(KafkaWireError) -> KafkaErrorCode {
        if version >= 3 { try reader.readThrottleTime() }
        var first = KafkaErrorCode.none
        for _ in 0..<(try reader.readCount(ofAtLeast: 6) ?? 0) {
            try reader.skipString()
            for _ in 0..<(try reader.readCount(ofAtLeast: 6) ?? 0) {
                _ = try reader.readInt32()
                let error = try reader.readErrorCode()
                if first == .none { first = error }
            }
        }
        return first
    }
}
