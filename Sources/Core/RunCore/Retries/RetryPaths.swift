// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The part of a step that decides which work follows.
enum StepChoice {
    case when
    /// The branch, the targets, the elements or the arguments.
    case verb
}

extension StepMachine {
    /// Records a choice, compares it with the earlier run's, and continues with `next` unless the retry must ask.
    mutating func comparing(
        _ choice: StepChoice,
        _ context: inout RunContext,
        next: (inout Self, inout RunContext) -> StepCompletion?
    ) -> StepCompletion? {
        guard context.work != nil, context.isCompared(self), self.retriedTargets == nil else {
            return next(&self, &context)
        }
        switch context.compare(choice, of: self) {
        case .proceed, .skip:
            return (choice == .verb ? context.predictedResult(of: self) : nil) ?? next(&self, &context)
        case .refused(let reason): return StepCompletion(.refused, reason: reason)
        case .pending:
            self.phase = .paused
            return nil
        }
    }
}

/// Compares the path of a retry with that of the earlier run.
///
/// A step that the earlier run did not reach is evaluated with that run's readings. The retry asks about added work before
/// it sends it, and about unfinished work before it leaves it out.
extension RunContext {
    private struct Difference {
        let text: String
        var added: [WorkLog.Lane] = []
        var dropped: [WorkLog.Lane] = []
        /// The dropped work that the earlier run did not finish.
        var unfinished: [WorkLog.Lane] = []
    }

    fileprivate mutating func compare(_ choice: StepChoice, of step: StepMachine) -> RetryQuestions.Answer {
        if let refusal = self.progress?.questions.refusal {
            return ["notify", "finish"].contains(step.planned.verb) ? .proceed : .refused(refusal)
        }
        var answer = step.state == StateID(region: Plan.main, index: 0) ? self.leaveOutRemovedSteps(at: step) : .proceed
        if answer == .proceed {
            answer = self.compareWithEarlierChoice(choice, of: step)
        }
        guard answer == .proceed, choice == .verb else {
            return answer
        }
        switch step.planned.state.action {
        case .set(let values): self.followVariables(values, of: step)
        case .call: return self.decide(about: Block(call: step))
        default: break
        }
        return .proceed
    }

    private mutating func compareWithEarlierChoice(_ choice: StepChoice, of step: StepMachine) -> RetryQuestions.Answer
    {
        let (place, state) = (self.place(of: step), step.planned.state)
        let expressions = choice == .when ? [state.when].compactMap { $0 } : state.choosingExpressions
        self.recordFacts(readBy: state.decidesChanges(in: self.plan) ? expressions : [], at: place)
        guard let fresh = self.value(of: choice, in: state) else {
            return .proceed
        }
        let isCall = choice == .verb && step.planned.verb == "call"
        let recorded = choice == .when ? self.progress?.trace.guards[place] : self.progress?.trace.choices[place]
        let earlier =
            recorded ?? self.withEarlierReadings(for: expressions.map(\.cel), at: place).value(of: choice, in: state)
        if !isCall {
            self.work?.value.record(choice, earlier ?? fresh, at: place)
        }
        guard earlier != fresh, self.progress?.finished.contains(place) == false || !isCall else {
            return .proceed
        }
        let isBranch = choice == .when || !state.branches.isEmpty
        // An earlier branch that is unknown counts as a different one.
        let other = fresh.isEmpty ? ["0"] : []
        guard let earlier = earlier ?? (isBranch ? other : nil), !isCall else {
            let values = earlier.map { ": " + String.difference(from: $0, to: fresh) } ?? ""
            let reason = "it uses a reading that the earlier changes may have altered\(values)"
            return self.ask(about: "'\(place)'", "continue '\(place)' with the new reading?", reason, at: step)
        }
        let difference =
            isBranch
            ? self.difference(ofBranch: choice, in: step, from: earlier, to: fresh)
            : self.difference(ofListIn: step, from: earlier, to: fresh)
        return difference.map { self.follow($0, at: step) } ?? .proceed
    }

    /// Returns a step's choice, or `nil` if it is unknown or the step makes none that matters.
    private func value(of choice: StepChoice, in state: PlanState) -> [String]? {
        let conditions = choice == .when ? [state.when].compactMap { $0 } : state.branches.map(\.when)
        for (index, condition) in conditions.enumerated() {
            switch self.verdict(on: condition) {
            case .holds: return ["\(index)"]
            case .unknown: return nil
            case .fails: continue
            }
        }
        guard conditions.isEmpty else {
            return []
        }
        guard self.plan.changesSomething(in: state) else {
            return nil
        }
        let values = state.choosingExpressions.map { self.evaluate($0) }
        if case .call(let action) = state.action {
            return zip(action.arguments, values).map { "\($0.name)=\($1.text)".abridged }
        }
        guard case .list(let elements)? = values.first, values[0].innerUncertainty == nil else {
            return nil
        }
        // A command without targets is refused.
        return state.isChange
            ? elements.isEmpty ? nil : NodeValue.names(in: values[0]).map(\.text) : WorkLog.names(of: elements)
    }

