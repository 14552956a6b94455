// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Finds the plain changes that reverse a stop or a drain for which the runbook declares no start or return.
///
/// A start script and an uninstall have the same declared effect, so only the probes can tell them apart. Steps that
/// have brought one node back must bring back every other.
extension Obligations {
    /// The run's knowledge about the steps that bring nodes back.
    struct Reversals: Hashable, Sendable {
        /// The services that a step starts or restarts; `nil` stands for any.
        fileprivate var startedServices: Set<String?> = []
        /// The later starts, by the path of each step that stops something.
        fileprivate var startsAfter: [String: Set<DeclaredStart>] = [:]
        fileprivate var declaresReturns = false
        /// The nodes of each loop that has begun, and the loops whose nodes an operator lets stay down.
        var loops: [StepKey: Set<NodeName>] = [:]
        fileprivate var waivedLoops: Set<StepKey> = []
        /// The plain changes that have brought a node back.
        fileprivate var proven: Set<Set<StateID>> = []
        /// The end of the settling time in which some steps can show that they do.
        var trials: [Set<StateID>: Instant] = [:]
    }

    mutating func findDeclaredReversals(_ context: RunContext) {
        var starts: [StateID: DeclaredStart] = [:]
        for (id, state) in context.plan.states where ![.undo, .onFailure].contains(context.plan[id.region].role) {
            self.reversals.declaresReturns = self.reversals.declaresReturns || state.returns != nil
            starts[id] = DeclaredStart(id, context)
        }
        self.reversals.startedServices = Set(starts.values.map(\.service))
        for (path, id) in self.hasTakedowns ? context.plan.stepPaths : [] {
            starts[id] = nil
            self.reversals.startsAfter[path] = context.step(id).acting?.effect == .stops ? Set(starts.values) : nil
        }
    }

    /// Returns the first stop that may keep a node from serving, unless a step is declared to reverse it.
    private func openStop(of node: NodeRecord) -> Absence? {
        node.stops.first { stop in
            let later = self.reversals.startsAfter[stop.step.path]?.filter { $0.mayReach(node) }.map(\.service)
            return stop.effect == .stops && stop.isCertain
                && !node.servesDespite.contains(.absence(of: node.name, stop.step))
                && !(later ?? Array(self.reversals.startedServices)).contains(where: stop.concerns)
        }
    }

    private func hasOpenDrain(_ node: NodeRecord) -> Bool {
        !self.reversals.declaresReturns && !node.hidesDrain
            && node.drains.contains { !node.servesDespite.contains(.absence(of: node.name, $0.step)) }
    }

    /// Returns the postponed nodes that a change may bring back without declaring it.
    func nodes(possiblyRestoredBy change: Change, _ context: RunContext) -> [NodeRecord] {
        guard change.effect == .changes, change.removed.isEmpty else {
            return []
        }
        return change.concerned.sorted().map { context.ledger[$0] }.filter { node in
            guard node.state == .postponed, node.before == .serving else {
                return false
            }
            guard !node.isKeptDown else {
                return self.openStop(of: node) != nil
            }
            // A local or suspected stop leaves no absence.
            return self.hasOpenDrain(node)
                || self.reversals.startedServices.isEmpty && self.obstacles(around: node, context).isEmpty
        }
    }

    /// Records a change that is about to be sent.
    func recordPossibleReversal(_ change: Change, by step: StateID, _ context: inout RunContext) {
        for name in change.removed {
            context.ledger.update(name) { $0.possibleReversal = [] }
        }
        for node in self.nodes(possiblyRestoredBy: change, context) {
            context.ledger.update(node.name) { node in
                node.stopCheck?.mayBeReversed = true
                if node.health != .serving {
                    node.possibleReversal.insert(step)
                } else if node.possibleReversal.isEmpty {
                    node.hidesDrain = true
                }
            }
        }
    }

    /// Whether a node has not been probed since the end of its steps' settling time.
    func isOnTrial(_ node: NodeRecord) -> Bool {
        guard let end = self.reversals.trials[node.possibleReversal] else {
            return false
        }
        return node.state == .postponed && node.checkedAt < end
    }

