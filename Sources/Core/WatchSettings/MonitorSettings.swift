// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KeyTables
package import RunPlan
package import RunVocabulary

/// The monitoring settings, and the limits that runbooks cannot disable.
package struct MonitorSettings: Hashable, Settings {
    /// A limit on triggered runs, by its key under `watch`.
    package enum Limit: String, Hashable, Sendable, CaseIterable {
        case concurrency = "concurrent_runs"
        case rate = "limit"
        case cooldown = "cooldown"
        case askAfter = "brake.ask_after"
        case refuseAfter = "brake.refuse_after"
        case failures = "brake.failures"
    }

    /// The site's replacement for a runbook's `autonomy`.
    package enum AutonomyChoice: Hashable, Sendable {
        case everywhere(Autonomy)
        /// By ``Inventory/clusterName``; the other clusters keep the runbook's value.
        case byCluster([String: Autonomy])
    }

    /// The probe interval of each node.
    package var every = Milliseconds.seconds(10)
    /// The probe timeout.
    package var timeout = Milliseconds.seconds(3)
    /// The upper bound of the adaptive timeout for slow nodes, or `nil` to use `timeout` for all nodes.
    package var maxTimeout: Milliseconds?
    /// The number of consecutive probe results needed to change a node's health (hysteresis).
    package var downAfter = 2
    package var upAfter = 2
    /// The maximum number of concurrent probes.
    package var width = 256

    /// The choices under `watch.autonomy`, by the runbook's name.
    package var autonomy: [String: AutonomyChoice] = [:]
    /// Whether a trigger without an objection starts its run without approval, even if most nodes are down.
    package var repairsUnattended = false
    /// The approvers of triggered runs that need approval to start.
    package var entryApprovers: [Approver] = []
    package var approvalTimeout = Milliseconds.minutes(30)
    /// The channels that are notified of the daemon's decisions.
    package var channels: [String] = []

    /// The default time from the end of a triggered run to the next run of the same runbook.
    package var cooldown = Milliseconds.minutes(10)
    /// The minimum cooldown, which triggers cannot override.
    package var minCooldown = Milliseconds.zero
    /// The maximum number of concurrent triggered runs.
    ///
    /// Runs that wait for approval do not count.
    package var concurrentRuns = 2
    /// The same for scheduled runs.
    package var concurrentJobs = 10
    /// The limits of repairs that count scheduled runs too, because the site has written them.
    package var limitsOnJobs: Set<Limit> = []
    /// The percentage of down nodes above which only a runbook with `mass_failure: true` may start, and only with
    /// approval.
    package var panicThreshold = 40
    /// Whether a trigger with `for_each` needs approval to start a run while several of the runbook's nodes are down.
    package var asksIfSeveralDown = true

    /// The maximum number of triggered runs, of all runbooks, that may start within `limitWindow`.
    package var limit = 20
    package var limitWindow = Milliseconds.minutes(60)

    // The circuit breaker against healing the same failure repeatedly.
    package var breakerWindow = Milliseconds.minutes(60)
    /// The number of triggered runs within the window after which the next one needs approval.
    package var startsBeforeAsking = 1
    /// The number of triggered runs within the window after which further starts are refused.
    package var startsBeforeRefusing = 2
    /// The number of consecutive runs that failed to heal, on any subject, after which the next one is deferred.
    package var failuresBeforeHolding = 3

    // A node whose health changes more often than this within the window counts as unknown until it is steady.
    package var flapChanges = 5
    package var flapWindow = Milliseconds.minutes(15)

    /// The rule that defers non-urgent healing under load, or `nil` for none.
    package var load: LoadRule?
    package var touch = BlastRadiusLimits()
    package var maintenance: [MaintenanceWindow] = []
    /// The interval of heartbeat notifications, or `nil` for none.
    package var heartbeat: Milliseconds?
    /// How long a node may be down, or a start may wait for another run, before operators are notified.
    package var reportAfter = Milliseconds.minutes(1)
    /// How long an outage may last before it pages, whatever is being done about it.
    package var deadline = Milliseconds.minutes(10)
    /// The symptoms that are outages; the defaults are those of the monitors that `init --kafka` writes.
    package var faults = [
        "hung", "unregistered", "offline_directory", "disk_full", "empty_disk", "hanging_transaction", "failed_task",
        "sick_leader", "unknown_broker", "cut_off",
    ]
    /// The symptoms that mean that clients are refused.
    package var lostService = ["offline_partitions", "refused_writes", "refused_clients", "cut_off"]
    /// A waiting alert expires when its sender has not repeated it for this long.
    package var alertExpiry = Milliseconds.minutes(30)
    /// The retention policy.
    ///
    /// By default no runs are pruned.
    package var retention = Retention()

    package init() {}

    /// Returns the interval between a monitor's probes.
    package func interval(of monitor: NodeMonitor) -> Milliseconds {
        monitor.every ?? self.every
    }

    /// Returns the autonomy that the site has chosen for a runbook in a cluster, or `nil` if the runbook's own applies.
    package func chosenAutonomy(of runbook: String, in cluster: String) -> Autonomy? {
        switch self.autonomy[runbook] {
        case .everywhere(let autonomy): autonomy
        case .byCluster(let choices): choices[cluster]
        case nil: nil
        }
    }

    package func isFault(_ symptom: String) -> Bool {
        self.faults.contains(symptom) || self.lostService.contains(symptom)
    }

    /// The age at which facts become stale.
    package var staleAfter: Milliseconds {
        self.every * 3 + self.timeout
    }

    /// The upper bound of the configurable limits.
    package static let limitCeiling = 1_000
    /// The maximum number of waiting alerts.
    ///
    /// Senders of further alerts are asked to retry.
    package static let alertLimit = 10_000
    /// Additional queue capacity for runbooks with few waiting alerts.
    package static let alertReserve = 1_000

    /// The maximum number of notifications within ``notificationWindow``.
    ///
    /// Further ones are counted, and the count is added to the next one.
    package static let notificationLimit = 20
    package static let notificationWindow = Milliseconds.minutes(10)
}

