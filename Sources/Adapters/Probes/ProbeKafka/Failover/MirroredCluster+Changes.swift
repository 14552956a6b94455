// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Failover
import Probes
import RunVocabulary

/// Prepares a cluster for its clients, and for the mirror into it.
extension MirroredCluster {
    /// The settings that a new topic takes from the mirror's copy, to which MirrorMaker has copied them.
    private static let copiedSettings = [
        "cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms",
        "max.message.bytes", "compression.type", "message.timestamp.type",
    ]
    /// Connect's default for `offset.storage.partitions`.
    private static let offsetPartitions: Int32 = 25

    /// Creates the applications' topics that do not exist, and returns a line for each.
    package func createTopics(
        _ names: Set<String>,
        like measurement: Measurement?,
        _ direction: Direction
    ) async throws(KafkaProblem) -> [String] {
        let missing = names.filter { self.topics[$0] == nil }.sorted()
        let copies = missing.map(direction.copyName).filter { self.topics[$0] != nil }
        let settings = try await self.settings(Self.copiedSettings, of: copies)
        var lines: [String] = []
        for name in missing {
            let (copy, original) = (self.topics[direction.copyName(of: name)], measurement?.topics[name])
            let count = max(original?.partitions.count ?? 1, copy?.partitions.count ?? 1)
            let replicas = try await self.create(
                name,
                partitions: Int32(count),
                replicas: original?.replicas ?? Int(copy?.partitions.first?.replicas ?? 1),
                settings[direction.copyName(of: name)] ?? [:]
            )
            lines.append("created \(name) with \(count.counted("partition")) and \(replicas.counted("replica"))")
        }
        for name in missing { _ = try await self.client.partitions(ofNew: name) }
        try await self.refresh()
        return lines
    }

    /// Returns the number of replicas, which is lower than wanted if Kafka has too few brokers for them.
    private func create(
        _ name: String,
        partitions: Int32,
        replicas: Int,
        _ settings: [String: String]
    ) async throws(KafkaProblem) -> Int {
        var request = CreateTopicRequest(
            name: name,
            partitions: partitions,
            replicas: Int16(clamping: max(replicas, 1)),
            settings: settings.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
        )
        do throws(KafkaProblem) {
            try await self.client.create(request)
        } catch  where error.reason == .refused(.invalidReplicationFactor) {
            request.replicas = Int16(clamping: min(replicas, self.client.brokers.count))
            try await self.client.create(request)
        }
        return Int(request.replicas)
    }

    /// Moves each group to its checkpoints, and to the start of the partitions in which it has no offset.
    ///
    /// Without an offset, a consumer by default skips to the end. A group that has members keeps its offsets.
    ///
    /// - Returns: A line for each group, and the sum of its offsets.
    package func setOffsets(
        of groups: [String: Set<String>],
        _ direction: Direction
    ) async throws(KafkaProblem) -> (lines: [String], progress: [String: Int64]) {
        var lines: [String] = []
        var translated: [String: GroupTranslation] = [:]
        var checkpoints: MirrorCheckpoints?
        do throws(KafkaProblem) {
            checkpoints = try await self.checkpoints(direction)
        } catch {
            // Another attempt would not read compressed or malformed checkpoints either.
            guard case .unexpected = error.reason else { throw error }
            lines.append("the checkpoints cannot be read: \(error)")
        }
        if var checkpoints {
            checkpoints.keep { groups[$0] != nil && self.client.leaders[$1] ?? -1 >= 0 }
            for result in try await GroupTranslator(checkpoints, self.client).translate(applying: true) {
                translated[result.group] = result
            }
        }
        var progress: [String: Int64] = [:]
        for (group, topics) in groups.sorted(by: { $0.key < $1.key }) {
            if let result = translated[group], result.outcome == .failed, !result.isBeyondEnd {
                throw self.client.problem(.unexpected(result.problem ?? ""), "the group '\(group)'")
            }
            let (sum, outcome) = try await self.fillOffsets(of: group, in: topics.union(topics.map(direction.copyName)))
            let translation = translated[group].map { $0.problem ?? "checkpoints applied" } ?? "no checkpoint"
            lines.append("\(group.printable): \(translation)\(outcome)")
            progress[group] = sum
        }
        return (lines, progress)
    }

    private func fillOffsets(of group: String, in topics: Set<String>) async throws(KafkaProblem) -> (Int64, String) {
        let (coordinator, old) = try await self.client.committedOffsets(of: group)
        let sum = old.values.reduce(0, &+)
        let open = self.partitions(of: topics).filter { old[$0] == nil }
        guard !open.isEmpty else { return (sum, "") }
        return try await self.client.retrying { () throws(KafkaProblem) in
            let starts = try await self.offsets(of: open, at: ListOffsetsRequest.earliest)
            let commits = starts.map { OffsetCommitRequest.Commit(partition: $0.key, offset: $0.value, metadata: "") }
            let error = try await self.client.ask(OffsetCommitRequest(group: group, commits: commits), at: coordinator)
            guard error != .unknownMemberID else { return (sum, "; it has members, so it keeps its offsets") }
            try self.client.check(error, KafkaAPI.offsetCommit.name, at: coordinator)
            return (starts.values.reduce(sum, &+), "; starts at the beginning of \(starts.count.counted("partition"))")
        }
    }

    /// Writes the offsets at which a stopped, dedicated MirrorMaker continues to read the source.
    package func storeMirrorOffsets(_ offsets: [MirrorOffset], _ direction: Direction) async throws(KafkaProblem) {
        let topic = "mm2-offsets.\(direction.sourceAlias).internal"
        if self.topics[topic] == nil {
            let replicas = min(self.configuredBrokers, 3)
            _ = try await self.create(
                topic,
                partitions: Self.offsetPartitions,
                replicas: replicas,
                ["cleanup.policy": "compact"]
            )
        }
        let partitions = try await self.client.partitions(ofNew: topic)
        for offset in offsets {
            // Connect finds an offset by the exact bytes of its key, in the partition that Kafka's producer chooses.
            let key = JSON.array(["MirrorSourceConnector", offset.partition]).bytes
            let partition = partitions[Int(Self.murmur2(key) & 0x7fff_ffff) % partitions.count]
            let batch = RecordBatch.encode(key: key, value: offset.offset.bytes, timestamp: self.client.probe.now)
            try await self.client.retrying { () throws(KafkaProblem) in
                let request = ProduceRequest(partition: partition, batch: batch, needsAllReplicas: true)
                let reply = try await self.client.ask(request, at: try self.client.leader(of: partition))
                try self.client.check(reply.error, "write \(partition.text)")
            }
        }
    }

    /// The hash with which Kafka's producer assigns keys to partitions.
    static func murmur2(_ bytes: [UInt8]) -> UInt32 {
        let multiplier: UInt32 = 0x5bd1_e995
        var hash = 0x9747_b28c ^ UInt32(truncatingIfNeeded: bytes.count)
        for start in stride(from: 0, to: bytes.count, by: 4) {
            var word = bytes[start..<min(start + 4, bytes.count)].reversed().reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
            if start + 4 <= bytes.count {
                word &*= multiplier
                hash = (hash &* multiplier) ^ ((word ^ (word >> 24)) &* multiplier)
            } else {
                hash = (hash ^ word) &* multiplier
            }
        }
        hash = (hash ^ (hash >> 13)) &* multiplier
        return hash ^ (hash >> 15)
    }
}
