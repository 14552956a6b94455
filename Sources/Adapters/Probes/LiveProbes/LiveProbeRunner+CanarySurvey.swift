// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaSurvey
import ProbeKafka
import Probes
import RunPlan
import RunVocabulary

/// Decides whether the canary would work in a surveyed cluster, without writing to it.
extension LiveProbeRunner {
    /// Checks each broker's listener, and then the login's rights at the broker of `bootstrap`.
    func canary(for survey: ClusterSurvey, asking bootstrap: KafkaProbe) async -> ClusterSurvey.Canary {
        if let id = survey.absentBrokers.first {
            return .off(reason: "broker \(id) is down, so its listener could not be checked")
        }
        let brokers = await self.inParallel(survey.brokers) { await self.checkingListener(of: $0, like: bootstrap) }
        for broker in brokers {
            if let problem = broker.problem {
                return .off(reason: "broker \(broker.id) does not answer at its advertised address: \(problem)")
            }
        }
        let voters = survey.members.filter(\.isVoter)
        let lacksQuorum = !voters.isEmpty && voters.filter(\.isDown).count * 2 >= voters.count
        var probe = bootstrap
        if lacksQuorum {
            probe.zooKeeperQuorum = { false }
        }
        let topic = KafkaCanary.defaultTopic
        let rights: CanaryRights
        do throws(KafkaProblem) {
            rights = try await probe.canaryRights(on: topic, using: self.prober)
        } catch {
            return .off(reason: error.description)
        }
        switch rights {
        case .granted(let createsTopic): return .on(topic: topic, createsTopic: createsTopic)
        case .unreported: return .off(reason: "the broker does not report the login's rights on the topic '\(topic)'")
        case .missing(let operations):
            let lack = "the login lacks \(operations.joined(separator: " and ")) on the topic '\(topic)'"
            return .off(reason: "\(lack); it needs Write, Read and, for a missing topic, Create")
        }
    }

    /// Returns the broker with the problem of its listener, if it has one.
    private func checkingListener(
        of broker: ClusterSurvey.Server,
        like bootstrap: KafkaProbe
    ) async -> ClusterSurvey.Server {
        var (broker, probe) = (broker, bootstrap)
        probe.endpoint = KafkaEndpoint(address: broker.address.host, port: broker.address.port)
        do throws(KafkaProblem) {
            _ = try await probe.listBrokers(using: self.prober)
            broker.problem = nil
        } catch {
            broker.problem = error.description
        }
        return broker
    }
}
