// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Testing

@testable import ProbeKafka

/// Decodes Fetch responses of Kafka 3.9, with records that its MirrorMaker 2 wrote.
@Suite struct RecordedFetchTests {
    private struct Line: Decodable {
        var topic: String
        var response: String
    }

    private static func frame(_ topic: String) throws -> [UInt8] {
        let file = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
            .appending(path: "../Fixtures/kafka-3.9/mirror.jsonl")
        let lines = try String(contentsOf: file, encoding: .utf8).split(separator: "\n")
            .map { try JSONDecoder().decode(Line.self, from: Data($0.utf8)) }
        let digits = try #require(lines.first { $0.topic == topic }).response.compactMap(\.hexDigitValue)
        return stride(from: 0, to: digits.count, by: 2).map { UInt8(digits[$0] << 4 | digits[$0 + 1]) }
    }

    private static func reply(_ topic: String, in frame: [UInt8]? = nil) throws -> FetchRequest.Reply {
        try FetchRequest(partition: TopicPartition(topic: topic, partition: 0), offset: 0)
            .reply(in: try frame ?? self.frame(topic), version: 4, correlation: 1)
    }

    private static func records(_ topic: String) throws -> [KafkaRecord] {
        try self.reply(topic).committed.flatMap(\.records)
    }

    @Test func `heartbeats name their flow and carry their time`() throws {
        for (topic, aliases) in [("heartbeats", ["east", "west"]), ("east.heartbeats", ["west", "east"])] {
            let record = try #require(try Self.records(topic).last)
            let heartbeat = try #require(try MirrorHeartbeat(record))
            #expect([heartbeat.source, heartbeat.target] == aliases && heartbeat.timestamp == record.timestamp)
        }
    }

    /// The first 40 records of `orders-0` were deleted before MirrorMaker started.
    @Test func `checkpoints and offset syncs translate offsets`() throws {
        let syncs = try Self.records("mm2-offset-syncs.west.internal").compactMap { try MirrorOffsetSync($0) }
        let sync = try #require(syncs.first { $0.partition == TopicPartition(topic: "orders", partition: 0) })
        #expect(sync.sourceOffset == 40 && sync.targetOffset == 0)
        let checkpoints = try Self.records("east.checkpoints.internal").compactMap { try MirrorCheckpoint($0) }
        let partition = TopicPartition(topic: "east.orders", partition: 0)
        let checkpoint = try #require(checkpoints.last { $0.group == "billing" && $0.partition == partition })
        #expect(checkpoint.sourceOffset == 300 && checkpoint.targetOffset == 203 && checkpoint.metadata == "note")
    }

    @Test func `aborted transactions and their markers are left out`() throws {
        #expect(try Self.reply("tx").batches.count == 6)
        #expect(try Self.records("tx").map { String(decoding: $0.value ?? [], as: UTF8.self) } == ["kept1", "kept2"])
        #expect(try Self.reply("tx").committed.map(\.offsets.count) == [1, 1])
    }

    /// The values are those of Kafka's own test.
    @Test func `keys are hashed as Kafka's producer does`() {
        let hashes = ["21", "foobar", "a-little-bit-long-string", "abc"].map { MirroredCluster.murmur2(Array($0.utf8)) }
        #expect(hashes.map(Int32.init(bitPattern:)) == [-973_932_308, -790_332_482, -985_981_536, 479_470_107])
    }

    @Test func `compression is recognized`() throws {
        #expect(try Self.reply("gz.heartbeats").batches.map(\.codec) == ["gzip"])
        #expect(try Self.reply("zs.heartbeats").error == .unsupportedCompressionType)
    }

    @Test func `a damaged record is refused, and a batch that was cut short is ignored`() throws {
        var frame = try Self.frame("tx")
        frame[frame.count - 2] ^= 1
        #expect(throws: KafkaWireError.self) { try Self.reply("tx", in: frame) }
        let batch = RecordBatch.encode(key: [1], value: [2], timestamp: 3)
        for length in 0..<batch.count {
            let records = try RecordBatch.batches(in: batch + batch.prefix(length)).flatMap(\.records)
            #expect(records == [KafkaRecord(offset: 0, timestamp: 3, key: [1], value: [2])])
        }
    }

    @Test func `a batch with any byte changed and a correct checksum is parsed or refused`() {
        let original = RecordBatch.encode(key: [1], value: [2], timestamp: 3)
        var refused = 0
        for index in original.indices {
            for byte: UInt8 in [0, 0x7F, 0x80, 0xFF] {
                var batch = original
                batch[index] = byte
                var checksum = KafkaWriter()
                checksum.write(RecordBatch.checksum(batch[21...]))
                batch.replaceSubrange(17..<21, with: checksum.bytes)
                if (try? RecordBatch.batches(in: batch)) == nil { refused += 1 }
            }
        }
        #expect(refused > 0 && refused < 4 * original.count)
    }
}
