// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProbeKafka
import Probes
import RunPlan
import RunVocabulary
import SecretSources
import SystemIO

/// The adapter of the `mirror` probe.
extension LiveProbeRunner {
    struct KafkaSetupProblem: Error {
        let message: String
    }

    func askMirror(
        _ call: ProbeCall<String>,
        of node: Node?,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        let start = ContinuousClock.now
        do throws(KafkaSetupProblem) {
            var facts = try await self.mirrorProbe(call, of: node, in: inventory, timeout).ask(using: self.prober).facts
            facts["latency"] = .span(Milliseconds(ContinuousClock.now - start))
            return facts
        } catch {
            return .failed(.unconfigured, error.message)
        }
    }

    private func mirrorProbe(
        _ call: ProbeCall<String>,
        of node: Node?,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) throws(KafkaSetupProblem) -> MirrorProbe {
        /// An empty text counts as absent, so that a runbook can pass on an optional parameter.
        func argument(_ name: String) -> String? {
            call[name].flatMap { $0.isEmpty ? nil : $0 }
                ?? call.descriptor.arguments.first { $0.name == name }?.defaultValue
        }
        guard let node, let alias = argument("source_alias") else {
            throw KafkaSetupProblem(message: "the probe needs a target and a 'source_alias'")
        }
        guard let staleAfter = argument("stale_after").flatMap(Milliseconds.init(text:)), staleAfter > .zero else {
            throw KafkaSetupProblem(message: "'stale_after' must be a duration above zero, such as 60s")
        }
        var flow = MirrorFlow(sourceAlias: alias, separator: argument("separator") ?? ".")
        flow.keepsNames = argument("policy") == "identity"
        flow.topics = Self.names(in: argument("topics"))
        flow.groups = Self.names(in: argument("groups"))
        let target = try self.kafkaCluster(of: node, port: call[required: "port"], in: inventory, timeout)
        var probe = MirrorProbe(target.probe, flow: flow, staleAfter: staleAfter.duration)
        if let name = argument("source_broker") {
            guard let broker = inventory.nodes.first(where: { $0.name.text == name }) else {
                throw KafkaSetupProblem(
                    message: "'source_broker' is '\(name)', which is not a node of the configuration"
                )
            }
            guard let targetAlias = argument("target_alias") else {
                throw KafkaSetupProblem(message: "'source_broker' needs 'target_alias'")
            }
            probe.source = (try self.kafkaCluster(of: broker, in: inventory, timeout).probe, targetAlias)
        }
        return probe
    }

    /// Splits a list at its commas.
    static func names(in list: String?) -> [String] {
        let names = (list ?? "").split(separator: ",").map { name in
            String(name.drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed())
        }
        return Set(names).subtracting([""]).sorted()
    }

    /// Returns a probe of a broker, and the addresses of all brokers of its cluster.
    ///
    /// Under `cluster`, brokers in other datacenters are left out, because they may be another cluster with the same broker ids.
    func kafkaCluster(
        of node: Node,
        port: String = "broker",
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) throws(KafkaSetupProblem) -> (probe: KafkaProbe, brokers: [KafkaEndpoint]) {
        guard let endpoint = Self.endpoint(of: node, port: port) else {
            throw KafkaSetupProblem(message: "\(node.name) has no port '\(port)'")
        }
        let inventory = inventory.cluster(of: node)
        var peers = inventory
        peers.nodes = inventory.nodes.filter {
            $0.has(.kafkaBroker) && (node.cluster != nil || $0.datacenter == node.datacenter)
        }
        var probe = KafkaProbe(
            endpoint: endpoint,
            clusterID: Self.clusterID(in: inventory, beside: node),
            timeout: timeout.duration,
            now: SystemWallClock().now.milliseconds,
            locate: { [peers] in Self.locate($0, in: peers, beside: node) }
        )
        do throws(SecretReading.Problem) {
            probe.access = try self.kafkaAccess(inventory.kafka)
        } catch {
            throw KafkaSetupProblem(message: "the Kafka password is unavailable: \(error.message)")
        }
        return (probe, [endpoint] + peers.nodes.compactMap { Self.endpoint(of: $0) }.filter { $0 != endpoint })
    }
}

extension MirrorReport {
    /// The report as facts with the language's field names.
    ///
    /// Unknown values are omitted.
    fileprivate var facts: [String: Fact] {
        var facts: [String: Fact] = ["problem": .string(self.problems.joined(separator: "; "))]
        facts.setFailure(.first(among: self.failures.map(ProbeFailureKind.init)))
        facts["answered"] = self.answered.map { .bool($0) }
        facts["state"] = self.state.map { .string($0.rawValue) }
        facts["lag_seconds"] = self.lagSeconds.map { .int($0) }
        facts["lag_records"] = self.lagRecords.map { .int($0) }
        facts["last_heartbeat"] = self.lastHeartbeat.map { .moment(Instant(milliseconds: $0)) }
        facts["heartbeat_age_seconds"] = self.heartbeatAgeSeconds.map { .int($0) }
        facts["worst_case_seconds"] = self.worstCaseSeconds.map { .int($0) }
        facts["records_per_second"] = self.recordsPerSecond.map { .double($0) }
        facts["records_at_risk"] = self.recordsAtRisk.map { .int($0) }
        facts["topics"] = self.topics.map { .int(Int64($0)) }
        facts["groups"] = self.groups.map { .int(Int64($0)) }
        facts["active_groups"] = self.activeGroups.map { .int(Int64($0)) }
        facts["pending_groups"] = self.pendingGroups.map { .int(Int64($0)) }
        facts["checkpoint_age_seconds"] = self.checkpointAgeSeconds.map { .int($0) }
        facts["consumer_lag_seconds"] = self.consumerLagSeconds.map { .int($0) }
        return facts
    }
}
