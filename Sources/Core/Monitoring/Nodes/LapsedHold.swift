// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// A hold that has ended and left a node down.
struct LapsedHold: Hashable, Sendable {
    let text: String
    let run: RunID?
    /// The start of the hold, if its run meant to leave the node stopped.
    private let intendedSince: Instant?
    /// Whether that excuse has not ended yet.
    private let isExcusing: Bool
    let isStandby: Bool

    init(_ hold: Hold, on node: NodeName, at moment: Instant) {
        (self.text, self.run) = (hold.text(for: node, at: moment), hold.run)
        self.isStandby = hold.isStandby == true
        self.intendedSince = hold.isIntended == true ? hold.since : nil
        self.isExcusing = hold.endOfExcuse(after: moment) != nil
    }

    /// Whether a failure is the stop that the run intended, and not an outage that the run found.
    func explains(failureSince start: Instant) -> Bool {
        self.isStandby || self.intendedSince.map { $0 <= start } == true
    }

    /// Whether it explains a failure, and still excuses it.
    func intends(failureSince start: Instant) -> Bool {
        self.explains(failureSince: start) && (self.isStandby || self.isExcusing)
    }
}
