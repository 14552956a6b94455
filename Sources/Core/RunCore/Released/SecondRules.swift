// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The decisions of a retry that version 0.2.0 started, which its journal needs to replay; do not change them.
extension TargetCommandMachine {
    mutating func retryUnderSecondRules(
        given evidence: RetryDecision.Evidence?,
        _ step: StepMachine,
        _ context: inout RunContext
    ) {
        switch evidence {
        case .verified: self.adoptEarlierWork(step, &context)
        case .observed(let reports): self.judgeEarlierStop(reports, step, &context)
        case .notVerified(let act, let reason): self.askAfterFailedCheck(of: act, reason, step, &context)
        case nil:
            if !self.reuseEarlierWork(step, &context) {
                self.check(step, &context)
            }
        }
    }

    /// Skips the command, checks whether it may be skipped, or asks; returns `false` if it is simply sent.
    private mutating func reuseEarlierWork(_ step: StepMachine, _ context: inout RunContext) -> Bool {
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
            self.recheck(act, isRepeated: earlier.state != .mustHold, step, &context)
        case .mustHold:
            guard let target = self.target, act.effectOnNode(in: context.inventory) == .stops else {
                return self.askAfterFailedCheck(of: act, "the step has no 'verify'", step, &context)
            }
            self.observeStop(of: [target], step, &context)
        case .failed, .undone, .cleanedUp, .repeated: self.check(step, &context)
        case .done, .unverified: self.adoptEarlierWork(step, &context)
        }
    }

    /// Skips the stop if the node refuses connections; a node that only fails its health check may still be running.
    private mutating func judgeEarlierStop(_ reports: [ProbeReport], _ step: StepMachine, _ context: inout RunContext) {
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

    private mutating func askAfterFailedCheck(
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
        self.adopt(earlier, as: act, step, &context)
    }
}

extension WorkLog {
    /// Returns the same command of the same step for an element that is no longer listed, and may only have changed its form.
    fileprivate func earlierCommandOfOtherElement(like act: Action) -> EarlierWork.Command? {
        guard act.effectClass.isMutating, act.step.iteration != nil else {
            return nil
        }
        let digest = act.digest
        return self.earlier?.commands.first { command in
            guard command.target == act.target, command.digest == digest,
                let iteration = StepKey(command.place).iteration,
                StepKey(command.place).stepName == act.step.stepName
            else {
                return false
            }
            return !self.iterations.values.contains { $0.contains(iteration.text) }
        }
    }

    /// Returns a step that was sent again to the command's target, earlier in the same list.
    fileprivate func resentStep(before command: EarlierWork.Command) -> String? {
        self.resent.first { $0.target == command.target && command.place.hasPrefix($0.place.list) }?.place
    }

    mutating func supersede(_ key: StepKey, on target: NodeName?) {
        let lane = Lane(place: self.place(of: key), target: target)
        if self.earlierCommand(of: key, on: target) != nil {
            self.resent.append(lane)
        }
    }
}
