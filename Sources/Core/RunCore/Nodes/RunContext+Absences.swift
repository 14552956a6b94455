// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// Begins and ends the absences of nodes, from the effects that the commands declare.
///
/// ``Obligations`` decides when a started node is back.
extension RunContext {
    mutating func add(_ absence: Absence) {
        if !self.ledger[absence.node].isHeld {
            self.note(.tookDown(absence.node, absence.step))
        }
        self.ledger.change(absence.node) { $0.absences.append(absence) }
    }

    private mutating func changeAbsences(of node: NodeName, _ body: (inout [Absence]) -> Void) {
        self.ledger.change(node) { body(&$0.absences) }
        if !self.ledger[node].isHeld {
            self.note(.returned(node))
        }
    }

    /// Whether a runbook that is being executed declares the node as `left_stopped`.
    func mayLeaveStopped(_ node: NodeName) -> Bool {
        func declares(_ names: [String], of selections: [ResolvedSelection]) -> Bool {
            selections.contains { names.contains($0.name) && $0.nodes.contains(node) }
        }
        return declares(self.plan.assumptions?.leftStopped ?? [], of: self.selections)
            || self.scopes.compactMap(\.frame?.value).contains { declares($0.leftStopped, of: $0.selections) }
    }

    // MARK: Stops

    /// Returns the nodes on which a step's command for one target has its effect.
    func nodes(affectedOn target: NodeName?, by step: StepMachine) -> [NodeName] {
        guard let target else {
            return []
        }
        return step.planned.state.action.affectsMachine
            ? self.inventory.nodes(onMachineOf: target).map(\.name) : [target]
    }

    mutating func changeStops(of node: NodeName, _ body: (inout [Absence]) -> Void) {
        if case var stops = self.ledger[node].stops, !stops.isEmpty {
            body(&stops)
            self.changeAbsences(of: node) { $0 = stops + $0.filter { $0.kind == .drain } }
        }
    }

    /// Records that a step is about to take a target down.
    mutating func beginStops(on target: NodeName?, by step: StepMachine) {
        guard let effect = step.planned.effect(on: target, self), effect.takesDown else {
            return
        }
        let service = step.planned.service
        // A wipe adds nothing to the stop before it.
        for node in self.nodes(affectedOn: target, by: step)
        where !self.ledger[node].stops.contains(where: {
            $0.state != .returning && ($0.service == service || effect == .wipes)
        }) {
            let mayLast = self.mayLeaveStopped(node)
            self.add(Absence(node: node, step: step.key, effect: effect, service: service, mayLast: mayLast))
        }
    }

    /// Records that a step's command has not reached a target, which is therefore no more down than before.
    mutating func withdrawStops(on target: NodeName?, by step: StepMachine) {
        for node in self.nodes(affectedOn: target, by: step) {
            self.changeStops(of: node) { $0.removeAll { $0.step == step.key } }
        }
    }

    /// Records how a lane's command has ended, and returns the nodes that it has started.
    @discardableResult
    mutating func settleStops(_ lane: TargetCommandMachine, of step: StepMachine, as outcome: Outcome) -> [NodeName] {
        guard let effect = step.planned.effect(on: lane.target, self), effect.takesDown || effect == .starts else {
            return []
        }
        let (nodes, starts) = (self.nodes(affectedOn: lane.target, by: step), effect == .starts || effect == .restarts)
        for node in nodes {
            self.changeStops(of: node) { stops in
                if effect.takesDown, outcome == .succeeded {
                    // The command's own entry replaces a start that the run was still waiting for.
                    stops.removeAll { $0.state == .returning && $0.concerns(service: step.planned.service) }
                }
                for index in stops.indices where stops[index].concerns(service: step.planned.service) {
                    if outcome == .succeeded {
                        stops[index].state = starts ? .returning : .certain
                    } else if starts, lane.wasDone {
                        stops[index].state = .startUnverified
                    } else if starts, stops[index].isStopped, outcome != .cancelled {
                        stops[index].state = .startFailed
                    }
                }
            }
        }
        return starts && outcome == .succeeded ? nodes : []
    }

