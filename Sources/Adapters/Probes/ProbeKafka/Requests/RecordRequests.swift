// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Reads the committed records of one partition from its leader.
struct FetchRequest: KafkaRequest {
    static let api = KafkaAPI.fetch
    /// A broker always returns the first batch whole, even if it exceeds `size`.
    static let replyLimit = 16 << 20
    private static let size: Int32 = 1 << 20
    private static let noTopics: [UInt8] = [0, 0, 0, 0]

    struct Reply: Sendable {
        var error: KafkaErrorCode
        /// The offset before which every transaction has ended.
        var stableOffset: Int64
        /// The producer and first offset of each aborted transaction among the batches.
        var aborted: [(producer: Int64, offset: Int64)]
        var batches: [RecordBatch]
        var byteCount: Int
        /// Whether the broker has sent only a delay, because the client is above its read quota.
        var isThrottled = false

        /// The batches without transaction markers and aborted transactions.
        var committed: [RecordBatch] {
            var upcoming = self.aborted.sorted { $0.offset < $1.offset }[...]
            var aborting: Set<Int64> = []
            return self.batches.filter { batch in
                while let next = upcoming.first, next.offset <= batch.lastOffset {
                    aborting.insert(upcoming.removeFirst().producer)
                }
                if batch.isControl { aborting.remove(batch.producer) }
                return !batch.isControl && !(batch.isTransactional && aborting.contains(batch.producer))
            }
        }
    }

    var partition: TopicPartition
    var offset: Int64

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.write(Int32(-1))  // a client, not a replica
        writer.write(Int32(500))  // wait this many milliseconds
        writer.write(Int32(1))  // for this many bytes
        writer.write(Self.size)
        writer.write(Int8(1))  // read_committed
        writer.write(only: self.partition)
        writer.write(self.offset)
        writer.write(Self.size)
    }

    func read(from reader: inout KafkaReader, version: Int16) throws(KafkaWireError) -> Reply {
        try reader.readThrottleTime()
        if reader.throttleTime > .zero, reader.skip(ifNext: Self.noTopics) {
            return Reply(error: .none, stableOffset: -1, aborted: [], batches: [], byteCount: 0, isThrottled: true)
        }
        try reader.expect(only: self.partition)
        let error = try reader.readErrorCode()
        _ = try reader.readInt64()  // high watermark
        let stableOffset = try reader.readInt64()
        let aborted = try reader.readList(ofAtLeast: 16) { reader throws(KafkaWireError) in
            (producer: try reader.readInt64(), offset: try reader.readInt64())
        }
        let bytes = try reader.readBytes()
        return Reply(
            error: error,
            stableOffset: stableOffset,
            aborted: aborted,
            batches: try RecordBatch.batches(in: bytes),
            byteCount: bytes.count
        )
    }

    func mustRepeat(after reply: Reply) -> Bool { reply.isThrottled }
}

/// Appends one record batch to a partition.
struct ProduceRequest: KafkaRequest {
    static let api = KafkaAPI.produce

    var partition: TopicPartition
    var batch: [UInt8]
    /// Whether all in-sync replicas must acknowledge the batch, and not only the leader.
    var needsAllReplicas: Bool

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.write(String?.none)  // no transaction
        writer.write(Int16(self.needsAllReplicas ? -1 : 1))
        writer.write(Int32(10_000))  // the broker's time limit in milliseconds
        writer.write(only: self.partition)
        writer.write(bytes: self.batch)
    }

    func read(
        from reader: inout KafkaReader,
        version: Int16
    ) throws(KafkaWireError) -> (error: KafkaErrorCode, offset: Int64) {
        try reader.expect(only: self.partition)
        let reply = (error: try reader.readErrorCode(), offset: try reader.readInt64())
        _ = try reader.readInt64()  // append time
        try reader.readThrottleTime()
        return reply
    }
}

/// Creates one topic.
struct CreateTopicRequest: KafkaRequest {
    static let api = KafkaAPI.createTopics

    var name: String
    var partitions: Int32
    var replicas: Int16
    var settings: [(name: String, value: String)]
    /// Whether the controller only checks the request, and creates nothing.
    var validatesOnly = false

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.write(Int32(1))
        writer.write(self.name)
        writer.write(self.partitions)
        writer.write(self.replicas)
        writer.write(Int32(0))  // the controller assigns the replicas
        writer.writeList(self.settings) { writer, setting in
            writer.write(setting.name)
            writer.write(setting.value)
        }
        writer.write(Int32(10_000))  // the broker's time limit in milliseconds
        writer.write(self.validatesOnly)
    }

    func read(from reader: inout KafkaReader, version: Int16) throws(KafkaWireError) -> KafkaErrorCode {
        try reader.readThrottleTime()
        guard try reader.readInt32() == 1, try reader.readString() == self.name else {
            throw KafkaWireError(message: "it is about another topic")
        }
        let error = try reader.readErrorCode()
        try reader.skipString()  // error message
        return error
    }
}

extension KafkaWriter {
    /// Begins a list of one topic with one partition.
    fileprivate mutating func write(only partition: TopicPartition) {
        self.write(Int32(1))
        self.write(partition.topic)
        self.write(Int32(1))
        self.write(partition.partition)
    }
}

extension KafkaReader {
    fileprivate mutating func expect(only partition: TopicPartition) throws(KafkaWireError) {
        guard try self.readInt32() == 1, try self.readString() == partition.topic, try self.readInt32() == 1,
            try self.readInt32() == partition.partition
        else {
            throw KafkaWireError(message: "it is not about \(partition.text)")
        }
    }
}
