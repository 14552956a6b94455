// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Finds the plain changes that reverse a stop or a drain for which the runbook declares no start or return.
///
/// A start script and an uninstall have the same declared effect, so only the probes can tell them apart. Steps that
/// have brought one node back must bring back every other.
struct UndeclaredReturns: Hashable, Sendable {
    /// The services that a step starts or restarts; `nil` stands for any.
    private var startedServices: Set<String?> = []
    private var declaresReturns = false
    /// The plain changes that each postponed node has had since it was seen out of service.
    private var steps: [NodeName: Set<StateID>] = [:]
    /// The nodes that have served while drained, whose monitors therefore cannot show a return.
    private var hiddenDrains: Set<NodeName> = []
    private var reversals: Set<Set<StateID>> = []
    /// The end of the settling time in which some steps can show that they are a reversal.
    private var trials: [Set<StateID>: Instant] = [:]

    /// The postponed nodes that a plain change may have brought back.
    var undecided: Set<NodeName> { Set(self.steps.keys) }

    mutating func begin(_ context: RunContext) {
        for (id, state) in context.plan.states where ![.undo, .onFailure].contains(context.plan[id.region].role) {
            self.declaresReturns = self.declaresReturns || state.returns != nil
            if [.starts, .restarts].contains(context.step(id).effect(on: nil, context)) {
                self.startedServices.insert(context.step(id).service)
            }
        }
    }

    /// Returns the first stop that may keep a node from serving, unless a step is declared to reverse it.
    private func openStop(of node: WatchedNode, _ context: RunContext) -> StoppedNode? {
        context.stopped[node.name].first { stop in
            stop.effect == .stops && stop.state == .stopped
                && !node.servesDespite.contains(.onMachine(node.name, stop.step))
                && !self.startedServices.contains { $0 == nil || stop.service == nil || $0 == stop.service }
        }
    }

    private func hasOpenDrain(_ node: WatchedNode, _ context: RunContext) -> Bool {
        !self.declaresReturns && !self.hiddenDrains.contains(node.name)
            && context.stopped.drained.contains {
                $0.node == node.name && !node.servesDespite.contains(.onMachine(node.name, $0.step))
            }
    }

    /// Returns the postponed nodes that a change may bring back without declaring it.
    func candidates(of change: Change, in returns: Returns, _ context: RunContext) -> [WatchedNode] {
        guard change.effect == .changes, change.removed.isEmpty, !returns.nodes.isEmpty else {
            return []
        }
        return change.concerned.sorted().compactMap { returns.nodes[$0] }.filter { node in
            guard node.state == .postponed, node.before == .serving else {
                return false
            }
            guard !context.stopped.keepsDown(node.name) else {
                return self.openStop(of: node, context) != nil
            }
            // A local or suspected stop leaves no absence.
            return self.hasOpenDrain(node, context)
                || self.startedServices.isEmpty && returns.absences(around: node, context).isEmpty
        }
    }

    /// Records a change that is about to be sent.
    mutating func record(_ change: Change, by step: StateID, in returns: Returns, _ context: RunContext) {
        for name in change.removed {
            self.steps[name] = nil
        }
        for node in self.candidates(of: change, in: returns, context) {
            if node.health != .serving {
                self.steps[node.name, default: []].insert(step)
            } else if self.steps[node.name] == nil {
                self.hiddenDrains.insert(node.name)
            }
        }
    }

    /// Returns the nodes that have not been probed since the end of their steps' settling time.
    func settling(in returns: Returns) -> [NodeName] {
        self.steps.compactMap { name, steps in
            guard let end = self.trials[steps], let node = returns.nodes[name] else {
                return nil
            }
            return node.state == .postponed && node.checkedAt < end ? name : nil
        }
    }

    /// Begins the settling time of a node's steps, unless they have had it.
    mutating func beginTrial(of name: NodeName, at now: Instant) {
        if let steps = self.steps[name], self.trials[steps] == nil {
            self.trials[steps] = now + WatchedNode.settlingTime
        }
    }

    /// Gives all steps a second settling time, so that the ending does not overlook the return of the last nodes.
    mutating func renewTrials() {
        self.trials = [:]
    }

    /// Ends the stops and drains of those of some nodes that have had a reversal, and returns these nodes.
    mutating func reverse(among nodes: [WatchedNode], _ context: inout RunContext) -> [WatchedNode] {
        for node in nodes where node.state != .postponed {
            self.steps[node.name] = nil
        }
        self.reversals.formUnion(nodes.filter { $0.health == .serving }.compactMap { self.steps[$0.name] })
        let reversed = nodes.filter { node in self.reversals.contains { $0.isSubset(of: self.steps[node.name] ?? []) } }
        for node in reversed {
            self.steps[node.name] = nil
            self.openStop(of: node, context).map { context.markStarted($0) }
            if self.hasOpenDrain(node, context) {
                context.endDrains(of: node.name) { _ in true }
            }
        }
        return reversed
    }
}

extension Obligations {
    /// Awaits the undecided peers of a change, or all at the ending, if their steps have proved to be a reversal.
    ///
    /// - Returns: The reason to wait for that proof, or `nil`.
    mutating func decideReturns(before change: Change?, mayWait: Bool, _ context: inout RunContext) -> String? {
        var nodes = self.undeclared.undecided.sorted().compactMap { self.returns.nodes[$0] }
        if let change, !nodes.isEmpty {
            // The work on a stopped node relies on the run's stops, so a node that serves then is a lapse.
            let isStopped = change.concerned.allSatisfy(context.stopped.keepsDown)
            nodes = isStopped ? [] : self.returns.peers(of: change, among: nodes, context)
        }
        for node in self.undeclared.reverse(among: nodes, &context) {
            let absences = self.returns.absences(around: node, context)
            self.returns.update(node.name) { $0.servesDespite = $0.health == .serving ? absences : $0.servesDespite }
            self.conditions.dropStop(of: node.name)
            self.returns.expect(
                around: node.name,
                within: mayWait ? WatchedNode.patience : .zero,
                &self.rounds,
                context
            )
        }
        guard mayWait else {
            return nil
        }
        for node in nodes {
            self.undeclared.beginTrial(of: node.name, at: context.now)
        }
        let settling = nodes.map(\.name).filter(Set(self.undeclared.settling(in: self.returns)).contains)
        return settling.isEmpty ? nil : "checking whether the last change brings \(settling.abbreviatedList) back"
    }

    /// Takes a plain change for a start if it has sent the configured start command of a stopped service.
    mutating func recordStartCommand(_ act: Action, _ context: inout RunContext) {
        guard act.effectClass == .changes, let node = act.target.flatMap({ context.inventory[$0] }) else {
            return
        }
        for stop in context.stopped[node.name] where stop.effect == .stops && stop.state == .stopped {
            let names = stop.service.map { [$0] } ?? context.inventory.ownServices(of: node)
            if names.compactMap({ context.inventory.command(of: $0, .start, on: node) }).contains(where: act.runs) {
                context.markStarted(stop)
                self.conditions.dropStop(of: node.name)
                self.returns.expect(
                    around: node.name,
                    within: max(act.timeout, WatchedNode.patience),
                    &self.rounds,
                    context
                )
            }
        }
    }
}

extension RunContext {
    fileprivate mutating func markStarted(_ stop: StoppedNode) {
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
