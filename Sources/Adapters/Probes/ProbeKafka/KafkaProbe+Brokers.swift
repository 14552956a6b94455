// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

extension KafkaProbe {
    /// Returns the live brokers with their advertised addresses, as this broker lists them.
    package func listBrokers(
        using prober: SocketProber
    ) async throws(KafkaProblem) -> (brokers: [KafkaBroker], clusterID: String?) {
        var connection = try await self.open(self.endpoint, by: ContinuousClock.now + self.timeout, using: prober)
        guard connection.offers(.metadata) else {
            throw connection.problem(.unexpected("it is a KRaft controller; give a broker's address"), "metadata")
        }
        let reply = try await connection.ask(MetadataRequest(topics: .none))
        return (reply.brokers, reply.clusterID)
    }
}
