// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Asks a share group's coordinator how far the group has read.
struct ShareGroupOffsetsRequest: KafkaRequest {
    static let api = KafkaAPI.describeShareGroupOffsets

    struct Reply: Hashable, Sendable {
        /// The first error of the group or of a partition.
        var error = KafkaErrorCode.none
        /// Partitions that the group has not begun to read are omitted.
        var positions: [TopicPartition: GroupPosition] = [:]
    }

    var group: String

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.writeList([self.group]) { writer, group in
            writer.write(group)
            writer.writeList(nil) { (_: inout KafkaWriter, _: String) in }  // all topics
            writer.writeTags()
        }
        writer.writeTags()
    }

    func read(from reader: inout KafkaReader, version: Int16) throws(KafkaWireError) -> Reply {
        try reader.readThrottleTime()
        guard try reader.readCount(ofAtLeast: 6) == 1, try reader.readString() == self.group else {
            throw KafkaWireError(message: "it describes other groups than the requested one")
        }
        var reply = Reply()
        for _ in 0..<(try reader.readCount(ofAtLeast: 19) ?? 0) {
            let topic = try reader.readString()
            try reader.skip(16)  // topic id
            for _ in 0..<(try reader.readCount(ofAtLeast: 28) ?? 0) {
                let partition = TopicPartition(topic: topic, partition: try reader.readInt32())
                let start = try reader.readInt64()
                _ = try reader.readInt32()  // leader epoch
                let lag = try reader.readInt64()
                try Self.readError(from: &reader, into: &reply)
                guard start >= 0 else { continue }
                reply.positions[partition] = GroupPosition(
                    group: self.group,
                    offset: start,
                    unread: lag < 0 ? nil : lag
                )
            }
            try reader.skipTags()
        }
        try Self.readError(from: &reader, into: &reply)
        try reader.skipTags()
        return reply
    }

    private static func readError(from reader: inout KafkaReader, into reply: inout Reply) throws(KafkaWireError) {
        let error = try reader.readErrorCode()
        if reply.error == .none { reply.error = error }
        try reader.skipString()  // error message
        try reader.skipTags()
    }
}
