// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Probes

/// Measures the lag against the source cluster.
extension MirrorProbe {
    /// Returns the number of records that are not yet copied, and the age of the oldest in milliseconds.
    ///
    /// MirrorMaker writes an offset sync whenever the source's offsets skip, so the offsets of both clusters advance
    /// together after the last sync. The end of the copy therefore gives the mirror's position on the source.
    func lag(
        of mirrored: [TopicPartition],
        behind source: (probe: KafkaProbe, targetAlias: String),
        _ target: KafkaClient,
        _ prober: SocketProber,
        now: () -> Int64
    ) async throws(KafkaProblem) -> (Int64, Int64) {
        let left = ContinuousClock.now.duration(to: target.deadline)
        let client = KafkaClient(source.probe, by: ContinuousClock.now + left / 2, using: prober)
        let names = Set(mirrored.compactMap { self.flow.nameOnSource($0.topic) })
        let partitions = try await client.partitions(of: names.sorted())
        let ends = try await target.offsets(of: mirrored, at: ListOffsetsRequest.latest)
        func copy(of partition: TopicPartition) -> TopicPartition {
            TopicPartition(topic: self.flow.nameOnTarget(partition.topic), partition: partition.partition)
        }

        // A partition without a copy is behind by all its records.
        var positions = Dictionary(partitions.map { ($0, Int64(0)) }) { first, _ in first }
        var missing = Set(partitions.filter { ends[copy(of: $0)]?.offset ?? 0 > 0 })
        if !missing.isEmpty {
            let (holder, topic) = try await self.offsetSyncs(on: client, or: target, targetAlias: source.targetAlias)
            try await holder.readFromEnd(topic) { record throws(KafkaWireError) in
                if let sync = try MirrorOffsetSync(record), missing.remove(sync.partition) != nil {
                    let end = ends[copy(of: sync.partition)]?.offset ?? 0
                    positions[sync.partition] = sync.sourceOffset &+ end &- sync.targetOffset
                }
                return missing.isEmpty
            }
        }
        if let partition = missing.min() {
            throw client.problem(.unexpected("MirrorMaker has written no offset sync for it"), partition.text)
        }
        let starts = try await client.offsets(of: partitions, at: ListOffsetsRequest.earliest)
        var uncopied: [TopicPartition: Range<Int64>] = [:]
        for (partition, end) in try await client.offsets(of: partitions, at: ListOffsetsRequest.latest) {
            uncopied[partition] =
                min(max(positions[partition] ?? 0, starts[partition]?.offset ?? 0, 0), end.offset)..<end.offset
        }
        let counts = await client.countRecords(in: uncopied)
        let age = try await client.lag(behind: positions.filter { counts[$0.key] != 0 }, now: now()).1
        return (counts.values.reduce(0, &+), age)
    }

    /// Finds the offset sync topic, which `offset-syncs.topic.location` puts on either cluster.
    private func offsetSyncs(
        on source: KafkaClient,
        or target: KafkaClient,
        targetAlias: String
    ) async throws(KafkaProblem) -> (KafkaClient, TopicPartition) {
        let names = self.flow.offsetSyncs(with: targetAlias)
        if let topic = try await source.partitions(of: names).first { return (source, topic) }
        if let topic = try await target.partitions(of: self.flow.offsetSyncs(with: self.flow.sourceAlias)).first {
            return (target, topic)
        }
        throw source.problem(.unexpected("it does not exist; check 'target_alias'"), "the topic '\(names[0])'")
    }
}
