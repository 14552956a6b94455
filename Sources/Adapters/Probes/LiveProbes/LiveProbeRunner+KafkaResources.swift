// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProbeKafka
import Probes
import RunPlan
import RunVocabulary
import SecretSources

/// The probes `kafka_group` and `kafka_topic`.
extension LiveProbeRunner {
    func askKafkaGroup(
        _ call: ProbeCall<String>,
        of node: Node?,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        await self.askBroker(call, of: node, in: inventory, timeout) { probe throws(KafkaProblem) in
            let group = try await probe.read(group: call[required: "group"], using: self.prober)
            return ["state": .string(group.state.rawValue), "lag": .int(group.lag), "committed": .int(group.committed)]
        }
    }

    func askKafkaTopic(
        _ call: ProbeCall<String>,
        of node: Node?,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        await self.askBroker(call, of: node, in: inventory, timeout) { probe throws(KafkaProblem) in
            guard let retention = try await probe.retention(of: call[required: "topic"], using: self.prober) else {
                return ["no_retention": .string("it does not exist")]
            }
            return [
                "no_retention": .string(retention.obstacle ?? ""), "tiered": .bool(retention.isTiered),
                "retention_ms": .int(retention.milliseconds), "own_retention": .bool(retention.isOwn),
            ]
        }
    }

    private func askBroker(
        _ call: ProbeCall<String>,
        of node: Node?,
        in inventory: Inventory,
        _ timeout: Milliseconds,
        _ read: (KafkaProbe) async throws(KafkaProblem) -> [String: Fact]
    ) async -> [String: Fact] {
        guard let node, node.has(.kafkaBroker) else {
            return .failed(.unconfigured, "the probe needs a Kafka broker as its target")
        }
        let port = call.port ?? "broker"
        var probe: KafkaProbe
        do throws(SecretReading.Problem) {
            guard let found = try self.probe(of: node, asking: [.metadata], in: inventory, timeout),
                let endpoint = Self.endpoint(of: node, port: port)
            else {
                return .failed(.unconfigured, "\(node.name) has no port '\(port)'")
            }
            probe = found
            probe.endpoint = endpoint
        } catch {
            return .failed(.unconfigured, "the Kafka password is unavailable: \(error.message)")
        }
        let start = ContinuousClock.now
        var facts: [String: Fact]
        do throws(KafkaProblem) {
            facts = try await read(probe).merging(["answered": .bool(true), "problem": .string("")]) { $1 }
        } catch {
            let kind = ProbeFailureKind(error.reason)
            facts = .failed(kind, error.description)
            let isRefused = error.reason == .connection(.refused) && error.peer == probe.endpoint.text
            facts["answered"] = isRefused ? .bool(false) : kind.isAnswer ? .bool(true) : nil
        }
        facts["latency"] = .span(Milliseconds(ContinuousClock.now - start))
        return facts
    }
}
