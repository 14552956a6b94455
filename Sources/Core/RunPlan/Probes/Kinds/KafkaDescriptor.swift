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
            .latency, .problem,
        ],
        health: ProbeHealthRule("the server is serving") { $0["serving"] }
    )
}
