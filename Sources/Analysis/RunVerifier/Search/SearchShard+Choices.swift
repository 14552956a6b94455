// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Enumerates a state's transitions, in the search's order.
extension SearchShard {
    mutating func fill(from state: SearchState, _ price: UInt16) {
        self.choices.removeAll(keepingCapacity: true)
        let place = self.places[Int(state.runState)]
        let clusterState = self.clusterStates[state.clusterState]
        let limits = self.setting.limits
        for index in place.drafts {
            let draft = self.drafts[index]
            let next = draft.isPaidByCrash && price & FaultBudget.crashes != 0 ? price : price + draft.price
            if next != price, !FaultBudget.isCovered(next, limits) {
                continue
            }
            if let needs = draft.needs, clusterState[needs.node].isCut != needs.isCut {
                continue
            }
            if draft.needsUp != 0,
                self.setting.rules.kinds.indices.contains(where: {
                    draft.needsUp & 1 << UInt16($0) != 0 && !clusterState[$0].isReachable
                })
            {
                continue
            }
            var choice = Choice(
                move: draft.move,
                price: next,
                clusterState: state.clusterState,
                findings: -1,
                step: .stay
            )
            if let completes = draft.completes {
                let after = self.clusterStates.complete(
                    completes.effect,
                    completes.number,
                    at: completes.node,
                    in: state.clusterState
                )
                choice.clusterState = after.clusterState
                choice.findings = after.findings
            }
            switch draft.kind {
            case .edge(let slot):
                choice.step = .edge(place.edges + slot)
                self.choices.append(choice)
            case .answer(let visibility):
                if case .answer(_, let variant, _) = draft.move, variant > 0,
                    !self.visibilities[place.visibilities + visibility].isHeard(variant, in: clusterState)
                {
                    continue
                }
                choice.step = .answer(visibility: place.visibilities + visibility, lie: nil)
                self.choices.append(choice)
            case .lies(let visibility, let node):
                self.addLies(choice, visibility: place.visibilities + visibility, about: node, in: state.clusterState)
            }
        }
        let outlook = self.clusterStates.outlook(of: state.clusterState)
        let readNodes = self.setting.rules.seen(by: place.readNodes, whileStarting: outlook.starting)
        let faultsLeft = place.isOver ? 0 : self.setting.assumptions.faults - Int(FaultBudget(packed: price).faults)
        // A change that no step reads now can be postponed, unless it could precede one that is read: the ISR and the list
        // of brokers depend on which of the two comes first.
        let kafka = place.ordersKafka ? self.setting.kafkaNodes : 0
        let ordered = readNodes & kafka == 0 ? readNodes : readNodes | kafka
        let hasReadProgress = outlook.progress.contains {
            self.clusterStates.changes[$0].seenBy & readNodes & kafka != 0
        }
        let progressNodes = hasReadProgress || faultsLeft > 0 ? ordered : readNodes
        self.addChanges(outlook.progress, seenBy: progressNodes, price, state, place)
        if faultsLeft > 0 {
            let faultNodes = hasReadProgress || faultsLeft > 1 ? ordered : readNodes
            self.addChanges(outlook.faults, seenBy: faultNodes, price + FaultBudget.fault, state, place)
        }
    }

    private mutating func addLies(_ truth: Choice, visibility: Int, about node: Int, in clusterState: UInt32) {
        guard case .answer(let ask, _, let lie?) = truth.move else {
            return
        }
        for appearance in self.clusterStates.appearances(of: node, in: clusterState) {
            var choice = truth
            choice.move = .answer(
                ask: ask,
                variant: 0,
                lie: Move.FalseReport(target: lie.target, appearance: appearance.number)
            )
            choice.step = .answer(visibility: visibility, lie: Choice.FalseReport(node: node, seen: appearance.seen))
            self.choices.append(choice)
        }
    }

    /// Adds cluster changes only where the run can observe them, because their timing in between is indistinguishable.
    private mutating func addChanges(
        _ range: Range<Int>,
        seenBy readNodes: UInt16,
        _ price: UInt16,
        _ state: SearchState,
        _ place: Place
    ) {
        for index in range {
            let change = self.clusterStates.changes[index]
            guard change.seenBy & readNodes != 0 else {
                continue
            }
            // Skip a change that affects nothing relevant.
            guard
                change.findings >= 0
                    || self.clusterStates.settled(change.clusterState, place.keeping) != state.clusterState
            else {
                continue
            }
            self.choices.append(
                Choice(
                    move: change.move,
                    price: price,
                    clusterState: change.clusterState,
                    findings: change.findings,
                    step: .stay
                )
            )
        }
    }
}
