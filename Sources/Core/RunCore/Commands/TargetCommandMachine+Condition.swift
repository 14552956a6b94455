// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Checks `require` right before the action, and serializes the targets.
extension TargetCommandMachine {
    mutating func check(_ step: StepMachine, _ context: inout RunContext) {
        guard !self.waitsForPause(step, &context), self.isCleared(step, &context) else {
            return
        }
        guard let requirement = step.planned.state.require else {
            self.act(step, &context)
            return
        }
        guard self.isFirst(step, &context) else {
            return
        }
        let stale = context.staleNodes(for: requirement)
        guard stale.isEmpty else {
            let request = context.nextRequest()
            self.move(to: .checking(request), step, &context)
            context.ask(for: .observe(request, nodes: stale))
            return
        }
        self.checkRequirement(step, &context)
    }

    /// Whether it is this lane's turn; it waits in the queue otherwise.
    private mutating func isFirst(_ step: StepMachine, _ context: inout RunContext) -> Bool {
        guard step.planned.isMutating else {
            return true
        }
        guard !context.isAlone(self.name(step)) else {
            return true
        }
        if self.phase != .queued, let other = context.actionInProgress {
            let who = "\(other.step)\(other.target.map { " on \($0)" } ?? "")"
            context.note(.waiting(step.key, self.target, reason: "'require' will be checked when \(who) has finished"))
        }
        self.move(to: .queued, step, &context)
        return false
    }

    mutating func checkRequirement(_ step: StepMachine, _ context: inout RunContext) {
        guard let requirement = step.planned.state.require else {
            return
        }
        switch context.verdict(on: requirement) {
        case .holds: self.act(step, &context)
        case .fails:
            self.finish(.refused, reason: context.explanation(ofUnmet: requirement, unknown: nil), step, &context)
        case .unknown(let why) where context.assumeRequirement(requirement, of: step, unknown: why):
            self.act(step, &context)
        case .unknown(let why):
            self.finish(.refused, reason: context.explanation(ofUnmet: requirement, unknown: why), step, &context)
        }
    }
}
