// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// An iteration or a call.
///
/// A retry does not enter one that the earlier run finished, because its waits and checks describe states that have passed.
struct Block {
    let key: StepKey
    let state: PlanState
    /// `nil` for a call.
    let element: CELValue?

    init(call step: StepMachine) {
        (self.key, self.state, self.element) = (step.key, step.planned.state, nil)
    }

    init(iteration index: Int, of step: StepMachine, element: CELValue) {
        (self.key, self.state, self.element) = (StepKey("\(step.key)[\(index)]"), step.planned.state, element)
    }
}

extension RunContext {
    /// Decides whether a retry enters a block, and asks if it differs from the earlier run's.
    mutating func decide(about block: Block) -> RetryQuestions.Answer {
        guard let place = self.work?.value.place(of: block.key) else {
            return .proceed
        }
        guard let isFinished = self.progress?.finished.contains(place) else {
            return self.binding.retry?.finished.contains(place) == true ? .skip : .proceed
        }
        let unexpected = block.element == nil ? nil : self.progress?.unexpected[WorkLog.Lane(place: place, target: nil)]
        let (doubts, difference) = isFinished ? self.doubts(about: block, at: place) : ([], nil)
        let reasons = isFinished ? doubts + [difference].compactMap { $0 } : unexpected.map { [RetryReason($0)] } ?? []
        guard let progress = self.progress, !reasons.isEmpty else {
            return isFinished ? .skip : .proceed
        }
        let earlier = isFinished ? progress.indices(within: place).map { progress.commands[$0] } : []
        let question = RetryQuestion(
            subject: place,
            step: block.key,
            work: "'\(place)': all its steps",
            lead: earlier.last.map { "run \($0.run) finished it, but " } ?? "",
            reasons: reasons,
            prompt: "send all commands of '\(place)'\(isFinished ? " again" : "")?",
            isRepeat: isFinished,
            needsOwnAnswer: difference != nil || earlier.contains(where: \.effect.endangersData)
        )
        let answer = self.answer(to: question)
        if answer == .proceed {
            self.work?.value.progress?.unexpected[WorkLog.Lane(place: place, target: nil)] = nil
            if isFinished {
                self.work?.value.progress?.reopen(place)
            }
        }
        return answer
    }

    /// Returns the doubts about a finished block's commands, and the difference in the values that it uses.
    private func doubts(about block: Block, at place: String) -> ([RetryReason], difference: RetryReason?) {
        guard let progress = self.progress, case let indices = progress.indices(within: place), !indices.isEmpty else {
            return ([], nil)
        }
        let difference = BlockInputs(of: block, sending: indices.map { progress.commands[$0] }, in: self)
            .difference(from: progress.trace.inputs[place], isForecast: self.isForecast)
        return (
            indices.flatMap { progress.doubts(about: $0) },
            difference.map { RetryReason($0, cause: "the values of \(place.stepPath)") }
        )
    }

    /// Records a block as done by the earlier run.
    mutating func skip(_ block: Block) {
        guard let place = self.work?.value.place(of: block.key) else {
            return
        }
        let plan = self.plan
        let body = block.state.action.regions.prefix(1).flatMap { plan[$0].states }
        let run = self.work?.value.skip(block.key, hasUndo: body.contains { plan.holds(in: $0) { $0.undo != nil } })
        self.finish(block)
        self.predict(.skipped, "'\(place)': all its steps", at: block.key)
        let name = self.namingSteps(in: "'\(place)'")
        self.note(
            .reused(
                block.key,
                nil,
                reason: "\(name) \(run.map { "was done in run \($0)" } ?? "is skipped on request")"
            )
        )
    }

    mutating func finish(_ block: @autoclosure () -> Block) {
        // A retry must see a tolerated failure again, and send what its node has missed.
        guard self.work?.value.isRecording == true, self.failedHosts.isEmpty, case let block = block(),
            let place = self.work?.value.place(of: block.key)
        else {
            return
        }
        let entries = self.work?.value.entries.filter { $0.command.place.isWithin(place) && $0.role != .reversal } ?? []
        let inputs = entries.isEmpty ? [:] : BlockInputs(of: block, sending: entries.map(\.command), in: self).values
        self.work?.value.finished[place] = inputs
    }
}
