// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import WatchSettings

/// The keys of other Kafka self-healing tools, which Selfheal translates to its own settings.
extension KeyTable {
    static let recovery = KeyTable(
        "recovery",
        [
            Key(
                "max_attempts",
                .int(1...MonitorSettings.limitCeiling),
                "An upper bound for 'watch.brake.refuse_after'."
            ),
            Key(
                "initial_delay_seconds",
                .int(0...86_400),
                "A lower bound for every cooldown, including those of triggers."
            ),
            Key(
                "actions",
                .texts,
                "Built-in runbooks for the daemon, by name. Those with triggers are watched, and operators can start the others."
            ),
            Key("cascade_failure_detection", .table(.cascadeDetection), "The trigger of 'cascade_failure'."),
            Key("conservative_recovery", .table(.conservativeRecovery), "The timing of 'cascade_failure'."),
            Key("zookeeper", .table(.zookeeperRecovery), "Requirements for 'zookeeper_quorum_loss'."),
            Key(
                "load_sensitive_recovery",
                .table(.loadSensitiveRecovery),
                "Makes triggers wait under load, unless partitions are at risk. It needs 'watch.load'."
            ),
        ]
    )

    private static let cascadeDetection = KeyTable(
        "cascade_failure_detection",
        [
            Key("enabled", .flag, default: true, "Whether 'cascade_failure' must be watched, or must not be."),
            Key("threshold_percentage", .int(1...99), "The share of failed brokers above which the runbook starts."),
            Key("response_strategy", .word(["conservative"]), "The only supported strategy."),
        ]
    )

    private static let conservativeRecovery = KeyTable(
        "conservative_recovery",
        [
            Key("sequential_recovery", .flag, "Must be true."),
            Key("inter_recovery_delay", .seconds, "The seconds between two broker restarts."),
            Key("validation_timeout", .seconds, "The seconds that a broker may take to serve again."),
        ]
    )

    private static let zookeeperRecovery = KeyTable(
        "zookeeper_recovery",
        [
            Key(
                "quorum_loss_detection",
                .flag,
                default: true,
                "Whether 'zookeeper_quorum_loss' must be watched, or must not be."
            ),
            Key("emergency_procedures", .texts, "Must list that runbook's five procedures in order."),
        ]
    )

    private static let loadSensitiveRecovery = KeyTable(
        "load_sensitive_recovery",
        [
            Key("check_cluster_load", .flag, default: true, "Whether this section applies."),
            Key("graceful_recovery", .flag, "Must be true."),
            Key("load_threshold", .int(1...100), "Another way to give 'watch.load.above', in percent."),
            Key(
                "partition_threshold",
                .int(0...1_000_000_000),
                "Triggers ignore the load if more partitions are under-replicated. By default they ignore it if any partition is below min.insync.replicas."
            ),
        ]
    )

    static let multiDatacenter = KeyTable(
        "multi_datacenter",
        [
            Key("failover", .table(.failover), "Settings for 'multi_dc_failover', which must be watched."),
            Key(
                "coordination",
                .table(.coordination),
                "The datacenters of 'multi_dc_failover' and 'multi_dc_failback', and the coordinator."
            ),
        ]
    )

    private static let failover = KeyTable(
        "failover",
        [
            Key("automatic", .flag, "Must be false, because a failover can lose records."),
            Key("detection_threshold", .seconds, "The seconds of isolation before approvers are asked."),
            Key(
                "validation_checks",
                .texts,
                "Any of network_connectivity, data_replication_lag and consumer_group_state. The runbook always makes all three checks."
            ),
        ]
    )

    private static let coordination = KeyTable(
        "coordination",
        [
            Key("primary_dc", .text, "The default of the parameter 'primary'."),
            Key("secondary_dc", .text, "The default of the parameter 'secondary'."),
            Key(
                "coordination_service",
                .text,
                "consul or etcd: the coordinator that holds the failover lock. Any other value causes a warning."
            ),
            Key(
                "url",
                .text,
                "The coordinator's URL, or those of its members, separated by commas. Defaults to port 8500 (Consul) or 2379 (etcd) of this machine. Credentials belong under 'endpoints'."
            ),
            Key("prefix", .text, "The prefix of the coordinator's keys. Defaults to selfheal/failover."),
        ]
    )

    static let system = KeyTable(
        "system",
        [Key("metrics", .table(.metrics), "Serves /metrics, /health and /ready on all addresses, without alerts.")]
    )

    private static let metrics = KeyTable(
        "metrics",
        [
            Key("enabled", .flag, default: true, "Whether this section applies."),
            Key("port", .port, default: 8_080, "The port. If 'http' is given, its address and port are used."),
            Key("format", .word(["prometheus"]), "The only supported format."),
        ]
    )

    static let securitySSL = KeyTable(
        "security_ssl",
        [
            Key("enabled", .flag, default: true, "Whether Kafka probes use TLS."),
            Key("verify_certificates", .flag, "Must be true."),
        ]
    )

    static let securitySASL = KeyTable(
        "security_sasl",
        [Key("enabled", .flag, default: true, "Whether 'kafka.sasl' is required.")]
    )
}
