// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// A step's mutating command for one target, in the terms of the run's obligations.
struct Change: Hashable, Sendable {
    let lane: FactFreshness.Lane
    let effect: EffectClass
    let traffic: Action.Traffic
    /// The stop or restart of a unit that no node is known to use, or an effect that only a host has shown.
    ///
    /// It is no takedown: the run holds nothing, and waits only for a node that a probe then finds down.
    let suspectedEffect: EffectClass?
    /// The nodes on which it has its effect.
    ///
    /// Those of a local command or a request are the nodes that it is about.
    let affected: [NodeName]
    /// The affected nodes, those that it drains or returns, and those that its loops or its run are about.
    let concerned: Set<NodeName>
    /// Whether it finishes or reverses begun work, and so needs no reason of its own.
    let isCompletion: Bool
    /// Whether it is part of an undo, and relies on the stop in which the undone step ran.
    let needsStop: Bool

    /// Returns `nil` if the command only reads.
    init?(on target: NodeName?, by step: StepMachine, _ context: RunContext) {
        guard let effect = step.planned.effect(on: target, context), effect.isMutating else {
            return nil
        }
        let subjects = context.subjects
        let affected = target == nil ? subjects : context.nodes(affectedOn: target, by: step)
        // A command whose nodes are unknown is refused when it is rendered.
        let traffic = context.traffic(of: step.planned.state, on: target) ?? Action.Traffic()
        self.lane = FactFreshness.Lane(step: step.key, target: target)
        (self.effect, self.traffic, self.affected) = (effect, traffic, affected)
        let isMonitored = !(target.flatMap { context.inventory[$0] }?.allMonitors ?? []).isEmpty
        let guess = step.planned.state.action.guess
        let suspected = guess?.possibleTakedown ?? (context.linkedWipes.contains(step.state) ? .wipes : nil)
        self.suspectedEffect = isMonitored && !effect.takesDown ? suspected : nil
        self.concerned = Set([affected, subjects, traffic.drained, traffic.returned].joined())
        self.needsStop = !step.planned.state.isSafeInService && affected.contains(where: context.isUndoingInsideStop)
        let bringsBack =
            switch effect {
            case .starts: !context.ledger.stoppedNodes.isEmpty
            case .restarts: affected.contains { context.ledger[$0].isKeptDown }
            default: !effect.takesDown && traffic.drained.isEmpty && !traffic.returned.isEmpty
            }
        self.isCompletion =
            bringsBack || context.wasCancelled || step.key.isFailureHandling
            || step.planned.isReversal(in: context.plan) || context.changes.undoing != nil
    }

    /// The nodes that it takes down, and those that it drains.
    var removed: [NodeName] {
        (self.effect.takesDown ? self.affected : []) + self.traffic.drained
    }

    /// The nodes that it starts, restarts or returns.
    var restored: [NodeName] {
        (self.effect == .starts || self.effect == .restarts ? self.affected : []) + self.traffic.returned
    }
}
