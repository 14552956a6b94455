// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// One way through a list of steps, which a dry run cannot rule out.
struct Side: Hashable, Sendable {
    enum Next: Hashable, Sendable {
        case at(Destination)
        case finish(Finish)
    }

    var next: Next
    /// The undecided conditions that lead here, outermost first.
    var conditions: [OpenCondition]
    var scope: Scope
    /// The values of `run.step` and `run.reason`.
    var failedStep: String
    var reason: String

    fileprivate var state: Int? {
        if case .at(.state(let index)) = self.next { index } else { nil }
    }

    /// The outcome with which it leaves its list, or `nil` if it has further steps.
    fileprivate var outcome: RunOutcome? {
        switch self.next {
        case .at(.state): nil
        case .at(.end): .succeeded
        case .at(.fail): .failed
        case .finish(let finish): finish.outcome
        }
    }

    /// The order in which endings stand for the whole list, lowest first.
    fileprivate var rank: Int {
        self.next == .at(.end) ? 0 : self.outcome == .succeeded ? 1 : self.outcome == .notNeeded ? 2 : 3
    }

    func withUndecidedReason(at step: StepKey) -> Side {
        var side = self
        (side.failedStep, side.reason) = (step.text, "${{ run.reason }}")
        return side
    }

    /// Merges a side that has reached the same place, and keeps only what is true on both.
    fileprivate mutating func join(_ other: Side) {
        self.conditions = zip(self.conditions, other.conditions).prefix { $0 == $1 }.map(\.0)
        self.scope.join(other.scope)
    }
}

/// The sides of one list that a dry run has still to follow.
///
/// The list's machine follows one side at a time, and sides merge where they meet. Each step is therefore shown once,
/// however many branches precede it.
struct OpenSides: Hashable, Sendable {
    struct ID: Hashable, Sendable {
        let prefix: String
        let region: RegionID

        init(_ step: StepMachine) {
            (self.prefix, self.region) = (String(step.key.list), step.state.region)
        }
    }

    fileprivate var waiting: [Side] = []
    /// The conditions of the side that is being followed.
    fileprivate var conditions: [OpenCondition] = []
    fileprivate var visited: Set<Int> = []
    /// The steps that were visited before the last undecided branch; a jump back to one is not followed.
    fileprivate var passed: Set<Int> = []

    /// Adds a side; of several failures, the latest gives the reason.
    fileprivate mutating func add(_ side: Side) {
        var side = side
        if let index = self.waiting.firstIndex(where: { $0.next == side.next }) {
            side.join(self.waiting.remove(at: index))
        }
        self.waiting.insert(side, at: 0)
    }

    /// Removes the next side to follow: one that no other can still reach, or else the best ending.
    fileprivate mutating func takeNext(among states: [PlanState]) -> Side {
        let starts = self.waiting.compactMap(\.state).sorted()
        let first = starts.first { start in
            !starts.contains { $0 != start && states.reachable(from: $0, by: \.destinations).contains(start) }
        }
        if let start = first ?? starts.first, let index = self.waiting.firstIndex(where: { $0.state == start }) {
            var side = self.waiting.remove(at: index)
            // If all other sides have failed, this one is the run in which all goes well.
            let isAlone = self.waiting.allSatisfy { $0.outcome?.isEarly == true }
            side.conditions = isAlone ? [] : side.conditions
            return side
        }
        let endings = self.waiting.sorted { $0.rank < $1.rank }
        self.waiting = []
        return endings.dropFirst().filter { $0.outcome?.isEarly == false }.reduce(into: endings[0]) { $0.join($1) }
    }
}

extension [PlanState] {
    func reachable(from start: Int, by next: (PlanState) -> [Int]) -> Set<Int> {
        var (found, waiting) = (Set<Int>(), [start])
        while let index = waiting.popLast() {
            waiting += found.insert(index).inserted ? next(self[index]) : []
        }
        return found
    }

    /// The steps that can follow a destination if all succeed.
    fileprivate func ahead(of destination: Destination) -> Set<Int> {
        guard case .state(let start) = destination else {
            return []
        }
        return self.reachable(from: start) { state in
            (state.nextOnSuccess + (state.when == nil ? [] : [state.routes.succeeded])).compactMap {
                if case .state(let index) = $0 { index } else { nil }
            }
        }
    }
}

