// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A broker as others list it.
package struct KafkaBroker: Hashable, Sendable {
    package var id: Int32
    /// The advertised host.
    package var host: String
    package var port: Int32

    package init(id: Int32, host: String, port: Int32) {
        self.id = id
        self.host = host
        self.port = port
    }
}

/// Asks for the brokers that are alive, the controller, and topics with their partitions.
struct MetadataRequest: KafkaRequest {
    static let api = KafkaAPI.metadata
    /// Enough for about 400,000 partitions with three replicas.
    static let replyLimit = 16 << 20
    static let brokerLimit = 10_000
    static let topicLimit = 100_000

    enum Topics: Hashable, Sendable {
        case none
        case all
        case named([String])
    }

    struct Partition: Hashable, Sendable {
        var index: Int32
        var error: KafkaErrorCode
        /// -1 for none.
        var leader: Int32
        var replicas: Int32
        var inSync: Int32
        /// Whether the broker in `member` is in the ISR.
        var isMemberInSync = false
        var isMemberReplica = false
        var leaderEpoch: Int32 = -1
        /// The brokers whose replica is in a failed log directory, or that are down.
        var offlineReplicas: [Int32] = []
        /// Whether the broker in `member` is the first replica.
        var prefersMember = false
        /// The replicas in order of preference, if the partition is degraded or the request `keepsReplicas`.
        var replicaIDs: [Int32] = []
        /// The ISR, if the partition is degraded or the request `keepsReplicas`.
        var inSyncIDs: [Int32] = []
    }

    struct Topic: Hashable, Sendable {
        var name: String
        var error: KafkaErrorCode
        var partitions: [Partition]
        /// `nil` before Kafka 2.8.
        var id: String?
        /// The user's rights, with one bit for the code of each ACL operation; `nil` unless requested and reported.
        var rights: Int32?
        /// The bytes after its name, if the request has `known` topics.
        var encoding: Encoding?
    }

    struct Encoding: Hashable, Sendable {
        let version: Int16
        let bytes: [UInt8]
    }

    struct Reply: Hashable, Sendable {
        var brokers: [KafkaBroker]
        var clusterID: String?
        /// The active controller in ZooKeeper mode, any live broker in KRaft mode, or -1.
        var controller: Int32
        var topics: [Topic]
        var racks: [Int32: String] = [:]
    }

    var topics: Topics
    /// The broker whose ISR membership is recorded for each partition, if any.
    var member: Int32?
    /// Whether the ids of all replicas are kept, which costs two allocations for each partition.
    var keepsReplicas = false
    /// Whether each topic's `rights` are requested, which needs version 8.
    var asksForRights = false
    /// The topics of the last reply to the same request, by name; one with unchanged bytes is not parsed again.
    var known: [String: Topic]?

    func write(to writer: inout KafkaWriter, version: Int16) {
        let names: [String]? =
            switch self.topics {
            case .none: []
            case .all: nil
            case .named(let names): names
            }
        writer.writeList(names) { writer, name in
            if version >= 10 {
                // By name, so the id is all zeros.
                writer.write(UInt64(0))
                writer.write(UInt64(0))
            }
            writer.write(name)
            writer.writeTags()
        }
        if version >= 4 { writer.write(false) }  // never create topics
        if (8...10).contains(version) { writer.write(false) }
        if version >= 8 { writer.write(self.asksForRights) }
        writer.writeTags()
    }

    func read(from reader: inout KafkaReader, version: Int16) throws(KafkaWireError) -> Reply {
        if version >= 3 { try reader.readThrottleTime() }
        var racks: [Int32: String] = [:]
        let brokers = try reader.readList(ofAtLeast: 9, limit: Self.brokerLimit) { reader throws(KafkaWireError) in
            let broker = KafkaBroker(
                id: try reader.readInt32(),
                host: try reader.readString(),
                port: try reader.readInt32()
            )
            racks[broker.id] = try reader.readNullableString()
            try reader.skipTags()
            return broker
        }
        let clusterID = version >= 2 ? try reader.readNullableString() : nil
        let controller = try reader.readInt32()
        let topics = try reader.readList(ofAtLeast: 5, limit: Self.topicLimit) { reader throws(KafkaWireError) in
            try self.topic(from: &reader, version)
        }
        if (8...10).contains(version) { _ = try reader.readInt32() }
        try reader.skipTags()
        return Reply(brokers: brokers, clusterID: clusterID, controller: controller, topics: topics, racks: racks)
    }

