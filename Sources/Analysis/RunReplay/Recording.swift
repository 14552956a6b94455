// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunPlan
package import RunVocabulary

/// The stored data of one run.
package struct Recording: Hashable, Sendable {
    package var binding: RunBinding
    package var events: [RunEvent]
    /// The outcome in the run list, or `nil` while the run is unfinished.
    package var outcome: String?

    /// The first record whose stored decisions are not today's.
    var difference: RunDifference?
    private var bindingDigest: String?

    package init(_ journal: RunJournal) {
        self.init(binding: journal.binding, events: journal.events, outcome: journal.state.outcome?.rawValue)
        (self.difference, self.bindingDigest) = (journal.difference, journal.bindingDigest())
    }

    package init(binding: RunBinding, events: [RunEvent], outcome: String?) {
        self.binding = binding
        self.events = events
        self.outcome = outcome
    }

    /// A machine that has not started, and whose gates have the digests that the recorded votes quote.
    var newMachine: RunMachine {
        RunMachine(binding: self.binding, digest: self.bindingDigest)
    }

    /// The moment from which times are counted.
    var start: Instant {
        self.events.first?.moment ?? Instant(milliseconds: 0)
    }
}

/// One record of a run and the decisions that it caused.
package struct ReplayStep: Hashable, Sendable {
    /// The one-based record number, or `nil` for a timer without a record.
    package var record: Int?
    /// Since the run's start.
    package var at: Milliseconds
    package var event: RunEvent
    package var decisions: [Decision]
}
