// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The obligations to serve again: each node that served before a takedown on its machine has one.
struct Returns: Hashable, Sendable {
    private(set) var nodes: [NodeName: WatchedNode] = [:]
    /// The nodes that are missing or excused.
    ///
    /// This index keeps a wait from reading every node of a long roll.
    private(set) var open: Set<NodeName> = []
    /// The nodes whose takedown is in progress, each with the first round after it was sent.
    private(set) var changing: [NodeName: Int] = [:]
    /// The nodes of the runbook's `full_stop`, on which any other node may depend.
    private(set) var fullStop: Set<NodeName> = []

    mutating func update(_ name: NodeName, _ body: (inout WatchedNode) -> Void) {
        guard var node = self.nodes[name] else {
            return
        }
        body(&node)
        self.nodes[name] = node
        if node.isMissing || node.state == .excused {
            self.open.insert(name)
        } else {
            self.open.remove(name)
        }
    }

    /// Begins to watch the machines of these nodes.
    mutating func watch(_ names: some Sequence<NodeName>, _ context: RunContext) {
        for name in names.sorted() where self.nodes[name] == nil {
            let machine = context.inventory.nodes(onMachineOf: name)
            let names = machine.map(\.name)
            for node in machine where self.nodes[node.name] == nil {
                self.nodes[node.name] = WatchedNode(node, machine: names, in: context.binding)
            }
        }
    }

    /// Returns the watched nodes on the machines of these nodes, sorted by name.
    func machines(of names: some Sequence<NodeName>) -> [WatchedNode] {
        Set(names.compactMap { self.nodes[$0]?.machine }.joined()).sorted().compactMap { self.nodes[$0] }
    }

    // MARK: Commands

    /// Reads the runbook's full stop, and takes over the obligations that the earlier run of a retry did not meet.
    mutating func begin(_ rounds: inout ProbeRounds, _ context: inout RunContext) {
        self.fullStop = Set((context.plan.assumptions?.fullStop ?? []).flatMap(context.nodes(selectedBy:)))
        let trace = context.binding.retry?.trace
        let (missing, postponed) = (trace?.missingNodes ?? [], trace?.postponedNodes ?? [])
        self.watch(missing + postponed, context)
        for name in missing + postponed
        where self.nodes[name]?.isMonitored == true && context.binding.leftOut?.contains(name) != true {
            self.update(name) { node in
                (node.before, node.mustCatchUp) = (.serving, node.isBroker)
                guard missing.contains(name) else {
                    return node.postpone(from: rounds.next)
                }
                node.expect(within: WatchedNode.settlingTime, from: rounds.next, at: context.now)
                context.addStop(
                    StoppedNode(
                        node: name,
                        step: node.takedown.step,
                        effect: .restarts,
                        service: nil,
                        state: .returning
                    )
                )
                rounds.want([name])
            }
        }
    }

    /// Records the absences that the nodes have just been seen to survive, before a change adds its own.
    mutating func clear(_ change: Change, _ context: RunContext) {
        for node in self.machines(of: change.removed) where node.health == .serving && !node.isMissing {
            // A command in progress has not shown its effect yet.
            let absences = self.absences(around: node, onlyCertain: true, context)
            self.update(node.name) { $0.servesDespite = absences }
        }
    }

    mutating func begin(_ change: Change, as act: Action, of step: StepMachine, round: Int, _ context: RunContext) {
        guard change.effect.takesDown, act.target != nil else {
            return
        }
        let mayReturnEarly =
            act.effectOnNode(in: context.inventory) == .restarts && !act.awaitsNewProcess(in: context.inventory)
            && step.planned.acting?.verify?.expect.expectsChange != true
        for name in change.affected {
            self.changing[name] = round
            self.update(name) { node in
                if mayReturnEarly, node.before == .serving, !context.stopped.keepsDown(name) {
                    node.oldProcess = .init(settledAt: context.now + act.timeout, isVisible: node.health == .serving)
                }
            }
        }
    }

    /// Records an attempt that may have reached its target.
    mutating func record(
        _ act: Action,
        _ report: CommandReport,
        on names: [NodeName],
        _ rounds: inout ProbeRounds,
        _ context: RunContext
    ) {
        for name in names where self.changing[name] != nil {
            self.update(name) { node in
                node.before = report.servingBefore?.contains(name) == true ? .serving : node.before
                node.mustCatchUp =
                    node.mustCatchUp || node.isBroker && act.effectOnNode(in: context.inventory).takesDown
                node.oldProcess?.settledAt = context.now + WatchedNode.settlingTime
                if report.hasHostRebooted {
                    node.oldProcess = nil
                } else if node.oldProcess?.isVisible == true {
                    rounds.want([name])
                }
            }
        }
    }

