// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
package import RunVocabulary

/// A node that a run has taken out of service and has not brought back.
package struct StoppedNode: Hashable, Sendable {
    package enum State: Hashable, Sendable {
        /// The command that takes it down is running, or did not succeed.
        case uncertain
        case stopped
        /// It was stopped, and the command that should start it did not succeed.
        case startFailed
        /// It was started, but the step's `verify` did not pass.
        case startUnverified
        /// It was started, and has not been seen serving since.
        case returning
        /// The run that this one retries stopped it, and this one did not get as far.
        case inherited
    }

    package let node: NodeName
    /// The step that took it down.
    package let step: StepKey
    package let effect: EffectClass
    /// The service, if the step names one.
    package let service: String?
    package internal(set) var state = State.uncertain
    /// Whether the step's runbook or one of its callers declares the node as `left_stopped`.
    var mayLast = false

    var text: String {
        self.text(naming: nil)
    }

    /// Describes the node; `name` replaces the step's key, and a brief text leaves out the step of a certain stop.
    func text(naming name: String?, isBrief: Bool = false) -> String {
        let subject = self.service.map { "\($0) on \(self.node)" } ?? self.node.text
        let step = name ?? "'\(self.step)'"
        let by = isBrief ? "" : " (by \(step))"
        switch (self.state, self.effect) {
        case (.uncertain, _): return "\(subject) may be down (\(step) did not succeed)"
        case (.startFailed, _): return "\(subject) is stopped\(by), and its start did not succeed"
        case (.startUnverified, _), (.returning, _): return "\(subject) was started, but was not seen to be up"
        case (.inherited, _): return "\(subject) may still be down (by \(step) of the earlier run)"
        case (.stopped, .fences): return "\(subject) is fenced\(by)"
        case (.stopped, .wipes): return "\(subject) was wiped\(by) and not started"
        case (.stopped, _): return "\(subject) is stopped\(by)"
        }
    }
}

/// Tracks the nodes that a run has out of service, from the effects that its commands declare.
///
/// The run holds these nodes. ``Obligations`` decides when a started one is back.
struct StoppedNodes: Hashable, Sendable {
    fileprivate var entries: [NodeName: [StoppedNode]] = [:]
    var drained: [DrainedNode] = []

    /// Whether the run has the node down or drained.
    func holds(_ node: NodeName) -> Bool {
        self.entries[node] != nil || self.drained.contains { $0.node == node }
    }

    /// Whether the run has the node down and has not tried to start it.
    func keepsDown(_ node: NodeName) -> Bool {
        self[node].contains { $0.state == .stopped }
    }

    subscript(node: NodeName) -> [StoppedNode] {
        self.entries[node, default: []]
    }

    var names: [NodeName] {
        self.entries.keys.sorted()
    }

    var all: [StoppedNode] {
        self.names.flatMap { self.entries[$0] ?? [] }
    }

    /// Adds the parts that decide the run's outcome to a fingerprint.
    func mix(into fingerprint: inout StateFingerprint, canAct: Bool) {
        for entry in self.drained {
            fingerprint.mix(entry.node.text)
            fingerprint.mix(entry.through?.text ?? "")
            fingerprint.mix(entry.isCertain)
        }
        guard !self.entries.isEmpty else {
            return
        }
        for entry in self.all where entry.state == .startFailed || canAct && entry.isStopped {
            fingerprint.mix(entry.node.text)
            fingerprint.mix(entry.state == .startFailed)
        }
    }
}

extension StoppedNode {
    /// Whether the run has stopped it for certain, and has not seen it back.
    fileprivate var isStopped: Bool {
        self.effect == .stops && (self.state == .stopped || self.state == .startFailed || self.state == .returning)
    }

    /// Whether it is a stop or a fence that no start has reversed.
    var isInForce: Bool {
        switch self.state {
        case .uncertain: self.effect == .stops || self.effect == .fences
        case .stopped, .startFailed: self.effect != .wipes
        case .startUnverified, .returning, .inherited: false
        }
    }

    /// Whether a step's command may be for the same service.
    fileprivate func isControlled(by step: StepMachine) -> Bool {
        step.planned.service == nil || self.service == nil || self.service == step.planned.service
    }
}

