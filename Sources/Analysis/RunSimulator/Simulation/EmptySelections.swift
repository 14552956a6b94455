// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunbookSource

/// Finds the runbook's selections that match no node of the scenario.
extension Simulation {
    func emptySelections() -> [Diagnostic] {
        self.plan.selections.compactMap { selection in
            guard selection.parameter == nil, let role = selection.role,
                !self.clusterState.inventory.nodes.contains(where: { $0.roles.contains(role) }),
                !self.plan.handlesEmpty(of: selection.name)
            else {
                return nil
            }
            return .selectionWithoutNodes(selection.name, self.plan.runbook, at: self.scenario.span)
        }
    }
}

extension Plan {
    /// Whether a condition tests the selection for emptiness, so that an empty one is expected.
    fileprivate func handlesEmpty(of selection: String) -> Bool {
        let conditions = self.states.flatMap { _, state -> [Expression] in
            guard case .choose(let action) = state.action else {
                return [state.when, state.require].compactMap { $0 }
            }
            return action.branches.map(\.when)
        }
        return conditions.contains { condition in
            condition.text.contains("size(\(selection)) == 0") || condition.text.contains("size(\(selection)) > 0")
        }
    }
}
