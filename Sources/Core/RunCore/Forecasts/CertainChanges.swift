// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// The targets that a run changes from a step on, unless it fails.
///
/// The search evaluates targets, lists and arguments with the values that the run has. It leaves out what depends on
/// later probes or results, and stops at the first step after which the path does.
private struct CertainChanges {
    /// The most steps that one search visits, counting each iteration.
    private static let stepLimit = 20_000
    private static let undetermined = CELValue.unknown(CELUnknown("known only later"))

    private(set) var changes: Set<Action.CertainChange> = []
    private var context: RunContext
    /// The steps that the search has passed, whose results from an earlier visit would be outdated.
    private var passed: Set<String> = []
    private var stepCount = 0

    /// `resolved` has the targets or the elements of the step, which has just begun.
    init(from step: PlannedStep, resolved: [CELValue], includingLaterSteps: Bool, _ context: RunContext) {
        self.context = context
        if includingLaterSteps {
            self.add(step.id.region, from: step.id.index, begun: resolved)
        } else if !context.plan.mayFinish(in: step.state) {
            self.add(step, begun: resolved)
        }
    }

    /// Adds the steps of a list that follow each other; `begun` is set if the first one has passed its `when`.
    private mutating func add(_ region: RegionID, from first: Int = 0, begun: [CELValue]? = nil) {
        let states = self.context.plan[region].states
        var (next, visited) = (Destination.state(first), first - 1)
        // A route back is not followed, so that the path ends.
        while case .state(let index) = next, index > visited, index < states.count, self.stepCount < Self.stepLimit {
            let (state, begun) = (states[index], index == first ? begun : nil)
            (visited, next, self.stepCount) = (index, state.routes.succeeded, self.stepCount + 1)
            var others = [state.routes.failed, state.routes.timedOut, state.routes.refused]
            let isCertain = begun != nil || state.when.map { self.value(of: $0) == .bool(true) } ?? true
            if case .choose(let guarding) = state.action {
                guard guarding.form == .ensure, let passed = guarding.branches.first else { return }
                (next, others) = (passed.next, [guarding.otherwise, guarding.ifUnknown ?? .fail])
            } else if state.action.verb == "finish" || self.context.plan.mayFinish(in: state) {
                return
            } else if case .set(let values) = state.action {
                self.set(values, isCertain: isCertain)
            } else if isCertain {
                self.add(self.context.step(StateID(region: region, index: index)), begun: begun)
            }
            self.passed.insert(state.step.text)
            guard others.allSatisfy({ $0 == next || states.fails(at: $0) }) else { return }
        }
    }

    private mutating func add(_ step: PlannedStep, begun: [CELValue]?) {
        switch step.state.action {
        case .run(let action) where step.isMutating:
            let nodes = (begun ?? self.list(action.targets?.nodes)).filter { !self.context.isLeftOut($0) }
            for node in nodes.compactMap(NodeValue.nodeName) where !node.isPlaceholder {
                self.changes.insert(.init(node, effect: step.effect(on: node, self.context) ?? action.effect))
            }
        case .forEach(let loop):
            for element in begun ?? self.list(loop.elements) where !self.context.isLeftOut(element) {
                var variables: NamedValues = [:]
                variables.set(loop.name, to: element)
                self.add(loop.body, in: Scope(variables: variables))
            }
        case .parallel(let action) where action.join == .all:
            for branch in action.branches {
                self.add(branch.body, in: Scope())
            }
        case .call(let call):
            let frame = Frame(of: call, in: self.context) { [self] in self.value(of: $0, isNow: begun != nil) }
            self.add(call.regions.main, in: Scope(frame: frame))
        default: break
        }
    }

    private mutating func add(_ region: RegionID, in scope: Scope) {
        self.context.scopes.append(scope)
        self.add(region)
        self.context.scopes.removeLast()
    }

    private mutating func set(_ values: [NamedExpression], isCertain: Bool) {
        let results = values.map { isCertain ? self.value(of: $0.value) : Self.undetermined }
        for (named, result) in zip(values, results) {
            self.context.scopes[self.context.scopes.count - 1].variables.set(named.name, to: result)
        }
    }

    private func list(_ expression: Expression?) -> [CELValue] {
        guard case .list(let elements)? = expression.map({ self.value(of: $0) }) else {
            return []
        }
        return elements.filter { $0.uncertainty == nil }
    }

    /// Evaluates an expression if it `isNow` due, or if no step before it can change its value.
    private func value(of expression: Expression, isNow: Bool = false) -> CELValue {
        let isSettled = expression.cel.referencedPaths.map(\.path).allSatisfy { path in
            guard path[0] == "steps" else {
                return path[0] != "run"
            }
            return path.count > 1 && !self.passed.contains(path[1]) && self.context.record(of: path[1]) != nil
        }
        return isNow || isSettled && expression.reads.isEmpty ? self.context.evaluate(expression) : Self.undetermined
    }
}

extension RunContext {
    /// Notes the changes that follow from a step that begins with these targets or elements.
    ///
    /// Until the run's first change, those of the later steps count too.
    mutating func foreseeChanges(from step: StepMachine, on targets: [NodeName] = [], over elements: [CELValue] = []) {
        // A retry leaves out what the earlier run has done.
        guard !self.isTerse, step.planned.containsChange,
            !(self.binding.retry?.commands ?? []).contains(where: { $0.effect.isMutating && $0.state != .failed })
        else {
            return
        }
        let resolved = elements + targets.map { NodeValue.value(of: $0, in: self) }
        let search = CertainChanges(from: step.planned, resolved: resolved, includingLaterSteps: !self.hasChanged, self)
        // The limits count the target of each command anyway.
        self.foreseenChanges[step.key] = search.changes.count > 1 ? search.changes : nil
    }

    /// Returns the changes that follow from a step and from those around it, if none of them has changed anything yet.
    func certainChanges(from key: StepKey) -> [Set<Action.CertainChange>] {
        self.foreseenChanges.isEmpty ? [] : key.withEnclosingSteps.compactMap { self.foreseenChanges[$0] }
    }

    /// Records that a step has sent a change, after which the limits count its targets one by one.
    mutating func forgetForeseenChanges(of key: StepKey) {
        for own in self.foreseenChanges.isEmpty ? [] : key.withEnclosingSteps {
            self.foreseenChanges[own] = nil
        }
    }
}

extension StepKey {
    /// Itself and the steps around it, up to an `on_failure` or `finally`, for which their other steps are not certain.
    fileprivate var withEnclosingSteps: [StepKey] {
        [self] + self.enclosing.map(\.withoutTurn).filter { $0.isFailureHandling == self.isFailureHandling }
    }
}

extension Plan {
    /// Whether a step can end its runbook without a failure; the `finish` of a called runbook ends only that one.
    fileprivate func mayFinish(in state: PlanState) -> Bool {
        switch state.action {
        case .finish(let outcome, _): !outcome.isEarly
        case .call: false
        default: state.action.regions.contains { self[$0].states.contains(where: self.mayFinish) }
        }
    }
}

extension [PlanState] {
    fileprivate func fails(at destination: Destination) -> Bool {
        guard case .state(let index) = destination else {
            return destination == .fail
        }
        return if case .finish(let outcome, _) = self[index].action { outcome.isEarly } else { false }
    }
}