extension RunContext {
    /// Returns the nodes on which a step's command for one target has its effect.
    func nodes(affectedOn target: NodeName?, by step: StepMachine) -> [NodeName] {
        guard let target else {
            return []
        }
        return step.planned.state.action.affectsMachine
            ? self.inventory.nodes(onMachineOf: target).map(\.name) : [target]
    }

    /// Records that a step is about to take a target down.
    mutating func beginStops(on target: NodeName?, by step: StepMachine) {
        guard let effect = step.planned.effect(on: target, self), effect.takesDown else {
            return
        }
        let service = step.planned.service
        // A wipe adds nothing to the stop before it.
        for node in self.nodes(affectedOn: target, by: step)
        where !self.stopped[node].contains(where: {
            $0.state != .returning && ($0.service == service || effect == .wipes)
        }) {
            self.addStop(
                StoppedNode(
                    node: node,
                    step: step.key,
                    effect: effect,
                    service: service,
                    mayLast: self.mayLeaveStopped(node)
                )
            )
        }
    }

    private func mayLeaveStopped(_ node: NodeName) -> Bool {
        func declares(_ names: [String], of selections: [ResolvedSelection]) -> Bool {
            selections.contains { names.contains($0.name) && $0.nodes.contains(node) }
        }
        return declares(self.plan.assumptions?.leftStopped ?? [], of: self.selections)
            || self.scopes.compactMap(\.frame?.value).contains { declares($0.leftStopped, of: $0.selections) }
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
            self.changeStops(of: node) { entries in
                if effect.takesDown, outcome == .succeeded {
                    // The command's own entry replaces a start that the run was still waiting for.
                    entries.removeAll { $0.state == .returning && $0.isControlled(by: step) }
                }
                for index in entries.indices where entries[index].isControlled(by: step) {
                    if outcome == .succeeded {
                        entries[index].state = starts ? .returning : .stopped
                    } else if starts, lane.wasDone {
                        entries[index].state = .startUnverified
                    } else if starts, entries[index].isStopped, outcome != .cancelled {
                        entries[index].state = .startFailed
                    }
                }
            }
        }
        return starts && outcome == .succeeded ? nodes : []
    }

    /// Ends the entries of a node whose start has succeeded.
    mutating func releaseStarted(_ node: NodeName) {
        self.changeStops(of: node) { $0.removeAll { $0.state == .returning } }
    }

    /// Forgets the nodes that a successful run has no reason to think are down.
    mutating func releaseRunningNodes(except missing: Set<NodeName> = []) {
        for node in self.stopped.names where !missing.contains(node) {
            self.changeStops(of: node) {
                $0.removeAll { $0.state == .startUnverified || $0.state == .returning || $0.effect == .wipes }
            }
        }
    }

    /// The nodes that the earlier run left stopped, and to which this retry has done nothing.
    var inheritedStops: [StoppedNode] {
        guard let work = self.work?.value else {
            return []
        }
        let changes = work.entries.filter { $0.command.effect.isMutating && $0.result != .notSent }
        let handled = work.seenRunning.union(changes.map(\.command.target))
        return (work.earlier?.commands ?? []).filter { $0.state == .mustHold && !handled.contains($0.target) }
            .compactMap { command in
                command.target.map {
                    StoppedNode(
                        node: $0,
                        step: StepKey(command.place),
                        effect: command.effect,
                        service: nil,
                        state: .inherited
                    )
                }
            }
    }

    mutating func addStop(_ entry: StoppedNode) {
        if !self.stopped.holds(entry.node) {
            self.note(.tookDown(entry.node, entry.step))
        }
        self.stopped.entries[entry.node, default: []].append(entry)
    }

    mutating func changeStops(of node: NodeName, _ body: (inout [StoppedNode]) -> Void) {
        guard var entries = self.stopped.entries[node] else {
            return
        }
        body(&entries)
        self.stopped.entries[node] = entries.isEmpty ? nil : entries
        if !self.stopped.holds(node) {
            self.note(.returned(node))
        }
    }
}

extension PlannedStep {
    /// The service that its command controls, if it names one.
    var service: String? {
        if case .run(let action) = self.state.action, case .service(let name, _) = action.command { name } else { nil }
    }
}
