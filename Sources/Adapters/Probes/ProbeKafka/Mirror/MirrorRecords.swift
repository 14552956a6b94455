// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A heartbeat of MirrorMaker 2.
struct MirrorHeartbeat: Hashable, Sendable {
    var source: String
    var target: String
    /// The time of writing in Unix milliseconds, by MirrorMaker's clock.
    var timestamp: Int64

    /// Returns `nil` for a tombstone.
    init?(_ record: KafkaRecord) throws(KafkaWireError) {
        guard var (key, value) = record.readers else { return nil }
        do throws(KafkaWireError) {
            try value.expectVersionZero()
            (self.source, self.target) = (try key.readString(), try key.readString())
            self.timestamp = try value.readInt64()
        } catch {
            throw record.mismatch("heartbeat", error)
        }
    }
}

/// A consumer group's offset on the source, translated to the target.
struct MirrorCheckpoint: Hashable, Sendable {
    var group: String
    /// The partition as it is named on the target.
    var partition: TopicPartition
    var sourceOffset: Int64
    var targetOffset: Int64
    var metadata: String

    /// Returns `nil` for a tombstone.
    init?(_ record: KafkaRecord) throws(KafkaWireError) {
        guard var (key, value) = record.readers else { return nil }
        do throws(KafkaWireError) {
            try value.expectVersionZero()
            self.group = try key.readString()
            self.partition = TopicPartition(topic: try key.readString(), partition: try key.readInt32())
            (self.sourceOffset, self.targetOffset) = (try value.readInt64(), try value.readInt64())
            self.metadata = try value.readString()
        } catch {
            throw record.mismatch("checkpoint", error)
        }
    }
}

/// The offsets of one record on the source and on the target.
struct MirrorOffsetSync: Hashable, Sendable {
    /// The partition as it is named on the source.
    var partition: TopicPartition
    var sourceOffset: Int64
    var targetOffset: Int64

    /// Returns `nil` for a tombstone.
    init?(_ record: KafkaRecord) throws(KafkaWireError) {
        guard var (key, value) = record.readers else { return nil }
        do throws(KafkaWireError) {
            self.partition = TopicPartition(topic: try key.readString(), partition: try key.readInt32())
            (self.sourceOffset, self.targetOffset) = (try value.readInt64(), try value.readInt64())
        } catch {
            throw record.mismatch("offset sync", error)
        }
    }
}

extension KafkaRecord {
    fileprivate var readers: (key: KafkaReader, value: KafkaReader)? {
        self.value.map { (KafkaReader(self.key ?? []), KafkaReader($0)) }
    }

    fileprivate func mismatch(_ kind: String, _ error: KafkaWireError) -> KafkaWireError {
        KafkaWireError(message: "the record at offset \(self.offset) is not a MirrorMaker \(kind): \(error.message)")
    }
}

extension KafkaReader {
    fileprivate mutating func expectVersionZero() throws(KafkaWireError) {
        let version = try self.readInt16()
        guard version == 0 else { throw KafkaWireError(message: "it has the unknown version \(version)") }
    }
}
