// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The last checkpoint of each consumer group and partition.
struct MirrorCheckpoints: Sendable {
    private static let limit = 200_000

    /// The checkpoints by group; a group that the flow names has an entry even without any.
    private(set) var groups: [String: [TopicPartition: MirrorCheckpoint]] = [:]
    /// The time of the newest checkpoint in Unix milliseconds.
    var newest: Int64? { self.newestByGroup.values.max() }
    private(set) var newestByGroup: [String: Int64] = [:]

    init(of flow: MirrorFlow, _ client: KafkaClient) async throws(KafkaProblem) {
        let partitions = try await client.partitions(of: flow.checkpoints)
        guard !partitions.isEmpty else {
            let text = "it does not exist; check the source's alias, and that MirrorMaker emits checkpoints"
            throw client.problem(.unexpected(text), "the topic '\(flow.checkpoints[0])'")
        }
        var groups: [String: [TopicPartition: MirrorCheckpoint]] = [:]
        for group in flow.groups { groups[group] = [:] }
        var newest: [String: Int64] = [:]
        var count = 0
        for partition in partitions {
            try await client.readAll(partition) { record throws(KafkaWireError) in
                guard let checkpoint = try MirrorCheckpoint(record), checkpoint.targetOffset >= 0,
                    flow.groups.isEmpty || groups[checkpoint.group] != nil
                else {
                    return
                }
                newest[checkpoint.group] = max(newest[checkpoint.group] ?? record.timestamp, record.timestamp)
                if groups[checkpoint.group, default: [:]].updateValue(checkpoint, forKey: checkpoint.partition) == nil {
                    count += 1
                }
                guard count <= Self.limit else {
                    throw KafkaWireError(message: "more than \(Self.limit) offsets; name the groups that you need")
                }
            }
        }
        (self.groups, self.newestByGroup) = (groups, newest)
    }

    /// Removes the other checkpoints, and the groups that then have none.
    mutating func keep(where isKept: (_ group: String, TopicPartition) -> Bool) {
        for (group, checkpoints) in self.groups {
            let kept = checkpoints.filter { isKept(group, $0.key) }
            self.groups[group] = kept.isEmpty ? nil : kept
        }
    }
}
