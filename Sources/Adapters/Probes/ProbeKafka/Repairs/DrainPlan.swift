// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The reassignments that take all replicas off one broker.
///
/// Each replica goes to the live broker with the fewest replicas that keeps the partition's number of racks, and takes the
/// drained broker's place in the order of preference.
struct DrainPlan: Sendable {
    static let partitionLimit = 1_000
    /// Linux limits one argument of a command to 128 KiB.
    static let byteLimit = 96 << 10

    private(set) var moves: [(partition: TopicPartition, replicas: [Int32])] = []
    /// The partitions that cannot move, each with the reason.
    private(set) var obstacles: [String] = []

    /// Plans for a view that has the ids of the replicas; `moving` are the partitions that are being reassigned.
    init(draining broker: Int32, in view: ClusterView, moving: Set<TopicPartition>) {
        let alive = view.ids
        var load = Dictionary(uniqueKeysWithValues: alive.subtracting([broker]).map { ($0, 0) })
        for id in view.topics.lazy.flatMap(\.partitions).flatMap(\.replicaIDs) {
            load[id]? += 1
        }
        var bytes = 0
        for (name, partition) in view.sortedPartitions(where: { $0.replicaIDs.contains(broker) }) {
            let free = load.keys.filter { !partition.replicaIDs.contains($0) }
            let others = partition.replicaIDs.filter { $0 != broker }
            let fitting = free.filter { Self.keepsRacks(moving: broker, to: $0, beside: others, alive, view.racks) }
            if moving.contains(name) {
                self.obstacles.append("\(name.text): it is already being moved")
            } else if partition.isOffline {
                self.obstacles.append("\(name.text): it has no leader to copy from")
            } else if let target = fitting.min(by: { (load[$0] ?? 0, $0) < (load[$1] ?? 0, $1) }) {
                guard self.moves.count < Self.partitionLimit, bytes < Self.byteLimit else { continue }
                let replicas = partition.replicaIDs.map { $0 == broker ? target : $0 }
                self.moves.append((name, replicas))
                bytes += Self.entry(name, replicas).bytes.count + 1
                load[target]? += 1
            } else if free.isEmpty {
                self.obstacles.append("\(name.text): every other live broker already has a replica")
            } else {
                self.obstacles.append("\(name.text): no live broker keeps its number of racks")
            }
        }
    }

    /// The file for `kafka-reassign-partitions.sh --reassignment-json-file`.
    var json: String {
        let plan: JSON = ["version": 1, "partitions": .array(self.moves.map { Self.entry($0.partition, $0.replicas) })]
        return plan.text
    }

    private static func entry(_ name: TopicPartition, _ replicas: [Int32]) -> JSON {
        [
            "topic": .string(name.topic), "partition": .int(Int64(name.partition)),
            "replicas": .array(replicas.map { .int(Int64($0)) }),
        ]
    }

    private static func keepsRacks(
        moving broker: Int32,
        to target: Int32,
        beside others: [Int32],
        _ alive: Set<Int32>,
        _ racks: [Int32: String]
    ) -> Bool {
        guard let own = racks[broker], racks[target] != own, !others.contains(where: { racks[$0] == own }) else {
            return true
        }
        // Kafka does not report the rack of a dead broker, which may be the target's.
        return racks[target] != nil && others.allSatisfy { alive.contains($0) && racks[$0] != racks[target] }
    }
}
