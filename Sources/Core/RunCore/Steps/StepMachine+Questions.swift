// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Implements the gates that are not approvals: `confirm`, and the question after a failure.
extension StepMachine {
    mutating func begin(manualStep action: ApproveAction, _ context: inout RunContext) -> StepCompletion? {
        var inputs: [ApprovalInput] = []
        do throws(InputProblem) {
            for input in context.inputs(of: action, self) {
                inputs.append(try input.resolved(in: context))
            }
        } catch {
            return StepCompletion(.refused, reason: error.message)
        }
        let earlier = context.progress?.trace.confirmed[context.place(of: self)]
        let remark =
            earlier.map { "\n\nThis step was already done in run \($0). Confirm it if that still holds." } ?? ""
        let gate = Gate(
            kind: .manualStep,
            answers: [.done, .cannotDo],
            step: self.key,
            title: self.planned.state.title ?? self.planned.state.step.text,
            message: context.text(of: action.message) + remark + inputs.paragraph,
            from: action.from,
            needed: 1,
            deadline: context.now + action.timeout,
            channels: action.channels,
            digest: self.digest(of: action.message, inputs: inputs, &context),
            inputs: inputs,
            touches: []
        )
        self.open(gate, &context)
        return nil
    }

    /// Returns a machine that asks an operator about this step's result, or `nil` if no route asks or if abort is the
    /// only possible answer.
    func question(
        about done: inout StepCompletion,
        afterRetries retries: Int,
        _ context: inout RunContext
    ) -> StepMachine? {
        guard let question = self.planned.state.question(after: done.outcome) else {
            return nil
        }
        let noRetry =
            retries < question.retries ? self.obstacleToRetrying(done) : "the limit of \(question.retries) is reached"
        let isRefused = done.outcome == .refused || done.isRefusedByGuardRail
        let noSkip = isRefused ? "the step was refused" : self.planned.state.obstacleToSkipping
        if let noRetry, noSkip != nil {
            done = done.adding("no retry is possible: \(noRetry)")
            return nil
        }
        let outcome = done.outcome == .timedOut ? "timed out" : done.outcome == .refused ? "was refused" : "failed"
        let remaining = done.remainingTargets?.abbreviatedList
        let lines = [
            "\(context.name(of: self.key)) \(outcome): \(done.reason ?? "it did not succeed")",
            noRetry.map { "Retry is not offered: \($0)." }
                ?? "Retry runs the step again\(remaining.map { " on \($0)" } ?? "") "
                + "(retry \(retries + 1) of at most \(question.retries)).",
            noSkip.map { "Skip is not offered: \($0)." }
                ?? "Skip continues with the next step\(remaining.map { ", and leaves \($0) unfinished" } ?? "").",
            "Abort lets the step fail, as does the timeout.",
        ]
        let gate = Gate(
            kind: .failure,
            answers: (noRetry == nil ? [.retry] : []) + (noSkip == nil ? [.skip] : []) + [.abort],
            step: self.key,
            title: self.planned.state.title ?? self.planned.state.step.text,
            message: lines.joined(separator: "\n"),
            from: question.from,
            needed: 1,
            deadline: context.now + question.timeout,
            channels: question.channels,
            // The key names one attempt, and the journal before it cannot change.
            digest: self.digest(of: Template(.literal(""), place: self.planned.state.place), inputs: [], &context),
            touches: []
        )
        var asking = StepMachine(key: self.key, planned: self.planned, enteredAt: context.now)
        asking.failure = CopyOnWriteBox(done)
        asking.open(gate, &context)
        return asking
    }

    /// Applies the rules of automatic retries.
    private func obstacleToRetrying(_ done: StepCompletion) -> String? {
        if self.planned.acting?.repeating == .never, done.wasAttempted {
            return "the step has 'repeat: never'"
        }
        if done.hasSucceededEverywhere {
            return "the command has succeeded on every target"
        }
        return done.unverified.isEmpty || self.planned.mayBeResent
            ? nil : "the command completed, and is not sent again without 'repeat: safe'"
    }

    private func digest(of message: Template, inputs: [ApprovalInput], _ context: inout RunContext) -> String {
        let reach = self.planned.reach(in: context.plan)
        return context.approvalDigest(of: self.key, message: message, [], of: reach, inputs: inputs)
    }

    private mutating func open(_ gate: Gate, _ context: inout RunContext) {
        self.phase = .asking(
            ApprovalGate(gate: gate, requester: context.binding.requestedBy, requesterMayApprove: true)
        )
        context.ask(for: .openGate(gate))
    }

    func close(_ gate: ApprovalGate, answered vote: Vote, _ context: inout RunContext) -> StepCompletion {
        context.note(.voteCounted(self.key, vote, have: 1, needed: 1))
        context.ask(for: .closeGate(self.key))
        // The operator has probably changed something.
        context.invalidateFacts()
        context.track(.manualStepEnded)
        let answer = vote.decision.text(by: vote.person.text) + (vote.comment.isEmpty ? "" : " (\(vote.comment))")
        guard var completion = self.failure?.value.adding(answer) else {
            var completion = StepCompletion(vote.decision == .done ? .succeeded : .failed, reason: answer)
            if vote.decision == .done {
                context.recordConfirmation(of: self)
                completion.approval = CopyOnWriteBox(Approval(people: [], inputs: gate.agreed))
            }
            return completion
        }
        completion.outcome = vote.decision == .skip ? .skipped : completion.outcome
        completion.isRetried = vote.decision == .retry
        return completion
    }
}