    /// Records that a takedown was not sent by this run.
    mutating func withdraw(_ change: Change) {
        for name in change.affected where change.effect.takesDown && self.changing.removeValue(forKey: name) != nil {
            self.update(name) { $0.oldProcess = nil }
        }
    }

    /// Adds or renews the obligations of the machines on which a change has had its effect.
    mutating func end(
        _ change: Change,
        in lane: TargetCommandMachine,
        _ rounds: inout ProbeRounds,
        _ context: inout RunContext
    ) {
        let time = lane.lastAct.map { max($0.value.timeout, WatchedNode.patience) } ?? WatchedNode.settlingTime
        let renewed = self.attribute(change, round: rounds.next, context).union(self.dependants(of: change, context))
        // The run holds no node for a local stop, so only the next command for the node ends it.
        let isLocalStop = lane.target == nil && change.effect.takesDown && change.effect != .restarts
        let hasSucceeded = lane.outcome == .succeeded
        for node in renewed.compactMap({ self.nodes[$0] })
        where node.state != .unreversed || hasSucceeded && change.restored.contains(node.name) {
            let isPostponed = isLocalStop || self.isKeptOut(node, context)
            self.update(node.name) { node in
                if isPostponed {
                    node.postpone(from: rounds.next)
                } else if hasSucceeded {
                    node.expect(within: time, from: rounds.next, at: context.now)
                    rounds.want(node.state == .unverifiable ? [] : [node.name])
                } else if node.state != .awaited || change.affected.contains(node.name) {
                    node.expect(within: .zero, from: rounds.next, at: context.now)
                    node.state = node.state == .awaited ? .unchecked : node.state
                }
            }
        }
        if change.suspectedEffect != nil {
            self.suspect(change, round: rounds.next, context)
        }
        for name in change.restored where self.nodes[name]?.before == nil {
            context.releaseStarted(name)
        }
        // Any change may be the one that lets a node serve again, such as a return that is not declared.
        for name in change.concerned where hasSucceeded && self.nodes[name]?.state != .unchecked {
            self.update(name) { $0.extendWait(by: WatchedNode.settlingTime, at: context.now) }
        }
    }

    /// Has the nodes of a machine probed again after a change that may have harmed them.
    private mutating func suspect(_ change: Change, round: Int, _ context: RunContext) {
        self.watch(change.affected, context)
        let takedown = WatchedNode.Takedown(
            step: change.lane.step,
            node: change.lane.target,
            round: round,
            isSuspected: true
        )
        for node in self.machines(of: change.affected)
        where node.isMonitored && (node.before ?? .serving) == .serving && !self.isKeptOut(node, context)
            && [.untouched, .back, .postponed].contains(node.state)
        {
            // Without a configured service, the stopped unit may be the node's own, and its outage intended.
            let hasService = context.inventory[node.name].map(context.inventory.ownServices)?.isEmpty == false
            self.update(node.name) { node in
                (node.takedown, node.before) = (takedown, node.before ?? .unknown)
                let mayBeStopped = change.suspectedEffect == .stops && !hasService
                let staysOut = mayBeStopped || node.state == .postponed && change.suspectedEffect != .restarts
                staysOut ? node.postpone(from: round) : node.presumeServing(from: round)
            }
        }
    }

    /// Waits for the nodes of a machine on which a plain change has reversed a stop or a drain.
    mutating func expect(
        around name: NodeName,
        within time: Milliseconds,
        _ rounds: inout ProbeRounds,
        _ context: RunContext
    ) {
        for node in self.machines(of: [name]) where node.state == .postponed && !self.isKeptOut(node, context) {
            self.update(node.name) { $0.expect(within: time, from: rounds.next, at: context.now) }
            rounds.want(node.isMonitored ? [node.name] : [])
        }
    }

    private func isKeptOut(_ node: WatchedNode, _ context: RunContext) -> Bool {
        !self.absences(around: node, context).isSubset(of: node.servesDespite)
    }

    /// Records a takedown or a drain with its nodes and their monitored neighbours, and returns them all.
    private mutating func attribute(_ change: Change, round: Int, _ context: RunContext) -> Set<NodeName> {
        var names = Set(change.removed)
        for name in change.removed {
            var takedown = WatchedNode.Takedown(step: change.lane.step, node: name, round: round)
            if change.effect.takesDown, let target = change.lane.target,
                let sent = self.changing.removeValue(forKey: name)
            {
                takedown = WatchedNode.Takedown(step: change.lane.step, node: target, round: sent)
            }
            let neighbours = self.machines(of: [name]).filter {
                $0.before != nil && $0.state != .unverifiable && names.insert($0.name).inserted
            }
            // A neighbour that is still out for its own takedown keeps that one.
            for name in [name] + neighbours.filter({ !$0.isMissing && !context.stopped.holds($0.name) }).map(\.name) {
                self.update(name) { ($0.takedown, $0.hasPassedCheck) = (takedown, false) }
            }
        }
        return names
    }

