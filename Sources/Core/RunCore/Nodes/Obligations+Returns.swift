// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Follows the commands after which nodes must serve again: each that served before a takedown on its machine must.
extension Obligations {
    /// Takes over the obligations that the earlier run of a retry did not meet.
    mutating func inheritReturns(_ context: inout RunContext) {
        let (binding, round, now) = (context.binding, self.rounds.next, context.now)
        let (missing, postponed) = (
            binding.retry?.trace?.missingNodes ?? [], binding.retry?.trace?.postponedNodes ?? []
        )
        context.ledger.watch(missing + postponed, in: binding)
        for name in missing + postponed where context.ledger[name].isMonitored && !binding.leavesOut(name) {
            context.ledger.update(name) { ($0.before, $0.mustCatchUp) = (.serving, $0.isBroker) }
            if missing.contains(name) {
                context.ledger.update(name) { $0.expect(within: NodeRecord.settlingTime, from: round, at: now) }
                context.add(
                    Absence(node: name, step: context.ledger[name].takedown.step, effect: .restarts, state: .returning)
                )
                self.rounds.want([name])
            } else {
                context.ledger.update(name) { ($0.state, $0.firstRound) = (.postponed, round) }
            }
        }
    }

    /// Records the obstacles that the nodes have just been seen to survive, before a change adds its own.
    func clear(_ change: Change, _ context: inout RunContext) {
        for node in context.ledger.machines(of: change.removed) where node.health == .serving && !node.isMissing {
            // A command in progress has not shown its effect yet.
            let obstacles = self.obstacles(around: node, onlyCertain: true, context)
            context.ledger.update(node.name) { $0.servesDespite = obstacles }
        }
    }

    func beginTakedown(_ change: Change, as act: Action, of step: StepMachine, _ context: inout RunContext) {
        guard change.effect.takesDown, act.target != nil else {
            return
        }
        let showsNewProcess = step.planned.acting?.verify.map(\.expect.expectsChange) ?? false
        let mayReturnEarly =
            act.effectOnNode(in: context.inventory) == .restarts && !act.awaitsNewProcess(in: context.inventory)
            && !showsNewProcess
        let end = context.now + act.timeout
        for name in change.affected {
            context.ledger.update(name) { node in
                node.changingSince = self.rounds.next
                if mayReturnEarly, node.before == .serving, !node.isKeptDown {
                    node.oldProcess = node.health == .serving ? .visible(until: end) : .hidden(until: end)
                }
            }
        }
    }

    /// Records an attempt that may have reached its target.
    mutating func recordAttempt(_ act: Action, _ report: CommandReport, of change: Change, _ context: inout RunContext)
    {
        let (takesDown, end) = (
            act.effectOnNode(in: context.inventory).takesDown, context.now + NodeRecord.settlingTime
        )
        for name in change.affected where act.target != nil && context.ledger[name].changingSince != nil {
            context.ledger.update(name) { node in
                if let owed = report.servingBefore, owed.contains(name) {
                    node.before = .serving
                }
                node.mustCatchUp = node.mustCatchUp || node.isBroker && takesDown
                switch node.oldProcess {
                case _ where report.hasHostRebooted, .gone: node.oldProcess = .gone
                case .hidden: node.oldProcess = .hidden(until: end)
                case .visible:
                    node.oldProcess = .visible(until: end)
                    self.rounds.want([name])
                }
            }
        }
    }

    /// Records that a takedown was not sent by this run.
    func withdrawTakedown(_ change: Change, _ context: inout RunContext) {
        for name in change.affected where change.effect.takesDown && context.ledger[name].changingSince != nil {
            context.ledger.update(name) { ($0.changingSince, $0.oldProcess) = (nil, .gone) }
        }
    }

    /// Adds or renews the obligations of the machines on which a change has had its effect.
    mutating func expectReturns(after change: Change, in lane: TargetCommandMachine, _ context: inout RunContext) {
        let (round, now, hasSucceeded) = (self.rounds.next, context.now, lane.outcome == .succeeded)
        let time = lane.lastAct.map { max($0.value.checkTime, NodeRecord.patience) } ?? NodeRecord.settlingTime
        let renewed = self.attribute(change, &context).union(self.dependants(of: change, context))
        // The run holds no node for a local stop, so only the next command for the node ends it.
        let isLocalStop = lane.target == nil && change.effect.takesDown && change.effect != .restarts
        for name in renewed
        where context.ledger[name].state != .unreversed || hasSucceeded && change.restored.contains(name) {
            let isPostponed = isLocalStop || self.isKeptOut(context.ledger[name], context)
            context.ledger.update(name) { node in
                if isPostponed {
                    (node.state, node.firstRound) = (.postponed, round)
                } else if hasSucceeded {
                    node.expect(within: time, from: round, at: now)
                    self.rounds.want(node.state == .unverifiable ? [] : [name])
                } else if node.state != .awaited || change.affected.contains(name) {
                    node.expect(within: .zero, from: round, at: now)
                    node.state = node.state == .awaited ? .unchecked : node.state
                }
            }
        }
        if change.suspectedEffect != nil {
            self.suspect(change, &context)
        }
        for name in change.restored where context.ledger[name].before == .notProbed {
            context.releaseStarted(name)
        }
        if hasSucceeded {
            context.excuseOutages(after: change)
        }
        // Any change may be the one that lets a node serve again, such as a return that is not declared.
        for name in change.concerned where hasSucceeded && context.ledger[name].state != .unchecked {
            context.ledger.update(name) { node in
                node.extendWait(by: NodeRecord.settlingTime, at: now)
                node.deadline = node.state == .postponed ? max(node.deadline, now + time) : node.deadline
            }
        }
    }

