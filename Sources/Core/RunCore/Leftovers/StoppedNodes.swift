// Selfheal
// SPDX-License-Identifier: Apache-2.0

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
        /// The run that this one retries stopped it, and this one did not get as far.
        case inherited
    }

    package let node: NodeName
    /// The step that took it down.
    package let step: StepKey
    package let effect: EffectClass
    /// The service, if the step names one.
    package let service: String?
    package fileprivate(set) var state = State.uncertain

    var text: String {
        self.text(naming: nil)
    }

    /// Describes the node; `name` replaces the step's key.
    func text(naming name: String?) -> String {
        let subject = self.service.map { "\($0) on \(self.node)" } ?? self.node.text
        let step = name ?? "'\(self.step)'"
        switch (self.state, self.effect) {
        case (.uncertain, _): return "\(subject) may be down (\(step) did not succeed)"
        case (.startFailed, _): return "\(subject) is stopped (by \(step)), and its start did not succeed"
        case (.startUnverified, _): return "\(subject) was started, but was not seen to be up"
        case (.inherited, _): return "\(subject) may still be down (by \(step) of the earlier run)"
        case (.stopped, .fences): return "\(subject) is fenced (by \(step))"
        case (.stopped, .wipes): return "\(subject) was wiped (by \(step)) and not started"
        case (.stopped, _): return "\(subject) is stopped (by \(step))"
        }
    }
}

/// Tracks the nodes that a run has out of service, from the effects that its commands declare.
struct StoppedNodes: Hashable, Sendable {
    fileprivate var entries: [NodeName: [StoppedNode]] = [:]

    var names: [NodeName] {
        self.entries.keys.sorted()
    }

    var all: [StoppedNode] {
        self.names.flatMap { self.entries[$0] ?? [] }
    }

    /// Adds the parts that decide the run's outcome to a fingerprint.
    func mix(into fingerprint: inout StateFingerprint, canAct: Bool) {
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
    /// Whether the run has stopped it for certain.
    fileprivate var isStopped: Bool {
        self.effect == .stops && (self.state == .stopped || self.state == .startFailed)
    }
}

extension RunContext {
    /// Records that a step is about to take a node down.
    mutating func takeDown(_ node: NodeName?, by step: StepMachine) {
        guard let node, let effect = step.planned.effect(on: node, self), effect.takesDown else {
            return
        }
        let (known, service) = (self.stopped.entries[node] ?? [], step.planned.service)
        // A wipe adds nothing to the stop before it.
        guard !known.contains(where: { $0.service == service || effect == .wipes }) else {
            return
        }
        self.stopped.entries[node] = known + [StoppedNode(node: node, step: step.key, effect: effect, service: service)]
        if known.isEmpty {
            self.note(.tookDown(node, step.key))
        }
    }

    /// Records that a step's command has not reached a node, which is therefore no more down than before.
    mutating func leaveAlone(_ node: NodeName?, by step: StepMachine) {
        self.change(node) { $0.removeAll { $0.step == step.key } }
    }

    /// Records how a step's command on a node has ended; `wasDone` means that it completed, even if it was not verified.
    mutating func settle(_ node: NodeName?, after step: StepMachine, _ outcome: Outcome, wasDone: Bool) {
        guard let effect = step.planned.effect(on: node, self), effect.takesDown || effect == .starts else {
            return
        }
        let service = step.planned.service
        self.change(node) { entries in
            for index in entries.indices.reversed()
            where service == nil || entries[index].service == nil || entries[index].service == service {
                if effect != .starts, effect != .restarts {
                    entries[index].state = outcome == .succeeded ? .stopped : entries[index].state
                } else if outcome == .succeeded {
                    entries.remove(at: index)
                } else if wasDone {
                    entries[index].state = .startUnverified
                } else if entries[index].isStopped, outcome != .cancelled {
                    entries[index].state = .startFailed
                }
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

    /// Forgets the nodes that a successful run has no reason to think are down.
    mutating func forgetRunningNodes() {
        for node in self.stopped.names {
            self.change(node) { $0.removeAll { $0.state == .startUnverified || $0.effect == .wipes } }
        }
    }

    private mutating func change(_ node: NodeName?, _ body: (inout [StoppedNode]) -> Void) {
        guard let node, var entries = self.stopped.entries[node] else {
            return
        }
        body(&entries)
        self.stopped.entries[node] = entries.isEmpty ? nil : entries
        if entries.isEmpty {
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
