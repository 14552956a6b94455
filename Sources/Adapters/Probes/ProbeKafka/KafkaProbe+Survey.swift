// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// One listener of a KRaft voter.
package struct VoterListener: Hashable, Sendable {
    package var node: Int32
    package var name: String
    package var endpoint: KafkaEndpoint
}

/// The brokers of a cluster, as one of them knows them.
package struct BrokerRoster: Sendable {
    package var clusterID: String?
    package var software: BrokerSoftware
    package var isKRaft: Bool
    package var alive: [KafkaBroker]
    package var racks: [Int32: String]
    /// The brokers that hold replicas and are not alive.
    package var absent: [Int32]
}

/// The requests that describe a cluster to a client that has no configuration for it.
///
/// All but DescribeQuorum are answered from memory, also by a cluster without a quorum.
extension KafkaProbe {
    package func roster(using prober: SocketProber) async throws(KafkaProblem) -> BrokerRoster {
        var connection = try await self.open(self.endpoint, by: ContinuousClock.now + self.timeout, using: prober)
        guard connection.offers(.metadata) else {
            throw connection.problem(.unexpected("it is a KRaft controller; give a broker's address"), "metadata")
        }
        let reply = try await connection.ask(MetadataRequest(topics: .all))
        let offline = Set(reply.topics.lazy.flatMap(\.partitions).flatMap(\.offlineReplicas))
        return BrokerRoster(
            clusterID: reply.clusterID,
            software: BrokerSoftware(connection.versions, clusterID: reply.clusterID),
            isKRaft: connection.hasControllerQuorum,
            alive: reply.brokers,
            racks: reply.racks,
            absent: offline.subtracting(reply.brokers.map(\.id)).sorted()
        )
    }

    /// Returns those of the broker's or controller's own settings that have a value.
    package func settings(
        _ keys: [String],
        ofNode id: Int32,
        using prober: SocketProber
    ) async throws(KafkaProblem) -> [String: String] {
        var connection = try await self.open(self.endpoint, by: ContinuousClock.now + self.timeout, using: prober)
        let action = KafkaAPI.describeConfigs.name
        guard let answer = try await connection.ask(DescribeConfigsRequest(resources: [.broker(id)], keys: keys)).first
        else {
            throw connection.problem(.malformed("it has no result"), action)
        }
        guard answer.error == .none else { throw connection.problem(.refused(answer.error), action) }
        return answer.values
    }

    /// Returns the listeners of the voters, which Kafka reports from 3.9.
    package func voterListeners(using prober: SocketProber) async throws(KafkaProblem) -> [VoterListener] {
        var connection = try await self.open(self.endpoint, by: ContinuousClock.now + self.timeout, using: prober)
        let reply = try await connection.ask(DescribeQuorumRequest())
        let action = KafkaAPI.describeQuorum.name
        guard reply.error == .none else { throw connection.problem(.refused(reply.error), action) }
        let voters = Set(reply.voters.map(\.id))
        let listeners = reply.listeners.filter { voters.contains($0.node) }
        guard !voters.isEmpty, Set(listeners.map(\.node)) == voters else {
            throw connection.problem(.unexpected("the answer lacks the addresses of voters"), action)
        }
        return listeners
    }
}
