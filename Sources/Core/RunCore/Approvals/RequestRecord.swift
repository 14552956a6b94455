// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
package import RunVocabulary

/// The times in a run's journal that decide whether an approval still covers a request after another run's changes.
package struct RequestRecord: Sendable {
    private let locks: Set<String>
    /// Whether it repeats an older request, so that its start does not show when it was requested.
    private let isRestart: Bool
    private let requestedAt: Instant
    private var endedAt: Instant?
    /// The time of each person's first approval.
    private var approvals: [PersonName: Instant] = [:]
    /// The time of its first reading that no `ensure` repeats after a delay.
    private var readAt: Instant?

    /// Reads the journal of a run that was stored at `requestedAt`.
    ///
    /// Its first event comes later, so a newer request can begin first.
    package init(of journal: RunJournal, requestedAt: Instant) {
        let binding = journal.binding
        self.locks = Set(binding.locks.map(\.name))
        self.isRestart = binding.restart != nil
        self.requestedAt = requestedAt
        let used = binding.plan.readsOutsideGuards.steps

        if journal.state.gap != nil {
            // The records do not show what its probes were for.
            self.readAt = requestedAt
        }
        var current: PlanState?
        for entry in journal.entries {
            let event = entry.event
            for effect in entry.effects {
                var isReading = false
                switch effect {
                case .note(.entered(_, _, let label)): current = label?.state
                case .note(.voteCounted(_, let vote, _, _)) where vote.decision == .granted:
                    self.approvals[vote.person] = self.approvals[vote.person] ?? event.moment
                case .finish: self.endedAt = event.moment
                case .act(let action): isReading = !action.effectClass.isMutating
                case .observe, .probe: isReading = current?.keepsReading(forUseOf: used) ?? false
                default: break
                }
                self.readAt = self.readAt ?? (isReading ? event.moment : nil)
            }
        }
    }

    /// Whether its approval holds although another run of its runbook has changed its nodes.
    package func staysApproved(after other: Self) -> Bool {
        if let read = self.readAt, other.endedAt.map({ read < $0 }) ?? true {
            return false
        }
        let isApart = !self.locks.isEmpty && !other.locks.isEmpty && self.locks.isDisjoint(with: other.locks)
        return isApart || self.wasMeantToFollow(other)
    }

    /// Whether it was approved second, and either requested second or put there by people who had both before them.
    private func wasMeantToFollow(_ other: Self) -> Bool {
        guard let vote = self.approvals.values.max(), let otherVote = other.approvals.values.max(), otherVote < vote
        else {
            return false
        }
        // A vote for an older request that comes after the newer one has ended may be for a forgotten question.
        return other.requestedAt < self.requestedAt && !self.isRestart
            || other.endedAt.map { vote < $0 } ?? true
                && self.approvals.allSatisfy { person, moment in other.approvals[person].map { $0 < moment } ?? false }
    }
}

extension Plan {
    fileprivate var readsOutsideGuards: StateReads {
        var reads = StateReads()
        for (id, state) in self.states where state.action.verb != "ensure" {
            reads.join(StateReads(entryTo: state, id))
            reads.join(StateReads(workOf: state, id))
        }
        return reads
    }
}

extension PlanState {
    /// Whether the run goes on to rely on what this step probes, without probing it again before a delayed change.
    fileprivate func keepsReading(forUseOf steps: [String: StepParts]) -> Bool {
        if case .probe = self.action {
            return steps[self.step.text] != nil || steps[""] != nil
        }
        let isChange = self.action.acting?.effect.isMutating == true
        return self.action.verb != "ensure" && (!isChange || self.when?.reads.isEmpty == false)
    }
}
