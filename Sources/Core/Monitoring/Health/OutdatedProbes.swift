// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The probes whose latest results may be from before a run, by their numbers in the schedule.
struct OutdatedProbes: Hashable, Sendable {
    private struct Entry: Hashable, Sendable {
        /// The time from which a new probe gives a result from after the run, or `nil` while that probe is in flight.
        var due: Instant?
        /// The number of probes that may still be sent out of turn.
        var extras: Int
    }

    private static let extraLimit = 3

    private var entries: [Int: Entry] = [:]
    private var extrasInFlight: Set<Int> = []

    var numbers: [Int] { Array(self.entries.keys) }

    mutating func add(_ number: Int, until moment: Instant, isExtra: Bool) {
        self.entries[number] = Entry(due: moment, extras: isExtra ? Self.extraLimit : 0)
    }

    /// Returns the earliest extra probe among those that can be sent.
    func nextExtra(where canSend: (Int) -> Bool) -> (number: Int, at: Instant)? {
        var first: (number: Int, at: Instant)?
        for (number, entry) in self.entries where entry.extras > 0 && canSend(number) {
            if let due = entry.due, first.map({ (due, number) < ($0.at, $0.number) }) ?? true {
                first = (number, due)
            }
        }
        return first
    }

    mutating func sent(_ number: Int, isExtra: Bool, at moment: Instant) {
        guard let due = self.entries[number]?.due, due <= moment else {
            return
        }
        self.entries[number]?.due = nil
        if isExtra {
            self.entries[number]?.extras -= 1
            self.extrasInFlight.insert(number)
        }
    }

    /// Plans another try of an extra probe, if it has one left, and returns whether an extra probe is in flight.
    mutating func retryExtra(_ number: Int, at moment: Instant) -> Bool {
        guard self.extrasInFlight.contains(number) else {
            return false
        }
        if let entry = self.entries[number], entry.due == nil, entry.extras > 0 {
            self.entries[number]?.due = moment
        }
        return true
    }

    mutating func answered(_ number: Int) {
        self.extrasInFlight.remove(number)
        if let entry = self.entries[number], entry.due == nil {
            self.entries[number] = nil
        }
    }
}
