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
        // Every broker's monitor comes here, so only the one that starts a round copies the nodes.
        let positions = Self.positions(ofServersBeside: node, in: inventory)
        let key = Self.key(of: positions.first.map { inventory.nodes[$0].servers } ?? [], in: inventory)
        let (rounds, lifetime): (SharedQueries<KafkaRound>, Duration?) =
            switch self.sharing {
            case .none: (SharedQueries(), nil)
            case .request(let rounds): (rounds, nil)
            case .monitor(let lifetime): (self.kafkaMemory.rounds, lifetime)
            }
        return await rounds.value(for: key) { _, age in
            lifetime.map { age < $0 } ?? true
        } ask: { previous in
            let nodes = positions.flatMap { inventory.nodes[$0].servers }
            return await KafkaObserver(
                runner: self.forOneReading(),
                inventory: inventory,
                nodes: nodes,
                timeout: timeout
            )
            .round(after: previous)
        }.assessment
    }

    /// Returns the servers of a node's cluster; if brokers share an id, each datacenter has a cluster of its own.
    package static func servers(beside node: Node, in inventory: Inventory) -> [Node] {
        Self.positions(ofServersBeside: node, in: inventory).map { inventory.nodes[$0] }
    }

    private static func positions(ofServersBeside node: Node, in inventory: Inventory) -> [Int] {
        let nodes = inventory.nodes
        let all = nodes.indices.filter { nodes[$0].isKafkaServer }
        let ids = all.compactMap { nodes[$0].has(.kafkaBroker) ? nodes[$0].id : nil }
        return Set(ids).count == ids.count ? all : all.filter { nodes[$0].datacenter == node.datacenter }
    }

    static func key(of servers: [Node], in inventory: Inventory) -> String {
        "\(inventory.clusterName) \(servers.first?.name.text ?? "")"
    }
}