    /// Returns `nil` if one side can only fail, because such a branch is a safeguard and must be fresh.
    private func difference(
        ofBranch choice: StepChoice,
        in step: StepMachine,
        from earlier: [String],
        to fresh: [String]
    ) -> Difference? {
        let (state, region, place) = (step.planned.state, step.state.region, self.place(of: step))
        let paths = [earlier, fresh].map { value in
            var path = self.plan.path(from: state.destinations(after: value, of: choice), in: region)
            if choice == .when, !value.isEmpty {
                path = (path.states.union([step.state.index]), path.canSucceed || state.finishesWell)
            }
            return path
        }
        guard paths[0].canSucceed, paths[1].canSucceed else {
            return nil
        }
        let (old, new, states) = (paths[0].states, paths[1].states, self.plan[region].states)
        func lanes(_ indices: Set<Int>) -> [WorkLog.Lane] {
            indices.sorted().map { WorkLog.Lane(place: place.list + states[$0].step.text, target: nil) }
        }
        let conditions = choice == .when ? [state.when].compactMap { $0 } : state.branches.map(\.when)
        let first = min((earlier + fresh).compactMap { Int($0) }.min() ?? 0, conditions.count - 1)
        let holds = fresh == ["\(first)"]
        let hasRejoined =
            self.progress?.trace.ended.contains(String(place.list.dropLast())) == true
            || lanes(old.intersection(new)).contains { self.progress?.entered.contains($0.place) == true }
        return Difference(
            text: "the condition of '\(place)' has become \(holds) since the earlier run",
            added: lanes(new.subtracting(old)),
            dropped: lanes(old.subtracting(new)),
            unfinished: hasRejoined
                ? [] : lanes(old.subtracting(new).filter { self.plan.changesSomething(in: states[$0]) })
        )
    }

    private func difference(ofListIn step: StepMachine, from earlier: [String], to fresh: [String]) -> Difference? {
        guard let progress = self.progress else {
            return nil
        }
        let (place, isCommand) = (self.place(of: step), step.planned.isMutating)
        func lanes(of names: [String], notIn others: Set<String>) -> [WorkLog.Lane] {
            names.filter { !others.contains($0) }.map {
                WorkLog.Lane(place: isCommand ? place : "\(place)[\($0)]", target: isCommand ? NodeName($0) : nil)
            }
        }
        let lists = [earlier, fresh].map { $0.isEmpty ? "none" : $0.map { NodeName($0) }.abbreviatedList }
        let dropped = lanes(of: earlier, notIn: Set(fresh))
        return Difference(
            text: "the \(isCommand ? "targets" : "elements") of '\(place)' were \(lists[0]), and are \(lists[1]) now",
            added: lanes(of: fresh, notIn: Set(earlier)),
            dropped: dropped,
            unfinished: dropped.filter {
                isCommand ? progress.index(of: $0) == nil : !progress.trace.ended.contains($0.place)
            }
        )
    }

    private mutating func leaveOutRemovedSteps(at step: StepMachine) -> RetryQuestions.Answer {
        let removed = self.progress.map { all in
            all.commands.indices.filter(all.isRemoved).map { all.commands[$0].lane }
        }
        return self.follow(
            Difference(text: "the edited runbook no longer has that step", dropped: removed ?? []),
            at: step
        )
    }

    private mutating func follow(_ difference: Difference, at step: StepMachine) -> RetryQuestions.Answer {
        guard let progress = self.progress, let time = self.work?.value.time else {
            return .proceed
        }
        let indices = difference.dropped.flatMap { lane in
            lane.target == nil ? progress.indices(within: lane.place) : [progress.index(of: lane)].compactMap { $0 }
        }.filter { progress.passed[$0] == nil }.sorted()
        let notBegun = difference.unfinished.filter { $0.target != nil || progress.indices(within: $0.place).isEmpty }
        var missing = indices.compactMap(progress.obstacle) + notBegun.map(\.text)
        missing = missing.isEmpty ? difference.unfinished.suffix(1).map { "the rest of \($0.text)" } : missing
        if !missing.isEmpty {
            let work = missing.map { NodeName($0) }.abbreviatedList
            let prompt = "the retry would leave out \(work). Is that work done, or no longer needed?"
            let answer = self.ask(about: "leaving out \(work)", prompt, difference.text, at: step)
            guard answer == .proceed else {
                return answer
            }
        }
        for index in indices {
            self.work?.value.progress?.leaveOut(index, at: time)
        }
        for lane in difference.dropped where lane.target == nil {
            self.bypass(lane.place)
        }
        for lane in difference.added {
            self.work?.value.progress?.unexpected[lane] = difference.text
        }
        return .proceed
    }

    private mutating func ask(
        about work: String,
        _ prompt: String,
        _ reason: String,
        at step: StepMachine
    ) -> RetryQuestions.Answer {
        let question = RetryQuestion(
            subject: prompt,
            step: step.key,
            work: work,
            reasons: [RetryReason(reason, cause: "\(work): \(reason)")],
            prompt: prompt,
            isAboutPath: true
        )
        let answer = self.answer(to: question)
        return answer == .skip ? .proceed : answer
    }
}

/// The value of a branch is the index of its first true condition, or empty if none is true.
extension PlanState {
    fileprivate var branches: [ChooseAction.Branch] {
        if case .choose(let action) = self.action { action.branches } else { [] }
    }

    func destinations(after value: [String], of choice: StepChoice) -> [Destination] {
        guard choice == .verb, case .choose(let action) = self.action else {
            return value.isEmpty ? [self.routes.succeeded] : self.nextOnSuccess
        }
        return [action.branches.enumerated().first { value == ["\($0.offset)"] }?.element.next ?? action.otherwise]
    }
}
