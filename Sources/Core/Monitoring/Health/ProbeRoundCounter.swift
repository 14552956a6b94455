// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// When every node was looked at once more.
struct ProbeRoundCounter: Hashable, Sendable {
    /// Which nodes are still to be looked at, by their places.
    private var isOpen: [Bool]
    private var open: Int
    private(set) var last: Instant?

    init(_ count: Int) {
        self.isOpen = Array(repeating: true, count: count)
        self.open = count
    }

    mutating func answered(_ place: Int, at moment: Instant) {
        guard self.isOpen[place] else {
            return
        }
        self.isOpen[place] = false
        self.open -= 1
        if self.open == 0 {
            self.last = moment
            self.begin()
        }
    }

    /// Nodes that are not there any more are not waited for, and neither are new ones before the next round.
    mutating func adjust(from old: [NodeName], to new: [NodeName]) {
        let waited = Set(zip(old, self.isOpen).filter(\.1).map(\.0))
        self.isOpen = new.map { waited.contains($0) }
        self.open = self.isOpen.count { $0 }
        if self.open == 0 {
            self.begin()
        }
    }

    private mutating func begin() {
        self.isOpen = Array(repeating: true, count: self.isOpen.count)
        self.open = self.isOpen.count
    }
}
