// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import SelfhealConfiguration

/// Decides from periodic checks whether a standby considers the primary site lost.
struct StandbyWatch {
    private let settings: TakeoverSettings
    private let interval: Duration
    private var lastCheck: Duration?
    /// The times of the failed checks within the timeout.
    private var failures: [Duration] = []
    private var consecutiveFailures = 0
    private var leaderlessSince: Duration?
    private(set) var isPrimaryLost = false

    init(_ settings: TakeoverSettings, every interval: Milliseconds) {
        (self.settings, self.interval) = (settings, interval.duration)
    }

    /// Whether the standby may take over without an operator.
    var mayTakeOver: Bool {
        self.isPrimaryLost && self.settings.isAutomatic
    }

    /// Records a look at the lease; at most one in each interval counts as a check.
    mutating func record(hasLeader: Bool, at now: Duration) {
        let isCheck = self.lastCheck.map { now - $0 >= self.interval } ?? true
        self.lastCheck = isCheck ? now : self.lastCheck
        guard !hasLeader, self.settings.isEnabled else {
            (self.consecutiveFailures, self.leaderlessSince, self.isPrimaryLost) = (0, nil, false)
            return
        }
        let (since, timeout) = (self.leaderlessSince ?? now, self.settings.timeout.duration)
        self.leaderlessSince = since
        if isCheck {
            self.failures = self.failures.filter { now - $0 < timeout } + [now]
            self.consecutiveFailures += 1
        }
        self.isPrimaryLost =
            now - since >= timeout
            || self.failures.count >= self.settings.failedChecks
                && self.consecutiveFailures >= self.settings.consecutiveFailures
    }
}
