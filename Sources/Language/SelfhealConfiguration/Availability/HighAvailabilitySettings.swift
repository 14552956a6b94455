// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
package import RunVocabulary

/// The `high_availability:` settings: the daemons that share a store, and how they elect a leader and share probes.
package struct HighAvailabilitySettings: Hashable, Sendable {
    /// One daemon, and the address at which the others reach its HTTP listener.
    package struct Node: Hashable, Sendable {
        package var id: String
        package var host: String
        package var port: Int
        package var weight: Int
        /// Whether it is in another site, and takes over only as `disaster_recovery.failover` allows.
        package var isStandby: Bool
    }

    package var isEnabled = false
    /// This daemon's id, if the configuration or `SELFHEAL_INSTANCE` gives one.
    package var instance: String?
    package var lease = Milliseconds.seconds(10)
    package var nodes: [Node] = []
    /// Whether the nodes' weights decide their share of the probes.
    package var usesWeights = true
    package var healthCheckInterval = Milliseconds.seconds(5)
    /// The number of failed checks after which an instance gets no probes.
    package var failureThreshold = 3
    /// The URLs of etcd, or none if the lease is only in PostgreSQL.
    package var etcdEndpoints: [String] = []
    /// The number of instances that must find a node unhealthy.
    package var replicationFactor = 2
    /// The time between two comparisons of the instances' configurations.
    package var syncInterval = Milliseconds.seconds(60)

    package init() {}
}

extension KeyTable {
    static let highAvailability = KeyTable(
        "high_availability",
        [
            Key("enabled", .flag, default: true, "Whether this section applies. It needs 'store.postgres'."),
            Key(
                "instance",
                .identifier,
                "This daemon's id. Defaults to SELFHEAL_INSTANCE, then to the node with this machine's name."
            ),
            Key(
                "lease",
                .duration(atLeast: .seconds(2)),
                default: "10s",
                "The time without a renewal after which another instance becomes the leader."
            ),
            Key("cluster", .table(instances), "The instances."),
            Key("load_balancing", .table(loadBalancing), "How the leader checks the instances that probe for it."),
            Key("coordination", .table(election), "The service that holds the lease."),
            Key("data_distribution", .table(dataDistribution), "How nodes are assigned to instances."),
        ]
    )

    private static let instances = KeyTable(
        "instances",
        [Key("nodes", .list(.table(instance)), required: true, "Each daemon that shares the store.")]
    )

    static let instance = KeyTable(
        "instance",
        [
            Key("id", .identifier, required: true, "The instance's unique name."),
            Key("host", .text, required: true, "The name or address at which the other instances reach it."),
            Key("port", .port, required: true, "The port of its HTTP listener."),
            Key("weight", .int(0...1_000), default: 100, "Its relative share of the probes."),
            Key(
                "standby",
                .flag,
                default: false,
                "Whether it is in another site. It then takes over only as 'disaster_recovery.failover' allows."
            ),
        ]
    )

    private static let loadBalancing = KeyTable(
        "load_balancing",
        [
            Key(
                "strategy",
                .word(["weighted_round_robin", "round_robin"]),
                default: "weighted_round_robin",
                "Whether instances share the probes by weight or equally."
            ),
            Key("health_check_interval", .seconds, default: 5, "The seconds between two checks of an instance."),
            Key("failure_threshold", .int(1...100), default: 3, "The failed checks after which it gets no probes."),
        ]
    )

    private static let election = KeyTable(
        "election",
        [
            Key("backend", .word(["postgres", "etcd"]), default: "postgres", "The service that elects the leader."),
            Key("endpoints", .texts, "The members of etcd, as HOST:PORT or as URLs."),
        ]
    )

    private static let dataDistribution = KeyTable(
        "data_distribution",
        [
            Key(
                "partition_strategy",
                .word(["consistent_hashing"]),
                default: "consistent_hashing",
                "The method that assigns nodes to instances."
            ),
            Key(
                "replication_factor",
                .int(1...9),
                default: 2,
                "The number of instances that probe a node before it counts as failed."
            ),
            Key("sync_interval", .seconds, default: 60, "The seconds between two comparisons of configurations."),
        ]
    )
}