    /// Returns the nodes that a start or a return may let serve again, or that a full stop may keep from serving.
    private func dependants(of change: Change, _ context: RunContext) -> [NodeName] {
        let isInFullStop = self.isInFullStop(context)
        if isInFullStop, !self.fullStop.isDisjoint(with: change.removed) {
            return self.nodes.values.filter { $0.isMissing || $0.state == .back }.map(\.name)
        }
        let endsFullStop = !isInFullStop && !self.fullStop.isDisjoint(with: change.restored)
        let nodes = endsFullStop ? Array(self.nodes.values) : self.machines(of: change.restored)
        return nodes.filter { $0.isMissing || $0.state == .postponed }.map(\.name)
            + change.restored.filter { context.stopped[$0].contains { $0.state == .returning } }
    }

    /// Records that these nodes stay stopped or drained against the runbook's intent.
    mutating func failToReverse(_ names: [NodeName], because reason: String) {
        for name in names where self.nodes[name]?.before != .down && self.nodes[name]?.state != .unreversed {
            self.update(name) { ($0.state, $0.problem) = (.unreversed, reason) }
        }
    }

    /// Records that the author's `verify` or `wait` has passed, from which the monitors get their time to agree.
    mutating func passCheck(on names: [NodeName], _ context: RunContext) {
        for name in names where self.nodes[name]?.hasPassedCheck == false && !context.stopped.keepsDown(name) {
            self.update(name) { node in
                node.hasPassedCheck = true
                node.state = node.state == .unconfirmed ? .awaited : node.state
                node.extendWait(by: WatchedNode.patience, at: context.now)
            }
        }
    }

    private func isInFullStop(_ context: RunContext) -> Bool {
        self.fullStop.contains(where: context.stopped.keepsDown)
    }

    func absences(
        around node: WatchedNode,
        onlyCertain: Bool = false,
        _ context: RunContext
    ) -> Set<WatchedNode.Absence> {
        var absences: Set<WatchedNode.Absence> = self.isInFullStop(context) ? [.fullStop] : []
        for stop in node.machine.flatMap({ context.stopped[$0] })
        where stop.isInForce && (!onlyCertain || stop.state != .uncertain) {
            absences.insert(.onMachine(stop.node, stop.step))
        }
        for drain in context.stopped.drained
        where node.machine.contains(drain.node) && (!onlyCertain || drain.isCertain) {
            absences.insert(.onMachine(drain.node, drain.step))
        }
        return absences
    }

    // MARK: Probes

    /// Takes the results of the monitors, and returns the brokers whose replicas must be read next.
    mutating func judge(monitors reports: [ProbeReport], of round: Int, _ context: inout RunContext) -> [NodeName] {
        var brokers: [NodeName] = []
        for report in reports {
            guard let name = report.target, self.nodes[name]?.isMonitored == true else {
                continue
            }
            let (isChanging, now) = (self.changing[name] != nil, context.now)
            self.judge(name, &context) {
                brokers += $0.see(report, in: round, isChanging: isChanging, at: now) ? [name] : []
            }
        }
        return brokers
    }

    mutating func judge(replicas reports: [ProbeReport], of round: Int, _ context: inout RunContext) {
        for report in reports {
            if let node = report.target.flatMap({ self.nodes[$0] }), round >= node.firstRound,
                self.changing[node.name] == nil, node.state != .unreversed
            {
                self.judge(node.name, &context) { [now = context.now] in $0.see(replicas: report, at: now) }
            }
        }
    }

    /// Records an operator's word that these nodes are back, or that those which served all along have restarted.
    mutating func confirm(_ names: [NodeName], _ context: inout RunContext) {
        for name in names where self.nodes[name]?.isQuestion == true {
            self.judge(name, &context) { [now = context.now] node in
                node.state = node.state == .unconfirmed ? .awaited : .unverifiable
                (node.oldProcess, node.hasPassedCheck, node.deadline) = (nil, false, now + WatchedNode.patience)
            }
        }
    }

    /// Updates a node, and ends the run's hold on it if it is no longer expected.
    private mutating func judge(_ name: NodeName, _ context: inout RunContext, _ body: (inout WatchedNode) -> Void) {
        let wasOpen = self.open.contains(name)
        self.update(name, body)
        if wasOpen, !self.open.contains(name) {
            context.changeStops(of: name) {
                $0.removeAll { !$0.isInForce && ($0.effect != .wipes || $0.state == .returning) }
            }
        }
    }
}
