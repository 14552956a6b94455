// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProbeKafka
import Probes
import RunPlan
import RunVocabulary
import SecretSources

/// The `kafka_canary` probe.
extension LiveProbeRunner {
    func askKafkaCanary(
        _ call: ProbeCall<String>,
        of node: Node?,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> [String: Fact] {
        guard let node, node.has(.kafkaBroker) else {
            return .failed(.unconfigured, "the probe needs a Kafka broker as its target")
        }
        let port = call.port ?? (node.port(named: "clients") == nil ? "broker" : "clients")
        guard let endpoint = Self.endpoint(of: node, port: port) else {
            return .failed(.unconfigured, "\(node.name) has no port '\(port)'")
        }
        // A silent listener must leave time to find out whether the broker is alive.
        let reserve = min(Milliseconds(timeout.count / 3), BrokerWitnesses.timeLimit)
        var probe: KafkaProbe
        do throws(SecretReading.Problem) {
            guard let found = try self.probe(of: node, asking: [.metadata], in: inventory, timeout) else {
                return .failed(.unconfigured, "\(node.name) has no port 'broker'")
            }
            probe = found
        } catch {
            return .failed(.unconfigured, "the Kafka password is unavailable: \(error.message)")
        }
        let isBrokerPort = probe.endpoint == endpoint
        (probe.endpoint, probe.timeout) = (endpoint, timeout.duration - reserve.duration)
        // Clients know only the advertised addresses.
        probe.locate = { broker in UInt16(exactly: broker.port).map { KafkaEndpoint(address: broker.host, port: $0) } }
        let start = ContinuousClock.now
        let report = await probe.testListener(
            topic: call[required: "topic"],
            brokerCount: Self.brokers(beside: node, in: inventory).count,
            using: self.prober
        )
        var facts: [String: Fact] = [
            "latency": .span(Milliseconds(ContinuousClock.now - start)),
            "problem": .string(report.problem?.description ?? ""),
        ]
        facts.setFailure(report.problem.map { ProbeFailureKind($0.reason) })
        facts["answered"] = report.answered.map { .bool($0) }
        if report.problem == nil {
            (facts["accepted"], facts["refuses_clients"]) = (.bool(true), .bool(false))
        } else if report.isWritten, report.problem?.reason == .throttled {
            facts["refuses_clients"] = .bool(false)
        } else if report.affectsClients {
            let isAlive = await self.isAlive(node, needsAnswer: !isBrokerPort, in: inventory, reserve)
            facts["refuses_clients"] = isAlive.map { .bool($0) }
            facts["accepted"] = isAlive == true ? .bool(false) : nil
            facts.addProblem(isAlive.map { $0 ? "the cluster lists the broker as alive" : "the broker is down" })
        }
        return facts
    }

    /// Whether the cluster lists the broker and, with `needsAnswer`, it answers on its `broker` port; `nil` if that is unknown.
    ///
    /// Unlike ``testimony(about:in:_:)``, this requests no topics.
    private func isAlive(
        _ node: Node,
        needsAnswer: Bool,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> Bool? {
        async let ownAnswer = self.brokers(listedBy: node, in: inventory, timeout)
        // Each broker asks its successors, so that the questions are spread over the cluster.
        let brokers = Self.brokers(beside: node, in: inventory)
        let others = brokers.drop { $0.name != node.name }.dropFirst() + brokers.prefix { $0.name != node.name }
        let witnessed = await withTaskGroup(of: [KafkaBroker]?.self) { group -> [KafkaBroker]? in
            for other in others.prefix(BrokerWitnesses.width) {
                group.addTask { await self.brokers(listedBy: other, in: inventory, timeout).listed }
            }
            for await case let listed? in group {
                group.cancelAll()
                return listed
            }
            return nil
        }
        let own = await ownAnswer
        // An isolated broker still lists itself, so its own view counts last.
        guard let listed = witnessed ?? own.listed else {
            return own.isRefused ? false : nil
        }
        if needsAnswer, own.listed == nil {
            return false
        }
        if let id = node.id {
            return listed.contains { Int($0.id) == id }
        }
        if listed.contains(where: { $0.host == node.host && Int($0.port) == node.port(named: "broker") }) {
            return true
        }
        // It may be listed under another address than the configured one.
        return own.isRefused ? false : nil
    }

    private func brokers(
        listedBy node: Node,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> (listed: [KafkaBroker]?, isRefused: Bool) {
        guard let probe = try? self.probe(of: node, asking: [.metadata], in: inventory, timeout) else {
            return (nil, false)
        }
        do throws(KafkaProblem) {
            return (try await probe.listBrokers(using: self.prober).brokers, false)
        } catch {
            return (nil, error.reason == .connection(.refused))
        }
    }
}
