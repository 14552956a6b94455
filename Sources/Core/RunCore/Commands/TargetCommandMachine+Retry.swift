// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Executes a retry's decision about one command; see ``RetryDecision``.
extension TargetCommandMachine {
    /// The time for which a check of the earlier run is repeated before the operator is asked.
    private static let recheckTime = Milliseconds.seconds(15)

    /// Skips the command, checks whether it may be skipped, asks, or goes on to send it.
    mutating func retry(given evidence: RetryDecision.Evidence?, _ step: StepMachine, _ context: inout RunContext) {
        guard case .action(let act) = self.nextAction(step, context) else {
            // The facts that `require` reads may complete it, and `act` then returns here.
            return self.check(step, &context)
        }
        switch self.decide(about: act, given: evidence, step, &context) {
        case .send:
            self.isUndecidedRetry = false
            context.isForecast ? self.act(step, &context) : self.check(step, &context)
        case .skip(let earlier): self.adopt(earlier, as: act, step, &context)
        case .wait: self.move(to: .paused(asking: nil), step, &context)
        case .refuse(let reason): self.finish(.refused, reason: reason, step, &context)
        case .observe(let nodes): self.observeStop(of: nodes, step, &context)
        case .verify(let isRepeated): self.recheck(act, isRepeated: isRepeated, step, &context)
        }
    }

    private func decide(
        about act: Action,
        given evidence: RetryDecision.Evidence?,
        _ step: StepMachine,
        _ context: inout RunContext
    ) -> RetryDecision {
        var command = context.command(for: act, of: step)
        guard act.effectClass.isMutating else {
            command.output = context.baseline(of: step.key, on: self.target)?.output
            command.run = context.binding.retry?.run ?? command.run
            return command.output == nil ? .send : .skip(command)
        }
        context.predictReaching(act, in: command.lane)
        guard context.isCompared(step) else {
            let role = context.plan[step.state.region].role
            if !context.isUndoing, role != .onFailure {
                let text = "\(role == .cleanup ? "the cleanup of " : "")\(command.lane.text): \(act.brief)"
                context.predict(.sent, text, at: step.key)
            }
            return .send
        }
        var earlier: Action?
        let expressions = step.planned.state.sentExpressions
        if case .action(let act) = self.nextAction(
            step,
            context.withEarlierReadings(for: expressions, at: command.place)
        ) {
            earlier = act
        }
        return context.decide(
            about: ReachedChange(
                act: act,
                step: step,
                command: command,
                withEarlierReadings: earlier,
                evidence: evidence
            )
        )
    }

    private mutating func observeStop(of nodes: [NodeName], _ step: StepMachine, _ context: inout RunContext) {
        let request = context.nextRequest()
        self.move(to: .confirmingStop(request), step, &context)
        context.ask(for: .observe(request, nodes: nodes))
    }

    private mutating func recheck(_ act: Action, isRepeated: Bool, _ step: StepMachine, _ context: inout RunContext) {
        let time = isRepeated ? min(act.timeout, Self.recheckTime) : .zero
        var proof = PendingVerification(act: CopyOnWriteBox(act), until: context.now + time, doubt: nil)
        proof.isOfEarlierRun = true
        self.prove(proof, step, &context)
    }

    /// Ends the lane as succeeded, with the earlier run's output.
    mutating func adopt(
        _ earlier: EarlierWork.Command,
        as act: Action,
        _ step: StepMachine,
        _ context: inout RunContext
    ) {
        self.report = CopyOnWriteBox(CommandReport(earlier.output, successStatus: act.successStatus))
        self.wasDone = true
        context.track(.sending(act, step))
        context.beginDrain(by: act)
        context.completeTraffic(of: act)
        context.recordReuse(of: earlier, as: act, of: step)
        self.finish(.succeeded, reason: nil, step, &context)
    }

    var reading: EarlierWork.Reading.Result {
        var result = EarlierWork.Reading.Result(target: self.target, output: self.report.flatMap { .init($0.value) })
        result.hasSucceeded = self.outcome == .succeeded
        return result
    }

    /// Records a lane that has ended.
    func recordWork(_ step: StepMachine, _ context: inout RunContext) {
        guard context.work != nil else {
            return
        }
        if self.mayHaveRun, let act = self.lastAct?.value {
            let result: WorkLog.Result =
                switch self.outcome {
                case .succeeded: .succeeded
                case .inDoubt: .inDoubt
                default: self.wasDone ? .unverified : .failed
                }
            context.record(act, of: step, result, report: self.report?.value)
        } else if !self.wasDone, !self.isUndecidedRetry, context.isCompared(step),
            context.work?.value.earlierCommand(of: step.key, on: self.target) == nil,
            case .action(let act) = self.nextAction(step, context)
        {
            context.record(act, of: step, .notSent, report: nil)
        }
    }
}

extension RunContext {
    /// Returns the context in which a step's command is rendered.
    ///
    /// The undo or cleanup of a skipped change restores what the earlier run saw, and not what that change made of it.
    func rendering(_ step: StepMachine) -> RunContext? {
        guard let progress = self.progress, step.planned.isReversal(in: self.plan) else {
            return nil
        }
        let place = self.place(of: step)
        guard progress.indices(within: place).contains(where: { progress.commands[$0].state.isCompleted }) else {
            return nil
        }
        return self.withEarlierReadings(for: step.planned.state.sentExpressions, at: place)
    }
}
