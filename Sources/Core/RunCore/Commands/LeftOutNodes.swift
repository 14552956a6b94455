// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Passes over the nodes that an operator, `skip_held` or a schedule has left out of a run.
extension RunContext {
    /// Returns the targets that remain, or the completion of a step that has none left or must not pass over any.
    func remaining(of targets: [NodeName], at step: StepMachine) -> (nodes: [NodeName], completion: StepCompletion?) {
        guard let leftOut = self.binding.leftOut, case let skipped = targets.filter(leftOut.contains), !skipped.isEmpty
        else {
            return (targets, nil)
        }
        let nodes = targets.filter { !leftOut.contains($0) }
        if let refusal = self.refusal(toLeaveOut: skipped, at: step) {
            return (nodes, refusal)
        }
        guard nodes.isEmpty else {
            return (nodes, nil)
        }
        let skip = StepCompletion(.skipped, reason: "left out: \(skipped.abbreviatedList)")
        return ([], self.failure(ofLeavingOutAll: skipped) ?? skip)
    }

    /// Fails a job's step whose targets were all stopped on purpose, because the job would succeed without doing its work.
    func failure(ofLeavingOutAll nodes: [NodeName]) -> StepCompletion? {
        guard self.binding.isJob == true, self.plan.skipsHeld != true else {
            return nil
        }
        return StepCompletion(.failed, reason: "all of its targets were stopped on purpose: \(nodes.abbreviatedList)")
    }

    /// Whether a loop's element is a node that is left out.
    func isLeftOut(_ element: CELValue) -> Bool {
        self.binding.leftOut.flatMap { NodeValue.nodeName(of: element).map($0.contains) } ?? false
    }

    /// Refuses a step that leaves its nodes stopped or fenced, if a later step may change something else meanwhile.
    func refusal(toLeaveOut nodes: [NodeName], at step: StepMachine) -> StepCompletion? {
        let (plan, own) = (self.plan, step.planned.state)
        guard !nodes.isEmpty, plan.leavesStopped(own) else {
            return nil
        }
        let dependent = plan.states(after: step.planned.id).first { state in
            plan.holds(in: state) { later in
                later.action.acting?.effect.isMutating == true
                    && (own.action.targetsText == nil || later.action.targetsText != own.action.targetsText)
            }
        }
        return dependent.map {
            let reason =
                "\(nodes.abbreviatedList) cannot be left out, because '\($0.words)' relies on this stop"
            return StepCompletion(.refused, reason: reason)
        }
    }
}

extension Plan {
    /// Whether a step stops or fences its nodes, and does not start them again.
    func leavesStopped(_ state: PlanState) -> Bool {
        func has(_ effects: EffectClass...) -> Bool {
            self.holds(in: state) { $0.action.effect.map(effects.contains) ?? false }
        }
        return has(.stops, .fences) && !has(.starts, .restarts)
    }

    /// Returns the steps that follow a step in its own list and in each enclosing one.
    fileprivate func states(after id: StateID) -> [PlanState] {
        let enclosing = self.states.first { $0.state.action.regions.contains(id.region) }
        return self[id.region].states.dropFirst(id.index + 1) + (enclosing.map { self.states(after: $0.id) } ?? [])
    }
}

extension PlanAction {
    fileprivate var targetsText: String? {
        if case .run(let action) = self { action.targets?.nodes.text } else { nil }
    }
}

extension RunBinding {
    func leavesOut(_ node: NodeName) -> Bool {
        if let leftOut = self.leftOut { leftOut.contains(node) } else { false }
    }
}
