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
    case approved(after: Milliseconds)
    case manualStepEnded
    case paused(PauseCause)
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

/// The interface between the machines of a run and ``Obligations``, or the frozen rules of a released version.
protocol ObligationRules: Hashable, Sendable {
    mutating func record(_ progress: RunProgress, _ context: inout RunContext)

    /// Decides about a step's command for one target; `isNew` is `false` if the last answer was to wait.
    mutating func clearance(
        on target: NodeName?,
        _ step: StepMachine,
        isNew: Bool,
        _ context: inout RunContext
    ) -> Clearance

    mutating func clearance(toEndAs outcome: RunOutcome, isNew: Bool, _ context: inout RunContext) -> Clearance

    /// Returns the question to ask instead of sending a cleared command.
    ///
    /// It comes after `require`, so that the author's own route for a changed cluster is taken first.
    func question(before act: inout Action, of step: StepMachine, _ context: inout RunContext) -> Pause?

    /// Ends the run's obligations, and returns the reason that it must escalate, if there is one.
    mutating func close(as outcome: RunOutcome, _ context: inout RunContext) -> (step: StepKey, reason: String)?

    /// Returns `true` once after each change that may end a wait.
    mutating func takeNews(_ context: inout RunContext) -> Bool

    func wakeAt(_ context: RunContext) -> Instant?

    func nodes(that standing: NodeStanding, _ context: RunContext) -> [NodeName]
}

extension RunContext {
    /// Calls `body` with the run's rules, or returns `nil` if it has none.
    mutating func consult<Answer>(_ body: (inout any ObligationRules, inout RunContext) -> Answer) -> Answer? {
        guard var obligations = self.obligations.take() else {
            return nil
        }
        defer { self.obligations = obligations }
        return body(&obligations.value.rules, &self)
    }

    /// Reports progress to the run's rules.
    mutating func track(_ progress: RunProgress) {
        if self.consult({ $0.record(progress, &$1) }) == nil {
            self.trackWithoutProbes(progress)
        }
    }
}
