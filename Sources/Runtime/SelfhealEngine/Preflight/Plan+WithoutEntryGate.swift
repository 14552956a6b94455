// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
package import RunPlan
import RunVocabulary

extension Plan {
    /// The plan without the approval to start that the daemon adds.
    ///
    /// A runbook's properties describe its own steps. A denied start runs none of them, and would violate every property of the form `every_path`.
    package var withoutEntryGate: Plan {
        let states = self[Plan.main].states
        guard self.hasEntryGate, states.first?.place == Place(line: 1, column: 1),
            states.last?.place == states.first?.place
        else {
            return self
        }
        func shifted(_ destination: Destination) -> Destination {
            if case .state(let index) = destination { .state(index - 1) } else { destination }
        }
        var plan = self
        plan.regions[Plan.main.index].states = states.dropFirst().dropLast().map { state in
            var state = state
            state.routes.succeeded = shifted(state.routes.succeeded)
            state.routes.failed = shifted(state.routes.failed)
            state.routes.timedOut = shifted(state.routes.timedOut)
            state.routes.refused = shifted(state.routes.refused)
            state.routes.inDoubt = state.routes.inDoubt.map(shifted)
            if case .choose(var choose) = state.action {
                for index in choose.branches.indices {
                    choose.branches[index].next = shifted(choose.branches[index].next)
                }
                choose.otherwise = shifted(choose.otherwise)
                choose.ifUnknown = choose.ifUnknown.map(shifted)
                state.action = .choose(choose)
            }
            return state
        }
        return plan
    }
}
