// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation

/// Compares the records that the cluster acknowledged with the records that a consumer reads back.
package struct WriteAudit: Sendable {
    package struct Result: Hashable, Sendable {
        package var acknowledged: Int
        package var lost: Int
        /// The sum of all pauses between acknowledgements that are longer than one second.
        package var secondsWithoutWrites: Int

        package var text: String {
            "\(self.acknowledged) records acknowledged, \(self.lost) lost\n\(self.secondsWithoutWrites) s without writes"
        }
    }

    private struct Position: Hashable {
        let partition: Int
        let offset: Int64
    }

    /// One line of the verifiable producer's output.
    private struct Acknowledgement: Decodable {
        let timestamp: Int64
        let partition: Int
        let offset: Int64
        let value: String
    }

    private static let shortestPause: Int64 = 1_000

    private let acknowledgements: [Acknowledgement]
    /// The last acknowledged offset of each partition that has not been read up to it yet.
    private var unread: [Int: Int64] = [:]
    private var values: [Position: String] = [:]

    init(producerLog: String) {
        let decoder = JSONDecoder()
        // Only a successful send has a partition and an offset. Other events and an unfinished last line do not decode.
        self.acknowledgements = producerLog.utf8.split(separator: UInt8(ascii: "\n")).compactMap { line in
            try? decoder.decode(Acknowledgement.self, from: Data(line))
        }
        for record in self.acknowledgements {
            self.unread[record.partition] = max(self.unread[record.partition] ?? 0, record.offset)
        }
    }

    /// Whether every partition has been read up to its last acknowledged offset.
    var isComplete: Bool { self.unread.isEmpty }
    var hasRead: Bool { !self.values.isEmpty }

    /// Takes a line of the console consumer, such as `Partition:3<tab>Offset:17<tab>204`.
    ///
    /// Other lines are ignored.
    mutating func read(_ line: String) {
        let fields = line.split(separator: "\t")
        guard fields.count == 3, let partition = Int(fields[0].trimmingPrefix("Partition:")),
            let offset = Int64(fields[1].trimmingPrefix("Offset:"))
        else {
            return
        }
        self.values[Position(partition: partition, offset: offset)] = String(fields[2])
        if let last = self.unread[partition], offset >= last {
            self.unread[partition] = nil
        }
    }

    /// Times are in milliseconds since 1970.
    ///
    /// `start` limits the count and the pauses, but a lost record counts whenever it was written.
    func result(from start: Int64?, to end: Int64) -> Result {
        let times = self.acknowledgements.map(\.timestamp).filter { $0 >= start ?? 0 }.sorted()
        let moments = (start.map { [$0] } ?? []) + times + [end]
        let pauses = zip(moments, moments.dropFirst()).map { $1 - $0 }.filter { $0 > Self.shortestPause }
        return Result(
            acknowledged: times.count,
            // A truncated log reuses offsets, so the value must match too.
            lost: self.acknowledgements.count {
                self.values[Position(partition: $0.partition, offset: $0.offset)] != $0.value
            },
            secondsWithoutWrites: Int((pauses.reduce(0, +) + 500) / 1_000)
        )
    }
}