/// The retention policy for ended runs.
package struct Retention: Hashable, Sendable {
    /// The age above which a run is pruned.
    package var age: Milliseconds?
    /// The number of runs above which the oldest is pruned.
    package var runs: Int?

    package init(age: Milliseconds? = nil, runs: Int? = nil) {
        self.age = age
        self.runs = runs
    }

    /// The minimum retention.
    ///
    /// Cooldowns, limits, alerts and receipts on hosts depend on it.
    package static let least = Milliseconds.minutes(7 * 24 * 60)
    /// The allowed values of `runs`.
    package static let runRange = 10...1_000_000

    package var isEnabled: Bool {
        self.age != nil || self.runs != nil
    }

    /// A description such as `older than 90d, or beyond the newest 1000`.
    package var text: String {
        [self.age.map { "older than \($0)" }, self.runs.map { "beyond the newest \($0)" }].compactMap { $0 }
            .joined(separator: ", or ")
    }
}

/// The configuration keys that these settings store.
extension MonitorSettings {
    private static let count = ValueType.int(1...limitCeiling)
    private static let period = ValueType.duration(atLeast: .seconds(1))

    /// The keys under `monitoring`.
    package static let monitoringKeys: [Key] = [
        Key("interval", period, \Self.every, "The time between probes of a node."),
        Key(
            "timeout",
            .duration(atLeast: Milliseconds(100)),
            \Self.timeout,
            "The timeout of a probe. It must be shorter than the interval; the default is at most four fifths of it."
        ),
        Key("down_after", .int(1...100), \Self.downAfter, "The failed probes in a row after which a node is down."),
        Key("up_after", .int(1...100), \Self.upAfter, "The successful probes in a row after which a node is up."),
        Key("max_concurrent_operations", .int(1...256), \Self.width, "The maximum number of concurrent probes."),
    ]

