// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The probes whose latest results may be from before a run, by their numbers in the schedule.
struct OutdatedProbes: Hashable, Sendable {
    /// The time from which a new probe gives a result from after the run; such a probe has yet to be sent.
    private var unsent: [Int: Instant] = [:]
    /// The part of `unsent` that does not wait for its regular turn.
    private var extras: [Int: Instant] = [:]
    private var inFlight: Set<Int> = []

    var numbers: [Int] { Array(self.unsent.keys) + self.inFlight }

    mutating func add(_ number: Int, until moment: Instant, isExtra: Bool) {
        self.inFlight.remove(number)
        self.unsent[number] = moment
        self.extras[number] = isExtra ? moment : nil
    }

    /// Returns the earliest extra probe among those that can be sent.
    func nextExtra(where canSend: (Int) -> Bool) -> (number: Int, at: Instant)? {
        self.extras.lazy.map { (number: $0.key, at: $0.value) }.reduce(nil) { first, next in
            guard canSend(next.number) else { return first }
            guard let first else { return next }
            return (next.at, next.number) < (first.at, first.number) ? next : first
        }
    }

    mutating func sent(_ number: Int, at moment: Instant) {
        if let due = self.unsent[number], due <= moment {
            (self.unsent[number], self.extras[number]) = (nil, nil)
            self.inFlight.insert(number)
        }
    }

    mutating func answered(_ number: Int) {
        self.inFlight.remove(number)
    }
}
