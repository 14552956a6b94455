// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Doctor
import DoctorChecks
import LiveProbes
import MonitorProbes
import Monitoring
import Probes
import ProjectFiles
import RunActions
import RunCore
import RunPlan
import RunTracing
import RunVocabulary
import RunbookReadiness
import RunbookSource
import SSHClient
import SelfhealConfiguration
import SelfhealEngine
import SystemIO
import WatchSettings

/// Tries what the configured runbooks rely on: their needs on the nodes, and the monitors.
struct WatchedRunbookChecks {
    /// The configuration of all clusters.
    let configuration: SelfhealConfiguration
    /// The clusters to check.
    let clusters: [SelfhealConfiguration]
    let incomplete: [IncompleteChannel]
    let timeout: Milliseconds

    /// Adds the results to a report that has those of the hosts, and leaves out what another finding explains.
    func add(to report: inout DoctorReport) async throws {
        let needs = self.needs
        let hasNeeds =
            !(self.configuration.watchedRunbooks + self.configuration.manualRunbooks).isEmpty || !needs.isEmpty
        // The built-in runbooks read the disks of Kafka's servers, and can be run without being configured.
        let allNodes = self.configuration.spanningInventory.nodes
        guard hasNeeds || allNodes.contains(where: { $0.isKafkaServer || $0.monitors?.isEmpty == false }) else {
            return
        }
        let (prober, client, transfer) = (try SocketProber(), try SSHClient(), CurlTransfer())
        var runner = LiveProbeRunner(
            prober: prober,
            client: client,
            transfer: transfer,
            observationTimeout: self.configuration.watch.timeout,
            requests: RequestLedger(storeDirectory: self.configuration.storeDirectory),
            learned: LearnedFacts(storeDirectory: self.configuration.storeDirectory),
            secrets: self.configuration.secrets
        )
        runner.hiddenVariables = self.configuration.variables.union(TraceSettings.secretVariables)
        if hasNeeds {
            await self.add(needs, to: &report, using: runner)
        }
        let answering = Set(report.hosts.filter { $0.grade != .wrong }.map(\.node))
        let failed = Set(report.hosts.map(\.node)).subtracting(answering)
        for cluster in self.clusters {
            // The daemon monitors the nodes even if it has no runbook to start.
            let monitored = cluster.inventory.nodes.filter { !failed.contains($0.name.text) }
            report.prerequisites += await Self.monitors(of: monitored, in: cluster.inventory, runner)
            let nodes = cluster.inventory.nodes.filter { answering.contains($0.name.text) }
            report.prerequisites += await DiskCheck.findings(about: nodes, in: cluster.inventory, using: runner)
        }
        await transfer.shutdown()
        await client.shutDown()
        await prober.shutdown()
    }

    private func add(_ needs: RunbookNeeds, to report: inout DoctorReport, using runner: LiveProbeRunner) async {
        let inventory = self.configuration.spanningInventory
        let failed = report.hosts.filter { $0.grade == .wrong }
        var check = ReadinessCheck(inventory: inventory, probes: runner, clock: SystemWallClock())
        check.unreachable = Set(failed.filter { $0.marks[.login]?.grade != .fine }.map { NodeName($0.node) })
        let readiness = await check.report(on: needs, within: self.timeout)
        report.readiness = readiness.facts
        report.explainedHosts = Set(
            inventory.nodes.filter { readiness.hasFailure(ofUser: $0.ssh?.become?.user, on: $0.name) }.map(\.name.text)
        )
        if self.configuration.hasCopiedKafkaMonitors {
            report.prerequisites.append(
                Finding(
                    "monitors",
                    .note,
                    "the Kafka monitors are not the built-in ones, so upgrades do not improve them",
                    remedy:
                        "replace 'partitions', 'consumers', 'disk' and 'connectors' under 'monitoring.monitors' with "
                        + "the word kafka_cluster, and keep only those that you have changed"
                )
            )
        }
        let skipped = Set(failed.map(\.node))
        for cluster in self.clusters where !cluster.watchedRunbooks.isEmpty {
            let nodes = cluster.inventory.nodes.filter { !skipped.contains($0.name.text) }
            report.prerequisites += await Self.symptoms(
                of: nodes,
                in: cluster.inventory,
                runner,
                withoutStorage: readiness.nodesWithoutStorage
            )
        }
        for cluster in self.clusters {
            report.prerequisites += await MembershipCheck.findings(in: cluster.inventory, using: runner)
        }
    }

    private var needs: RunbookNeeds {
        var needs = RunbookNeeds()
        let homes = self.clusters.map(\.inventory.home)
        for path in self.configuration.watchedRunbooks + self.configuration.manualRunbooks {
            let file = RunbookFile.load(path.value)
            guard let plan = file.plan else {
                continue
            }
            let served = ServedClusters(
                of: plan,
                in: file,
                self.configuration,
                incomplete: self.incomplete,
                isManual: true
            )
            for cluster in served.configurations where homes.contains(cluster.inventory.home) {
                needs.add(plan, in: cluster)
            }
        }
        for cluster in self.clusters {
            needs.addDependents(in: cluster.inventory)
        }
        return needs
    }

    private static func monitors(of all: [Node], in inventory: Inventory, _ runner: LiveProbeRunner) async -> [Finding]
    {
        let nodes = all.filter { $0.monitors?.isEmpty == false }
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
    private static func symptoms(
        of nodes: [Node],
        in inventory: Inventory,
        _ runner: LiveProbeRunner,
        withoutStorage: Set<NodeName>
    ) async -> [Finding] {
        var findings: [Finding] = []
        for node in nodes {
            for monitor in node.symptomMonitors ?? []
            where monitor.probe.descriptor != .kafkaStorage || !withoutStorage.contains(node.name) {
                let facts = await runner.healthCheck(at: node.name, by: monitor.name, in: inventory).facts
                let reasons = (monitor.symptoms ?? []).compactMap { symptom -> String? in
                    switch facts[symptom.factName] {
                    case .unknown(let reason): reason
                    case nil: facts["problem"]?.text ?? "no answer"
                    default: nil
                    }
                }
                let topic = "the monitor '\(monitor.title)' cannot determine a symptom"
                let remedy = "run 'selfheal probe monitors NODE' to see each monitor"
                findings += reasons.prefix(1).map {
                    var finding = Finding(node.name.text, .wrong, "\(topic): \($0)", remedy: remedy)
                    finding.topic = topic
                    return finding
                }
            }
        }
        return findings
    }
}
