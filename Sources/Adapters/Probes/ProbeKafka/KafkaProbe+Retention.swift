// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// The time for which the brokers keep a topic's records on their disks.
package struct TopicRetention: Sendable {
    fileprivate static let keys = [
        "cleanup.policy", "retention.ms", "local.retention.ms", "remote.storage.enable", "remote.log.copy.disable",
    ]

    /// The reason that no retention frees space, or `nil` if it does.
    package let obstacle: String?
    package let isTiered: Bool
    package let milliseconds: Int64
    /// Whether the retention is set for this topic.
    package let isOwn: Bool

    /// Returns `nil` if the broker has left out a setting that every release has.
    fileprivate init?(_ answer: DescribeConfigsRequest.Answer) {
        let values = answer.values
        self.isTiered = values["remote.storage.enable"] == "true"
        let key = self.isTiered ? "local.retention.ms" : "retention.ms"
        guard let policy = values["cleanup.policy"], let milliseconds = values[key].flatMap({ Int64($0) }) else {
            return nil
        }
        (self.milliseconds, self.isOwn) = (milliseconds, answer.ownDynamicKeys.contains(key))
        self.obstacle =
            if !policy.contains("delete") {
                "its cleanup.policy is '\(policy)'"
            } else if self.isTiered, values["remote.log.copy.disable"] == "true" {
                "it is tiered, but its uploads are disabled"
            } else {
                nil
            }
    }
}

extension KafkaProbe {
    /// Returns `nil` if the topic does not exist.
    package func retention(of topic: String, using prober: SocketProber) async throws(KafkaProblem) -> TopicRetention? {
        let deadline = ContinuousClock.now + self.timeout
        let client = KafkaClient(self, by: deadline, using: prober)
        // The list of all topics also covers a name that Kafka would reject.
        guard try await client.allTopics().contains(where: { $0.name == topic }) else {
            return nil
        }
        let usesZooKeeper = try await !client.supports(.describeQuorum)
        let request = SlowRequest(api: .describeConfigs, waitsForZooKeeper: usesZooKeeper)
        let hasQuorum = usesZooKeeper ? await self.zooKeeperQuorum() : nil
        return try await self.readSettings(request, hasQuorum, by: deadline, using: prober) {
            connection throws(KafkaProblem) -> TopicRetention in
            let action = "settings of the topic '\(topic)'"
            let answers = try await connection.ask(
                DescribeConfigsRequest(resources: [.topic(topic)], keys: TopicRetention.keys)
            )
            if let error = answers.first?.error, error != .none { throw connection.problem(.refused(error), action) }
            guard let retention = answers.first.flatMap(TopicRetention.init) else {
                throw connection.problem(.malformed("its retention is missing"), action)
            }
            return retention
        }.get()
    }
}
