// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Testing

@testable import ProbeKafka

/// Decodes responses of Apache Kafka 3.9 about transactions and log directories.
@Suite struct RecordedRepairTests {
    private struct Line: Decodable {
        let request: String
        let version: Int16
        let response: String
    }

    private static let partitions = (0..<3).map { TopicPartition(topic: "tx", partition: $0) }

    /// Decodes the recorded response, and checks that no damaged copy of it traps or is accepted when cut.
    private static func reply<Request: KafkaRequest>(to request: Request, version: Int16 = 0) throws -> Request.Reply {
        let file = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "../Fixtures/kafka-3.9/repairs.jsonl").standardizedFileURL
        let lines = try Data(contentsOf: file).split(separator: 10).map {
            try JSONDecoder().decode(Line.self, from: $0)
        }
        let line = try #require(lines.first { $0.request == Request.api.name && $0.version == version })
        let hex = Array(line.response.utf8)
        let bytes = stride(from: 0, to: hex.count, by: 2).compactMap {
            UInt8(String(decoding: hex[$0...$0 + 1], as: UTF8.self), radix: 16)
        }
        for index in bytes.indices {
            let cut = try? request.reply(in: Array(bytes[..<index]), version: version, correlation: 9)
            #expect(cut.map { _ in index } == nil)
            var damaged = bytes
            damaged[index] = 0xFF
            _ = try? request.reply(in: damaged, version: version, correlation: 9)
        }
        return try request.reply(in: bytes, version: version, correlation: 9)
    }

    @Test func `the transactions that hang are those that kafka-transactions found`() throws {
        let open = try Self.reply(to: DescribeProducersRequest(partitions: Self.partitions)).open
        #expect(open.map(\.text) == ["tx 0 3", "tx 1 0", "tx 2 0"])
        let listed = try Self.reply(to: ListTransactionsRequest(producers: []))
        #expect(listed.error == .none && listed.ids == ["good", "hang"])
        let described = try Self.reply(to: DescribeTransactionsRequest(ids: []))
        #expect(described.map(\.error) == [.none, .transactionalIDNotFound])
        let now = open[2].lastWrite + OpenTransaction.idleTime
        let hanging = OpenTransaction.hanging(
            before: open,
            coordinated: [described[0].transaction],
            after: open,
            now: now
        )
        #expect(hanging.map(\.text) == ["tx 0 3", "tx 2 0"])
    }

    @Test(arguments: KafkaAPI.describeLogDirs.versions) func `every version gives the sizes`(version: Int16) throws {
        let reply = try Self.reply(to: DescribeLogDirsRequest(partitions: Self.partitions), version: version)
        #expect(reply.error == .none && Self.partitions.map { reply.sizes[$0] } == [154, 69, 69])
    }
}
