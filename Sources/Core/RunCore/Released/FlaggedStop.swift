// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// An ``Absence`` with the flags by which version 0.3.0 decides when it is back.
struct FlaggedStop: Hashable, Sendable {
    let node: NodeName
    let step: StepKey
    let effect: EffectClass
    let service: String?
    fileprivate var state = Absence.State.uncertain
    /// Whether it was serving until the run took it down; `nil` if it was not probed then.
    fileprivate var wasServing: Bool?
    /// Whether the ``ReturnWatch`` ends this entry, by seeing the node serve.
    fileprivate var isAwaited = false
    /// Whether only a restart that names no service may have started it, so that only a monitor can show it back.
    fileprivate var isPresumed = false

    fileprivate var plain: Absence {
        Absence(node: self.node, step: self.step, effect: self.effect, service: self.service, state: self.state)
    }
}

extension FlaggedStop {
    /// Whether the run has stopped it for certain.
    fileprivate var isStopped: Bool {
        self.effect == .stops
            && (self.state == .certain || self.state == .startFailed || self.state == .returning && self.isPresumed)
    }

    /// Whether a step's command may be for the same service.
    fileprivate func isControlled(by step: StepMachine) -> Bool {
        step.planned.service == nil || self.service == nil || self.service == step.planned.service
    }

    /// Whether a step restarts something without naming it, and so may leave this service stopped.
    fileprivate func mayBeMissed(by step: StepMachine) -> Bool {
        self.service != nil && step.planned.service == nil && step.planned.acting?.effect == .restarts
    }

    /// The consequence of a start or a restart for one entry, the weakest first.
    fileprivate enum Sequel: Comparable {
        /// The entry ends, because it was verified or the engine has not probed the node.
        case back
        /// The entry ends without evidence, because the node was not seen serving before either.
        case unverified
        case stillDown
        /// The node owes no return, but its service may still be stopped.
        case watched
        case awaited
    }

    /// Applies a start or a restart that has succeeded.
    fileprivate mutating func start(by step: StepMachine, isVerified: Bool, isMonitored: Bool) -> Sequel {
        let isPresumed = self.mayBeMissed(by: step)
        guard isPresumed || !isVerified, let wasServing = self.wasServing else {
            return .back
        }
        guard wasServing || isPresumed && isMonitored else {
            return .unverified
        }
        (self.state, self.isAwaited, self.isPresumed) = (.returning, true, isPresumed)
        return wasServing ? .awaited : .watched
    }

    /// Applies a start or a restart that has not succeeded; `wasDone` means that only its `verify` failed.
    fileprivate mutating func failToStart(by step: StepMachine, _ outcome: Outcome, wasDone: Bool) -> Sequel {
        if wasDone {
            self.state = .startUnverified
        } else if self.isStopped, outcome != .cancelled {
            self.state = .startFailed
            return .stillDown
        } else if self.step != step.key {
            return .stillDown
        }
        self.isAwaited = self.wasServing == true
        return self.isAwaited ? .awaited : .stillDown
    }
}

extension RunContext {
    /// Records that a step is about to take a target down.
    mutating func takeDown(_ target: NodeName?, by step: StepMachine) {
        guard let effect = step.planned.effect(on: target, self), effect.takesDown else {
            return
        }
        let service = step.planned.service
        for node in self.nodes(affectedOn: target, by: step) {
            // A wipe adds nothing to the stop before it.
            let known = self.third.stops[node] ?? []
            if !known.contains(where: { !$0.isAwaited && ($0.service == service || effect == .wipes) }) {
                self.add(FlaggedStop(node: node, step: step.key, effect: effect, service: service))
            }
        }
    }

    private mutating func add(_ entry: FlaggedStop) {
        self.add(entry.plain)
        self.third.stops[entry.node, default: []].append(entry)
    }

    /// Records that a step's command has not reached a target, which is therefore no more down than before.
    mutating func leaveAlone(_ target: NodeName?, by step: StepMachine) {
        for node in self.nodes(affectedOn: target, by: step) {
            self.change(node) { $0.removeAll { $0.step == step.key } }
        }
    }