    /// Awaits the peers of a change, or all nodes at the ending, whose plain changes have proved to be a reversal.
    ///
    /// - Returns: The wait for that proof or the question that follows it, or `nil` if there is neither.
    mutating func decideReturns(
        before change: Change?,
        mayWait: Bool,
        in check: inout Check,
        _ context: inout RunContext
    ) -> Clearance? {
        var nodes = context.ledger.all(.mayBeReversed)
        if let change, !nodes.isEmpty {
            // The work on a stopped node relies on the run's stops, so a node that serves then is a lapse.
            let isStopped = change.concerned.allSatisfy { context.ledger[$0].isKeptDown }
            nodes = isStopped ? [] : self.peers(of: change, among: nodes, in: context.ledger)
        }
        for node in self.endReversedAbsences(of: nodes, &context) {
            let obstacles = self.obstacles(around: node, context)
            context.ledger.update(node.name) { $0.servesDespite = $0.health == .serving ? obstacles : $0.servesDespite }
            self.expect(around: node.name, within: mayWait ? NodeRecord.patience : .zero, &context)
        }
        guard mayWait else {
            return nil
        }
        nodes = nodes.map { context.ledger[$0.name] }.filter { !$0.possibleReversal.isEmpty }
        for node in nodes where self.reversals.trials[node.possibleReversal] == nil {
            self.reversals.trials[node.possibleReversal] = context.now + NodeRecord.settlingTime
        }
        guard let last = nodes.max(by: { $0.takedown.round < $1.takedown.round }),
            let role = self.role(emptiedWith: last, and: change?.removed ?? [], context)
        else {
            let settling = nodes.filter(self.isOnTrial).map(\.name)
            let reason = "checking whether the last change brings \(settling.abbreviatedList) back"
            return settling.isEmpty ? nil : self.wait(reason, in: &check, &context)
        }
        // The node gets as long as after a restart.
        self.reversals.trials[last.possibleReversal].map {
            self.reversals.trials[last.possibleReversal] = max($0, last.deadline)
        }
        let names = nodes.map(\.name)
        let problem = "the loop would leave no node\(role.isEmpty ? "" : " of the role '\(role)'") in service"
        let isBusy = self.premises.changesInProgress.values.contains { $0.concerned.contains(last.name) }
        guard !self.isOnTrial(last), !isBusy else {
            check.awaited = [last.name]
            let advice = "If it is meant to stay down: selfheal resume \(context.binding.run) --skip"
            let reason = "\(last.name) must be back first, or \(problem). \(advice)"
            return self.wait(reason, in: &check, &context)
        }
        guard self.question != .unanswered, !context.wasCancelled else {
            self.failToReverse(names, because: "no step has brought it back, and \(problem)", &context)
            return nil
        }
        check.hasWaited = true
        let text = "\(names.abbreviatedList) did not come back, and \(problem). Going on leaves all of its nodes down"
        return self.ask(text, about: names, isAboutLoop: true, at: context.now)
    }

    private func loops(around node: NodeRecord) -> [StepKey] {
        node.takedown.step.enclosing.map(\.withoutTurn).filter { self.reversals.loops[$0] != nil }
    }

    /// Returns a role of which the loops around a node's takedown would leave no node, unless that is declared or accepted.
    private func role(emptiedWith node: NodeRecord, and removed: [NodeName], _ context: RunContext) -> String? {
        let loops = self.loops(around: node)
        guard !loops.isEmpty, self.reversals.waivedLoops.isDisjoint(with: loops), !self.fullStop.contains(node.name),
            !context.mayLeaveStopped(node.name), !node.absences.contains(where: \.mayLast),
            context.changes.undoing == nil
        else {
            return nil
        }
        let reach = Set(loops.flatMap { self.reversals.loops[$0, default: []] } + removed)
        let cluster = context.inventory.nodes.filter { $0.cluster == context.inventory[node.name]?.cluster }
        return node.roles.sorted().first { role in
            let members = cluster.filter { $0.roles.contains(role) || $0.roles.isEmpty && role.isEmpty }.map(\.name)
            return members.count > 1
                && members.allSatisfy {
                    reach.contains($0) && !context.binding.leavesOut($0) || context.ledger[$0].isHeld
                        || context.wasDown($0)
                }
        }
    }

    /// Records that an operator lets these nodes stay down, and with them all others of their loops.
    mutating func letStayDown(_ names: [NodeName], _ context: RunContext) {
        for node in names.map({ context.ledger[$0] }) where node.state == .postponed {
            self.reversals.waivedLoops.formUnion(self.loops(around: node))
            self.reversals.trials[node.possibleReversal] = node.checkedAt
        }
    }

    /// Ends the stops and drains of those of some nodes that have had a reversal, and returns these nodes.
    private mutating func endReversedAbsences(of nodes: [NodeRecord], _ context: inout RunContext) -> [NodeRecord] {
        let postponed = nodes.filter { $0.state == .postponed }
        self.reversals.proven.formUnion(postponed.filter { $0.health == .serving }.map(\.possibleReversal))
        let reversed = postponed.filter { node in
            self.reversals.proven.contains { $0.isSubset(of: node.possibleReversal) }
        }
        for node in nodes.filter({ $0.state != .postponed }) + reversed {
            context.ledger.update(node.name) { $0.possibleReversal = [] }
        }
        for node in reversed {
            self.openStop(of: node).map { context.markStarted($0) }
            if self.hasOpenDrain(node) {
                context.endDrains(of: node.name) { _ in true }
            }
        }
        return reversed
    }

    /// Takes a plain change for a start if it has sent the configured start command of a stopped service.
    mutating func recordStartCommand(_ act: Action, _ context: inout RunContext) {
        guard act.effectClass == .changes, let node = act.target.flatMap({ context.inventory[$0] }) else {
            return
        }
        for stop in context.ledger[node.name].stops where stop.effect == .stops && stop.isCertain {
            let names = stop.service.map { [$0] } ?? context.inventory.ownServices(of: node)
            if names.compactMap({ context.inventory.command(of: $0, .start, on: node) }).contains(where: act.runs) {
                context.markStarted(stop)
                self.expect(around: node.name, within: max(act.checkTime, NodeRecord.patience), &context)
            }
        }
    }
}

extension RunContext {
    fileprivate mutating func markStarted(_ stop: Absence) {
        self.changeStops(of: stop.node) { stops in
            stops.firstIndex(of: stop).map { stops[$0].state = .returning }
        }
    }
}
