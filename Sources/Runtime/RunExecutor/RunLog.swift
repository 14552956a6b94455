// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
import RunPlan
package import RunVocabulary

/// The journal of runs.
///
/// `append` returns once the events would survive a power loss, and only then are they handled. After a failure the
/// batch's state is unknown and every further call fails, because a journal that may have lost data must not continue.
package protocol RunLog: Sendable {
    /// Persists the events with their decisions, together with the run's new status if it has changed.
    func append(_ entries: [JournalEntry], to run: RunID, from sequence: Int64, update: RunStatus?) async throws
}

/// The status that a run list shows without reading journals.
package struct RunStatus: Hashable, Sendable {
    package var state: RunState
    package var outcome: RunOutcome?
    package var at: Instant

    package init(state: RunState, outcome: RunOutcome?, at: Instant) {
        self.state = state
        self.outcome = outcome
        self.at = at
    }
}

extension RunStatus {
    /// Derives the status from a machine after its last event.
    package init(of machine: RunMachine, at moment: Instant) {
        let state: RunState
        if machine.outcome != nil {
            state = machine.leftInDoubt.isEmpty ? .ended : .endedInDoubt
        } else if !machine.doubts.isEmpty {
            state = .inDoubt
        } else if machine.pause != nil {
            state = .paused
        } else {
            let kinds = machine.openGates.map(\.gate.kind)
            state = kinds.isEmpty ? .running : kinds.contains(.approval) ? .waitingForApproval : .waitingForAnswer
        }
        self.init(state: state, outcome: machine.outcome, at: moment)
    }
}

package enum RunState: String, Hashable, Sendable, CaseIterable {
    case running = "running"
    /// The run has not started, because another run holds one of its locks.
    case waitingForLock = "waiting_for_lock"
    case waitingForApproval = "waiting_for_approval"
    /// The run waits at a manual step, or for a decision about a failed step.
    case waitingForAnswer = "waiting_for_answer"
    case inDoubt = "in_doubt"
    case paused = "paused"
    case ended = "ended"
    /// The run has ended, and an operator must resolve one of its actions.
    case endedInDoubt = "ended_in_doubt"
    /// The run's journal is damaged, so it cannot continue.
    case stopped = "stopped"
}
