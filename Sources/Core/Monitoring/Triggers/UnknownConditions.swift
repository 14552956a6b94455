// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The conditions of a runbook of which nobody can tell whether they hold, and whether people know of it.
///
/// A condition that cannot be told starts nothing, and that may be the very outage it is there for: members that hang, a network that is gone.
struct UnknownConditions: Hashable, Sendable {
    private struct Silence: Hashable, Sendable {
        let since: Instant
        /// For how long it may last before people are told.
        let patience: Milliseconds
        var isTold = false
    }

    private var open: [Int: Silence] = [:]

    mutating func begin(_ condition: Int, patience: Milliseconds, at moment: Instant) {
        if self.open[condition] == nil {
            self.open[condition] = Silence(since: moment, patience: patience)
        }
    }

    mutating func end(_ condition: Int) {
        if !self.open.isEmpty {
            self.open[condition] = nil
        }
    }

    /// When people are to be told of the next.
    var dueAt: Instant? {
        self.open.isEmpty ? nil : self.open.values.lazy.filter { !$0.isTold }.map { $0.since + $0.patience }.min()
    }

    /// The one that has lasted longest of those that people do not know of.
    var first: (condition: Int, since: Instant)? {
        self.open.filter { !$0.value.isTold }.min { ($0.value.since, $0.key) < ($1.value.since, $1.key) }
            .map { ($0.key, $0.value.since) }
    }

    mutating func tell() {
        for condition in self.open.keys {
            self.open[condition]?.isTold = true
        }
    }
}
