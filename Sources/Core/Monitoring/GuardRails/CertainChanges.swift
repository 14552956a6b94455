// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

/// The targets that a run changes from its first change on, unless it fails.
///
/// The search stops at the first step after which the path depends on what the run finds.
struct CertainChanges {
    private(set) var changes: [(node: NodeName, effect: EffectClass)] = []
    private let binding: RunBinding
    private let steps: [PlanPreview.Step]
    /// The targets that the run has computed so far.
    private let resolved: [StateID: [NodeName]]

    init(of binding: RunBinding, from key: StepKey, resolved: [StateID: [NodeName]] = [:]) {
        self.resolved = resolved
        (self.binding, self.steps) = (binding, PlanPreview(of: binding).steps)
        // A retry leaves out what the earlier run has done.
        let hasEarlierChanges =
            binding.retry?.commands.contains { $0.effect.isMutating && $0.state != .failed } ?? false
        if !hasEarlierChanges,
            let first = binding.plan[Plan.main].states.firstIndex(where: { $0.step == key.names.first })
        {
            self.add(Plan.main, from: first, loops: [:], entered: key.names[...])
        }
    }

    /// Adds the steps of a list that follow each other; `loops` has the nodes of the loop variables around it.
    ///
    /// `entered` leads from this list to the step that is about to send the first change; their `when` has passed once.
    private mutating func add(
        _ region: RegionID,
        from first: Int = 0,
        loops: [String: [NodeName]],
        entered: ArraySlice<StepName>
    ) {
        let states = self.binding.plan[region].states
        var (next, visited) = (Destination.state(first), first - 1)
        // A route back is not followed, so that the path ends.
        while case .state(let index) = next, index > visited, index < states.count {
            let state = states[index]
            (visited, next) = (index, state.routes.succeeded)
            var others = [state.routes.failed, state.routes.timedOut, state.routes.refused]
            if case .choose(let guarding) = state.action {
                guard guarding.form == .ensure, let passed = guarding.branches.first else { return }
                (next, others) = (passed.next, [guarding.otherwise, guarding.ifUnknown ?? .fail])
            } else if state.action.verb == "finish" || self.binding.plan.mayFinish(in: state) {
                return
            } else if state.when == nil || loops.isEmpty && entered.first == state.step {
                let inside = entered.first == state.step ? entered : []
                self.add(state, StateID(region: region, index: index), loops: loops, entered: inside)
            }
            guard others.allSatisfy({ $0 == next || states.fails(at: $0) }) else { return }
        }
    }

    private mutating func add(
        _ state: PlanState,
        _ id: StateID,
        loops: [String: [NodeName]],
        entered: ArraySlice<StepName>
    ) {
        var known = entered.isEmpty ? nil : self.resolved[id]
        let preview = self.steps.first { $0.region == id.region && $0.state.step == state.step }
        if known == nil, case .nodes(let nodes)? = preview?.targets {
            known = nodes
        }
        known?.removeAll(where: (self.binding.leftOut ?? []).contains)
        switch state.action {
        case .run(let action) where action.fullEffect.isMutating:
            let variable = loops.first { [$0.key, "[\($0.key)]"].contains(action.targets?.nodes.text) }
            // A guessed effect depends on a node's paths and units.
            let effect = action.guess == nil ? action.fullEffect : action.effect
            self.changes += (variable?.value ?? known ?? []).map { ($0, effect) }
        case .forEach(let loop):
            guard let known, !known.isEmpty else { return }
            self.add(loop.body, loops: loops.merging([loop.name: known]) { $1 }, entered: entered.dropFirst())
        case .parallel(let action) where action.join == .all:
            for branch in action.branches {
                self.add(branch.body, loops: loops, entered: entered.dropFirst())
            }
        case .call(let call): self.add(call.regions.main, loops: [:], entered: entered.dropFirst())
        default: break
        }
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
