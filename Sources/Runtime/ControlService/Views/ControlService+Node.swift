// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import Monitoring
import NodeDiagnosis
import RootCauses
import RunPlan
import RunPorts
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import Synchronization
import SystemIO

/// Describes and diagnoses one node.
extension ControlService {
    private static let factLimit = 200
    /// The facts that hold a host's raw output, which a reader of nodes is not shown.
    private static let rawFacts: Set<String> = ["body", "headers", "json", "stdout", "stderr", "output"]

    package func node(_ name: String, as principal: Principal) async throws(ControlFailure) -> NodeDetail {
        let (node, cluster) = try self.find(node: name, for: principal)
        let held = try await self.heldNodes()
        let (daemon, now) = (self.engine.daemon, self.engine.clock.now)
        var detail = NodeDetail(
            node: self.status(of: node, in: cluster, health: daemon?.nodeHealth ?? [:], held: held),
            at: now.milliseconds
        )
        detail.monitors = (daemon?.readings(of: node.name) ?? [:]).sorted { $0.key < $1.key }.map {
            MonitorFacts(monitor: $0.key, at: $0.value.at.milliseconds, facts: Self.texts(of: $0.value.facts))
        }
        let readable = self.runbooks(taking: node, in: cluster, for: principal)
        let mayStart = { (entry: NodeRunbook) in
            principal.may(.start, on: entry.runbook, in: .cluster(cluster.clusterName))
        }
        (detail.runbooks, detail.forbiddenRunbooks) = (readable.filter(mayStart), readable.filter { !mayStart($0) })
        do {
            try await self.addHistory(of: node.name, to: &detail, for: principal)
        } catch {
            throw ControlFailure(describing: error)
        }
        return detail
    }

    package func diagnose(node name: String, as principal: Principal) async throws(ControlFailure) -> DiagnosisDetail {
        let node = try self.find(node: name, for: principal).node
        guard let diagnoser = self.hooks.withLock({ $0.diagnoser }) else {
            throw ControlFailure.noDaemon
        }
        return try await self.reading(isSlow: true) {
            DiagnosisDetail(try await diagnoser(Diagnoser.Subjects(named: [node.name]), self.configuration))
        }
    }

    /// Finds a node; one in a cluster that the caller may not read looks like one that does not exist.
    private func find(
        node name: String,
        for principal: Principal
    ) throws(ControlFailure) -> (node: Node, cluster: Inventory) {
        for cluster in try self.clusters(readBy: principal) {
            if let node = cluster[NodeName(name)] {
                return (node, cluster)
            }
        }
        throw ControlFailure(.notFound, "there is no node '\(name.prefix(100).printable)'; check the name")
    }

    private func addHistory(of node: NodeName, to detail: inout NodeDetail, for principal: Principal) async throws {
        let (daemon, now) = (self.engine.daemon, Instant(milliseconds: detail.at))
        let start = now.milliseconds - NodeHistory.lifetime.count
        var history = try await self.store.history(of: node)
        history.trim(at: now)
        let stored = try await self.store.observedPeriods()
        let periods = daemon?.observedPeriod?.appended(to: stored) ?? stored
        detail.health = history.spans(within: periods).filter { $0.until.milliseconds > start }.map {
            HealthSpan(
                since: max($0.since.milliseconds, start),
                until: $0.until.milliseconds,
                health: $0.health,
                reason: $0.reason
            )
        }
        detail.cutAt = history.cutAt?.milliseconds
        let problems = (daemon?.attachedMonitors ?? []).flatMap { $0.problems }.filter { $0.nodes.contains(node) }
        let working = problems.compactMap(\.run)
        var runs: [RunEntry] = []
        for run in Set(history.runs.map(\.run) + working) {
            // The run may have been pruned, or refused before it began.
            for summary in try await self.store.runs(.identifierPrefix(run.text)) where summary.id == run.text {
                let entry = try await self.entry(of: summary)
                runs += principal.may(.read, on: entry.runbook, inEach: entry.clusters) ? [entry] : []
            }
        }
        detail.runs = runs.sorted { ($0.createdAt, $0.run) < ($1.createdAt, $1.run) }
        detail.holds = history.holds.map {
            HoldSpan(
                since: $0.since.milliseconds,
                until: min($0.until ?? now, now).milliseconds,
                by: $0.by.text,
                run: $0.run?.text,
                reason: $0.reason
            )
        }
        for run in detail.runs where working.contains(RunID(run.run)) {
            guard let recorded = try await self.store.diagnosis(ofRun: run.run) else {
                continue
            }
            var diagnosis = DiagnosisDetail(recorded)
            diagnosis.nodes.removeAll { $0.node != node.text }
            detail.diagnosis = diagnosis.nodes.isEmpty ? detail.diagnosis : diagnosis
        }
    }

    private func runbooks(taking node: Node, in cluster: Inventory, for principal: Principal) -> [NodeRunbook] {
        let scope = Permission.Scope.cluster(cluster.clusterName)
        return Dictionary(grouping: self.loadedRunbooks, by: \.plan.runbook).values.compactMap {
            copies -> NodeRunbook? in
            let (plan, served) = (copies[0].plan, self.clusters(servedBy: copies))
            guard principal.may(.read, on: plan.runbook, in: scope),
                !plan.parameters.contains(where: { $0.kind == .secret }),
                let home = served.first(where: { plan.spansClusters || $0 == cluster.clusterName }),
                let parameter = plan.parameter(taking: node)
            else {
                return nil
            }
            return NodeRunbook(runbook: plan.runbook, title: plan.title, parameter: parameter, cluster: home)
        }
        .sorted { $0.runbook < $1.runbook }
    }

    private static func texts(of facts: [String: Fact]) -> [String: String] {
        facts.filter { !self.rawFacts.contains($0.key) && $0.key != Symptom.marker }.compactMapValues {
            fact -> String? in
            let text = fact.text.plainOutput.printable
            return text.isEmpty ? nil : text.count > self.factLimit ? "\(text.prefix(self.factLimit))…" : text
        }
    }
}
