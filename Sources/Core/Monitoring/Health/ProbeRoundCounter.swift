// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Detects the end of each round, in which every node is probed once.
struct ProbeRoundCounter: Hashable, Sendable {
    /// Whether each node still has to be probed in this round, by node index.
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

    /// Adapts the round to a new node list.
    ///
    /// Removed nodes are dropped, and new nodes join in the next round.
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
