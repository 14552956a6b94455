// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Skips a command that the run which this one retries has completed.
extension TargetCommandMachine {
    /// The time for which a check of the earlier run is repeated before the operator is asked.
    private static let recheckTime = Milliseconds.seconds(15)

    /// Skips the command, checks whether it may be skipped, or asks; returns `false` if it is simply sent.
    mutating func reuseEarlierWork(_ step: StepMachine, _ context: inout RunContext) -> Bool {
        guard let work = context.work?.value, context.binding.retry != nil,
            case .action(let act) = self.nextAction(step, context), !step.planned.isReversal(in: context.plan),
            !step.key.isFailureHandling
        else {
            return false
        }
        guard let earlier = work.earlierCommand(of: step.key, on: self.target) else {
            let other = work.earlierCommandOfOtherElement(like: act)
            if let other {
                self.ask("run \(other.run) sent the same command at '\(other.place)'", about: act, step, &context)
            }
            return other != nil
        }
        if act.effectClass == .starts, work.hasTakenDown(self.target) {
            return false
        }
        if earlier.digest != act.digest {
            guard act.effectClass.isMutating else {
                return false
            }
            self.ask("run \(earlier.run) sent a different command (\(earlier.summary))", about: act, step, &context)
        } else if let resent = work.resentStep(before: earlier) {
            self.ask(
                "run \(earlier.run) sent it, but '\(resent)' has been sent again since",
                about: act,
                step,
                &context
            )
        } else {
            self.reuse(earlier, as: act, step, &context)
        }
        return true
    }

    private mutating func reuse(
        _ earlier: EarlierWork.Command,
        as act: Action,
        _ step: StepMachine,
        _ context: inout RunContext
    ) {
        let hasVerify = step.planned.acting?.verify != nil
        switch earlier.state {
        case .uncertain:
            self.ask("it was sent, but a later failure may have reversed it", about: act, step, &context)
        case .unverified where hasVerify, .mustHold where hasVerify:
            let time = earlier.state == .mustHold ? .zero : min(act.timeout, Self.recheckTime)
            var proof = PendingVerification(act: CopyOnWriteBox(act), until: context.now + time, doubt: nil)
            proof.isOfEarlierRun = true
            self.prove(proof, step, &context)
        case .mustHold:
            guard let target = self.target, act.effectOnNode(in: context.inventory) == .stops else {
                return self.askAfterFailedCheck(of: act, "the step has no 'verify'", step, &context)
            }
            let request = context.nextRequest()
            self.move(to: .confirmingStop(request), step, &context)
            context.ask(for: .observe(request, nodes: [target]))
        case .done, .unverified: self.adoptEarlierWork(step, &context)
        }
    }

    /// Skips the stop if the node refuses connections; a node that only fails its health check may still be running.
    mutating func judgeEarlierStop(_ reports: [ProbeReport], _ step: StepMachine, _ context: inout RunContext) {
        let answered = reports.first?.facts["answered"]
        guard answered != .bool(false) else {
            return self.adoptEarlierWork(step, &context)
        }
        guard case .action(let act) = self.nextAction(step, context) else {
            return self.check(step, &context)
        }
        if answered == .bool(true) {
            context.work?.value.seenRunning.insert(self.target)
        }
        let finding = answered == .bool(true) ? "the node answers its health check" : "the node's state is unknown"
        self.askAfterFailedCheck(of: act, finding, step, &context)
    }

    mutating func askAfterFailedCheck(
        of act: Action,
        _ finding: String,
        _ step: StepMachine,
        _ context: inout RunContext
    ) {
        let run = context.work?.value.earlierCommand(of: step.key, on: self.target)?.run.text ?? ""
        let reason = "run \(run) sent it, but its effect is not observed now: \(finding)"
        self.ask(reason, about: act, offeringSkip: false, step, &context)
    }

    private mutating func ask(
        _ reason: String,
        about act: Action,
        offeringSkip: Bool = true,
        _ step: StepMachine,
        _ context: inout RunContext
    ) {
        guard context.binding.retry?.isUnattended == false else {
            let remedy = "retry without --yes to decide whether it is sent again"
            return self.finish(.refused, reason: "\(reason); \(remedy)", step, &context)
        }
        var question = Pause(.question, reason: "send \(act.description) again? \(reason.capitalizingFirstLetter)")
        question.offersSkip = offeringSkip && act.effectClass != .stops && act.effectClass != .fences
        self.ask(question, about: act, step, &context)
    }

    /// Ends the lane as succeeded, with the earlier run's output.
    mutating func adoptEarlierWork(_ step: StepMachine, _ context: inout RunContext) {
        guard case .action(let act) = self.nextAction(step, context), let work = context.work?.value,
            let earlier = work.earlierCommand(of: step.key, on: self.target)
                ?? work.earlierCommandOfOtherElement(like: act)
        else {
            return self.check(step, &context)
        }
        self.report = CopyOnWriteBox(CommandReport(earlier.output, successStatus: act.successStatus))
        self.wasDone = true
        context.takeDown(self.target, by: step)
        context.recordReuse(of: earlier, as: act)
        self.finish(.succeeded, reason: nil, step, &context)
    }

    /// Records a lane that has ended after sending something.
    func recordWork(_ step: StepMachine, _ context: inout RunContext) {
        guard context.work != nil, self.mayHaveRun, let act = self.lastAct?.value else {
            return
        }
        let result: WorkLog.Result =
            switch self.outcome {
            case .succeeded: .succeeded
            case .inDoubt: .inDoubt
            default: self.wasDone ? .unverified : .failed
            }
        let isReversal = step.planned.isReversal(in: context.plan)
        let run = context.binding.run
        context.work?.value.record(act, of: run, result, report: self.report?.value, isReversal: isReversal)
    }
}

extension CommandReport {
    /// Creates the report of a skipped command; an output that was not kept is unknown to expressions.
    fileprivate init(_ output: EarlierWork.Output?, successStatus: Int) {
        self.init(
            .exited(status: output?.status ?? successStatus),
            standardOutput: output?.standardOutput ?? "",
            standardError: output?.standardError ?? "",
            isOutputCut: output?.isCut ?? true,
            headers: output?.headers
        )
    }
}

extension String {
    fileprivate var capitalizingFirstLetter: String {
        self.prefix(1).uppercased() + self.dropFirst()
    }
}
