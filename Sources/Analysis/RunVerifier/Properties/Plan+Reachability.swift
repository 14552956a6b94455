// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

extension Plan {
    /// The unreached states that follow these reached ones, directly or through other unreached states.
    func states(behind decisions: Set<StateID>, unlessAmong reached: Set<StepName>) -> Set<StateID> {
        var found: Set<StateID> = []
        var waiting: [StateID] = []
        for (id, state) in self.states where reached.contains(state.step) && decisions.contains(id) {
            waiting += self.next(after: id, state)
        }
        while let id = waiting.popLast() {
            if !reached.contains(self[id].step), found.insert(id).inserted {
                waiting += self.next(after: id, self[id])
            }
        }
        return found
    }

    private func next(after id: StateID, _ state: PlanState) -> [StateID] {
        let inside = (state.action.regions + [state.cleanup].compactMap { $0 }).flatMap { region in
            self[region].states.indices.map { StateID(region: region, index: $0) }
        }
        return state.destinations.map { StateID(region: id.region, index: $0) } + inside
    }
}

extension PlanAction {
    /// Whether the step only notifies or ends the run.
    ///
    /// Good runbooks have such steps for failures outside the model.
    var onlyNotifiesOrFinishes: Bool {
        switch self {
        case .notify, .finish: true
        case .probe, .wait, .run, .request, .approve, .confirm, .choose, .parallel, .forEach, .call, .set, .pause: false
        }
    }
}
