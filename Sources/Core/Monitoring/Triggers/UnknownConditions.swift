// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// Tracks a runbook's unknown conditions, and whether operators have been notified of them.
///
/// An unknown condition starts no run, but its cause may be the outage that the runbook exists for, such as hung
/// members or a network failure.
struct UnknownConditions: Hashable, Sendable {
    private struct Silence: Hashable, Sendable {
        let since: Instant
        /// How long the condition may stay unknown before operators are notified.
        let timeLimit: Milliseconds
        var isNotified = false
    }

    private var open: [Int: Silence] = [:]
    /// The time at which the next notification is due, as of the last ``update()``.
    private(set) var dueAt: Instant?

    mutating func begin(_ condition: Int, timeLimit: Milliseconds, at moment: Instant) {
        if self.open[condition] == nil {
            self.open[condition] = Silence(since: moment, timeLimit: timeLimit)
        }
    }

    mutating func end(_ condition: Int) {
        if !self.open.isEmpty {
            self.open[condition] = nil
        }
    }

    var isEmpty: Bool {
        self.open.isEmpty
    }

    /// Recomputes ``dueAt`` after a batch of changes.
    mutating func update() {
        self.dueAt = self.open.values.lazy.filter { !$0.isNotified }.map { $0.since + $0.timeLimit }.min()
    }

    /// The oldest unknown condition that has not been reported.
    var first: (condition: Int, since: Instant)? {
        self.open.filter { !$0.value.isNotified }.min { ($0.value.since, $0.key) < ($1.value.since, $1.key) }
            .map { ($0.key, $0.value.since) }
    }

    /// Starts the time limits again, because the reason that conditions were unknown has just ended.
    mutating func restart(at moment: Instant) {
        self.open = self.open.mapValues { $0.isNotified ? $0 : Silence(since: moment, timeLimit: $0.timeLimit) }
        self.update()
    }

    mutating func notify() {
        self.open = self.open.mapValues { Silence(since: $0.since, timeLimit: $0.timeLimit, isNotified: true) }
        self.dueAt = nil
    }
}
