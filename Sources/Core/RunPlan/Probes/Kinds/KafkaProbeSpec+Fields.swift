// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension KafkaProbeSpec {
    /// The result fields that only this question gives.
    package var fields: [String] {
        switch self {
        case .metadata: []
        case .replication:
            [
                "under_replicated", "offline", "at_min_isr", "under_min_isr", "reassigning", "offline_replicas",
                "lagging_replicas", "hosted_replicas", "single_replica_topics", "offline_partitions",
                "displaced_leaders", "moves", "stalled_moves", "stalled_partitions",
            ]
        case .lag: ["lag_seconds", "lag_messages", "lag_group"]
        case .quorum: ["quorum_leader", "quorum_size", "synced_voters"]
        case .minISR: ["need_all_replicas"]
        case .process: ["exited", "hung"]
        case .throttles: ["throttled"]
        case .topicThrottles: ["throttle_plan"]
        case .transactions: ["hanging_transactions"]
        case .moves: ["move_backlog", "move_backlogs"]
        case .drain: ["drain_plan", "drain_partitions", "drain_obstacles"]
        case .election:
            ["election_plan", "election_losses", "unrecoverable_partitions", "last_copies", "last_copy_brokers"]
        case .version: ["distribution", "version", "features", "unsupported"]
        case .membership: ["dynamic_quorum", "quorum_role", "stale_directory"]
        case .assessment:
            [
                "finding", "evidence", "repair", "objection", "focus", "start_position", "restores_writes",
                "unknown_brokers", "data_risk", "finding_role", "member", "start_group", "lost_records",
                "needs_backup",
            ]
        }
    }

    /// Adds the fields of `assessment` to the result of the other queries, which is empty if there are none.
    package static func merging(_ assessed: [String: Fact], into others: [String: Fact]) -> [String: Fact] {
        others.isEmpty ? assessed : others.merging(assessed.filter { Self.assessment.fields.contains($0.key) }) { $1 }
    }

    /// The values in a healthy cluster of the fields that the simulator and the verifier do not model.
    package var healthyFacts: [String: Fact] {
        switch self {
        case .metadata, .lag, .quorum, .minISR, .process, .assessment: [:]
        case .replication:
            [
                "single_replica_topics": .strings([]), "offline_partitions": .strings([]),
                "displaced_leaders": .int(0), "moves": .strings([]), "stalled_moves": .int(0),
                "stalled_partitions": .strings([]),
            ]
        case .version:
            [
                "distribution": .string("kafka"), "version": .string("3.9"), "features": .strings([]),
                "unsupported": .strings([]),
            ]
        case .membership:
            ["dynamic_quorum": .bool(false), "quorum_role": .string("observer"), "stale_directory": .string("")]
        case .throttles: ["throttled": .bool(false)]
        case .topicThrottles: ["throttle_plan": .string(#"{"version":1,"partitions":[]}"#)]
        case .transactions: ["hanging_transactions": .strings([])]
        case .moves: ["move_backlog": .int(0), "move_backlogs": .strings([])]
        case .drain:
            [
                "drain_plan": .string(#"{"version":1,"partitions":[]}"#), "drain_partitions": .int(0),
                "drain_obstacles": .strings([]),
            ]
        case .election:
            [
                "election_plan": .string(#"{"partitions":[]}"#), "election_losses": .strings([]),
                "unrecoverable_partitions": .strings([]), "last_copies": .strings([]),
                "last_copy_brokers": .strings([]),
            ]
        }
    }
}
