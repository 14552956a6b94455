// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import Monitoring
import RunPlan
import RunPorts
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SystemIO

/// Lists the nodes, the quorums and the triggers.
extension ControlService {
    package func nodes(as principal: Principal) async throws(ControlFailure) -> [NodeStatus] {
        let clusters = try self.clusters(readBy: principal)
        let held = try await self.heldNodes()
        let health = self.engine.daemon?.nodeHealth ?? [:]
        return clusters.flatMap { cluster in
            cluster.nodes.map { self.status(of: $0, in: cluster, health: health, held: held) }
        }
    }

    package func quorums(as principal: Principal) async throws(ControlFailure) -> [QuorumEntry] {
        let clusters = try self.clusters(readBy: principal)
        let held = try await self.heldNodes()
        let daemon = self.engine.daemon
        return clusters.flatMap { cluster -> [QuorumEntry] in
            let counts = QuorumCount.all(in: cluster, health: daemon?.nodeHealth ?? [:], held: held) { node in
                Array((daemon?.readings(of: node) ?? [:]).values)
            }
            return counts.map { count in
                QuorumEntry(
                    cluster: cluster.clusterName,
                    role: count.role,
                    needed: count.needed,
                    up: count.up,
                    down: count.down,
                    held: count.held,
                    unknown: count.unknown
                )
            }
        }
    }

    package func triggers(as principal: Principal) async throws(ControlFailure) -> TriggerReport {
        try principal.require(.read, on: nil)
        let configuration = self.configuration
        var report = TriggerReport()
        for monitor in self.engine.daemon?.attachedMonitors ?? [] {
            let cluster = monitor.scope == .spanning ? nil : configuration.seen(by: monitor.scope).inventory.clusterName
            let scope: Permission.Scope = cluster.map { .cluster($0) } ?? .allClusters
            for status in await monitor.triggers() where principal.may(.read, on: status.runbook, in: scope) {
                var entry = TriggerEntry(
                    runbook: status.runbook,
                    title: status.title,
                    cluster: configuration.hasSeveralClusters ? cluster : nil,
                    autonomy: status.autonomy,
                    state: status.isSilenced ? "silenced" : (status.isPast ? .quiet : status.decision?.kind)?.rawValue
                )
                entry.causes = status.triggers.map { TriggerEntry.Cause(words: $0.words, expression: $0.expression) }
                (entry.reason, entry.startsOnEvidence) = (status.decision?.reason, status.startsOnEvidence)
                if let decision = status.decision, [.started, .refused, .observed].contains(decision.kind) {
                    entry.decidedAt = decision.at.milliseconds
                }
                entry.nextAt = status.nextTime?.milliseconds
                entry.outlook = status.outlook
                entry.runs = status.runs.map(\.text)
                report.runbooks.append(entry)
            }
        }
        if principal.may(.read, on: Permission.everything) {
            report.unmatched = self.engine.daemon?.unmatchedEvents(for: nil) ?? []
        }
        return report
    }

    /// Returns the clusters whose nodes the caller may read, and refuses a caller who may read none.
    func clusters(readBy principal: Principal) throws(ControlFailure) -> [Inventory] {
        try principal.require(.read, on: Self.nodesResource, in: .anyCluster)
        return self.configuration.clusters.filter {
            principal.may(.read, on: Self.nodesResource, in: .cluster($0.clusterName))
        }
    }

    func heldNodes() async throws(ControlFailure) -> Set<NodeName> {
        let holds = try await ControlFailure.describing { try await self.engine.holds.current() }
        let now = self.engine.clock.now
        return Set(holds.filter { $0.isActive(at: now) }.flatMap(\.nodes))
    }

    func status(
        of node: Node,
        in cluster: Inventory,
        health: [String: HealthModel.Health],
        held: Set<NodeName>
    ) -> NodeStatus {
        var status = NodeStatus(
            name: node.name.text,
            cluster: cluster.clusterName,
            datacenter: node.datacenter,
            host: node.host,
            roles: node.roles,
            health: node.monitor == nil ? "unmonitored" : (health[node.name.text] ?? .unknown).rawValue
        )
        status.isHeld = held.contains(node.name) ? true : nil
        if health[node.name.text] == .up {
            status.leads = self.engine.daemon?.readings(of: node.name).values.compactMap { $0.leadingPart(of: node) }
                .max()
        }
        return status
    }
}
