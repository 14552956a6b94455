// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Requests the state of the KRaft quorum.
///
/// Brokers forward it to the active controller.
struct DescribeQuorumRequest: KafkaRequest {
    static let api = KafkaAPI.describeQuorum
    /// The list size limit.
    ///
    /// A quorum has three or five voters, but every broker is an observer.
    static let memberLimit = 10_000

    struct Voter: Hashable, Sendable {
        var id: Int32
        var logEndOffset: Int64
        /// By the leader's clock, in milliseconds since 1970; -1 if not known.
        var lastCaughtUp: Int64
        /// The id of its metadata directory, which the voters of a static quorum lack.
        var directory: String?
        /// By the leader's clock, in milliseconds since 1970; -1 if it has not fetched from this leader.
        var lastFetch: Int64 = -1
    }

    struct Reply: Hashable, Sendable {
        var error: KafkaErrorCode
        /// -1 for none.
        var leader: Int32
        var epoch: Int32
        var highWatermark: Int64
        var voters: [Voter]
        /// The brokers that fetch metadata from the leader.
        var observers: [Voter] = []
        /// The voters' listeners, which versions before 2 lack.
        var listeners: [VoterListener] = []
    }

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.writeList(["__cluster_metadata"]) { writer, topic in
            writer.write(topic)
            writer.writeList([Int32(0)]) { writer, partition in
                writer.write(partition)
                writer.writeTags()
            }
            writer.writeTags()
        }
        writer.writeTags()
    }

    func read(from reader: inout KafkaReader, version: Int16) throws(KafkaWireError) -> Reply {
        var reply = Reply(error: try reader.readErrorCode(), leader: -1, epoch: -1, highWatermark: -1, voters: [])
        if version >= 2 { try reader.skipString() }  // error message
        for _ in 0..<(try reader.readCount(ofAtLeast: 3) ?? 0) {
            try reader.skipString()
            for _ in 0..<(try reader.readCount(ofAtLeast: 25) ?? 0) {
                try Self.readPartition(from: &reader, version, into: &reply)
            }
            try reader.skipTags()
        }
        if version >= 2 { reply.listeners = try Self.listeners(from: &reader) }
        try reader.skipTags()
        return reply
    }

    private static func readPartition(
        from reader: inout KafkaReader,
        _ version: Int16,
        into reply: inout Reply
    ) throws(KafkaWireError) {
        let index = try reader.readInt32()
        var error = try reader.readErrorCode()
        if version >= 2 { try reader.skipString() }
        if reply.error != .none { error = reply.error }
        let leader = try reader.readInt32()
        let epoch = try reader.readInt32()
        let highWatermark = try reader.readInt64()
        let voters = try self.members(from: &reader, version)
        let observers = try self.members(from: &reader, version)
        try reader.skipTags()
        if index == 0 {
            reply = Reply(error: error, leader: leader, epoch: epoch, highWatermark: highWatermark, voters: voters)
            reply.observers = observers
        }
    }

    private static func members(
        from reader: inout KafkaReader,
        _ version: Int16
    ) throws(KafkaWireError) -> [Voter] {
        try reader.readList(ofAtLeast: 13, limit: self.memberLimit) { reader throws(KafkaWireError) in
            let id = try reader.readInt32()
            let directory = version >= 2 ? try reader.readUUID() : nil
            var voter = Voter(id: id, logEndOffset: try reader.readInt64(), lastCaughtUp: -1, directory: directory)
            if version >= 1 {
                voter.lastFetch = try reader.readInt64()
                voter.lastCaughtUp = try reader.readInt64()
            }
            try reader.skipTags()
            return voter
        }
    }

    private static func listeners(from reader: inout KafkaReader) throws(KafkaWireError) -> [VoterListener] {
        var listeners: [VoterListener] = []
        for _ in 0..<(try reader.readCount(ofAtLeast: 6) ?? 0) {
            let id = try reader.readInt32()
            for _ in 0..<(try reader.readCount(ofAtLeast: 5) ?? 0) {
                let (name, host) = (try reader.readString(), try reader.readString())
                let endpoint = KafkaEndpoint(address: host, port: UInt16(bitPattern: try reader.readInt16()))
                listeners.append(VoterListener(node: id, name: name, endpoint: endpoint))
                try reader.skipTags()
            }
            try reader.skipTags()
        }
        return listeners
    }
}

/// Requests the cluster id.
///
/// A controller listener answers this although it does not support Metadata.
struct DescribeClusterRequest: KafkaRequest {
    static let api = KafkaAPI.describeCluster

    struct Reply: Hashable, Sendable {
        var error: KafkaErrorCode
        var clusterID: String
        /// The leader as this controller knows it, or -1.
        var controller: Int32
    }

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.write(false)  // authorized operations
        if version >= 1 { writer.write(Int8(2)) }  // controllers: only their listeners get this request
        writer.writeTags()
    }

    func read(from reader: inout KafkaReader, version: Int16) throws(KafkaWireError) -> Reply {
        try reader.readThrottleTime()
        let error = try reader.readErrorCode()
        try reader.skipString()  // error message
        if version >= 1 { _ = try reader.readInt8() }
        let clusterID = try reader.readString()
        let controller = try reader.readInt32()
        for _ in 0..<(try reader.readCount(ofAtLeast: 11) ?? 0) {
            _ = try reader.readInt32()
            try reader.skipString()
            _ = try reader.readInt32()
            try reader.skipString()
            try reader.skipTags()
        }
        _ = try reader.readInt32()
        try reader.skipTags()
        return Reply(error: error, clusterID: clusterID, controller: controller)
    }
}

/// Requests the partition reassignments in progress.
struct ListReassignmentsRequest: KafkaRequest {
    static let api = KafkaAPI.listPartitionReassignments

    struct Reply: Hashable, Sendable {
        var error: KafkaErrorCode
        /// The brokers whose replicas are being added, by partition.
        ///
        /// The list is empty if replicas are only being removed.
        var adding: [TopicPartition: [Int32]]
    }

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.write(Int32(5_000))  // timeout in milliseconds
        writer.writeList(nil) { (_: inout KafkaWriter, _: String) in }  // all topics
        writer.writeTags()
    }

    func read(from reader: inout KafkaReader, version: Int16) throws(KafkaWireError) -> Reply {
        try reader.readThrottleTime()
        var reply = Reply(error: try reader.readErrorCode(), adding: [:])
        try reader.skipString()  // error message
        for _ in 0..<(try reader.readCount(ofAtLeast: 3) ?? 0) {
            let topic = try reader.readString()
            for _ in 0..<(try reader.readCount(ofAtLeast: 8) ?? 0) {
                let index = try reader.readInt32()
                try reader.skip(4 * (try reader.readCount(ofAtLeast: 4) ?? 0))
                let adding = try reader.readList(ofAtLeast: 4) { reader throws(KafkaWireError) in try reader.readInt32()
                }
                let removing = try reader.readCount(ofAtLeast: 4) ?? 0
                try reader.skip(4 * removing)
                try reader.skipTags()
                // Some brokers also list partitions that are not being reassigned.
                guard adding.count + removing > 0 else { continue }
                reply.adding[TopicPartition(topic: topic, partition: index)] = adding
            }
            try reader.skipTags()
        }
        try reader.skipTags()
        return reply
    }
}
