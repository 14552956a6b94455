// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Reports a change that has no written timeout and takes long, instead of stopping it.
extension TargetCommandMachine {
    /// Returns the time at which a command that begins now is reported.
    func timeOfReport(_ step: StepMachine, _ context: RunContext) -> Instant? {
        guard case .run(let action) = step.planned.state.action else {
            return nil
        }
        return action.reportAfter.map { context.now + $0 }
    }

    /// Reports each step once, and once more if a node has left service since.
    func reportSlowness(of act: Action, _ step: StepMachine, _ context: inout RunContext) {
        let out = context.ledger.all(.held).map(\.name)
        guard context.slowSteps[step.state].map({ !$0 && !out.isEmpty }) ?? true else {
            return
        }
        context.slowSteps[step.state] = !out.isEmpty
        let place = self.target.map { " on \($0)" } ?? ""
        let text =
            "\(context.name(of: step.key))\(place) has been running for \(context.now.elapsed(since: act.requestedAt).rounded)"
            + ", and is stopped after at most \(act.timeout)"
            + (out.isEmpty ? "" : "; out of service: \(out.abbreviatedList)")
        context.note(.slow(step.key, reason: text, out.isEmpty ? .warning : .critical))
    }
}
