// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunCore
package import RunPlan
package import RunVocabulary

extension Plan {
    /// Returns the plan with an approval gate before its first step.
    ///
    /// Without approval, the run ends `cancelled` and runs no step.
    ///
    /// The gate is an ordinary step, so it is drawn, verified, simulated and journaled like any other. The message is
    /// literal text and is never evaluated as an expression.
    package func asking(
        _ approvers: [Approver],
        for timeout: Milliseconds,
        notifying channels: [String],
        because reason: String
    ) -> Plan {
        let place = Place(line: 1, column: 1)
        let question = Template(.literal(reason), place: place)
        let gate = ApproveAction(
            message: question,
            from: approvers,
            needed: 1,
            timeout: timeout,
            onTimeout: .refused,
            channels: channels
        )
        var plan = self
        var main = plan.regions[Plan.main.index]
        let end = main.states.count + 1
        main.states = main.states.map { $0.shiftedByOne() }
        let ask = PlanState(
            step: self.freeName(Self.entryGateName),
            place: place,
            action: .approve(gate),
            routes: Routes(succeeded: main.states.isEmpty ? .end : .state(1), otherwise: .state(end))
        )
        let stay = PlanState(
            step: self.freeName(Self.entryRefusalName),
            place: place,
            action: .finish(
                outcome: .cancelled,
                message: Template(.literal("the start was not approved"), place: place)
            ),
            routes: Routes(succeeded: .end, otherwise: .end)
        )
        main.states = [ask] + main.states + [stay]
        plan.regions[Plan.main.index] = main
        return plan
    }

    /// The plan serialized for a mass failure, so that no batch, loop or parallel branches take down several nodes at once.
    ///
    /// A command keeps its batch if its targets are a selection that is meant to be down together.
    var oneAtATime: Plan {
        var plan = self
        let fullStop = self.assumptions?.fullStop ?? []
        for (id, state) in self.states where self.holds(in: state, { $0.action.acting?.effect.takesDown ?? false }) {
            switch state.action {
            case .run(let action) where action.targets.map { fullStop.contains($0.nodes.text) } == true: break
            case .run(var action):
                (action.batch.size, action.batch.ramp, action.batch.computedSize) = (.number(1), nil, nil)
                plan.regions[id.region.index].states[id.index].action = .run(action)
            case .forEach(var action):
                (action.serial, action.computedSerial) = (.number(1), nil)
                plan.regions[id.region.index].states[id.index].action = .forEach(action)
            case .parallel(let action):
                for branch in action.branches {
                    plan.serializeActions(in: branch.body)
                }
            case .probe, .wait, .request, .approve, .confirm, .notify, .choose, .call, .set, .pause, .finish: break
            }
        }
        return plan
    }

    /// Serializes a region's actions.
    ///
    /// An action with a `require` waits until no other action is in progress, even if the requirement is always true.
    private mutating func serializeActions(in region: RegionID) {
        for (index, state) in self[region].states.enumerated() {
            if state.action.acting?.effect.takesDown ?? false, state.require == nil {
                let always = CELExpression.parse("true").0.map { Expression($0, place: state.place) }
                self.regions[region.index].states[index].require = always
            }
            for inner in state.action.regions + [state.cleanup].compactMap({ $0 }) {
                self.serializeActions(in: inner)
            }
        }
    }

    private func freeName(_ name: String) -> StepName {
        let taken = Set(self.states.map(\.state.step.text))
        var candidate = name
        while taken.contains(candidate) {
            candidate += "_"
        }
        return StepName(candidate)
    }
}

extension PlanState {
    /// Returns the state with its destinations shifted for a state inserted at the start of its region.
    fileprivate func shiftedByOne() -> PlanState {
        var state = self
        state.routes.succeeded = state.routes.succeeded.shiftedByOne()
        state.routes.failed = state.routes.failed.shiftedByOne()
        state.routes.timedOut = state.routes.timedOut.shiftedByOne()
        state.routes.refused = state.routes.refused.shiftedByOne()
        state.routes.inDoubt = state.routes.inDoubt?.shiftedByOne()
        if case .choose(var choose) = state.action {
            choose.branches = choose.branches.map { branch in
                var branch = branch
                branch.next = branch.next.shiftedByOne()
                return branch
            }
            choose.otherwise = choose.otherwise.shiftedByOne()
            choose.ifUnknown = choose.ifUnknown?.shiftedByOne()
            state.action = .choose(choose)
        }
        return state
    }
}

extension Destination {
    fileprivate func shiftedByOne() -> Destination {
        if case .state(let index) = self { .state(index + 1) } else { self }
    }
}

extension Plan {
    /// Whether these running steps are those of a run that waits for approval to start.
    fileprivate func awaitsStartApproval(at steps: [StepKey]) -> Bool {
        self.hasEntryGate && steps.map(\.text) == self[Plan.main].states.prefix(1).map(\.step.text)
    }
}

extension RunMachine {
    /// Whether the run still waits for approval to start.
    package var awaitsStartApproval: Bool {
        self.binding.plan.awaitsStartApproval(at: self.runningSteps)
    }
}

extension RunJournal {
    package var awaitsStartApproval: Bool {
        self.binding.plan.awaitsStartApproval(at: self.state.runningSteps)
    }
}
