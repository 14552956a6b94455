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
        guard let reason = isFinished ? self.doubt(about: block, at: place) : unexpected else {
            return isFinished ? .skip : .proceed
        }
        let question = RetryQuestion(
            subject: place,
            step: block.key,
            work: "'\(place)': all its steps",
            reason: reason,
            prompt: "send all commands of '\(place)'\(isFinished ? " again" : "")?"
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

    private func doubt(about block: Block, at place: String) -> String? {
        guard let progress = self.progress, case let indices = progress.indices(within: place), let last = indices.last
        else {
            return nil
        }
        let doubt =
            indices.lazy.compactMap { progress.doubt(about: $0) }.first
            ?? BlockInputs(of: block, sending: indices.map { progress.commands[$0] }, in: self)
            .difference(from: progress.trace.inputs[place], isForecast: self.isForecast)
        return doubt.map { "run \(progress.commands[last].run) finished it, but \($0)" }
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
        self.note(
            .reused(
                block.key,
                nil,
                reason: "\(place) \(run.map { "was done in run \($0)" } ?? "is skipped on request")"
            )
        )
    }

    mutating func finish(_ block: @autoclosure () -> Block) {
        guard self.work?.value.isRecording == true, case let block = block(),
            let place = self.work?.value.place(of: block.key)
        else {
            return
        }
        let entries = self.work?.value.entries.filter { $0.command.place.isWithin(place) && $0.role != .reversal } ?? []
        let inputs = entries.isEmpty ? [:] : BlockInputs(of: block, sending: entries.map(\.command), in: self).values
        self.work?.value.finished[place] = inputs
    }
}
