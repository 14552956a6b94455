// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions

extension ProbeDescriptor {
    package static let zookeeper = ProbeDescriptor(
        name: "zookeeper",
        summary: "Queries a ZooKeeper server.",
        fields: [
            .answered,
            ProbeField("serving", .bool, "Whether the server serves clients."),
            ProbeField("mode", .string, "The server's part in the ensemble.", words: ResultTypes.zookeeperModes),
            ProbeField("zxid", .int, "The id of the last transaction."),
            ProbeField("epoch", .int, "The current epoch."),
            ProbeField(
                "data",
                .string,
                "The state of the data on disk. A disk without a record has lost its data.",
                words: ["intact", "lost", "damaged"]
            ),
            ProbeField(
                "first_record_time",
                .int,
                "If the disk has its whole history, the time of its first transaction in Unix milliseconds; "
                    + "the largest integer if it has only snapshots of an empty tree."
            ),
            ProbeField("last_record_time", .int, "The time of the last transaction on disk, in Unix milliseconds."),
            ProbeField("committed_zxid", .int, "The last transaction that the daemon has seen the ensemble commit."),
            ProbeField(
                "kept_zxid",
                .int,
                "If a quorum was elected without this member and without committed records, its last one."
            ),
            ProbeField(
                "zxid_gaps",
                .list(.string),
                "The zxids before and after each change of epoch in the newest logs."
            ),
            ProbeField("log_dir", .string, "The directory of its transaction logs, as configured or learned."),
            ProbeField("cluster_id", .string, "The Kafka cluster id in the znode /cluster/id."),
            ProbeField("node_count", .int, "The number of znodes."),
            ProbeField("synced_followers", .int, "On a leader, the number of followers that are in sync."),
            ProbeField("quorum_size", .int, "On a leader, the number of voters."),
            ProbeField("version", .string, "The server's version."),
            .latency, .problem,
        ],
        health: ProbeHealthRule("the server is serving") { $0["serving"] }
    )
}