    /// The keys under `watch`.
    package static let watchKeys: [Key] = [
        Key("channels", .texts, \Self.channels, "The channels for the daemon's decisions and approval requests."),
        Key("ask", .table(askKeys), "The approval that a triggered run may need before it starts."),
        Key(
            "unattended_repairs",
            .bool,
            \Self.repairsUnattended,
            "Whether a trigger without an 'objection' starts its run without an approval, even if most nodes are down. The built-in Kafka runbooks then start crashed nodes and restart hung ones."
        ),
        Key(
            "cooldown",
            .duration(atLeast: .zero),
            \Self.cooldown,
            "The minimum time between triggered runs of one runbook, unless its trigger sets another. It applies to schedules only if it is written."
        ),
        Key(
            "concurrent_runs",
            .int(1...100),
            \Self.concurrentRuns,
            "The maximum number of triggered runs at once. It counts scheduled runs only if it is written."
        ),
        Key(
            "concurrent_jobs",
            .int(1...100),
            \Self.concurrentJobs,
            "The maximum number of scheduled runs at once. If it is written, 'concurrent_runs', 'limit' and 'cooldown' never apply to them."
        ),
        Key(
            "panic_threshold",
            .int(0...100),
            \Self.panicThreshold,
            "If more than this percentage of a runbook's nodes have failed, a repair needs an approval, and a job waits."
        ),
        Key(
            "ask_if_several_down",
            .bool,
            \Self.asksIfSeveralDown,
            "Whether a trigger with 'for_each' needs an approval to start a run while several of the runbook's nodes are down."
        ),
        Key(
            "limit",
            .table(limitKeys),
            "The rate limit on triggered runs of all runbooks together. It counts scheduled runs only if it is written."
        ),
        Key(
            "brake",
            .table(circuitBreakerKeys),
            "The circuit breaker for repeated runs of one runbook. A limit applies to schedules only if it is written."
        ),
        Key("flap", .table(flapKeys), "Flap detection. The state of a flapping node is unknown until it is stable."),
        Key("touch", .table(touchKeys), "Blast-radius limits, for manual and triggered runs."),
        Key(
            "report_after",
            period,
            \Self.reportAfter,
            "The time after which the channels are notified of a failed node that nothing heals, of lost service, of a crash loop, or of a start that waits for another run."
        ),
        Key(
            "page_after",
            period,
            \Self.deadline,
            "The time after which an outage pages, whatever is being done about it. It is at least 'report_after'."
        ),
        Key("faults", .texts, \Self.faults, "The symptoms that are outages, and therefore page if they last."),
        Key(
            "lost_service",
            .texts,
            \Self.lostService,
            "The symptoms that mean that clients are refused, and page after 'report_after'."
        ),
        Key("alert_expiry", period, \Self.alertExpiry, "A waiting alert expires if it is not repeated for this long."),
        Key(
            "heartbeat",
            .duration(atLeast: .minutes(1)),
            \Self.heartbeat,
            "The interval of a message to the channels that the daemon is alive. Off by default."
        ),
    ]

    package static let retentionKeys = KeyTable(
        "retention",
        [
            Key(
                "age",
                .duration(atLeast: Retention.least),
                \Self.retention.age,
                "Runs that ended longer ago are pruned."
            ),
            Key(
                "runs",
                .int(Retention.runRange),
                \Self.retention.runs,
                "The number of runs to keep. Older runs are pruned if they ended at least 7d ago."
            ),
        ]
    )

    private static let askKeys = KeyTable(
        "ask",
        [
            Key("from", .texts, "The approvers, as role:NAME or person:NAME. One approval is enough."),
            Key(
                "timeout",
                period,
                \Self.approvalTimeout,
                "The time to answer. After it the run ends without any action."
            ),
        ]
    )

    private static let limitKeys = KeyTable(
        "limit",
        [
            Key("runs", count, \Self.limit, "The maximum number of starts in the window."),
            Key("within", period, \Self.limitWindow, "The length of the window."),
        ]
    )

    private static let circuitBreakerKeys = KeyTable(
        "brake",
        [
            Key(
                "ask_after",
                count,
                \Self.startsBeforeAsking,
                "After this many runs in the window, the next needs an approval."
            ),
            Key(
                "refuse_after",
                count,
                \Self.startsBeforeRefusing,
                "After this many runs in the window, no more are triggered."
            ),
            Key(
                "failures",
                count,
                \Self.failuresBeforeHolding,
                "After this many unsuccessful runs in a row, the next waits."
            ),
            Key("within", period, \Self.breakerWindow, "The length of the window."),
        ]
    )

    private static let flapKeys = KeyTable(
        "flap",
        [
            Key("changes", count, \Self.flapChanges, "A node with more changes of health in the window is flapping."),
            Key("within", period, \Self.flapWindow, "The length of the window."),
        ]
    )

    private static let touchKeys = KeyTable(
        "touch",
        [
            Key(
                "per_run",
                count,
                \Self.touch.perRun,
                "The most targets that one run may change. Defaults to 10 for triggered runs, and to no limit for manual ones."
            ),
            Key(
                "per_failure_domain",
                count,
                \Self.touch.perDomain,
                "The same for one rack, or for one datacenter without racks. Defaults to 5 for triggered runs."
            ),
            Key("together", .table(togetherKeys), "Limits for all runs together."),
        ]
    )

    private static let togetherKeys = KeyTable(
        "together",
        [
            Key(
                "targets",
                count,
                "The most targets that all runs may change in the window. For triggered runs it defaults to 20, or to 'per_run' if that is larger."
            ),
            Key("per_failure_domain", count, "The same for one rack, or for one datacenter without racks."),
            Key("within", period, default: SharedBlastRadiusLimits().window, "The length of the window."),
        ]
    )
}
