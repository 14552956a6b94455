// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KeyTables
package import RunPlan
package import RunVocabulary

/// How a cluster is watched, and the limits that no runbook can switch off.
package struct MonitorSettings: Hashable, Settings {
    /// Each node is looked at once in this time.
    package var every = Milliseconds.seconds(10)
    /// How long a look may take.
    package var timeout = Milliseconds.seconds(3)
    /// How long one may take where a node is slower than usual; the same for all if nothing.
    package var longestTimeout: Milliseconds?
    /// How many looks in a row it takes to change one's mind.
    package var downAfter = 2
    package var upAfter = 2
    /// How many looks may be under way at once.
    package var width = 256

    /// Who is asked before a triggered run begins, where somebody must be.
    package var askFrom: [Approver] = []
    package var askFor = Milliseconds.minutes(30)
    /// Who is told what the watch decides.
    package var channels: [String] = []

    /// Between the end of a triggered run and the next of the same runbook, unless its trigger says otherwise.
    package var cooldown = Milliseconds.minutes(10)
    /// What no trigger can go below.
    package var leastCooldown = Milliseconds.zero
    /// Triggered runs under way at once; those that wait for people do not count.
    package var concurrentRuns = 2
    /// Above this share of a runbook's nodes being down, in percent, only one that says `mass_failure: true` may begin, and only if people agree.
    package var panicThreshold = 40

    /// All triggered runs together: no more of them begin within the window.
    package var limit = 20
    package var limitWindow = Milliseconds.minutes(60)

    // The brake on healing the same again and again.
    package var brakeWindow = Milliseconds.minutes(60)
    /// So many triggered runs within the window, and people are asked before the next.
    package var startsBeforeAsking = 1
    /// So many, and none begins any more until the window has passed.
    package var startsBeforeRefusing = 2
    /// So many runs in a row that did not heal, whatever each was about, and the next waits.
    package var failuresBeforeHolding = 3

    // A node whose health changes more often than this within the window counts as unknown until it is steady.
    package var flapChanges = 5
    package var flapWindow = Milliseconds.minutes(15)

    /// When a heal that can wait does so because of the cluster's load; never unless it is said.
    package var load: LoadRule?
    package var touch = BlastRadiusLimits()
    package var maintenance: [MaintenanceWindow] = []
    /// How often people are told that somebody still watches; never unless it is said.
    package var heartbeat: Milliseconds?
    /// A waiting alert expires when its sender has not repeated it for this long.
    package var alertExpiry = Milliseconds.minutes(30)
    /// Which runs are forgotten; none unless it is said.
    package var retention = Retention()

    package init() {}

    /// What was seen longer ago than this says nothing any more.
    package var staleAfter: Milliseconds {
        self.every * 3 + self.timeout
    }

    /// What no configuration can raise the limits above.
    package static let limitCeiling = 1_000
    /// Alerts that wait to be acted upon; whoever sends more is told to come again.
    package static let alertLimit = 10_000
    /// So many more may wait for runbooks that have few.
    package static let alertReserve = 1_000

    /// Messages within ``tellWindow``; what is more is counted, and said with the next one.
    package static let tellLimit = 20
    package static let tellWindow = Milliseconds.minutes(10)
}

/// How long runs are kept that have ended.
package struct Retention: Hashable, Sendable {
    /// Longer, and a run is forgotten.
    package var age: Milliseconds?
    /// More, and the oldest is forgotten.
    package var runs: Int?

    package init(age: Milliseconds? = nil, runs: Int? = nil) {
        self.age = age
        self.runs = runs
    }

    /// A run is kept for so long whatever is said: cool-downs, limits, alerts and receipts on hosts count on it.
    package static let least = Milliseconds.minutes(7 * 24 * 60)
    /// The fewest runs that can be kept, and the most.
    package static let runRange = 10...1_000_000

    package var isAnything: Bool {
        self.age != nil || self.runs != nil
    }

    /// In words: `older than 90d, or beyond the newest 1000`.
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
            "cooldown",
            .duration(atLeast: .zero),
            \Self.cooldown,
            "The minimum time between triggered runs of one runbook, unless its trigger sets another."
        ),
        Key("concurrent_runs", .int(1...100), \Self.concurrentRuns, "The maximum number of triggered runs at once."),
        Key(
            "panic_threshold",
            .int(0...100),
            \Self.panicThreshold,
            "If more than this percentage of a runbook's nodes are down, it starts only with 'mass_failure: true' and an approval."
        ),
        Key("limit", .table(limitKeys), "The rate limit on triggered runs of all runbooks together."),
        Key("brake", .table(brakeKeys), "The circuit breaker for repeated runs of one runbook."),
        Key("flap", .table(flapKeys), "Flap detection. The state of a flapping node is unknown until it is stable."),
        Key("touch", .table(touchKeys), "Blast-radius limits, for manual and triggered runs."),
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
            Key("timeout", period, \Self.askFor, "The time to answer. After it the run ends without any action."),
        ]
    )

    private static let limitKeys = KeyTable(
        "limit",
        [
            Key("runs", count, \Self.limit, "The maximum number of starts in the window."),
            Key("within", period, \Self.limitWindow, "The length of the window."),
        ]
    )

    private static let brakeKeys = KeyTable(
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
            Key("within", period, \Self.brakeWindow, "The length of the window."),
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
