// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunCore
import RunPlan
import RunVocabulary

/// Simulates the run's probes: their results and their latency.
extension Simulation {
    // MARK: Probes of the run

    mutating func ask(_ request: RequestID, _ order: ProbeRequest) {
        guard !order.targets.isEmpty else {
            // Probes without a target get only the answers that the scenario scripts.
            let facts = self.world.scriptedFacts(of: nil, asking: order.question)
            self.looks[request] = Look(
                order: order,
                isObservation: false,
                began: self.now,
                reports: [ProbeReport(target: nil, facts: facts)],
                missing: 0
            )
            self.queue.add(.answered(request), at: self.now + self.latency())
            return
        }
        self.looks[request] = Look(order: order, isObservation: false, began: self.now, missing: order.targets.count)
        let step = self.probingStep(asking: order.question)
        self.looks[request]?.step = step
        for target in order.targets {
            self.ask(target, request, within: order.timeout)
        }
    }

    mutating func observe(_ request: RequestID, nodes: [NodeName]) {
        // Each node uses its own monitor's probe, so only the request's timeout matters.
        let order = ProbeRequest(question: .tcp(port: ""), targets: nodes, timeout: Inventory.lookTimeout)
        self.looks[request] = Look(order: order, isObservation: true, began: self.now, missing: nodes.count)
        for node in nodes {
            self.ask(node, request, within: order.timeout)
        }
        if nodes.isEmpty {
            self.queue.add(.answered(request), at: self.now)
        }
    }

    /// Schedules a target's answer.
    ///
    /// An answer slower than the timeout counts as a timeout.
    private mutating func ask(_ node: NodeName, _ request: RequestID, within timeout: Milliseconds) {
        let latency = self.latency()
        self.queue.add(
            latency > timeout ? .silence(request, node) : .looked(request, node),
            at: self.now + min(latency, timeout)
        )
    }

    /// Computes a target's answer at the time when it arrives or times out.
    mutating func look(_ request: RequestID, at node: NodeName) {
        guard let look = self.looks[request] else {
            return
        }
        let question = look.order.question
        if let step = look.step, !self.world.isCut(node),
            let facts = self.world.takeProbeOutput(at: CommandSite(step: step, target: node))
        {
            self.report(request, node, facts)
            return
        }
        let isSilent =
            look.isObservation ? self.world.areMonitorsSilent(of: node) : self.world.isSilent(node, to: question)
        self.world.receive(question, at: node)
        guard !isSilent else {
            self.queue.add(.silence(request, node), at: max(self.now, look.began + look.order.timeout))
            return
        }
        var facts =
            look.isObservation ? self.world.observedFacts(of: node) : self.world.facts(of: node, asking: question)
        if look.isObservation {
            let health =
                self.watch?.machine.health(of: node) ?? self.monitor.health(of: node) ?? HealthModel.health(in: facts)
            facts["health"] = health.fact
        }
        self.report(request, node, facts)
    }

    mutating func report(_ request: RequestID, _ node: NodeName, _ facts: [String: Fact]) {
        guard var look = self.looks[request] else {
            return
        }
        var facts = facts
        // Checks that bypass the silent port still work, such as reading the disk over SSH.
        if !look.isObservation, facts == SimulatedProcess.silence {
            facts = self.world.facts(of: node, asking: look.order.question)
        }
        look.reports.append(ProbeReport(target: node, facts: facts))
        look.missing -= 1
        self.looks[request] = look
        if look.missing == 0 {
            self.finishLook(request)
        }
    }

    mutating func finishLook(_ request: RequestID) {
        guard let look = self.looks.removeValue(forKey: request) else {
            return
        }
        let reports =
            look.order.targets.isEmpty
            ? look.reports
            : look.order.targets.compactMap { target in look.reports.first { $0.target == target } }
        self.handle(
            look.isObservation
                ? .observed(request, reports: reports, at: self.now)
                : .probed(request, reports: reports, at: self.now)
        )
    }

    mutating func latency() -> Milliseconds {
        self.generator.length(in: self.scenario.durations.probe)
    }
}
