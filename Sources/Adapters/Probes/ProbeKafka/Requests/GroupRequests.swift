// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Asks a broker for the consumer groups it coordinates.
struct ListGroupsRequest: KafkaRequest {
    static let api = KafkaAPI.listGroups

    struct Group: Hashable, Sendable {
        var id: String
        /// Such as `consumer`, `streams` or `share`; empty for a group that only stores offsets.
        var protocolType: String

        /// Whether Kafka tracks each of its records, in place of committed offsets.
        var isShareGroup: Bool { self.protocolType == "share" }
        /// Only Connect's workers are known to read nothing, so a new kind of group is not overlooked.
        var mayConsume: Bool { self.protocolType != "connect" }
    }

    struct Reply: Hashable, Sendable {
        var error: KafkaErrorCode
        var groups: [Group]
        /// The state of each group, such as `Empty`; brokers before Kafka 2.6 report none.
        var states: [String: String] = [:]
    }

    func write(to writer: inout KafkaWriter, version: Int16) {
        if version >= 4 { writer.writeList([]) { (writer: inout KafkaWriter, state: String) in writer.write(state) } }
        writer.writeTags()
    }

    func read(from reader: inout KafkaReader, version: Int16) throws(KafkaWireError) -> Reply {
        if version >= 1 { try reader.readThrottleTime() }
        let error = try reader.readErrorCode()
        var states: [String: String] = [:]
        let groups = try reader.readList(ofAtLeast: 2) { reader throws(KafkaWireError) in
            let group = Group(id: try reader.readString(), protocolType: try reader.readString())
            if version >= 4 { states[group.id] = try reader.readNullableString() }
            try reader.skipTags()
            return group
        }
        try reader.skipTags()
        return Reply(error: error, groups: groups, states: states)
    }
}

/// Asks a group's coordinator for every offset the group has committed.
struct OffsetFetchRequest: KafkaRequest {
    static let api = KafkaAPI.offsetFetch

    struct Reply: Hashable, Sendable {
        var error: KafkaErrorCode
        /// The next offset to read, by partition.
        ///
        /// Partitions without a commit are omitted.
        var committed: [TopicPartition: Int64]
        /// The first error of a partition.
        var partitionError: KafkaErrorCode
    }

    var group: String

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.write(self.group)
        writer.writeList(nil) { (_: inout KafkaWriter, _: String) in }  // all topics
        if version >= 7 { writer.write(false) }  // do not wait for pending transactions
        writer.writeTags()
    }

    func read(from reader: inout KafkaReader, version: Int16) throws(KafkaWireError) -> Reply {
        if version >= 3 { try reader.readThrottleTime() }
        var reply = Reply(error: .none, committed: [:], partitionError: .none)
        for _ in 0..<(try reader.readCount(ofAtLeast: 3) ?? 0) {
            let topic = try reader.readString()
            for _ in 0..<(try reader.readCount(ofAtLeast: 15) ?? 0) {
                let index = try reader.readInt32()
                let offset = try reader.readInt64()
                if version >= 5 { _ = try reader.readInt32() }  // leader epoch
                try reader.skipString()  // commit metadata
                let error = try reader.readErrorCode()
                try reader.skipTags()
                if error != .none, reply.partitionError == .none { reply.partitionError = error }
                if error == .none, offset >= 0 {
                    reply.committed[TopicPartition(topic: topic, partition: index)] = offset
                }
            }
            try reader.skipTags()
        }
        reply.error = try reader.readErrorCode()
        try reader.skipTags()
        return reply
    }
}
