// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
import RunCore
package import RunPlan
package import RunVocabulary

/// Finds the holds that are in the way of one run, for ``Rules/Holds``.
///
/// No run changes a node that an operator or another run holds. There are two exceptions for manual runs: the holds
/// that `--force` has overridden, and the requester's own, because holding a node and then running a runbook on it is
/// the usual way to maintain it. Neither covers a hold that the run meets only through systemd's dependencies.
package struct HoldRules: Sendable {
    /// A hold that is in the way of a command.
    package struct Conflict: Sendable {
        let hold: Hold
        package let node: NodeName
        package let text: String
    }

    package let binding: RunBinding
    let isTriggered: Bool

    package init(_ binding: RunBinding, isTriggered: Bool) {
        self.binding = binding
        self.isTriggered = isTriggered
    }

    package var origin: Rules.Origin {
        if !self.isTriggered { .manual } else if self.binding.isJob == true { .job } else { .repair }
    }

    /// Whether it is a job, which waits for the holds of other runs also before its first change.
    package var waitsForRuns: Bool {
        self.origin == .job
    }

    /// Returns the holds on the nodes that the run may change, each with one of those nodes.
    package func conflicts(atStartUnder holds: [Hold], at moment: Instant) -> [Conflict] {
        let holds = holds.filter { self.isObstacle($0, at: moment) }
        let nodes = holds.isEmpty ? [] : self.binding.nodesThatMayChange
        return holds.compactMap { hold in
            hold.nodes.intersection(nodes).min().map { self.conflict(hold, on: $0, at: moment) }
        }
    }

    /// Returns the holds among those conflicts that have not lapsed.
    package func activeHolds(atStartUnder holds: [Hold], at moment: Instant) -> [Hold] {
        self.conflicts(atStartUnder: holds, at: moment).map(\.hold).filter { $0.isActive(at: moment) }
    }

    /// Returns the hold that keeps a command from being sent, or `nil`.
    func conflict(with act: Action, in records: NodeClaims, at moment: Instant) -> Conflict? {
        for node in act.concernedNodes(in: self.binding) {
            // A run that had the node down before a hold which has lapsed may bring it back once it is resumed.
            let claimedAt = records.claimTime(of: node, by: self.binding)
            let holds = records.holds(on: node, for: self.binding, at: moment).filter { hold in
                hold.isActive(at: moment) || claimedAt.map { hold.since <= $0 } ?? true
            }
            let hold = holds.first { hold in
                self.isObstacle(hold, at: moment) && !self.overrides(hold)
                    || act.dependents.contains(node) && self.isUnforeseen(hold, at: moment)
            }
            if let hold {
                return self.conflict(hold, on: node, at: moment)
            }
        }
        return nil
    }

    /// Whether a command that a hold has deferred may go on without an operator.
    ///
    /// A hold that has lapsed has left its node in an unknown state.
    package func isReleased(_ act: Action, in records: NodeClaims, at moment: Instant) -> Bool {
        self.conflict(with: act, in: records, at: moment) == nil
            && act.concernedNodes(in: self.binding).allSatisfy { node in
                records.holds(on: node, for: self.binding, at: moment).allSatisfy { $0.isActive(at: moment) }
            }
    }

    /// Returns the nodes that count as down for this run although they may be serving: those held or left out.
    func absentNodes(under holds: [Hold], at moment: Instant) -> Set<NodeName> {
        Set(holds.filter { $0.isActive(at: moment) && self.isObstacle($0, at: moment) }.flatMap(\.nodes))
            .union(self.binding.leftOut ?? [])
    }

    private func isObstacle(_ hold: Hold, at moment: Instant) -> Bool {
        guard hold.runbook == nil, hold.run != self.binding.run else {
            return false
        }
        return hold.isActive(at: moment)
            ? self.isTriggered || hold.run != nil || hold.by != self.binding.requestedBy
            : self.isTriggered && !self.binding.plan.hasEntryGate
    }

    /// Whether a hold names no node that the runbook itself may change, so that the requester has not considered it.
    private func isUnforeseen(_ hold: Hold, at moment: Instant) -> Bool {
        hold.runbook == nil && hold.run != self.binding.run && hold.isActive(at: moment)
            && !self.binding.mayChange(anyOf: hold.nodes)
    }

    func overrides(_ hold: Hold) -> Bool {
        self.binding.forcedAt.map { hold.since <= $0 } ?? false
    }

    private func conflict(_ hold: Hold, on node: NodeName, at moment: Instant) -> Conflict {
        let rule = hold.isActive(at: moment) ? "" : ", so a triggered run needs approval to change it"
        return Conflict(hold: hold, node: node, text: hold.text(for: node, at: moment) + rule)
    }
}

extension RunBinding {
    /// The nodes that a command of the run may change, including every candidate of a computed target.
    ///
    /// A local command or a request names no node, so it counts for those of the loops around it, or else for the `node`
    /// and `nodes` parameters.
    package var nodesThatMayChange: Set<NodeName> {
        var nodes: Set<NodeName> = []
        var loops: [PlanPreview.Step] = []
        let leftOut = Set(self.leftOut ?? [])
        for step in PlanPreview(of: self).steps {
            loops.removeAll { $0.depth >= step.depth }
            if case .forEach = step.state.action {
                loops.append(step)
            } else if step.state.action.acting?.effect.isMutating == true {
                let around = loops.flatMap { $0.targets?.candidates ?? [] }
                let targets = Set(step.targets?.candidates ?? (around.isEmpty ? self.allParameterNodes : around))
                    .subtracting(leftOut)
                nodes.formUnion(targets)
                for target in step.state.action.affectsMachine ? targets : [] {
                    nodes.formUnion(self.inventory.nodes(onMachineOf: target).map(\.name))
                }
            }
        }
        return nodes
    }

    /// Returns the targets that a schedule leaves out: those stopped on purpose that it neither starts nor gets as a parameter.
    package func stoppedTargets(under holds: [Hold], at moment: Instant) -> [NodeName] {
        let stopped = holds.filter { !$0.isActive(at: moment) && ($0.isIntended == true || $0.isStandby == true) }
        guard self.plan.skipsHeld != true, !stopped.isEmpty else {
            return []
        }
        var (targets, started): (Set<NodeName>, Set<NodeName>) = ([], [])
        for step in PlanPreview(of: self).steps {
            guard let effect = step.state.action.acting?.effect else { continue }
            targets.formUnion(step.targets?.candidates ?? [])
            started.formUnion(effect == .starts && !step.isUndo ? step.targets?.candidates ?? [] : [])
        }
        let given = self.parameters.values.map { NodeName($0.text) }
        let kept = started.union(self.parameterNodes + given)
        return targets.intersection(stopped.flatMap(\.nodes)).subtracting(kept).sorted()
    }

    package func mayChange(anyOf nodes: Set<NodeName>) -> Bool {
        !nodes.isEmpty && !self.nodesThatMayChange.isDisjoint(with: nodes)
    }

    /// Leaves out the named nodes, and the held ones that it may change if the operator or the runbook says so.
    package mutating func leaveOut(_ named: [NodeName], skippingHeld: Bool, under holds: [Hold]) {
        let held = skippingHeld || self.plan.skipsHeld == true ? Set(holds.flatMap(\.nodes)) : []
        let nodes = (held.isEmpty ? held : held.intersection(self.nodesThatMayChange)).union(named)
        self.leftOut = nodes.isEmpty ? nil : nodes.sorted()
    }
}
