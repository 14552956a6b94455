// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Keeps a change waiting until the run's ``Obligations`` are met.
extension TargetCommandMachine {
    /// Returns whether the command may be sent now; otherwise the lane waits, asks or has ended.
    mutating func isCleared(_ step: StepMachine, _ context: inout RunContext) -> Bool {
        let isNew = self.phase != .awaitingClearance
        return self.follow(context.consult { $0.clearance(on: self.target, step, isNew: isNew, &$1) }, step, &context)
    }

    /// The same for the stop or drain that an undo needs.
    mutating func mayUndo(_ step: StepMachine, _ context: inout RunContext) -> Bool {
        self.follow(context.clearance(toUndoOn: self.target, by: step), step, &context)
    }

    private mutating func follow(_ clearance: Clearance?, _ step: StepMachine, _ context: inout RunContext) -> Bool {
        switch clearance {
        case nil, .clear: return true
        case .wait: self.move(to: .awaitingClearance, step, &context)
        case .ask(let question):
            context.add(question)
            self.move(to: .paused(asking: nil), step, &context)
        case .refuse(let reason):
            // Like a guard rail's refusal, this halts the step and its loop even under `keep_going`.
            self.report = CopyOnWriteBox(.refused(because: reason))
            context.guardRailRefusals += 1
            self.finish(.refused, reason: "not sent: \(reason)", step, &context)
        }
        return false
    }
}
