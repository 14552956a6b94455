// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import KafkaAssessment
import ProbeKafka
package import RunPlan
package import RunVocabulary

/// The Kafka probe's query `assessment`.
extension LiveProbeRunner {
    /// Assesses the Kafka cluster of a node, within about `timeout`.
    package func assessment(
        beside node: Node,
        in inventory: Inventory,
        _ timeout: Milliseconds
    ) async -> KafkaAssessment {
        let nodes = Self.servers(beside: node, in: inventory).flatMap(\.servers)
        let observer = KafkaObserver(runner: self, inventory: inventory, nodes: nodes, timeout: timeout)
        let (rounds, lifetime): (SharedQueries<KafkaRound>, Duration?) =
            switch self.sharing {
            case .none: (SharedQueries(), nil)
            case .request(let rounds): (rounds, nil)
            case .monitor(let lifetime): (self.kafkaMemory.rounds, lifetime)
            }
        return await rounds.value(for: Self.key(of: nodes, in: inventory)) { _, age in
            lifetime.map { age < $0 } ?? true
        } ask: { previous in
            await observer.round(after: previous)
        }.assessment
    }

    /// Returns the servers of a node's cluster; if brokers share an id, each datacenter has a cluster of its own.
    package static func servers(beside node: Node, in inventory: Inventory) -> [Node] {
        let all = inventory.nodes.filter(\.isKafkaServer)
        let ids = all.filter { $0.has(.kafkaBroker) }.compactMap(\.id)
        return Set(ids).count == ids.count ? all : all.filter { $0.datacenter == node.datacenter }
    }

    static func key(of servers: [Node], in inventory: Inventory) -> String {
        "\(inventory.clusterName) \(servers.first?.name.text ?? "")"
    }
}