    /// Ends the stops of a node whose start has succeeded.
    mutating func releaseStarted(_ node: NodeName) {
        self.changeStops(of: node) { $0.removeAll { $0.state == .returning } }
    }

    /// Forgets the stops of the nodes that a successful run has no reason to think are down.
    mutating func releaseRunningNodes(except missing: Set<NodeName> = []) {
        for node in self.ledger.stoppedNodes where !missing.contains(node) {
            self.changeStops(of: node) {
                $0.removeAll { $0.state == .startUnverified || $0.state == .returning || $0.effect == .wipes }
            }
        }
    }

    /// The nodes that the earlier run left stopped, and to which this retry has done nothing.
    var inheritedStops: [Absence] {
        guard let work = self.work?.value, let earlier = work.earlier else {
            return []
        }
        let changes = work.entries.filter { $0.command.effect.isMutating && $0.result != .notSent }
        let handled = work.seenRunning.union(changes.map(\.command.target))
        return earlier.commands.filter { $0.state == .mustHold && !handled.contains($0.target) }.compactMap { stop in
            stop.target.map { Absence(node: $0, step: StepKey(stop.place), effect: stop.effect, state: .inherited) }
        }
    }

    // MARK: Drains

    /// Evaluates a step's `drains` and `returns`, or returns `nil` if a node is unknown.
    func traffic(of state: PlanState, on target: NodeName?) -> Action.Traffic? {
        guard state.drains != nil || state.returns != nil else {
            return Action.Traffic()
        }
        let extra: NamedValues = target.map { ["target": NodeValue.value(of: $0, in: self)] } ?? [:]
        func nodes(_ expression: Expression?) -> [NodeName]? {
            guard let value = expression.map({ self.evaluate($0.cel, with: extra) }), !self.isUndecided(value) else {
                return []
            }
            return self.uncertainty(of: value) == nil ? NodeValue.names(in: value) : nil
        }
        guard let drained = nodes(state.drains), let returned = nodes(state.returns) else {
            return nil
        }
        return Action.Traffic(drained: drained, returned: returned)
    }

    /// Records that an action is about to drain its nodes.
    mutating func beginDrain(by act: Action) {
        for node in act.traffic.drained where !self.ledger[node].drains.contains(where: { $0.through == act.target }) {
            self.ledger.drainCount += 1
            var drain = Absence(node: node, step: act.step, kind: .drain, through: act.target)
            (drain.number, drain.mayLast) = (self.ledger.drainCount, self.mayLeaveStopped(node))
            self.add(drain)
        }
    }

    /// Records that an action has succeeded.
    mutating func completeTraffic(of act: Action) {
        for node in act.traffic.drained {
            if let index = self.ledger[node].absences.firstIndex(where: {
                $0.kind == .drain && $0.through == act.target
            }) {
                self.ledger.change(node) { $0.absences[index].state = .certain }
            }
        }
        for node in act.traffic.returned {
            // One balancer returns the node only for itself; another way of returning it counts for all.
            let isOneOfSeveral = self.ledger[node].drains.contains { $0.through == act.target }
            self.endDrains(of: node) { !isOneOfSeveral || $0.through == act.target }
        }
    }

    /// Records that a step's command has not reached a target.
    mutating func withdrawDrains(by step: StepKey, through target: NodeName?) {
        for drain in self.ledger.drains where drain.step == step && drain.through == target && !drain.isCertain {
            self.endDrains(of: drain.node) { $0 == drain }
        }
    }

    mutating func endDrains(of node: NodeName, where isEnded: (Absence) -> Bool) {
        self.changeAbsences(of: node) { $0.removeAll { $0.kind == .drain && isEnded($0) } }
    }
}

extension RunMachine {
    package var drainedNodes: [Absence] {
        self.knowledge.ledger.drains
    }
}