    private func topic(
        from reader: inout KafkaReader,
        _ version: Int16
    ) throws(KafkaWireError) -> Topic {
        let error = try reader.readErrorCode()
        let name = try reader.readNullableString() ?? ""
        if let known = self.known?[name], let encoding = known.encoding, known.error == error,
            encoding.version == version, reader.skip(ifNext: encoding.bytes)
        {
            return known
        }
        var start = reader
        let id = version >= 10 ? try reader.readUUID() : nil
        _ = try reader.readBool()  // internal
        let count = try reader.readCount(ofAtLeast: 18) ?? 0
        var partitions: [Partition] = []
        partitions.reserveCapacity(count)
        for _ in 0..<count {
            partitions.append(try self.partition(from: &reader, version))
        }
        let bits: Int32 = version >= 8 ? try reader.readInt32() : .min
        try reader.skipTags()
        let rights: Int32? = self.asksForRights && bits != .min ? bits : nil
        var topic = Topic(name: name, error: error, partitions: partitions, id: id, rights: rights)
        if self.known != nil {
            topic.encoding = Encoding(version: version, bytes: try start.read(start.remaining - reader.remaining))
        }
        return topic
    }

    private func partition(
        from reader: inout KafkaReader,
        _ version: Int16
    ) throws(KafkaWireError) -> Partition {
        let error = try reader.readErrorCode()
        let index = try reader.readInt32()
        let leader = try reader.readInt32()
        let leaderEpoch = version >= 7 ? try reader.readInt32() : -1
        var lists = reader
        let replicas = try self.brokers(from: &reader)
        let inSync = try self.brokers(from: &reader)
        let offline = version >= 5 ? try reader.readBrokerIDs() : []
        try reader.skipTags()
        var partition = Partition(
            index: index,
            error: error,
            leader: leader,
            replicas: Int32(clamping: replicas.count),
            inSync: Int32(clamping: inSync.count),
            isMemberInSync: inSync.member != nil,
            isMemberReplica: replicas.member != nil,
            leaderEpoch: leaderEpoch,
            offlineReplicas: offline,
            prefersMember: replicas.member == 0
        )
        if self.keepsReplicas || partition.isDegraded {
            partition.replicaIDs = try lists.readBrokerIDs()
            let inSyncIDs = try lists.readBrokerIDs()
            // Equal lists share their storage.
            partition.inSyncIDs = inSyncIDs == partition.replicaIDs ? partition.replicaIDs : inSyncIDs
        }
        return partition
    }

    /// Reads a list of broker ids, and finds the position of `member` in it.
    private func brokers(
        from reader: inout KafkaReader
    ) throws(KafkaWireError) -> (count: Int, member: Int?) {
        let count = try reader.readCount(ofAtLeast: 4) ?? 0
        guard self.member != nil else {
            try reader.skip(4 * count)
            return (count, nil)
        }
        var member: Int?
        for position in 0..<count {
            let id = try reader.readInt32()
            if id == self.member { member = position }
        }
        return (count, member)
    }
}

extension KafkaReader {
    mutating func readBrokerIDs() throws(KafkaWireError) -> [Int32] {
        guard let count = try self.readCount(ofAtLeast: 4), count > 0 else {
            return []
        }
        var ids: [Int32] = []
        ids.reserveCapacity(count)
        for _ in 0..<count {
            ids.append(try self.readInt32())
        }
        return ids
    }
}
