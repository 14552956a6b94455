// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Requests one page of the eligible leader replicas: those outside the ISR that have every committed record.
struct EligibleReplicasRequest: KafkaRequest {
    static let api = KafkaAPI.describeTopicPartitions
    /// Kafka's default for `max.request.partition.size.limit`.
    private static let pageSize: Int32 = 2_000

    struct Reply: Hashable, Sendable {
        /// Partitions that have none, or that Kafka did not describe, are omitted.
        var eligible: [TopicPartition: [Int32]] = [:]
        /// The start of the next page, if there is one.
        var next: TopicPartition?
    }

    var topics: [String]
    var start: TopicPartition

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.writeList(self.topics) { writer, topic in
            writer.write(topic)
            writer.writeTags()
        }
        writer.write(Self.pageSize)
        writer.write(Int8(1))  // the cursor is not null
        writer.write(self.start.topic)
        writer.write(self.start.partition)
        writer.writeTags()
        writer.writeTags()
    }

    func read(from reader: inout KafkaReader, version: Int16) throws(KafkaWireError) -> Reply {
        try reader.readThrottleTime()
        var reply = Reply()
        for _ in 0..<(try reader.readCount(ofAtLeast: 26) ?? 0) {
            _ = try reader.readErrorCode()
            let topic = try reader.readNullableString() ?? ""
            try reader.skip(17)  // topic id, and whether it is internal
            for _ in 0..<(try reader.readCount(ofAtLeast: 20) ?? 0) {
                _ = try reader.readErrorCode()
                let partition = TopicPartition(topic: topic, partition: try reader.readInt32())
                try reader.skip(8)  // leader and epoch
                _ = try reader.readBrokerIDs()  // replicas
                _ = try reader.readBrokerIDs()  // ISR
                let eligible = try reader.readBrokerIDs()
                _ = try reader.readBrokerIDs()  // last known leader
                _ = try reader.readBrokerIDs()  // offline replicas
                try reader.skipTags()
                if !eligible.isEmpty { reply.eligible[partition] = eligible }
            }
            _ = try reader.readInt32()  // authorized operations
            try reader.skipTags()
        }
        if try reader.readInt8() >= 0 {
            reply.next = TopicPartition(topic: try reader.readString(), partition: try reader.readInt32())
            try reader.skipTags()
        }
        try reader.skipTags()
        return reply
    }
}

extension ClusterView {
    /// The most requests for eligible leader replicas, each for up to 2,000 partitions.
    private static let pageLimit = 50

    /// Sends no request unless a partition has an empty ISR.
    mutating func readEligibleReplicas(over connection: inout KafkaConnection) async throws(KafkaProblem) {
        var open = self.partitions { $0.isOffline && $0.inSync == 0 }
        for _ in 0..<Self.pageLimit {
            guard let start = open.min(), connection.offers(.describeTopicPartitions) else { break }
            let topics = Set(open.map(\.topic)).sorted()
            let page = try await connection.ask(EligibleReplicasRequest(topics: topics, start: start))
            self.eligible.merge(page.eligible.filter { open.contains($0.key) }) { $1 }
            open = page.next.map { next in open.filter { $0 >= next } } ?? []
        }
    }
}
