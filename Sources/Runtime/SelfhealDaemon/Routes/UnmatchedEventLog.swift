// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunVocabulary
import Synchronization

/// Shares the latest unmatched alerts and webhooks between the HTTP routes and `selfheal why`.
final class UnmatchedEventLog: Sendable {
    private let events = Mutex(UnmatchedEvents())

    func record(_ alert: Alert, among runbooks: [WatchedRunbook], at moment: Instant) {
        self.events.withLock { $0.record(alert, among: runbooks, at: moment) }
    }

    func lines(for runbook: String?, at now: Instant) -> [String] {
        self.events.withLock { $0.lines(for: runbook, at: now) }
    }
}
