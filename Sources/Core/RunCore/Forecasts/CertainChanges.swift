// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// The targets that a run changes from a step on, unless it fails.
///
/// The search follows every route forwards, and keeps the changes that all paths to a good ending share. It evaluates
/// conditions, targets and arguments with the values that the run has, unless they depend on later probes or results.
private struct CertainChanges {
    typealias Changes = Set<Action.CertainChange>

    /// The changes and variables that all paths to one step share.
    private struct Path {
        var changes: Changes = []
        var variables: NamedValues

        mutating func meet(_ other: Path) {
            self.changes.formIntersection(other.changes)
            for entry in self.variables.entries + other.variables.entries
            where self.variables[entry.name] != other.variables[entry.name] {
                self.variables.set(entry.name, to: CertainChanges.undetermined)
            }
        }
    }

    /// The most steps that one search visits, counting each iteration.
    private static let stepLimit = 20_000
    fileprivate static let undetermined = CELValue.unknown(CELUnknown("known only later"))

    private var context: RunContext
    /// The steps that the search has passed, whose results from an earlier visit would be outdated.
    private var passed: Set<String> = []
    private var stepCount = 0

    /// `resolved` has the targets or the elements of the step, which has just begun.
    static func search(from step: PlannedStep, resolved: [CELValue], _ context: RunContext) -> Changes {
        var search = Self(context: context)
        if !context.hasChanged, let changes = search.changes(in: step.id.region, from: step.id.index, begun: resolved) {
            return changes
        }
        let routes = step.state.routes
        let isTolerated = step.state.mayStopEarly && [routes.failed, routes.refused].contains(routes.succeeded)
        return isTolerated || context.plan.mayFinish(in: step.state) ? [] : search.changes(of: step, begun: resolved)
    }

    /// Returns `nil` if every path fails; `begun` is set if the first step has passed its `when`.
    private mutating func changes(in region: RegionID, from first: Int = 0, begun: [CELValue]? = nil) -> Changes? {
        let (states, scope) = (self.context.plan[region].states, self.context.scopes.count - 1)
        var open = [first: Path(variables: self.context.scopes[scope].variables)]
        var common: Changes?
        while let index = open.keys.min(), let before = open.removeValue(forKey: index) {
            func follow(_ destinations: [Destination?], with path: Path) {
                for destination in destinations where destination != .fail {
                    // A route back ends the path, as the end of the list does.
                    if case .state(let next)? = destination, next > index {
                        open[next, default: path].meet(path)
                    } else {
                        common = common?.intersection(path.changes) ?? path.changes
                    }
                }
            }
            guard index < states.count, self.stepCount < Self.stepLimit else {
                follow([nil], with: before)
                continue
            }
            let (state, begun) = (states[index], index == first ? begun : nil)
            (self.context.scopes[scope].variables, self.stepCount) = (before.variables, self.stepCount + 1)
            let condition = begun == nil ? state.when.map { self.value(of: $0) } ?? .bool(true) : .bool(true)
            follow(condition == .bool(true) ? [] : [state.routes.succeeded], with: before)
            defer { self.passed.insert(state.step.text) }
            var after = before
            switch state.action {
            case _ where condition == .bool(false): break
            case .choose(let action): follow(self.destinations(of: action), with: before)
            case .finish(let outcome, _): follow(outcome.isEarly ? [] : [nil], with: before)
            case _ where self.context.plan.mayFinish(in: state): follow([nil], with: before)
            case .set(let values):
                for named in values {
                    after.variables.set(named.name, to: self.value(of: named.value))
                }
                follow([state.routes.succeeded], with: after)
            default:
                after.changes.formUnion(
                    self.changes(of: self.context.step(StateID(region: region, index: index)), begun: begun)
                )
                follow([state.routes.succeeded], with: after)
                let others = [state.routes.failed, state.routes.timedOut, state.routes.refused]
                follow(others, with: state.mayStopEarly ? before : after)
            }
        }
        return common
    }

    private func destinations(of action: ChooseAction) -> [Destination] {
        var found: [Destination] = []
        for branch in action.branches {
            switch self.value(of: branch.when) {
            case .bool(true): return found + [branch.next]
            case .bool(false): continue
            default: found += [branch.next] + [action.ifUnknown].compactMap { $0 }
            }
        }
        return found + [action.otherwise]
    }

    private mutating func changes(of step: PlannedStep, begun: [CELValue]?) -> Changes {
        var found: Changes = []
        switch step.state.action {
        case _ where !step.containsChange: break
        case .run(let action) where step.isMutating:
            let nodes = (begun ?? self.list(action.targets?.nodes)).filter { !self.context.isLeftOut($0) }
            for node in nodes.compactMap(NodeValue.nodeName) where !node.isPlaceholder {
                found.insert(.init(node, effect: step.effect(on: node, self.context) ?? action.effect))
            }
        case .forEach(let loop):
            for element in begun ?? self.list(loop.elements) where !self.context.isLeftOut(element) {
                var variables: NamedValues = [:]
                variables.set(loop.name, to: element)
                found.formUnion(self.changes(in: loop.body, within: Scope(variables: variables)))
            }
        case .parallel(let action) where action.join == .all:
            for branch in action.branches {
                found.formUnion(self.changes(in: branch.body, within: Scope()))
            }
        case .call(let call):
            let frame = Frame(of: call, in: self.context) { [self] in self.value(of: $0, isNow: begun != nil) }
            found = self.changes(in: call.regions.main, within: Scope(frame: frame))
        default: break
        }
        return found
    }

    private mutating func changes(in region: RegionID, within scope: Scope) -> Changes {
        self.context.scopes.append(scope)
        defer { self.context.scopes.removeLast() }
        return self.changes(in: region) ?? []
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
        let changes = CertainChanges.search(from: step.planned, resolved: resolved, self)
        // The limits count the target of each command anyway.
        self.foreseenChanges[step.key] = changes.count > 1 ? changes : nil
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

extension PlanState {
    /// Whether it can fail or be refused before its changes, by a `require` or by one of its own steps.
    fileprivate var mayStopEarly: Bool { self.require != nil || !self.action.regions.isEmpty }
}
