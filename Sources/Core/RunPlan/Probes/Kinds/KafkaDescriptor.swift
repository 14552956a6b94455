// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions

extension ProbeDescriptor {
    package static let kafka = ProbeDescriptor(
        name: "kafka",
        summary: "Queries a Kafka broker or a KRaft controller.",
        fields: [
            .answered,
            ProbeField("serving", .bool, "Whether the broker is registered, or the controller is in a quorum."),
            ProbeField("controller", .bool, "Whether this is the active controller."),
            ProbeField("broker_id", .int, "The broker's id."),
            ProbeField("cluster_id", .string, "The cluster's id."),
            ProbeField("alive_brokers", .int, "The number of registered brokers."),
            ProbeField("under_replicated", .int, "Partitions with a replica that is out of sync."),
            ProbeField("offline", .int, "Partitions without a leader."),
            ProbeField("at_min_isr", .int, "Partitions that lost a replica, and refuse writes if they lose another."),
            ProbeField("under_min_isr", .int, "Partitions that refuse writes with acks=all."),
            ProbeField("reassigning", .int, "Partitions that are being reassigned."),
            ProbeField("lag_seconds", .int, "The age of the oldest unread record of this broker's consumer groups."),
            ProbeField("lag_messages", .int, "The unread records of these groups."),
            ProbeField("lag_group", .string, "The group with the oldest unread record."),
            ProbeField("quorum_leader", .int, "The id of the KRaft leader."),
            ProbeField("quorum_size", .int, "The number of KRaft voters."),
            ProbeField("synced_voters", .int, "The KRaft voters that are in sync, including the leader."),
            ProbeField("offline_replicas", .int, "This broker's replicas in a failed log directory."),
            ProbeField("lagging_replicas", .int, "This broker's replicas that are out of sync."),
            ProbeField("hosted_replicas", .int, "The replicas that are assigned to this broker."),
            ProbeField("need_all_replicas", .int, "Partitions whose min.insync.replicas is all of their replicas."),
            ProbeField("registered", .bool, "Whether the cluster lists this broker as alive, even if it is silent."),
            ProbeField("single_replica_topics", .list(.string), "The topics with a partition that has one replica."),
            ProbeField("offline_partitions", .list(.string), "The partitions without a leader, such as orders-3."),
            ProbeField("displaced_leaders", .int, "Partitions that this broker should and could lead, but does not."),
            ProbeField("moves", .list(.string), "The partitions that are being reassigned."),
            ProbeField("stalled_moves", .int, "Partitions that are being moved to a broker that is not alive."),
            ProbeField("exited", .bool, "Whether the port is closed and the node's service is not running."),
            ProbeField("hung", .bool, "Whether the service runs, but the broker is silent and no longer listed."),
            ProbeField("throttled", .bool, "Whether this broker has a replication throttle of its own."),
            ProbeField(
                "hanging_transactions",
                .list(.string),
                "'TOPIC PARTITION START_OFFSET' of each on this leader."
            ),
            ProbeField("move_backlog", .int, "The bytes that the replicas being added still lack."),
            ProbeField("drain_plan", .string, "JSON for kafka-reassign-partitions.sh that empties this broker."),
            ProbeField("drain_partitions", .int, "The partitions that drain_plan moves."),
            ProbeField("drain_obstacles", .list(.string), "The partitions that cannot move, each with the reason."),
            ProbeField("election_plan", .string, "JSON for kafka-leader-election.sh with the offline partitions."),
            ProbeField("election_losses", .list(.string), "What an unclean election would lose, for each partition."),
            ProbeField("unrecoverable_partitions", .list(.string), "The offline partitions without a live replica."),
            ProbeField("stalled_partitions", .list(.string), "The partitions that stalled_moves counts."),
            ProbeField("move_backlogs", .list(.string), "'PARTITION BYTES' for each partition that is being moved."),
            ProbeField("last_copies", .list(.string), "The location of each offline partition's last in-sync copy."),
            ProbeField("last_copy_brokers", .list(.string), "The configured names of the brokers with these copies."),
            ProbeField("distribution", .string, "redpanda, or kafka for any other server."),
            ProbeField("version", .string, "The Kafka release that the broker has at least, such as 3.9."),
            ProbeField("features", .list(.string), "The cluster's enabled features, such as metadata.version=29."),
            ProbeField("unsupported", .list(.string), "'QUERY: REASON' for each query that it cannot answer fully."),
            ProbeField("dynamic_quorum", .bool, "Whether the KRaft quorum identifies voters by their directories."),
            ProbeField("quorum_role", .string, "voter or observer if the node follows the KRaft leader, else none."),
            ProbeField("stale_directory", .string, "The id of a lost directory that still has this node's vote."),
            .latency, .problem,
        ],
        health: ProbeHealthRule("the server is serving") { $0["serving"] }
    )
}
