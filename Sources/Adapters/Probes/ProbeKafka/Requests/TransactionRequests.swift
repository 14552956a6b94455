// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Requests the open transactions of partitions.
struct DescribeProducersRequest: KafkaRequest {
    static let api = KafkaAPI.describeProducers
    /// The response also lists every idempotent producer of the last day.
    static let replyLimit = 16 << 20

    struct Reply: Hashable, Sendable {
        var open: [OpenTransaction] = []
        var errors: [TopicPartition: KafkaErrorCode] = [:]
    }

    var partitions: [TopicPartition]

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.write(byTopic: self.partitions)
        writer.writeTags()
    }

    func read(from reader: inout KafkaReader, version: Int16) throws(KafkaWireError) -> Reply {
        try reader.readThrottleTime()
        var reply = Reply()
        for _ in 0..<(try reader.readCount(ofAtLeast: 3) ?? 0) {
            let topic = try reader.readString()
            for _ in 0..<(try reader.readCount(ofAtLeast: 9) ?? 0) {
                let partition = TopicPartition(topic: topic, partition: try reader.readInt32())
                let error = try reader.readErrorCode()
                if error != .none { reply.errors[partition] = error }
                try reader.skipString()  // error message
                for _ in 0..<(try reader.readCount(ofAtLeast: 37) ?? 0) {
                    let producer = try reader.readInt64()
                    try reader.skip(8)  // epoch and sequence number
                    let lastWrite = try reader.readInt64()
                    try reader.skip(4)  // coordinator epoch
                    let start = try reader.readInt64()
                    try reader.skipTags()
                    guard start >= 0 else { continue }
                    reply.open.append(
                        OpenTransaction(partition: partition, producer: producer, start: start, lastWrite: lastWrite)
                    )
                }
                try reader.skipTags()
            }
            try reader.skipTags()
        }
        try reader.skipTags()
        return reply
    }
}

/// Asks a broker for the transactional ids of some producers, among those that it coordinates.
struct ListTransactionsRequest: KafkaRequest {
    static let api = KafkaAPI.listTransactions

    var producers: [Int64]

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.writeList([]) { (_: inout KafkaWriter, _: String) in }  // in any state
        writer.writeList(self.producers) { writer, producer in writer.write(producer) }
        writer.writeTags()
    }

    func read(
        from reader: inout KafkaReader,
        version: Int16
    ) throws(KafkaWireError) -> (error: KafkaErrorCode, ids: [String]) {
        try reader.readThrottleTime()
        let error = try reader.readErrorCode()
        for _ in 0..<(try reader.readCount(ofAtLeast: 1) ?? 0) {
            try reader.skipString()  // unknown states
        }
        let ids = try reader.readList(ofAtLeast: 11) { reader throws(KafkaWireError) in
            let id = try reader.readString()
            try reader.skip(8)  // producer id
            try reader.skipString()  // state
            try reader.skipTags()
            return id
        }
        try reader.skipTags()
        return (error, ids)
    }
}

/// Asks a coordinator for the state and the partitions of transactions.
struct DescribeTransactionsRequest: KafkaRequest {
    static let api = KafkaAPI.describeTransactions

    var ids: [String]

    func write(to writer: inout KafkaWriter, version: Int16) {
        writer.writeList(self.ids) { writer, id in writer.write(id) }
        writer.writeTags()
    }

    func read(
        from reader: inout KafkaReader,
        version: Int16
    ) throws(KafkaWireError) -> [(error: KafkaErrorCode, transaction: CoordinatedTransaction)] {
        try reader.readThrottleTime()
        let answers = try reader.readList(ofAtLeast: 28) { reader throws(KafkaWireError) in
            let error = try reader.readErrorCode()
            try reader.skipString()  // transactional id
            let state = try reader.readString()
            try reader.skip(12)  // timeout and start time
            var transaction = CoordinatedTransaction(producer: try reader.readInt64(), state: state, partitions: [])
            try reader.skip(2)  // epoch
            for _ in 0..<(try reader.readCount(ofAtLeast: 3) ?? 0) {
                let topic = try reader.readString()
                for _ in 0..<(try reader.readCount(ofAtLeast: 4) ?? 0) {
                    transaction.partitions.insert(TopicPartition(topic: topic, partition: try reader.readInt32()))
                }
                try reader.skipTags()
            }
            try reader.skipTags()
            return (error: error, transaction: transaction)
        }
        try reader.skipTags()
        return answers
    }
}
