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
        fileprivate var declaresReturns = false
        /// The plain changes that have brought a node back.
        fileprivate var proven: Set<Set<StateID>> = []
        /// The end of the settling time in which some steps can show that they do.
        var trials: [Set<StateID>: Instant] = [:]
    }

    mutating func findDeclaredReversals(_ context: RunContext) {
        for (id, state) in context.plan.states where ![.undo, .onFailure].contains(context.plan[id.region].role) {
            self.reversals.declaresReturns = self.reversals.declaresReturns || state.returns != nil
            if [.starts, .restarts].contains(context.step(id).effect(on: nil, context)) {
                self.reversals.startedServices.insert(context.step(id).service)
            }
        }
    }

    /// Returns the first stop that may keep a node from serving, unless a step is declared to reverse it.
    private func openStop(of node: NodeRecord) -> Absence? {
        node.stops.first { stop in
            stop.effect == .stops && stop.isCertain && !node.servesDespite.contains(.absence(of: node.name, stop.step))
                && !self.reversals.startedServices.contains(where: stop.concerns)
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
    /// - Returns: The reason to wait for that proof, or `nil`.
    mutating func decideReturns(before change: Change?, mayWait: Bool, _ context: inout RunContext) -> String? {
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
        let settling = nodes.filter(self.isOnTrial).map(\.name)
        return settling.isEmpty ? nil : "checking whether the last change brings \(settling.abbreviatedList) back"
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
                self.expect(around: node.name, within: max(act.timeout, NodeRecord.patience), &context)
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

extension Action {
    /// Whether it is this command, or a script that has it as an unindented line, with or without sudo.
    fileprivate func runs(_ command: [String]) -> Bool {
        func bare(_ words: [String]) -> String {
            words.drop(while: ["sudo", "-n"].contains).joined(separator: " ")
        }
        switch self.command {
        case .arguments(let words): return bare(words) == bare(command)
        case .script(let text, _):
            return text.split(whereSeparator: \.isNewline).contains { line in
                bare(line.split(separator: " ", omittingEmptySubsequences: false).map(String.init)) == bare(command)
            }
        case .request: return false
        }
    }
}
