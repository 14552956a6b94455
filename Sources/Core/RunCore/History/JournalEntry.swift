// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
import RunPlan
package import RunVocabulary

/// One event of a run with the decisions that it caused, which are stored in the same transaction.
package struct JournalEntry: Hashable, Sendable {
    package var event: RunEvent
    package var effects: [RunEffect]
    /// The run's position after the event, or `nil` if it was not taken or has not changed.
    package var position: RunPosition?
    /// The work that a retry continues; only the entry with an early ending has it.
    var work: RunWork?
    /// The reason that the decisions from here on are unknown, in the first such entry of a converted run.
    ///
    /// The effects of these entries have only what the records and the audit log prove.
    package internal(set) var gap: String?

    package init(_ event: RunEvent, causing effects: [RunEffect] = []) {
        (self.event, self.effects) = (event, effects)
    }

    package var actions: [Action] {
        self.effects.compactMap { if case .act(let action) = $0 { action } else { nil } }
    }

    /// The outcome, if the event has ended the run.
    package var outcome: RunOutcome? {
        self.effects.lazy.compactMap { if case .finish(let outcome, _) = $0 { outcome } else { nil } }.first
    }
}

/// The parts of a run's state that its effects do not show.
package struct RunPosition: Hashable, Sendable {
    /// The commands that an operator must settle, before or after the run's end.
    package var doubts: [RunMachine.Doubt] = []
    package var pause: PauseReport?
    /// The nodes that the run has restarted and must still see back.
    package var awaitedNodes: [NodeName] = []
    /// Whether a cancel with an undo would roll the run back, provided that its runbook has an `undo`.
    package var mayRollBack = false
    /// The targets that running steps have still to begin; each step's list is stored only once.
    var laterTargets: [StepKey: [NodeName]] = [:]
}

extension RunMachine {
    /// Handles an event, and returns it with its decisions.
    package mutating func entry(for event: RunEvent) throws(ReplayError) -> JournalEntry {
        var entry = JournalEntry(event, causing: try self.handle(event))
        if let outcome = entry.outcome {
            entry.position = self.position
            entry.work = outcome.isEarly ? RunWork(of: self.knowledge) : nil
        }
        return entry
    }

    /// Its cost grows with the number of running targets, so the driver takes it once for each flush.
    package var position: RunPosition {
        guard self.outcome == nil else {
            return RunPosition(doubts: self.leftInDoubt)
        }
        return RunPosition(
            doubts: self.doubts,
            pause: self.pause,
            awaitedNodes: self.awaitedNodes,
            mayRollBack: self.mayRollBack,
            laterTargets: self.laterTargets.filter { !$0.value.isEmpty }
        )
    }
}
