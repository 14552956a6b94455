// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// A moment of a run that can add, meet or outdate an obligation.
enum RunProgress {
    case started
    /// An event has arrived, and the steps have not seen it yet.
    case received(RunEvent)
    case handledEvent(awaitsOperator: Bool)
    case passedGuard(Expression, StepMachine)
    case passedWait(on: [NodeName])
    case approved
    case manualStepEnded
    case lifted(PauseCause)
    /// An attempt is about to be sent, or a retry adopts it from the earlier run.
    case sending(Action, StepMachine)
    /// No attempt has reached the target.
    case notSent(to: NodeName?, StepMachine)
    /// An attempt that may have reached its target has ended; its `verify` has not begun.
    case ran(Action, CommandReport, StepMachine)
    case ended(TargetCommandMachine, StepMachine, Outcome)
    case loopBegan(StepKey, elements: [CELValue])
    /// A roll pauses between its batches, or within an iteration.
    case resting(until: Instant)
    case iterationFailed(prefix: String)
    /// The steps have succeeded, and the last wait is over.
    case succeeding
    case lastWaitCancelled(by: PersonName)
}

/// The answer to a run that wants to send a change or to end.
enum Clearance {
    case clear
    case wait
    case ask(Pause)
    case refuse(String)
}

extension RunContext {
    /// Calls `body` with the run's obligations, or returns `nil` if it has none.
    mutating func consult<Answer>(_ body: (inout Obligations, inout RunContext) -> Answer) -> Answer? {
        guard var obligations = self.obligations.take() else {
            return nil
        }
        defer { self.obligations = obligations }
        return body(&obligations.value, &self)
    }

    /// Reports progress to the run's obligations.
    mutating func track(_ progress: RunProgress) {
        if case .sending(let act, _) = progress, act.effectClass.isMutating {
            self.changeCount += 1
        }
        if self.consult({ $0.record(progress, &$1) }) == nil {
            self.trackWithoutProbes(progress)
        }
    }

    /// Follows a run without obligations, in which a node is back as soon as its start has succeeded.
    private mutating func trackWithoutProbes(_ progress: RunProgress) {
        switch progress {
        case .sending(let act, let step): self.beginStops(on: act.target, by: step)
        case .notSent(let target, let step): self.withdrawStops(on: target, by: step)
        case .ended(let lane, let step, let outcome):
            for node in self.settleStops(lane, of: step, as: outcome) {
                self.releaseStarted(node)
            }
        case .succeeding: self.releaseRunningNodes()
        default: break
        }
    }
}
