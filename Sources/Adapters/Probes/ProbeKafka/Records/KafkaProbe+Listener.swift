// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// The result of using one broker's listener as a client.
package struct ListenerReport: Hashable, Sendable {
    /// `nil` after a timeout.
    package var answered: Bool?
    package var problem: KafkaProblem?
    /// Whether every client would have the problem, which is not so for a wrong password or a missing right.
    package var affectsClients = false
    /// Whether the broker has acknowledged the record.
    package var isWritten = false
}

/// Tests the listener at the probe's endpoint with a canary record.
extension KafkaProbe {
    /// Writes to a partition that this broker leads, if there is one, and reads the record back.
    ///
    /// `brokerCount` is the configured size of the cluster.
    package func testListener(topic: String, brokerCount: Int, using prober: SocketProber) async -> ListenerReport {
        let client = KafkaClient(self, by: ContinuousClock.now + self.timeout, using: prober)
        let canary = KafkaCanary(self, brokers: [self.endpoint], topic: topic, testsFence: false)
        var report = ListenerReport()
        var isWriting = false
        do throws(KafkaProblem) {
            try await client.connect()
            report.answered = true
            var partitions = try await client.partitions(of: [topic])
            guard let id = self.brokerID ?? client.brokers.first(where: { self.locate($0) == self.endpoint })?.id else {
                throw client.problem(.unexpected(KafkaReport.missingID), "identity check")
            }
            guard client.brokers.contains(where: { $0.id == id }) else {
                report.problem = client.problem(.unexpected("this listener does not list broker \(id)"), "metadata")
                report.affectsClients = true
                return report
            }
            if partitions.isEmpty {
                // A topic with too few replicas would refuse writes while other topics accept them.
                guard client.brokers.count >= min(brokerCount, KafkaCanary.replicas) else {
                    throw client.problem(.unexpected("too few brokers are alive"), "create the topic '\(topic)'")
                }
                partitions = try await canary.createTopic(client, option: "the argument 'topic'")
            }
            if let partition = partitions.first(where: { client.leaders[$0] == id }) {
                isWriting = true
                do throws(KafkaProblem) {
                    _ = try await canary.roundTrip(partition, client) { _ in report.isWritten = true }
                } catch  where client.leaders[partition] != id {
                    // A failure at the partition's next leader says nothing about this broker.
                    throw client.problem(.unexpected("its leader has changed"), "write \(partition.text)")
                }
            }
        } catch {
            if report.answered == nil, error.reason == .connection(.refused) { report.answered = false }
            report.problem = error
            report.affectsClients = error.affectsClients(whileWriting: isWriting)
        }
        return report
    }
}

extension KafkaProblem {
    fileprivate func affectsClients(whileWriting isWriting: Bool) -> Bool {
        switch self.reason {
        case .connection(.cancelled), .connection(.notTried), .connection(.overloaded), .connection(.lookupFailed):
            false
        case .connection: true
        // A listener that needs a login answers ApiVersions, and disconnects on the next request.
        case .connectionClosed: isWriting || self.action == KafkaAPI.apiVersions.name
        case .refused(let code): isWriting && code != .topicAuthorizationFailed && code != .clusterAuthorizationFailed
        default: false
        }
    }
}
