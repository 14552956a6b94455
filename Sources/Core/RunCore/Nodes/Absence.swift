// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
package import RunVocabulary

/// One command's takedown or drain of a node, which the run has not seen reversed.
package struct Absence: Hashable, Sendable {
    enum Kind: String, Hashable, Sendable {
        /// A stop, a fence, a wipe or a restart.
        case stop
        case drain
    }

    /// A drain is only ever `uncertain` or `certain`.
    enum State: Hashable, Sendable, CaseIterable {
        /// The command is running, or did not succeed.
        case uncertain
        case certain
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
    package let step: StepKey
    var kind = Kind.stop
    /// The effect of a stop's command.
    var effect = EffectClass.changes
    /// The service, if a stop's step names one.
    var service: String?
    /// The target of a drain's command, such as one of several load balancers.
    var through: NodeName?
    /// The place of a drain among the run's drains.
    var number = 0
    var state = State.uncertain
    /// Whether the step's runbook or one of its callers declares the node as `left_stopped`.
    package internal(set) var mayLast = false

    package var isCertain: Bool { self.state == .certain }

    /// Whether the run has stopped the node for certain, and has not seen it back.
    var isStopped: Bool {
        self.effect == .stops && (self.state == .certain || self.state == .startFailed || self.state == .returning)
    }

    /// Whether it is a stop, a fence or a drain that nothing has reversed.
    var isInForce: Bool {
        switch self.state {
        case .uncertain: self.kind == .drain || self.effect == .stops || self.effect == .fences
        case .certain, .startFailed: self.effect != .wipes
        case .startUnverified, .returning, .inherited: false
        }
    }

    /// Whether a command for this service, or for an unnamed one, may be for the same service.
    func concerns(service: String?) -> Bool {
        service == nil || self.service == nil || self.service == service
    }

    /// Describes the node; `name` replaces the step's key, and a brief text leaves out a step that has succeeded.
    func text(naming name: String?, isBrief: Bool = false) -> String {
        let subject = self.service.map { "\($0) on \(self.node)" } ?? self.node.text
        let step = name ?? "'\(self.step)'"
        let by = isBrief ? "" : " (by \(step))"
        switch (self.state, self.effect) {
        case (.uncertain, _):
            return "\(subject) may be \(self.kind == .drain ? "drained" : "down") (\(step) did not succeed)"
        case (.startFailed, _): return "\(subject) is stopped\(by), and its start did not succeed"
        case (.startUnverified, _), (.returning, _): return "\(subject) was started, but was not seen to be up"
        case (.inherited, _): return "\(subject) may still be down (by \(step) of the earlier run)"
        case (.certain, .fences): return "\(subject) is fenced\(by)"
        case (.certain, .wipes): return "\(subject) was wiped\(by) and not started"
        case (.certain, _): return "\(subject) is \(self.kind == .drain ? "drained" : "stopped")\(by)"
        }
    }
}
