// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Keeps a takedown waiting until the nodes of its role that the run has restarted are back.
extension TargetCommandMachine {
    /// Returns whether the command must not be sent now; the lane then waits, asks or has ended.
    mutating func waitsForPeers(_ step: StepMachine, _ context: inout RunContext) -> Bool {
        let peers = context.awaitedPeers(of: self.target, step)
        guard !peers.isEmpty else {
            return false
        }
        if self.phase != .awaitingPeers {
            context.probeAgain(peers)
            context.note(.waiting(step.key, self.target, reason: "\(peers.abbreviatedList) must be back first"))
        }
        switch context.verdict(onReturnOf: peers) {
        case .back: return false
        case .pending: self.move(to: .awaitingPeers, step, &context)
        case .missing(let reason): self.refuse(because: reason, step, &context)
        case .unconfirmed(let nodes):
            let reason =
                "\(nodes.abbreviatedList) served without a break after the restart, so the old process may still be "
                + "about to stop"
            guard !context.wasCancelled else {
                self.refuse(because: reason, step, &context)
                break
            }
            context.add(Pause(.unconfirmed, reason: reason))
            self.move(to: .paused(asking: nil), step, &context)
        }
        return true
    }

    /// Refuses the command as a guard rail does, which halts its step and its loop even under `keep_going`.
    private mutating func refuse(because reason: String, _ step: StepMachine, _ context: inout RunContext) {
        self.report = CopyOnWriteBox(.refused(because: reason))
        context.guardRailRefusals += 1
        self.finish(.refused, reason: "not sent: \(reason)", step, &context)
    }
}
