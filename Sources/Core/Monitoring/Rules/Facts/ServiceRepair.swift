// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Decides whether the built-in runbook `repair_service` may act alone, from what only the daemon has seen of a node.
struct ServiceRepair {
    enum Verdict {
        /// It is too early to act or to ask, for this reason.
        case waiting(String)
        /// The reason for asking an approver, which names no node so that one approval can cover several.
        case objection(String)
        case clear
    }

    /// The time for the service manager's first answer.
    private static let readingTime = Milliseconds.seconds(30)
    /// Service managers report a process's age in whole seconds.
    private static let agePrecision = Milliseconds.seconds(2)

    private let start: TriggeredStart
    private let node: Node
    private let record: NodeState
    private let firedAt: Instant

    /// Fails for any other runbook, and for a start that no condition requests.
    init?(_ start: TriggeredStart) {
        guard start.runbook.isServiceRepair, let firing = start.cause.firing,
            let node = firing.node.flatMap({ start.inventory[$0] })
        else {
            return nil
        }
        (self.start, self.node, self.record) = (start, node, start.nodes[node.name])
        self.firedAt = firing.since + firing.trigger.holdsFor
    }

    var isCrash: Bool { self.record.serviceReading?.state == .crashed }
    var isStop: Bool { self.record.isStopped }

    /// The text for the trigger's evidence, which is empty if there is no objection.
    var objection: String {
        switch self.verdict {
        case .waiting(let reason), .objection(let reason): reason
        case .clear: ""
        }
    }

    /// The nodes of the roles to which the service belongs.
    var group: Set<NodeName> {
        let roles = Set(self.roles.map(\.name))
        return self.start.runbook.scope.filter {
            self.start.inventory[$0]?.roles.contains(where: roles.contains) == true
        }
    }

    private var roles: [(name: String, isStateless: Bool)] {
        let inventory = self.start.inventory
        let traits = inventory.traits(of: self.node)
        return self.node.roles.compactMap { name in
            let role = traits.first { $0.name == name }
            return inventory.service(role?.service ?? name, on: self.node).map { _ in (name, role?.isStateless == true)
            }
        }
    }

    var verdict: Verdict {
        guard let reading = self.record.serviceReading else {
            return self.start.now < self.firedAt + Self.readingTime
                ? .waiting("the service manager of \(self.node.name) is being asked")
                : .objection("the state of its service cannot be read")
        }
        if self.isYoung(reading) {
            return .waiting("the service of \(self.node.name) is still starting")
        }
        let objection: String? =
            switch reading.state {
            case .crashed: nil
            case .running: self.objectionToRestart(reading)
            case .starting: "its service does not finish starting"
            case .stopped, .stopping: "its service was stopped, and did not crash"
            case .crashLoop, .startLimit: "its service keeps crashing"
            case .missing: "its service is not installed"
            case nil: "its service may have been stopped on purpose"
            }
        let roles = self.roles
        let stateful = roles.isEmpty ? self.node.roles.first : roles.first { !$0.isStateless }?.name
        return (objection ?? stateful.map { "the role '\($0)' is not declared stateless" }).map(Verdict.objection)
            ?? .clear
    }

    private func hasServed(_ reading: NodeState.ServiceReading) -> Bool {
        guard let begin = reading.startedAt, let served = self.record.servedAt else { return false }
        return begin + Self.agePrecision <= served
    }

    /// Whether the process may still come up; one that is replaced again and again gets twice the time in all.
    private func isYoung(_ reading: NodeState.ServiceReading) -> Bool {
        guard case .span(let startTime)? = self.start.runbook.parameters["start_time"] else { return false }
        let (now, failure) = (self.start.now, self.record.failureStart(at: self.start.now))
        switch reading.state {
        case .starting: return now < failure + startTime
        case .running:
            return !self.hasServed(reading) && reading.startedAt.map { now < $0 + startTime } == true
                && now < failure + startTime * 2
        default: return false
        }
    }

    private func objectionToRestart(_ reading: NodeState.ServiceReading) -> String? {
        guard self.record.health.isHung else {
            return "its service runs, but does not serve"
        }
        guard self.record.health.hasAccepted else {
            return "its port accepts no connections, which a firewall can cause too"
        }
        guard self.hasServed(reading) else {
            return "its process has not been seen to serve"
        }
        let others = self.group.subtracting([self.node.name])
        guard !others.contains(where: { self.start.nodes[$0].health.isStalled }) else {
            return "another node of its role hangs too"
        }
        let drained: [NodeName] = self.start.drains.flatMap(\.nodes)
        let isServed = others.subtracting(drained).contains { name in
            let record = self.start.nodes[name]
            return record.state == .up && record.health.latest == .up && record.hold == nil
        }
        return isServed ? nil : "no other node of its role serves"
    }
}

extension WatchedRunbook {
    /// Whether it is the built-in `repair_service`, and not an older runbook of the site with the same name.
    var isServiceRepair: Bool {
        self.name == "repair_service" && self.plan.allSelections.contains { $0.hasService != nil }
    }
}
