// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunVocabulary

/// Resumes after an engine restart.
extension TargetCommandMachine {
    /// Reissues the pending requests.
    ///
    /// A command that had not begun is decided again: its condition is rechecked regardless of the downtime, and it is
    /// not sent if the step is stopping.
    mutating func resume(_ step: StepMachine, _ context: inout RunContext) {
        switch self.phase {
        case .acting(let act, hasBegun: true):
            self.isInquiring = true
            context.ask(for: .inquire(act.value))
            if self.isStopping, !self.isSpared {
                context.ask(for: .stop(act.value.effect))
            }
        case .acting(_, hasBegun: false) where self.isStopping:
            self.finish(.cancelled, reason: "stopped before it was sent", step, &context)
        case .queued, .paused, .awaitingClearance, .confirmingStop, .checking, .verifying, .betweenProofs, .resting,
            .undecided:
            self.isStopping ? self.stop(step, &context) : self.reportProgress(step, &context)
        case .acting, .idle, .over, .skippedByHalt: self.reportProgress(step, &context)
        }
    }

    private mutating func reportProgress(_ step: StepMachine, _ context: inout RunContext) {
        switch self.phase {
        case .checking: self.check(step, &context)
        case .acting:
            // The same attempt is made again, so that it has the same effect id.
            self.attempt -= 1
            self.check(step, &context)
        case .verifying(let proof, _): self.prove(proof, step, &context)
        case .undecided(let act, let doubt):
            context.note(.inDoubt(step.key, self.target, reason: doubt.reason))
            if act.value.repeating != .never {
                // The host may be reachable again, and its receipt is more reliable than an operator's judgement.
                self.isInquiring = true
                context.ask(for: .inquire(act.value))
            } else {
                self.noteWait(for: doubt, step, &context)
            }
        case .queued, .awaitingClearance: self.check(step, &context)
        case .confirmingStop: self.begin(step, &context)
        case .idle, .paused, .betweenProofs, .resting, .over, .skippedByHalt: break
        }
    }
}
