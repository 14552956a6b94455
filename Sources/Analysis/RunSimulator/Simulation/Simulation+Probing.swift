// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// Simulates the run's probes: their results and their latency.
extension Simulation {
    // MARK: Probes of the run

    mutating func ask(_ request: RequestID, _ order: ProbeRequest) {
        guard !order.targets.isEmpty else {
            // Probes without a target get only the answers that the scenario scripts.
            self.clusterState.markAnswerUsed(of: nil, to: order.question)
            let facts = self.clusterState.scriptedFacts(of: nil, asking: order.question)
            self.healthChecks[request] = HealthCheck(
                order: order,
                isObservation: false,
                began: self.now,
                reports: [ProbeReport(target: nil, facts: facts)],
                missing: 0
            )
            self.queue.add(.answered(request), at: self.now + self.latency())
            return
        }
        self.healthChecks[request] = HealthCheck(
            order: order,
            isObservation: false,
            began: self.now,
            missing: order.targets.count
        )
        let step = self.probingStep(asking: order.question)
        self.healthChecks[request]?.step = step
        for target in order.targets {
            self.ask(target, request, within: order.timeout)
        }
    }

    mutating func observe(_ request: RequestID, nodes: [NodeName]) {
        // Each node uses its own monitor's probe, so only the request's timeout matters.
        let order = ProbeRequest(question: .tcp(port: ""), targets: nodes, timeout: Inventory.probeTimeout)
        self.healthChecks[request] = HealthCheck(
            order: order,
            isObservation: true,
            began: self.now,
            missing: nodes.count
        )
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
            latency > timeout ? .silence(request, node) : .healthChecked(request, node),
            at: self.now + min(latency, timeout)
        )
    }

    /// Computes a target's answer at the time when it arrives or times out.
    mutating func healthCheck(_ request: RequestID, at node: NodeName) {
        guard let healthCheck = self.healthChecks[request] else {
            return
        }
        let question = healthCheck.order.question(for: node)
        if let step = healthCheck.step, !self.clusterState.isCut(node),
            let facts = self.clusterState.takeProbeOutput(at: CommandSite(step: step, target: node))
        {
            self.report(request, node, facts)
            return
        }
        let isSilent =
            healthCheck.isObservation
            ? self.clusterState.areMonitorsSilent(of: node) : self.clusterState.isSilent(node, to: question)
        self.clusterState.receive(question, at: node)
        if !healthCheck.isObservation {
            for asked in [question] + question.assessedProbes {
                self.clusterState.markAnswerUsed(of: node, to: asked)
            }
        }
        guard !isSilent else {
            self.queue.add(.silence(request, node), at: max(self.now, healthCheck.began + healthCheck.order.timeout))
            return
        }
        let facts =
            healthCheck.isObservation
            ? self.factsWithHealth(of: node) : self.clusterState.facts(of: node, asking: question)
        self.report(request, node, facts)
    }

    private func factsWithHealth(of node: NodeName) -> [String: Fact] {
        var facts = self.clusterState.observedFacts(of: node)
        let health =
            self.watch?.machine.health(of: node) ?? self.health[node]?.health ?? HealthModel.health(in: facts)
        facts["health"] = health.fact
        return facts
    }

    /// Returns a node's facts for the run's obligations, whose probes take no simulated time.
    ///
    /// The facts of `probe_results` stand until the run changes something.
    func monitoredFacts(of node: NodeName) -> [String: Fact] {
        if !self.hasActed, let given = self.givenObservations[node] {
            return given
        }
        return self.clusterState.areMonitorsSilent(of: node) ? SimulatedProcess.silence : self.factsWithHealth(of: node)
    }

    mutating func report(_ request: RequestID, _ node: NodeName, _ facts: [String: Fact]) {
        guard var healthCheck = self.healthChecks[request] else {
            return
        }
        var facts = facts
        // Checks that bypass the silent port still work, such as reading the disk over SSH.
        if !healthCheck.isObservation, facts == SimulatedProcess.silence {
            facts = self.clusterState.facts(of: node, asking: healthCheck.order.question(for: node))
        }
        healthCheck.reports.append(ProbeReport(target: node, facts: facts))
        healthCheck.missing -= 1
        self.healthChecks[request] = healthCheck
        if healthCheck.missing == 0 {
            self.finishProbe(request)
        }
    }

    mutating func finishProbe(_ request: RequestID) {
        guard let healthCheck = self.healthChecks.removeValue(forKey: request) else {
            return
        }
        var reports =
            healthCheck.order.targets.isEmpty
            ? healthCheck.reports
            : healthCheck.order.targets.compactMap { target in healthCheck.reports.first { $0.target == target } }
        if !healthCheck.isObservation {
            reports = self.addingScriptedOutput(to: reports, answering: request)
            reports = self.assumingResults(in: reports, of: healthCheck, answering: request)
        }
        reports = self.applyingProbeResults(to: reports, of: healthCheck)
        self.handle(
            healthCheck.isObservation
                ? .observed(request, reports: reports, at: self.now) : .probed(request, reports: reports, at: self.now)
        )
    }

    mutating func latency() -> Milliseconds {
        self.generator.length(in: self.scenario.durations.probe)
    }
}