extension RunContext {
    /// Returns a side that starts with the current list's present values.
    func side(to next: Side.Next, under conditions: [OpenCondition]) -> Side {
        let scope = self.scopes[self.scopes.count - 1]
        return Side(next: next, conditions: conditions, scope: scope, failedStep: self.failedStep, reason: self.reason)
    }

    func record(of step: StepMachine, _ completion: StepCompletion) -> StepRecord {
        let declared = DeclaredFields.fields(of: step.planned.state, after: completion)
        return StepRecord(
            of: step.planned.state.step,
            shownAs: step.planned.name,
            completion,
            isSingle: step.planned.isRequest,
            declared: declared
        )
    }

    /// Whether a route leads to further work or to a good ending, rather than only to the report of a failure.
    func continues(at destination: Destination, after step: StepMachine) -> Bool {
        let states = self.plan[step.state.region].states
        return destination == .end
            || states.ahead(of: destination).contains { index in
                if case .finish(let outcome, _) = states[index].action {
                    return !outcome.isEarly
                }
                return states[index].nextOnSuccess.contains(.end) || self.acts(states[index])
            }
    }

    private func acts(_ state: PlanState) -> Bool {
        self.plan.holds(in: state) { $0.action.acting != nil }
    }

    /// Records the conditions of the side on which a step begins.
    mutating func enterSide(_ step: StepMachine) {
        if let conditions = self.dryRun?.value.lists[OpenSides.ID(step)]?.conditions, !conditions.isEmpty {
            self.dryRun?.value.conditions[step.key] = conditions
        }
    }

    /// Returns the completion with which a dry run's list continues after a step, which may be that of another side.
    mutating func followSides(after done: StepCompletion, of step: StepMachine) -> StepCompletion {
        self.hideUndecidedFields(of: step, done)
        self.openSideOfFailure(of: step, done)
        let (id, states) = (OpenSides.ID(step), self.plan[step.state.region].states)
        var list = self.dryRun?.value.lists[id] ?? OpenSides()
        defer { self.dryRun?.value.lists[id] = list }
        list.visited.insert(step.state.index)
        let others = self.dryRun?.value.otherSides.removeValue(forKey: step.key) ?? []
        guard !others.isEmpty || !list.waiting.isEmpty else {
            return done
        }
        list.passed = others.isEmpty ? list.passed : list.visited
        let route = done.next ?? step.planned.state.routes.destination(of: done.outcome)
        let condition = self.dryRun?.value.ownCondition[step.key].map { [$0] } ?? []
        var own = self.side(to: done.finish.map { .finish($0) } ?? .at(route), under: condition)
        if done.outcome != .succeeded, done.outcome != .skipped {
            (own.failedStep, own.reason) = (step.key.text, done.reason ?? done.outcome.rawValue)
        }
        let sides = ([own] + others).map { side in
            var side = side
            side.conditions = list.conditions + side.conditions
            return side
        }
        self.add(sides, to: &list, after: step)
        if list.waiting.allSatisfy({ $0.state == nil }), list.waiting.contains(where: { $0.rank == 2 }),
            list.waiting.contains(where: { $0.rank < 2 })
        {
            self.dryRun?.value.openEndings.insert(id.prefix)
        }
        let side = list.takeNext(among: states)
        list.conditions = side.conditions
        self.scopes[self.scopes.count - 1] = side.scope
        (self.failedStep, self.reason) = (side.failedStep, side.reason)
        var completion = StepCompletion(side.next == .at(.fail) ? .failed : .succeeded, reason: side.reason)
        switch side.next {
        case .at(let destination): completion.next = destination
        case .finish(let finish): completion.finish = finish
        }
        return completion
    }

