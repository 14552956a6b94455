// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The steps at which a property can be violated.
struct PropertySubjects {
    let states: Set<StateID>
    /// Whether a path that the search did not try could change the verdict.
    let dependsOnPaths: Bool

    init(of property: Property, in plan: Plan, _ rules: ClusterModel) {
        func steps(_ isMeant: (EffectClass) -> Bool) -> Set<StateID> {
            Set(plan.states.filter { $0.state.action.acting.map { isMeant($0.effect) } ?? false }.map(\.id))
        }
        let hasQuorum = !rules.members.isEmpty || !rules.controllers.isEmpty
        var states: Set<StateID> = []
        var isAboutEveryPath = false
        switch property {
        case .everyPathEnds, .operatorIsNotified: isAboutEveryPath = true
        case .everyStepCanBeReached, .warning: break
        case .nothingIsRepeatedBlindly: states = steps { $0.isMutating }
        case .dataLossIsApproved: states = steps { $0.endangersData }
        case .quorumIsNotBrokenByUs:
            let hasVoters = hasQuorum || rules.inventory.nodes.contains { !rules.inventory.quorums(of: $0).isEmpty }
            states = steps { hasVoters && $0.takesDown }
        case .writesAreNotStoppedByUs: states = steps { hasQuorum && $0.takesDown }
        case .noDataIsLostByUs:
            states = steps { $0 == .wipes || !rules.members.isEmpty && ($0 == .starts || $0 == .restarts) }
        case .committedRecordsAreKept: states = steps { $0 == .starts || $0 == .restarts }
        case .retentionFreesSpace: states = steps { $0 == .movesData }
        case .own(let index):
            switch plan.properties[index] {
            case .possible: break
            case .everyChange: states = steps { $0.isMutating }
            case .atMost: states = steps { $0.takesDown }
            default:
                isAboutEveryPath = true
                let names = plan.properties[index].checkedSteps
                let outer = plan.states.map(\.state).filter { names.contains($0.step) }
                let acting = plan.states.filter { _, state in
                    state.action.acting != nil && outer.contains { plan.holds(in: $0) { $0.step == state.step } }
                }
                states = Set(acting.map(\.id))
            }
        }
        self.states = states
        self.dependsOnPaths = isAboutEveryPath || !states.isEmpty
    }
}