    /// Records which of the nodes that a command has taken down were serving until then.
    mutating func record(serving: [NodeName], before act: Action, of step: StepMachine) {
        for node in self.nodes(affectedOn: act.target, by: step) {
            self.change(node) { entries in
                // The command replaces the start that the run was still waiting for.
                let replaced = entries.filter { $0.isAwaited && $0.isControlled(by: step) && !$0.mayBeMissed(by: step) }
                guard let own = entries.lastIndex(where: { $0.step == step.key && !$0.isAwaited }) else {
                    return
                }
                entries[own].wasServing =
                    serving.contains(node) || (replaced + [entries[own]]).contains { $0.wasServing == true }
                entries.removeAll(where: replaced.contains)
            }
        }
    }

    /// Records how a lane's command has ended.
    mutating func settle(_ lane: TargetCommandMachine, of step: StepMachine, as outcome: Outcome) {
        guard let effect = step.planned.effect(on: lane.target, self), effect.takesDown || effect == .starts else {
            return
        }
        for node in self.nodes(affectedOn: lane.target, by: step) {
            if effect == .starts || effect == .restarts {
                self.settleStart(of: node, by: lane, of: step, as: outcome)
            } else if outcome == .succeeded {
                self.change(node) { entries in
                    for index in entries.indices where entries[index].isControlled(by: step) {
                        (entries[index].state, entries[index].isAwaited) = (.certain, false)
                    }
                }
            }
        }
    }

    private mutating func settleStart(
        of node: NodeName,
        by lane: TargetCommandMachine,
        of step: StepMachine,
        as outcome: Outcome
    ) {
        let isVerified = step.planned.acting?.verify != nil && node == lane.target
        let isMonitored = self.inventory[node]?.allMonitors.isEmpty == false
        var strongest = FlaggedStop.Sequel.back
        self.change(node) { entries in
            for index in entries.indices.reversed() where entries[index].isControlled(by: step) {
                let sequel =
                    outcome == .succeeded
                    ? entries[index].start(by: step, isVerified: isVerified, isMonitored: isMonitored)
                    : entries[index].failToStart(by: step, outcome, wasDone: lane.wasDone)
                strongest = max(strongest, sequel)
                if sequel < .stillDown {
                    entries.remove(at: index)
                }
            }
        }
        switch strongest {
        case .awaited: self.expectReturn(of: node, after: outcome == .succeeded ? lane : nil, of: step)
        case .watched: self.watchWithoutWaiting(for: node)
        case .unverified where self.third.stops[node] == nil: self.noteUnverified(node)
        case .back, .unverified, .stillDown: break
        }
    }

    /// Takes over the nodes that the earlier run of a retry did not see back.
    mutating func inheritMissingNodes() {
        for node in self.binding.retry?.trace?.missingNodes ?? [] where self.inventory[node] != nil {
            var entry = FlaggedStop(node: node, step: StepKey("retry"), effect: .restarts, service: nil)
            (entry.state, entry.wasServing, entry.isAwaited) = (.returning, true, true)
            self.add(entry)
            self.expectReturn(ofInherited: node)
        }
    }

    /// Ends the outage of a node that the run has started and that is seen back, by a monitor or by the author's `wait`.
    mutating func seeBack(_ node: NodeName, byMonitor: Bool) {
        self.change(node) { $0.removeAll { $0.isAwaited && (byMonitor || !$0.isPresumed) } }
    }

    /// The nodes that were serving until the run stopped the service of all their roles, so that they cannot serve now.
    var stoppedServices: [FlaggedStop] {
        self.ledger.stoppedNodes.flatMap { self.third.stops[$0] ?? [] }.filter { entry in
            guard entry.state == .certain, entry.effect == .stops, entry.wasServing == true,
                let node = self.inventory[entry.node]
            else {
                return false
            }
            let traits = self.inventory.traits(of: node)
            let services = node.roles.map { role in traits.first { $0.name == role }?.service ?? role }
            return Set(services) == entry.service.map { [$0] }
        }
    }

    /// Forgets the nodes that a successful run has no reason to think are down.
    mutating func forgetRunningNodes() {
        for node in self.ledger.stoppedNodes {
            self.change(node) {
                $0.removeAll { !$0.isAwaited && ($0.state == .startUnverified || $0.effect == .wipes) }
            }
        }
    }

    private mutating func change(_ node: NodeName, _ body: (inout [FlaggedStop]) -> Void) {
        guard var entries = self.third.stops[node] else {
            return
        }
        body(&entries)
        self.third.stops[node] = entries.isEmpty ? nil : entries
        if self.third.returns != nil, !entries.contains(where: \.isAwaited) {
            self.third.returns?.value.forget(node)
        }
        self.changeStops(of: node) { $0 = entries.map(\.plain) }
    }
}