    private mutating func add(_ sides: [Side], to list: inout OpenSides, after step: StepMachine) {
        let passed = list.passed
        let isRepeating = { (side: Side) in side.state.map(passed.contains) ?? false }
        let canSkipRepetition = (sides + list.waiting).contains { !isRepeating($0) && $0.outcome?.isEarly != true }
        for side in sides where !canSkipRepetition || !isRepeating(side) {
            if let outcome = side.outcome, side.next != .at(.end) {
                let reason = if case .finish(let finish) = side.next { finish.reason } else { side.reason }
                self.assume(.ending(outcome, reason: reason), at: step.key, under: side.conditions)
            }
            list.add(side)
        }
        for side in sides where canSkipRepetition && isRepeating(side) {
            let state = self.plan[step.state.region].states[side.state ?? 0]
            self.assume(.repetition(of: state), at: step.key, under: side.conditions)
            // A further round may change what the other sides see.
            for index in list.waiting.indices {
                list.waiting[index].scope.join(side.scope)
            }
        }
    }

    private mutating func hideUndecidedFields(of step: StepMachine, _ done: StepCompletion) {
        guard let state = self.dryRun?.value else {
            return
        }
        var fields = state.hidden[step.key] ?? []
        // One placeholder stands for any number of targets.
        let targets = done.results.compactMap { $0.value(behind: ["target"]).flatMap(NodeValue.name(in:)) }
        fields += targets.contains(where: \.isPlaceholder) ? ["results", DeclaredFields.outputs] : []
        fields += state.openEndings.contains { $0.hasPrefix("\(step.key)/") } ? ["outcome"] : []
        if !fields.isEmpty {
            let record = self.record(of: step, done).hiding(fields)
            self.scopes[self.scopes.count - 1].keep(record, isFirst: false)
        }
    }

    /// Opens the side on which an assumed check fails, if the runbook uses that check as a branch.
    ///
    /// Steps that change something are only assumed to succeed.
    private mutating func openSideOfFailure(of step: StepMachine, _ done: StepCompletion) {
        let (state, assumed) = (step.planned.state, self.dryRun?.value.assumed ?? [])
        let outcome: Outcome = if case .wait = state.action { .timedOut } else { .failed }
        let route = state.routes.destination(of: outcome)
        guard done.outcome == .succeeded, route != .fail, self.continues(at: route, after: step) else {
            return
        }
        switch state.action {
        case .wait, .run, .request:
            guard assumed.contains(step.key), !step.planned.isMutating else {
                return
            }
        case .call:
            let states = self.plan[step.state.region].states
            let remedy = states.ahead(of: route).subtracting(states.ahead(of: state.routes.succeeded))
            guard assumed.contains(where: { $0.isIn("\(step.key)/") }),
                remedy.contains(where: { self.acts(states[$0]) }),
                !self.plan.holds(in: state, { $0.action.acting?.effect.isMutating ?? false })
            else {
                return
            }
        default: return
        }
        let name = state.mention
        let own = self.dryRun?.value.ownCondition[step.key]
        let text = "if \(name) \(outcome == .failed ? "fails" : "times out")"
        var side = self.side(to: .at(route), under: [OpenCondition(text, at: step.key, .outcome(outcome))])
        let record = self.record(of: step, StepCompletion(outcome)).hiding(StepRecord.resultFields)
        side.scope.keep(record, isFirst: false)
        let failure = side.withUndecidedReason(at: step.key)
        self.dryRun?.value.otherSides[step.key, default: []].append(failure)
        self.dryRun?.value.ownCondition[step.key] =
            own ?? OpenCondition("if \(name) succeeds", at: step.key, .outcome(.succeeded))
    }
}

extension Scope {
    /// Makes undecided whatever differs in the scope of another side.
    fileprivate mutating func join(_ other: Scope) {
        for record in self.records + other.records where self.record(of: record.name) != other.record(of: record.name) {
            self.keep(record.hiding(StepRecord.resultFields + ["outcome", "succeeded"]), isFirst: false)
        }
        for entry in self.variables.entries + other.variables.entries
        where self.variables[entry.name] != other.variables[entry.name] {
            self.variables.set(entry.name, to: .undecided)
        }
        self.approved = self.approved.filter { other.approved[$0.key] == $0.value }
    }
}

extension StepRecord {
    /// The fields with what a step has found or produced.
    fileprivate static let resultFields = [
        "results", "result", "items", "branches", DeclaredFields.outputs, DeclaredFields.inputs,
        DeclaredFields.approvedBy,
    ]
}
