// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Doctor
import LiveProbes
import Monitoring
import Probes
import ProjectFiles
import RunCore
import RunPlan
import RunVocabulary
import RunbookSource
import SSHClient
import SelfhealConfiguration
import SelfhealEngine

/// Tries what the watched runbooks rely on: the configured monitors, and the users that their steps become.
struct WatchedRunbookChecks {
    let configuration: SelfhealConfiguration
    /// The nodes that already have a finding, and are not tried again.
    let unreachable: Set<String>
    let timeout: Milliseconds

    func findings() async throws -> [Finding] {
        guard !self.configuration.watchedRunbooks.isEmpty else {
            return []
        }
        let (prober, client, transfer) = (try SocketProber(), try SSHClient(), CurlTransfer())
        let runner = LiveProbeRunner(
            prober: prober,
            client: client,
            transfer: transfer,
            observationTimeout: self.configuration.watch.timeout,
            requests: RequestLedger(storeDirectory: self.configuration.storeDirectory),
            secrets: self.configuration.secrets
        )
        let findings = await self.monitors(runner) + self.symptoms(runner) + self.users(runner)
        await transfer.shutdown()
        await client.shutDown()
        await prober.shutdown()
        return findings
    }

    private func monitors(_ runner: LiveProbeRunner) async -> [Finding] {
        let inventory = self.configuration.inventory
        let nodes = inventory.nodes.filter { $0.monitors?.isEmpty == false && !self.unreachable.contains($0.name.text) }
        return await runner.observe(nodes.map(\.name), in: inventory).compactMap { report in
            guard let node = report.target else {
                return nil
            }
            if case .bool? = report.facts["serving"] {
                return nil
            }
            let detail = "its monitors cannot determine its health: \(report.facts["problem"]?.text ?? "no answer")"
            return Finding(
                node.text,
                .wrong,
                detail,
                remedy: "run 'selfheal probe monitors \(node)' to see each monitor"
            )
        }
    }

    /// Finds the monitors that cannot determine a symptom on a node that is reachable.
    private func symptoms(_ runner: LiveProbeRunner) async -> [Finding] {
        let inventory = self.configuration.inventory
        var findings: [Finding] = []
        for node in inventory.nodes where !self.unreachable.contains(node.name.text) {
            for monitor in node.symptomMonitors ?? [] {
                let facts = await runner.healthCheck(at: node.name, by: monitor.name, in: inventory).facts
                let reasons = (monitor.symptoms ?? []).compactMap { symptom -> String? in
                    switch facts[symptom.factName] {
                    case .unknown(let reason): reason
                    case nil: facts["problem"]?.text ?? "no answer"
                    default: nil
                    }
                }
                let remedy = "run 'selfheal probe monitors \(node.name)' to see each monitor"
                findings += reasons.prefix(1).map {
                    Finding(node.name.text, .wrong, "the monitor '\(monitor.title)': \($0)", remedy: remedy)
                }
            }
        }
        return findings
    }

    private func users(_ runner: LiveProbeRunner) async -> [Finding] {
        var findings: [Finding] = []
        for (become, nodes) in self.usersOfSteps.sorted(by: { $0.key.user < $1.key.user }) {
            var order = ProbeRequest(question: .ssh(["true"]), targets: nodes.sorted(), timeout: self.timeout)
            order.become = .user(become)
            for report in await runner.probe(order, in: self.configuration.inventory)
            where report.facts["exit_status"] != .int(0) {
                let problem = report.facts["problem"]?.text ?? "no answer"
                let message = "a watched runbook cannot become '\(become.user)': \(problem)"
                findings.append(Finding(report.target?.text ?? "", .wrong, message: message))
            }
        }
        return findings
    }

    /// The users that steps name themselves, with the nodes on which those steps can run.
    private var usersOfSteps: [Become: Set<NodeName>] {
        let inventory = self.configuration.inventory
        var users: [Become: Set<NodeName>] = [:]
        for plan in self.configuration.watchedRunbooks.compactMap({
            RunbookFile.load($0.value).variant(for: self.configuration).plan
        }) {
            let settled = ResolvedPlan(plan, by: self.configuration).plan
            let binding = RunbookFit.binding(of: settled, requestedBy: Engine.daemonName, self.configuration)
            for step in PlanPreview(of: binding).steps {
                let own: BecomeChoice? = if case .run(let action) = step.state.action { action.become } else { nil }
                let nodes = (step.targets?.candidates ?? []).filter {
                    inventory[$0]?.ssh != nil && !self.unreachable.contains($0.text)
                }
                for case .user(let become)? in [own, step.state.action.probe?.become] where !nodes.isEmpty {
                    users[become, default: []].formUnion(nodes)
                }
            }
        }
        return users
    }
}
