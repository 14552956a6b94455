// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
package import RunVocabulary

/// The `disaster_recovery.failover` settings, which say when a standby instance in another site becomes the leader.
package struct TakeoverSettings: Hashable, Sendable {
    /// Whether a standby proposes to take over; an operator can always tell it to.
    package var isEnabled = true
    /// The number of checks within ``timeout`` that must find no leader.
    package var failedChecks = 5
    /// The number of the latest checks that must all find no leader.
    package var consecutiveFailures = 3
    /// The time without a leader that suffices on its own.
    package var timeout = Milliseconds.seconds(300)
    /// Whether it takes over without an operator's confirmation.
    package var isAutomatic = false
    /// The channels to notify; none means the daemon's own.
    package var channels: [String] = []
    /// Whether the freeze after a takeover ends without an operator.
    package var resumesAutomatically = true
    package var recoveryDelay = Milliseconds.minutes(10)
    /// The time in which the standby must have probed all nodes, or else it stays frozen.
    package var validationTimeout = Milliseconds.minutes(30)

    package init() {}
}

extension KeyTable {
    static let takeover = KeyTable(
        "takeover",
        [
            Key("enabled", .flag, default: true, "Whether a standby proposes to take over when there is no leader."),
            Key("detection", .table(takeoverDetection), "When a standby considers the primary site lost."),
            Key("automation", .table(takeoverAutomation), "Who decides, and who is notified."),
            Key("recovery", .table(takeoverRecovery), "When healing resumes after a takeover."),
        ]
    )

    private static let takeoverDetection = KeyTable(
        "takeover_detection",
        [
            Key(
                "health_check_failures",
                .int(1...1_000),
                default: 5,
                "The checks within 'timeout_seconds' that must find no leader."
            ),
            Key(
                "consecutive_failures",
                .int(1...1_000),
                default: 3,
                "The latest checks that must all find no leader."
            ),
            Key("timeout_seconds", .seconds, default: 300, "The time without a leader that suffices on its own."),
        ]
    )

    private static let takeoverAutomation = KeyTable(
        "takeover_automation",
        [
            Key("auto_failover", .flag, default: false, "Whether it takes over without 'selfheal cluster take-over'."),
            Key("notification_channels", .texts, "The channels to notify. Defaults to those of the daemon."),
        ]
    )

    private static let takeoverRecovery = KeyTable(
        "takeover_recovery",
        [
            Key("auto_recovery", .flag, default: true, "Whether healing resumes without 'selfheal unfreeze'."),
            Key("recovery_delay_minutes", .int(0...1_440), default: 10, "The time for which healing stays frozen."),
            Key(
                "validation_timeout_minutes",
                .int(1...1_440),
                default: 30,
                "The time in which the standby must have probed all nodes. Otherwise it stays frozen."
            ),
        ]
    )
}
