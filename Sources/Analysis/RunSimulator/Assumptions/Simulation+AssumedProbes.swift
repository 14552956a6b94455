// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// Supplies the probe results that a scenario with `assume_success` lacks.
///
/// A `probe` step finds a typical server. A `wait` or a `verify` gets opaque data, which satisfies its condition.
extension Simulation {
    /// The fields that only the probed program or application could give.
    private static let contentFields: Set<String> = [
        "exit_status", "stdout", "stderr", "body", "json", "headers", "message",
    ]

    mutating func assumingResults(
        in reports: [ProbeReport],
        of check: HealthCheck,
        answering request: RequestID
    ) -> [ProbeReport] {
        guard self.scenario.assumesSuccess, let key = self.machine?.step(awaiting: request),
            let state = self.machine?.state(ofRunning: key), let probe = state.action.probes.last
        else {
            return reports
        }
        return reports.map { report in
            var facts = report.facts
            let source = OpaqueSource(resultOf: key, on: report.target)
            let fields = probe.descriptor.fields.map(\.name).filter {
                !["answered", "latency", "problem"].contains($0)
            }
            if case .kafka(let asked) = probe, asked.contains(.lag), facts["serving"] == .bool(true) {
                facts.merge(source.facts(fields.filter { $0.hasPrefix("lag_") })) { own, _ in own }
            }
            guard facts["problem"] == SimulatedCluster.unscripted else {
                return ProbeReport(target: report.target, facts: facts)
            }
            if let node = self.unrepairedNode(awaitedBy: key, state, on: report.target) {
                let problem = "the scenario has killed \(node), and no step starts it"
                return ProbeReport(target: report.target, facts: ["problem": .string(problem)])
            }
            guard !self.waitsForCluster(source, state) else {
                return ProbeReport(
                    target: report.target,
                    facts: ["problem": .string("the simulated cluster is still changing")]
                )
            }
            facts = ["answered": .bool(true), "problem": .string(""), "latency": .span(Milliseconds(5))]
            let question = report.target.map(check.order.question) ?? check.order.question
            if let typical = self.typicalFacts(of: report.target, asked: question, by: state) {
                facts.merge(typical) { own, _ in own }
                facts.merge(source.facts(fields.filter(Self.contentFields.contains))) { $1 }
            } else {
                facts.merge(source.facts(fields)) { own, _ in own }
            }
            return ProbeReport(target: report.target, facts: facts)
        }
    }

    /// Returns a node that a `wait` or a `verify` is about, if the author has killed it and the run will not start it.
    private func unrepairedNode(awaitedBy key: StepKey, _ state: PlanState, on target: NodeName?) -> NodeName? {
        guard !self.scenario.hasGeneratedFaults, state.action.verb != "probe", let machine = self.machine else {
            return nil
        }
        let wait = machine.waitSubjects[key]
        let subjects = (wait?.declared ?? []) + (target.map { [$0] } ?? wait?.mentioned ?? [])
        let killed = self.scenario.faults.filter { $0.kind == .kill || $0.kind == .wipe }.flatMap(\.nodes)
        guard let node = subjects.first(where: { killed.contains($0) && self.clusterState.meets([.down], $0) }) else {
            return nil
        }
        let ahead = machine.ahead(PlanRelevance(of: self.plan)).states.map { self.plan[$0].action.acting?.effect }
        return ahead.contains(.starts) || ahead.contains(.restarts) ? nil : node
    }

    /// Whether a `wait` or a `verify` should probe again, because it may be the one that waits for a starting node.
    ///
    /// It is never held until its timeout.
    private mutating func waitsForCluster(_ source: OpaqueSource, _ state: PlanState) -> Bool {
        var (timeout, margin) = (Milliseconds.zero, Milliseconds.zero)
        if case .wait(let wait) = state.action {
            (timeout, margin) = (wait.timeout, wait.every * (wait.consecutive + 1))
        } else if let acting = state.action.acting, let verify = acting.verify {
            (timeout, margin) = (acting.timeout, verify.every * 3)
        }
        let since = self.waitingSince[source] ?? self.now
        let limit = state.timeout == nil ? timeout : min(timeout, .minutes(2))
        let waits = self.clusterState.nextMoment != nil && self.now.elapsed(since: since) + margin < limit
        self.waitingSince[source] = waits ? since : nil
        return waits
    }

    /// Returns `nil` if the result is to be opaque.
    private mutating func typicalFacts(
        of target: NodeName?,
        asked question: ProbeRequest.Question,
        by state: PlanState
    ) -> [String: Fact]? {
        guard case .probe = state.action, self.scenario.alternatives?.contains(.isAtypical(state.step)) != true else {
            return nil
        }
        let (facts, finding): ([String: Fact], String)
        switch question {
        case .http: (facts, finding) = (["status": .int(200)], "gets status 200 from a running server")
        case .generic(let call) where call.descriptor.fields.contains { $0.name == "role" }:
            let nodes = self.clusterState.inventory.nodes
            let peers = nodes.filter { $0.roles == target.flatMap { self.clusterState.inventory[$0] }?.roles }.map(
                \.name
            )
            let primary: [String: Fact] = [
                "role": .string("primary"), "replicas": .int(Int64(max(peers.count - 1, 0))),
            ]
            facts = call.descriptor.samples.result(with: peers.first == target ? primary : ["role": .string("replica")])
            finding =
                "finds that \(peers.first?.text ?? "the server") is the primary, and that its replicas are current"
        case .generic(let call) where call.descriptor == .failover && self.isLost(site: call.subject):
            facts = call.descriptor.samples.result(with: ["source_serving": .bool(false)])
            finding = "finds no obstacle, no risk and no loss"
        case .generic(let call) where !call.descriptor.samples.results.isEmpty:
            (facts, finding) = (
                call.descriptor.samples.result(with: [:]), "gets a healthy \(call.descriptor.name) result"
            )
        case .generic, .ssh, .tcp, .zookeeper, .kafka: return nil
        }
        self.assumptionLog.offer(.isAtypical(state.step))
        for (_, reader) in self.plan.states {
            let paths = reader.exitConditions.flatMap(\.cel.referencedPaths).map(\.path)
            if paths.contains(where: { $0.starts(with: ["steps", state.step.text]) }) {
                self.assumedSteps.insert(reader.step)
            }
        }
        self.assume("'\(state.step)' \(finding)")
        return facts
    }

    private func isLost(site: String) -> Bool {
        let brokers = self.clusterState.group.brokers.filter { $0.datacenter == site }
        return !brokers.isEmpty && !brokers.contains(where: \.process.isReachable)
    }
}
