// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Reads places, which are step keys with elements instead of iteration numbers; see ``EarlierWork``.
extension String {
    var enclosingPlaces: [String] { StepKey(self).enclosing.map(\.text) }
    var stepPath: String { StepKey(self).path }
    var firstVisit: String { StepKey(self).firstVisit.text }
    var list: Substring { StepKey(self).list }

    func isWithin(_ place: String) -> Bool {
        StepKey(self).isWithin(StepKey(place))
    }

    func isInside(anyOf blocks: Set<String>) -> Bool {
        !blocks.isEmpty && self.enclosingPlaces.contains(where: blocks.contains)
    }
}

/// Determines which commands can depend on each other.
struct Dependence: Hashable, Sendable {
    /// The names of the nodes and of the parallel branches.
    private let separate: Set<String>

    init(in binding: RunBinding) {
        var names = binding.inventory.nodes.map(\.name.text)
        for case .parallel(let action) in binding.plan.states.map(\.state.action) {
            names += action.branches.map(\.name)
        }
        self.separate = Set(names)
    }

    /// Returns `false` only for two targets of one step, two parallel branches, or iterations on different nodes.
    func links(_ first: WorkLog.Lane, _ second: WorkLog.Lane) -> Bool {
        let isElsewhere = first.target != nil && second.target != nil && first.target != second.target
        let parts = zip(StepKey(first.place).parts, StepKey(second.place).parts)
        guard let (left, right) = parts.first(where: { $0 != $1 }) else {
            return !isElsewhere
        }
        guard let own = left.turn, let other = right.turn, left.withoutTurn == right.withoutTurn else {
            return true
        }
        let elements = [String(own), String(other)]
        return !isElsewhere && !elements.allSatisfy(self.separate.contains)
    }
}

extension Plan {
    /// The steps of the main list and of the lists in it, in file order, each with its `stepPath`.
    var stepPaths: [(path: String, id: StateID)] {
        self.stepPaths(in: Plan.main, prefix: "")
    }

    /// The same with the steps of the run's own `on_failure` and `finally`.
    var allStepPaths: [(path: String, id: StateID)] {
        [Plan.main, self.onFailure, self.finally].compactMap { $0 }.flatMap { self.stepPaths(in: $0, prefix: "") }
    }

    private func stepPaths(in region: RegionID, prefix: String) -> [(path: String, id: StateID)] {
        let role = self[region].role
        let prefix = prefix + (role == .onFailure ? "on_failure/" : role == .finally ? "finally/" : "")
        return self[region].states.enumerated().flatMap { index, state in
            [(path: prefix + state.step.text, id: StateID(region: region, index: index))]
                + state.action.regions.flatMap { self.stepPaths(in: $0, prefix: "\(prefix)\(state.step)/") }
        }
    }

    func changesSomething(in state: PlanState) -> Bool {
        self.holds(in: state, \.isChange)
    }

    /// Returns the states of a list that follow from these destinations while no step fails.
    func path(from destinations: [Destination], in region: RegionID) -> (states: Set<Int>, canSucceed: Bool) {
        var (states, canSucceed, pending) = (Set<Int>(), false, destinations)
        while let destination = pending.popLast() {
            canSucceed = canSucceed || destination == .end
            guard case .state(let index) = destination, states.insert(index).inserted else {
                continue
            }
            let state = self[region].states[index]
            canSucceed = canSucceed || state.finishesWell
            pending += state.nextOnSuccess + (state.when == nil ? [] : [state.routes.succeeded])
        }
        return (states, canSucceed)
    }

    /// Whether only a failure leads to a step, or it leads only to a failure.
    func isOnFailureRoute(_ id: StateID) -> Bool {
        let whole = self.path(from: [.state(0)], in: id.region)
        return !whole.states.contains(id.index)
            || whole.canSucceed && !self.path(from: [.state(id.index)], in: id.region).canSucceed
    }
}

extension PlanState {
    var isChange: Bool {
        self.action.effect?.isMutating == true
    }

    var finishesWell: Bool {
        if case .finish(let outcome, _) = self.action { !outcome.isEarly } else { false }
    }

    /// The expressions that select its branch, targets, elements, arguments or values.
    var choosingExpressions: [Expression] {
        switch self.action {
        case .run(let action): action.targets.map { [$0.nodes] } ?? []
        case .forEach(let action): [action.elements]
        case .choose, .call, .set: self.action.preparedExpressions
        default: []
        }
    }

    /// The templates from which its command or request is rendered.
    var sentTemplates: [Template] {
        switch self.action {
        case .request(let action): return [action.url] + action.headers.map(\.value) + [action.body].compactMap { $0 }
        case .run(let action):
            let setting = (action.environment ?? []).map(\.value) + [action.directory, action.input].compactMap { $0 }
            switch action.command {
            case .service: return setting
            case .command(let words): return words + setting
            case .script(_, let environment): return environment.map(\.value) + setting + action.scriptArguments
            }
        default: return []
        }
    }

    var sentExpressions: [CELExpression] {
        self.sentTemplates.flatMap(\.cel.interpolations).map(\.expression)
    }
}
