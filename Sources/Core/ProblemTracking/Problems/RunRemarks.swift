// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
package import RunCore
import RunPlan
package import RunVocabulary

/// The parts of a run that decide whether its end leaves work for an operator, gathered from its effects.
package struct RunRemarks: Hashable, Sendable {
    /// Whether the run has sent a command or request that changes something.
    package var hasActed = false
    /// Whether a rule has refused its start or a command, and it has ended early without sending any change.
    package var wasBlocked = false
    /// The text of a warning or critical notice after which the run did no more work.
    package var lastPage: String?
    /// The reason that a step in `finally` failed.
    package var stoppedCleanup: String?
    /// The reason that the engine could not drive the run to its end.
    package var interruption: String?
    /// The nodes that the run has left stopped, and the steps that it has not reversed.
    package var leftBehind: String?
    /// The run that this one retries.
    package var retried: RunID?
    /// Whether it has asked a person.
    package var hasAsked = false
    /// Whether the operator who started it was following it when it ended.
    package var wasSeen = false
    /// Whether a `notify` step has sent a warning or a critical notice.
    private var hasPaged = false
    /// Whether only the cleanup remains.
    private var isFinishing = false

    package init() {}

    package mutating func add(_ effect: RunEffect) {
        switch effect {
        case .act(let action): self.hasActed = self.hasActed || action.effectClass.isMutating
        case .notify(let notice) where notice.severity != .info:
            self.lastPage = notice.message
            self.hasPaged = self.hasPaged || !notice.reportsEnding
        case .openGate: self.hasAsked = true
        case .note(.summary(let summary)) where !summary.leftovers.isEmpty: self.leftBehind = summary.leftovers.text
        case .note(.cleanupStopped(_, let reason, _)): self.stoppedCleanup = reason
        case .note(.entered(let step, "finish", _)): self.isFinishing = self.isFinishing || !step.text.contains("/")
        case .note(.entered(_, let verb, _))
        where !self.isFinishing && verb != "notify" && !PlanAction.evaluatingVerbs.contains(verb):
            self.lastPage = nil
        default: break
        }
    }

    /// Returns the work that only an operator can confirm, such as pointing clients at a new primary.
    ///
    /// A run that pages without having changed anything only reports its trigger.
    func task(after outcome: RunOutcome) -> String? {
        self.stoppedCleanup ?? (outcome == .succeeded && self.hasActed ? self.lastPage : nil)
    }

    /// Whether the run did its job and asked for nothing.
    func isUnremarkable(_ outcome: RunOutcome) -> Bool {
        (outcome == .succeeded || outcome == .notNeeded) && self.lastPage == nil && self.stoppedCleanup == nil
    }

    /// Whether its starter has seen the result, and it has changed nothing that concerns anyone else.
    package var concernsOnlyItsStarter: Bool { self.wasSeen && !self.hasActed && self.stoppedCleanup == nil }

    /// Whether the pages of a manual run must stay open after its end.
    package func needsOperator(_ outcome: RunOutcome) -> Bool {
        guard outcome != .cancelled else {
            return self.hasActed || self.stoppedCleanup != nil
        }
        return !self.isUnremarkable(outcome) && !(outcome.isEarly && self.concernsOnlyItsStarter && !self.hasPaged)
    }
}

extension Notice {
    /// Whether it is the report of the whole run to the channels of `report_to`.
    package var reportsEnding: Bool { self.step?.text == "report_to" }
}
