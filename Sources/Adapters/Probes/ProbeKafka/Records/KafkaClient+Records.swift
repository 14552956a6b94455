// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Probes

/// Reads the records of a partition.
extension KafkaClient {
    /// The most bytes that are read of a whole partition; Kafka's default segment, which is not compacted, has half as many.
    private static let streamLimit = 2 << 30
    /// The most bytes that are read and kept at once in a search from the end.
    private static let windowLimit = 32 << 20

    /// Passes every record, or those at these offsets, to `body`, oldest first.
    func readAll(
        _ partition: TopicPartition,
        _ offsets: Range<Int64>? = nil,
        _ body: (KafkaRecord) throws(KafkaWireError) -> Void
    ) async throws(KafkaProblem) {
        let offsets = if let offsets { offsets } else { try await self.extent(of: partition) }
        try await self.read(partition, offsets, limit: Self.streamLimit, body)
    }

    /// Passes records to `isLast`, newest first, until it returns `true`.
    func readFromEnd(
        _ partition: TopicPartition,
        until isLast: (KafkaRecord) throws(KafkaWireError) -> Bool
    ) async throws(KafkaProblem) {
        var rest = try await self.extent(of: partition)
        var width: Int64 = 16
        while !rest.isEmpty {
            let start = max(rest.lowerBound, rest.upperBound - width)
            let window = try await self.records(of: partition, start..<rest.upperBound)
            do throws(KafkaWireError) {
                for record in window.reversed() where try isLast(record) { return }
            } catch {
                throw self.problem(.unexpected(error.message), "read \(partition.text)")
            }
            rest = rest.lowerBound..<start
            width = min(width, .max / 8) * 8
        }
    }

    func records(of partition: TopicPartition, _ offsets: Range<Int64>) async throws(KafkaProblem) -> [KafkaRecord] {
        var records: [KafkaRecord] = []
        try await self.read(partition, offsets, limit: Self.windowLimit) { records.append($0) }
        return records
    }

    func extent(of partition: TopicPartition) async throws(KafkaProblem) -> Range<Int64> {
        let start = try await self.offsets(of: [partition], at: ListOffsetsRequest.earliest)[partition]?.offset ?? 0
        let end = try await self.offsets(of: [partition], at: ListOffsetsRequest.latest)[partition]?.offset ?? 0
        return max(start, 0)..<max(start, end, 0)
    }

    private func read(
        _ partition: TopicPartition,
        _ offsets: Range<Int64>,
        limit: Int,
        _ body: (KafkaRecord) throws(KafkaWireError) -> Void
    ) async throws(KafkaProblem) {
        let action = "read \(partition.text)"
        let leader = try self.leader(of: partition)
        func compressed(_ codec: String) -> KafkaProblem {
            let text =
                "its records are compressed with \(codec), which Selfheal cannot read; "
                + "set compression.type=uncompressed on this topic"
            return self.problem(.unexpected(text), action, at: leader)
        }
        var (position, byteCount) = (offsets.lowerBound, 0)
        while position < offsets.upperBound {
            guard byteCount < limit else {
                let text = "more than \(limit >> 20) MiB; lower the topic's segment.bytes so that Kafka compacts it"
                throw self.problem(.tooLarge(text), action, at: leader)
            }
            let reply = try await self.ask(FetchRequest(partition: partition, offset: position), at: leader)
            if reply.error == .unsupportedCompressionType { throw compressed("zstd") }
            try self.check(reply.error, action, at: leader)
            guard let last = reply.batches.last?.lastOffset, last >= position, last < .max else {
                // The remaining records belong to an open transaction.
                if (0...position).contains(reply.stableOffset) { return }
                throw self.problem(.malformed("it has no records at offset \(position)"), action, at: leader)
            }
            for batch in reply.committed where batch.lastOffset >= position {
                if let codec = batch.codec { throw compressed(codec) }
                do throws(KafkaWireError) {
                    for record in batch.records where record.offset >= position && offsets.contains(record.offset) {
                        try body(record)
                    }
                } catch {
                    throw self.problem(.unexpected(error.message), action, at: leader)
                }
                if batch.lastOffset >= offsets.upperBound - 1 { return }
            }
            position = last + 1
            byteCount += reply.byteCount
        }
    }
}

extension KafkaProbe {
    /// Connects to brokers concurrently, within a third of the timeout, and returns `nil` for each that answers.
    ///
    /// Unless `all` is set, the first answer ends the attempts.
    func contact(
        _ brokers: [KafkaEndpoint],
        all: Bool,
        using prober: SocketProber
    ) async -> [(broker: KafkaEndpoint, problem: KafkaProblem?)] {
        let deadline = ContinuousClock.now + self.timeout / 3
        return await withTaskGroup(of: (broker: KafkaEndpoint, problem: KafkaProblem?).self) { group in
            for broker in brokers {
                group.addTask {
                    do throws(KafkaProblem) {
                        _ = try await self.open(broker, by: deadline, using: prober)
                        return (broker, nil)
                    } catch {
                        return (broker, error)
                    }
                }
            }
            var results: [(broker: KafkaEndpoint, problem: KafkaProblem?)] = []
            for await result in group {
                if result.problem == nil, !all {
                    group.cancelAll()
                    return [result]
                }
                results.append(result)
            }
            return results.sorted { $0.broker.text < $1.broker.text }
        }
    }

    /// Returns a client that starts from another broker of the same cluster.
    func client(
        at broker: KafkaEndpoint,
        by deadline: ContinuousClock.Instant,
        using prober: SocketProber
    ) -> KafkaClient {
        var probe = self
        probe.endpoint = broker
        return KafkaClient(probe, by: deadline, using: prober)
    }
}
