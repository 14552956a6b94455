// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The probes whose latest results may be from before a change to their nodes, by their numbers in the schedule.
struct OutdatedProbes: Hashable, Sendable {
    private struct Entry: Hashable, Sendable {
        /// The time from which a new probe gives a result from after the change.
        let due: Instant
        var isInFlight = false
        var failures = 0
    }

    /// The number of probes without a usable result after which the old result counts again.
    private static let failureLimit = 3

    private var entries: [Int: Entry] = [:]

    var numbers: [Int] { Array(self.entries.keys) }

    func contains(_ number: Int) -> Bool {
        self.entries[number] != nil
    }

    mutating func add(_ number: Int, until moment: Instant) {
        self.entries[number] = Entry(due: moment)
    }

    mutating func sent(_ number: Int, at moment: Instant) {
        if let due = self.entries[number]?.due, due <= moment {
            self.entries[number]?.isInFlight = true
        }
    }

    mutating func answered(_ number: Int, isRecorded: Bool) {
        guard var entry = self.entries[number], entry.isInFlight else {
            return
        }
        entry.isInFlight = false
        entry.failures += 1
        self.entries[number] = isRecorded || entry.failures >= Self.failureLimit ? nil : entry
    }
}
