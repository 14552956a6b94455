// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// The cluster that a broker belongs to.
///
/// A migration to KRaft keeps the id, so the id alone does not say which quorum lists the broker.
package struct ClusterIdentity: Hashable, Sendable {
    package let clusterID: String?
    package let isKRaft: Bool

    package init(clusterID: String?, isKRaft: Bool) {
        (self.clusterID, self.isKRaft) = (clusterID, isKRaft)
    }
}

/// The nodes that the active KRaft controller hears from.
package enum BrokerContacts: Hashable, Sendable {
    /// The high watermark is -1 until the leader has committed a record of its epoch.
    case found(Set<Int32>, epoch: Int32, highWatermark: Int64)
    case unknown(reason: String)
}

/// Asks who belongs to a cluster, without trusting a broker's metadata.
extension KafkaProbe {
    /// Returns the cluster of this broker, or `nil` if it does not answer.
    package func identity(using prober: SocketProber) async -> ClusterIdentity? {
        do throws(KafkaProblem) {
            var connection = try await self.open(self.endpoint, by: ContinuousClock.now + self.timeout, using: prober)
            let reply = try await connection.ask(MetadataRequest(topics: .none))
            return ClusterIdentity(clusterID: reply.clusterID, isKRaft: connection.hasControllerQuorum)
        } catch {
            return nil
        }
    }

    /// Asks the active controller which nodes fetch its metadata log.
    ///
    /// A controller's listener has no request that lists the brokers: its DescribeCluster lists the controllers.
    package func contacts(of clusterID: String?, using prober: SocketProber) async -> BrokerContacts {
        switch await self.findQuorum(of: clusterID, by: ContinuousClock.now + self.timeout, using: prober) {
        case .leaderless: return .unknown(reason: QuorumState.leaderlessText)
        case .unknown(let problem): return .unknown(reason: "the active controller cannot be asked: \(problem)")
        case .led(let quorum):
            guard let nodes = quorum.nodesInContact, let synced = quorum.syncedVoters else {
                return .unknown(reason: "the active controller reports no fetch times, which need Kafka 3.3")
            }
            // A leader that is cut off itself may not have resigned yet.
            return synced.count * 2 > quorum.voters.count
                ? .found(nodes, epoch: quorum.epoch, highWatermark: quorum.highWatermark)
                : .unknown(reason: "the active controller has lost its majority")
        }
    }
}
