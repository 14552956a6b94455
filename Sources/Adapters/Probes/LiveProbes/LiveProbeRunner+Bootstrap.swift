// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProbeKafka
package import RunPlan
import RunVocabulary
import SecretSources

/// The brokers that a bootstrap server lists.
package struct BootstrapReply: Sendable {
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
    }

    package let brokers: [(id: Int, host: String, port: Int)]
    package let clusterID: String?
}

extension LiveProbeRunner {
    /// Asks one broker for the brokers of its cluster.
    package func brokers(
        listedBy host: String,
        port: UInt16,
        access: RunPlan.KafkaAccess?
    ) async throws(BootstrapReply.Failure) -> BootstrapReply {
        let endpoint = KafkaEndpoint(address: host, port: port)
        var probe = KafkaProbe(endpoint: endpoint, timeout: self.observationTimeout.duration, now: 0)
        do throws(SecretReading.Problem) {
            probe.access = try self.kafkaAccess(access)
        } catch {
            throw BootstrapReply.Failure(description: "the Kafka password is unavailable: \(error.message)")
        }
        do throws(KafkaProblem) {
            let reply = try await probe.listBrokers(using: self.prober)
            let brokers = reply.brokers.map { (id: Int($0.id), host: $0.host, port: Int($0.port)) }
            return BootstrapReply(brokers: brokers, clusterID: reply.clusterID)
        } catch {
            throw BootstrapReply.Failure(description: error.description)
        }
    }
}
