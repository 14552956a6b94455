// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunVocabulary

/// Finds the steps that can run at all with a configuration.
extension PlanPreview {
    /// The part of a step's control flow that is known before the run.
    struct Decision: Sendable {
        /// The step's index in ``PlanPreview/steps``.
        let position: Int
        let isSkipped: Bool
        /// The step without the branches and the condition that are decided.
        let state: PlanState
    }

    /// Returns the steps that some run can reach, in runbook order.
    ///
    /// A parameter without a value can have any value, and so can select any node of its role.
    package static func possibleSteps(of binding: RunBinding) -> [Step] {
        let plan = binding.plan
        let preview = PlanPreview(of: binding, unsettled: [], known: KnownValues(in: plan), coversAllRuns: true)
        let starts = [Plan.main, plan.onFailure, plan.finally].compactMap { $0.map { StateID(region: $0, index: 0) } }
        return preview.positions(from: starts, by: \.destinations).values.sorted().map { preview.steps[$0] }
    }

    /// Returns the index in ``steps`` of each step that can run from these on, and of the steps inside them.
    func positions(from starts: [StateID], by next: (PlanState) -> [Int]) -> [StateID: Int] {
        var (pending, unvisited) = (starts, self.decisions ?? [:])
        var positions: [StateID: Int] = [:]
        while let id = pending.popLast() {
            guard let decision = unvisited.removeValue(forKey: id) else {
                continue
            }
            pending += next(decision.state).map { StateID(region: id.region, index: $0) }
            if !decision.isSkipped {
                positions[id] = decision.position
                pending += decision.state.regions.map { StateID(region: $0, index: 0) }
            }
        }
        return positions
    }

    func widestExtent(of selection: Selection) -> ListBound.Extent {
        let nodes = self.context.inventory.nodes.filter { node in selection.role.map(node.roles.contains) ?? true }
        return ListBound.Extent(most: nodes.count, nodes: Set(nodes.map(\.name)))
    }

    /// Records the decision for the step that is added next.
    mutating func decide(_ state: PlanState, _ id: StateID) {
        guard self.decisions != nil else {
            return
        }
        var narrowed = state
        // The steps behind a guard count, because an operator will correct what the guard refuses.
        if case .choose(var choice) = state.action, choice.form != .ensure {
            choice.branches.removeAll { self.truth(of: $0.when) == false }
            if let taken = choice.branches.firstIndex(where: { self.truth(of: $0.when) == true }) {
                choice.otherwise = choice.branches[taken].next
                choice.branches.removeSubrange(taken...)
            }
            choice.ifUnknown = choice.branches.isEmpty ? nil : choice.ifUnknown
            narrowed.action = .choose(choice)
        }
        let runs = state.when.flatMap { self.truth(of: $0) }
        narrowed.when = runs == true ? nil : state.when
        let decision = Decision(position: self.steps.count, isSkipped: runs == false, state: narrowed)
        self.decisions?[id] = decision
    }

    private func truth(of condition: Expression) -> Bool? {
        if case .bool(let value) = self.certainValue(of: condition) { value } else { nil }
    }
}

extension PlanState {
    /// Whether a value such as `settings.server_config` can become part of its command or probe.
    package func sends(_ path: String...) -> Bool {
        self.commandExpressions.contains { $0.referencedPaths.contains { $0.path == path } }
    }
}