    /// Has the nodes of a machine probed again after a change that may have harmed them.
    private func suspect(_ change: Change, _ context: inout RunContext) {
        context.ledger.watch(change.affected, in: context.binding)
        let (lane, round) = (change.lane, self.rounds.next)
        for node in context.ledger.machines(of: change.affected)
        where node.isMonitored && [.notProbed, .serving].contains(node.before) && !self.isKeptOut(node, context)
            && [.untouched, .back, .postponed].contains(node.state)
        {
            // Without a configured service, the stopped unit may be the node's own, and its outage intended.
            let services = context.inventory[node.name].map(context.inventory.ownServices) ?? []
            let staysOut =
                change.suspectedEffect == .stops && services.isEmpty
                || node.state == .postponed && change.suspectedEffect != .restarts
            context.ledger.update(node.name) { node in
                node.takedown = NodeRecord.Takedown(step: lane.step, node: lane.target, round: round, isSuspected: true)
                node.before = node.before == .notProbed ? .unknown : node.before
                // It is taken to be back until a probe shows otherwise.
                (node.state, node.firstRound) = (staysOut ? .postponed : .back, round)
            }
        }
    }

    /// Waits for the nodes of a machine on which a plain change has reversed a stop or a drain.
    mutating func expect(around name: NodeName, within time: Milliseconds, _ context: inout RunContext) {
        context.ledger.change(name) { $0.stopCheck = nil }
        for node in context.ledger.machines(of: [name]) where node.state == .postponed && !self.isKeptOut(node, context)
        {
            context.ledger.update(node.name) { [now = context.now] in
                $0.expect(within: time, from: self.rounds.next, at: now)
            }
            self.rounds.want(node.isMonitored ? [node.name] : [])
        }
    }

    /// Records a takedown or a drain with its nodes and their monitored neighbours, and returns them all.
    private func attribute(_ change: Change, _ context: inout RunContext) -> Set<NodeName> {
        var names = Set(change.removed)
        for name in change.removed {
            var takedown = NodeRecord.Takedown(step: change.lane.step, node: name, round: self.rounds.next)
            if change.effect.takesDown, let target = change.lane.target, let sent = context.ledger[name].changingSince {
                (takedown.node, takedown.round) = (target, sent)
                context.ledger.update(name) { $0.changingSince = nil }
            }
            let neighbours = context.ledger.machines(of: [name]).filter {
                $0.before != .notProbed && $0.state != .unverifiable && names.insert($0.name).inserted
            }
            // A neighbour that is still out for its own takedown keeps that one.
            for name in [name] + neighbours.filter({ !$0.isMissing && !$0.isHeld }).map(\.name) {
                context.ledger.update(name) { ($0.takedown, $0.hasPassedCheck) = (takedown, false) }
            }
        }
        return names
    }

    /// Returns the nodes that a start or a return may let serve again, or that a full stop may keep from serving.
    private func dependants(of change: Change, _ context: RunContext) -> [NodeName] {
        let (ledger, isInFullStop) = (context.ledger, self.isInFullStop(context))
        if isInFullStop, !self.fullStop.isDisjoint(with: change.removed) {
            return ledger.watched.filter { $0.isMissing || $0.state == .back }.map(\.name)
        }
        let endsFullStop = !isInFullStop && !self.fullStop.isDisjoint(with: change.restored)
        let nodes = endsFullStop ? ledger.watched : ledger.machines(of: change.restored)
        return nodes.filter { $0.isMissing || $0.state == .postponed }.map(\.name)
            + change.restored.filter { ledger[$0].stops.contains { $0.state == .returning } }
    }

    /// Records that these nodes stay stopped or drained against the runbook's intent.
    func failToReverse(_ names: [NodeName], because reason: String, _ context: inout RunContext) {
        for name in names where context.ledger[name].before != .down && context.ledger[name].state != .unreversed {
            context.ledger.update(name) { ($0.state, $0.problem) = (.unreversed, reason) }
        }
    }

    /// Records that the author's `verify` or `wait` has passed, from which the monitors get their time to agree.
    func passCheck(on names: [NodeName], _ context: inout RunContext) {
        for name in names where !context.ledger[name].hasPassedCheck && !context.ledger[name].isKeptDown {
            context.ledger.update(name) { [now = context.now] node in
                node.hasPassedCheck = true
                node.state = node.state == .unconfirmed ? .awaited : node.state
                node.extendWait(by: NodeRecord.patience, at: now)
            }
        }
    }

    func isInFullStop(_ context: RunContext) -> Bool {
        self.fullStop.contains { context.ledger[$0].isKeptDown }
    }

    private func isKeptOut(_ node: NodeRecord, _ context: RunContext) -> Bool {
        !self.obstacles(around: node, context).isSubset(of: node.servesDespite)
    }

    func obstacles(
        around node: NodeRecord,
        onlyCertain: Bool = false,
        _ context: RunContext
    ) -> Set<NodeRecord.Obstacle> {
        let absences = node.machine.flatMap { context.ledger[$0].absences }
            .filter { $0.isInForce && (!onlyCertain || $0.state != .uncertain) }
        return Set(absences.map { .absence(of: $0.node, $0.step) } + (self.isInFullStop(context) ? [.fullStop] : []))
    }
}
