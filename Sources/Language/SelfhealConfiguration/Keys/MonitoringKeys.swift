// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunVocabulary
import RunbookLanguage
import WatchSettings

/// The keys of `monitoring`; those that are stored directly are in `MonitorSettings.swift`.
extension KeyTable {
    static let monitoring = KeyTable(
        "monitoring",
        MonitorSettings.monitoringKeys + otherMonitoringKeys + UnsupportedKeys.entries(UnsupportedKeys.monitoring)
    )

    private static let otherMonitoringKeys: [Key] = [
        .intervalSeconds,
        .timeoutSeconds,
        Key(
            "longest_timeout",
            .duration(atLeast: .zero),
            "Enables adaptive timeouts for slow nodes, up to this limit. It must be at least 'timeout' and shorter than the interval."
        ),
        Key("health_check_retries", .int(0...99), "Another way to give 'down_after', which is this number plus one."),
        Key(
            "memory_limit_mb",
            .int(16...1_048_576),
            "The daemon's memory above which it clears its caches, and then slows probes. Off by default."
        ),
        Key("vantage", .identifiers, "Up to five nodes that check over SSH whether they can reach a silent node."),
        Key("monitors", .monitors, aliases: ["methods"], "The monitors of every node that has none of its own."),
        Key(
            "high_throughput_mode",
            .table(.highThroughputMode),
            "Another interval and adaptive timeouts, behind a switch."
        ),
        Key(
            "load_aware_thresholds",
            .table(.loadAwareThresholds),
            "Limits on host load, above which triggers wait. The CPU and memory limits need 'watch.load'."
        ),
    ]

    static let monitor = KeyTable(
        "monitor",
        including: [.probeKinds],
        monitorKeys + [
            Key("roles", .identifiers, "The roles whose nodes get this monitor. Defaults to all nodes."),
            Key(
                "symptoms",
                .map(.text),
                "Named expressions over 'result' for triggers to read. The monitor then has no say in the node's health."
            ),
        ]
    )

    static let roleMonitor = KeyTable("role_monitor", including: [.probeKinds], monitorKeys)

    private static let monitorKeys: [Key] = [
        Key(
            "name",
            .identifier,
            "The monitor's name in logs and metrics. Defaults to the kind of probe, or to its role."
        ),
        Key(
            "healthy",
            .text,
            "The condition for the node to be up, over 'result' and 'target'. It replaces the probe's own rule. 'jmx' and 'prometheus' need it."
        ),
        Key(
            "outputs",
            .map(.table(.output)),
            "Typed values in the result of 'plugin', 'http' or 'ssh', for 'result.outputs.NAME'."
        ),
        Key(
            "max_output",
            .outputSize,
            "The size limit of the output of 'ssh' and the body of 'http'. A longer text is unknown. Defaults to 64KiB."
        ),
        Key(
            "interval",
            .duration(atLeast: .seconds(1)),
            "The time between probes. Defaults to 'monitoring.interval'."
        ),
        .intervalSeconds,
        Key(
            "timeout",
            .duration(atLeast: Milliseconds(100)),
            "The timeout of a probe. It must be shorter than the interval."
        ),
        .timeoutSeconds,
        Key(
            "optional",
            .flag,
            default: false,
            "Whether the node can be up while this monitor's result is unknown."
        ),
    ]

    private static let highThroughputMode = KeyTable(
        "high_throughput_mode",
        [
            Key("enabled", .flag, default: false, "Whether this section applies."),
            Key("interval", .duration(atLeast: .seconds(1)), "Replaces 'monitoring.interval'."),
            .intervalSeconds,
            Key(
                "adaptive_timeouts",
                .flag,
                default: false,
                "Whether slow nodes get up to four fifths of the interval. 'longest_timeout' overrides it."
            ),
            Key("concurrent_checks", .flag, "Has no effect: probes always run concurrently."),
        ]
    )

    private static let loadAwareThresholds = KeyTable(
        "load_aware_thresholds",
        [
            Key("cpu_threshold", .int(1...100), "The limit on the CPU use of any broker's host, in percent."),
            Key("memory_threshold", .int(1...100), "The limit on the memory use of any broker's host, in percent."),
            Key("network_latency_ms", .int(0...60_000), "Milliseconds that are added to 'monitoring.timeout'."),
        ]
    )
}

extension ValueType {
    static let monitors = ValueType.list(.either(.word(of: MonitorWord.self), .table(.monitor))).named("monitors")
}
