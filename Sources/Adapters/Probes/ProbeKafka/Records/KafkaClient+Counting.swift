// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Probes

/// Counts the records of partitions.
extension KafkaClient {
    /// The most bytes that are fetched for one count.
    private static let countingLimit = 32 << 20

    /// Returns the number of records in each range of offsets, without transaction markers and aborted transactions.
    ///
    /// Only topics with transactions are read, smallest range first. The offsets that are not read, because of the limit
    /// or of an error, all count as records, so the result is never too low.
    func countRecords(in ranges: [TopicPartition: Range<Int64>]) async -> [TopicPartition: Int64] {
        let now = ContinuousClock.now
        let deadline = now + now.duration(to: self.deadline) / 2
        var counts = ranges.mapValues { Int64($0.count) }
        var (plainTopics, budget) = (Set<String>(), Self.countingLimit)
        let pending = ranges.filter { !$0.value.isEmpty }.sorted { ($0.value.count, $0.key) < ($1.value.count, $1.key) }
        for (partition, range) in pending where !plainTopics.contains(partition.topic) {
            var position = range.lowerBound
            while position < range.upperBound, budget > 0, ContinuousClock.now < deadline,
                let leader = try? self.leader(of: partition),
                let reply = try? await self.ask(
                    FetchRequest(partition: partition, offset: position),
                    at: leader,
                    by: deadline
                ),
                let last = reply.batches.last?.lastOffset, (position..<Int64.max).contains(last)
            {
                guard position > range.lowerBound || reply.batches.contains(where: \.isTransactional) else {
                    plainTopics.insert(partition.topic)
                    break
                }
                let read = position..<min(last + 1, range.upperBound)
                let records = reply.committed.reduce(0) { $0 + $1.offsets.clamped(to: read).count }
                counts[partition, default: 0] -= Int64(read.count - records)
                (position, budget) = (read.upperBound, budget - reply.byteCount)
            }
        }
        return counts
    }

    /// Returns the number of offsets of each topic from the first record at or after a time to these ends.
    func countOffsets(from time: Int64, to ends: [TopicPartition: Int64]) async throws(KafkaProblem) -> [String: Double]
    {
        var counts: [String: Double] = [:]
        for (partition, first) in try await self.offsets(of: Array(ends.keys), at: time)
        where first.offset >= 0 && first.timestamp >= 0 {
            counts[partition.topic, default: 0] += max(Double(ends[partition] ?? 0) - Double(first.offset), 0)
        }
        return counts
    }
}
