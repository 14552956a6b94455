// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunVocabulary

/// Decides from a plan's graph, with its loops and calls, under which circumstances a run reaches a gate.
package struct GateReach: Sendable {
    package enum Prospect: Hashable, Sendable {
        /// A run can avoid the gate only by failing before it.
        case certain
        /// Some runs reach the gate after they have changed something.
        case afterChange
        /// A run that reaches the gate has changed nothing, and other runs do not reach it.
        case harmless
    }

    private let binding: RunBinding
    private let preview: PlanPreview
    /// The steps that some run can reach, with their positions in the preview.
    private var reachable: [StateID: Int] = [:]
    private var afterChange: Set<StateID> = []
    /// Whether a path that avoids a step counts only if the run succeeds on it.
    private var countsOnlySuccess = false

    /// Follows the plan; a condition that the binding's values decide has only one branch.
    package init(of binding: RunBinding) {
        let known = KnownValues(in: binding.plan)
        self.init(of: binding, PlanPreview(of: binding, unsettled: [], known: known, coversAllRuns: true))
    }

    /// The preview must cover all runs.
    init(of binding: RunBinding, _ preview: PlanPreview) {
        let plan = binding.plan
        self.binding = binding
        self.preview = preview
        let lists = [Plan.main, plan.onFailure, plan.finally].compactMap { $0 }
        let reachable = self.positions(from: lists.map(Self.start))
        self.reachable = reachable
        let later = self.positions(from: self.startsAfterChanges(in: lists))
        self.afterChange = Set(later.keys)
    }

    /// Returns the prospect of the gate at an index of ``PlanPreview/steps``.
    package func prospect(ofStepAt position: Int) -> Prospect {
        guard let gate = self.reachable.first(where: { $0.value == position })?.key else {
            return .harmless
        }
        if self.alwaysReaches(gate, inRunbook: self.binding.plan.runbookRegions) {
            return .certain
        }
        return self.afterChange.contains(gate) ? .afterChange : .harmless
    }

    /// Whether some run reaches the step at an index of ``PlanPreview/steps``, and none succeeds without it.
    func isNeededToSucceed(stepAt position: Int) -> Bool {
        var reach = self
        reach.countsOnlySuccess = true
        let decision = self.preview.decisions?.values.first { $0.position == position }
        return decision?.state.when == nil && reach.prospect(ofStepAt: position) == .certain
    }

    private static func start(of list: RegionID) -> StateID {
        StateID(region: list, index: 0)
    }

    private func positions(from starts: [StateID]) -> [StateID: Int] {
        self.preview.positions(from: starts) { self.successors(of: $0) }
    }

    /// Returns the steps that can follow a step; a gate with too few approvers is always refused.
    private func successors(of state: PlanState) -> [Int] {
        guard case .approve(let gate) = state.action, state.when == nil,
            self.binding.shortage(of: gate.needed, from: gate.from) != nil
        else {
            return state.destinations
        }
        guard case .state(let index) = state.routes.refused else {
            return []
        }
        return [index]
    }

    // MARK: After a change

    private func changes(at id: StateID) -> Bool {
        let state = self.binding.plan[id]
        return self.reachable[id] != nil && (state.isChange || state.regions.contains { self.changes(in: $0) })
    }

    private func changes(in list: RegionID) -> Bool {
        self.binding.plan[list].states.indices.contains { self.changes(at: StateID(region: list, index: $0)) }
    }

    /// Returns those of a runbook's consecutive lists that follow one with a change.
    private func following(changeIn lists: [RegionID]) -> [RegionID] {
        Array(lists.drop(while: { !self.changes(in: $0) }).dropFirst())
    }

    /// Returns the steps that can directly follow a change, or run beside one.
    private func startsAfterChanges(in ownLists: [RegionID]) -> [StateID] {
        guard ownLists.contains(where: { self.changes(in: $0) }) else {
            return []
        }
        var steps: [StateID] = []
        var lists = self.following(changeIn: ownLists)
        for id in self.reachable.keys {
            guard let state = self.preview.decisions?[id]?.state else {
                continue
            }
            lists += [state.undo, state.cleanup].compactMap { $0 }
            guard self.changes(at: id) else {
                continue
            }
            steps += self.successors(of: state).map { StateID(region: id.region, index: $0) }
            let inner = state.action.regions
            switch state.action {
            case .forEach: lists += inner
            case .parallel: lists += inner.filter { own in inner.contains { $0 != own && self.changes(in: $0) } }
            default: lists += self.following(changeIn: inner)
            }
        }
        return steps + lists.map(Self.start)
    }

    // MARK: Certainty

    private func alwaysReaches(_ gate: StateID, inRunbook regions: RunbookRegions) -> Bool {
        [regions.main, regions.finally].compactMap { $0 }.contains { self.alwaysReaches(gate, in: $0) }
    }

    /// Whether every path through a list leads to the gate, unless the list fails before it.
    private func alwaysReaches(_ gate: StateID, in list: RegionID) -> Bool {
        var pending: [Destination] = [.state(0)]
        var seen: Set<Int> = []
        var isReached = false
        while let destination = pending.popLast() {
            guard destination != .end else {
                return false
            }
            guard case .state(let index) = destination, seen.insert(index).inserted,
                let decision = self.preview.decisions?[StateID(region: list, index: index)]
            else {
                continue
            }
            let (state, routes) = (decision.state, decision.state.routes)
            if state.when != nil {
                pending.append(routes.succeeded)
            }
            if decision.isSkipped {
                continue
            }
            if StateID(region: list, index: index) == gate || self.alwaysReaches(gate, inside: decision) {
                isReached = true
            } else if self.mayFinish(at: state) {
                return false
            } else if state.action.verb != "finish" {
                pending += state.nextOnSuccess
                pending += [routes.failed, routes.timedOut, routes.refused, routes.inDoubt ?? .fail]
                if case .choose(let choice) = state.action, let unknown = choice.ifUnknown {
                    pending.append(unknown)
                }
            }
        }
        return isReached
    }

    private func alwaysReaches(_ gate: StateID, inside step: PlanPreview.Decision) -> Bool {
        if let cleanup = step.state.cleanup, self.alwaysReaches(gate, in: cleanup) {
            return true
        }
        switch step.state.action {
        case .call(let call):
            // The caller can succeed after any ending of the called runbook.
            var inside = self
            inside.countsOnlySuccess = false
            return inside.alwaysReaches(gate, inRunbook: call.regions)
        case .parallel(let parallel):
            let count = parallel.branches.count
            return parallel.join.needed(of: count) == count
                && parallel.branches.contains { self.alwaysReaches(gate, in: $0.body) }
        case .forEach(let loop):
            guard case .nodes(let nodes)? = self.preview.steps[step.position].targets, !nodes.isEmpty else {
                return false
            }
            return self.alwaysReaches(gate, in: loop.body)
        default: return false
        }
    }

    /// Whether the step can end its runbook with a `finish` that the author wrote, which `escalate` is not.
    private func mayFinish(at state: PlanState) -> Bool {
        switch state.action {
        case .finish(let outcome, _):
            return state.origin != .implied && state.step.entryGateTitle == nil
                && (outcome == .succeeded || !self.countsOnlySuccess)
        case .call: return false
        default:
            let inner = state.action.regions.flatMap { self.binding.plan[$0].states }
            return inner.contains { self.mayFinish(at: $0) }
        }
    }
}
