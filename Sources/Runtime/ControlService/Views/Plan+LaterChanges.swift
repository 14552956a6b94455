// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

extension Plan {
    /// Returns the steps that change something and can run after a gate is approved, also behind further gates and
    /// outside the gate's own list.
    ///
    /// Conditions are not evaluated, and every gate of that name counts, so the result may have too many steps but
    /// never too few.
    func changes(after gate: StepName) -> [StateID] {
        var owners: [RegionID: StateID] = [:]
        var waiting: [StateID] = []
        for (id, state) in self.states {
            for region in state.regions {
                owners[region] = id
            }
        }
        func enter(_ regions: [RegionID?]) {
            for region in regions.compactMap({ $0 }) {
                waiting += self[region].states.indices.map { StateID(region: region, index: $0) }
            }
        }
        for (id, state) in self.states where state.step == gate {
            guard state.action.gate != nil || state.asks != nil else { continue }
            if case .state(let next) = state.routes.succeeded {
                waiting.append(StateID(region: id.region, index: next))
            }
            var region = id.region
            while let owner = owners[region] {
                // A loop runs the gate's list again. Other branches and the cleanup of a call are other lists.
                let isLoop = if case .forEach = self[owner].action { true } else { false }
                enter(self[owner].action.regions.filter { isLoop || $0 != region })
                waiting += self[owner].destinations.map { StateID(region: owner.region, index: $0) }
                region = owner.region
            }
            enter(
                region == Plan.main ? [self.onFailure, self.finally] : region == self.onFailure ? [self.finally] : []
            )
        }
        if self.undoesAnywhere {
            enter(self.states.map(\.state.undo))
        }
        enter(self.states.map(\.state.cleanup))
        var found: Set<StateID> = []
        while let id = waiting.popLast() {
            if found.insert(id).inserted {
                waiting += self[id].destinations.map { StateID(region: id.region, index: $0) }
                enter(self[id].action.regions)
            }
        }
        return self.states.filter { found.contains($0.id) && $0.state.action.acting?.effect.isMutating ?? false }
            .map(\.id)
    }
}
