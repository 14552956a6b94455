// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Failover
package import Probes

/// A Kafka cluster that is reached through any of its configured brokers.
package struct ClusterAccess: Sendable {
    let probe: KafkaProbe
    let brokers: [KafkaEndpoint]
    let prober: SocketProber

    package init(_ probe: KafkaProbe, brokers: [KafkaEndpoint], using prober: SocketProber) {
        self.probe = probe
        self.brokers = brokers
        self.prober = prober
    }
}

/// A connection to one cluster of a mirrored pair, for one task and under one deadline.
package final class MirroredCluster {
    /// A cluster that drops packets must not use up the time of a probe.
    private static let contactTime = Duration.seconds(3)

    let client: KafkaClient
    let configuredBrokers: Int
    private let prober: SocketProber
    /// All topics, as of the last ``refresh()``.
    private(set) var topics: [String: MetadataRequest.Topic] = [:]

    /// Connects to the first broker that answers.
    ///
    /// If none does, it throws the first one's problem, or with `prefersOpenPort` that of one which accepts connections.
    package init(_ access: ClusterAccess, prefersOpenPort: Bool = false) async throws(KafkaProblem) {
        let deadline = ContinuousClock.now + access.probe.timeout
        var quick = access.probe
        quick.timeout = min(access.probe.timeout, Self.contactTime * 3)
        let contacts = await quick.contact(access.brokers, all: false, using: access.prober)
        let contact = contacts.first { prefersOpenPort && $0.problem?.action != "connect" } ?? contacts.first
        if let problem = contact?.problem { throw problem }
        self.client = access.probe.client(
            at: contact?.broker ?? access.probe.endpoint,
            by: deadline,
            using: access.prober
        )
        self.configuredBrokers = access.brokers.count
        self.prober = access.prober
        try await self.refresh()
    }

    package var topicNames: Set<String> { Set(self.topics.keys) }

    /// Returns the ids of the listed brokers that answer.
    func answeringBrokers() async -> Set<Int32> {
        var quick = self.client.probe
        quick.timeout = min(quick.timeout, Self.contactTime * 3)
        let endpoints = self.client.brokers.compactMap { broker in quick.locate(broker).map { (broker.id, $0) } }
        let answering = await quick.contact(endpoints.map(\.1), all: true, using: self.prober).filter {
            $0.problem == nil || $0.problem?.reason == .throttled
        }
        return Set(endpoints.filter { endpoint in answering.contains { $0.broker == endpoint.1 } }.map(\.0))
    }

    func refresh() async throws(KafkaProblem) {
        self.topics = Dictionary(try await self.client.allTopics().map { ($0.name, $0) }) { first, _ in first }
    }

    func partitions(of topics: some Sequence<String>) -> [TopicPartition] {
        topics.flatMap { name in
            (self.topics[name]?.partitions ?? []).map { TopicPartition(topic: name, partition: $0.index) }
        }.sorted()
    }

    /// Looks up an end of each partition that has a leader.
    func offsets(of partitions: [TopicPartition], at end: Int64) async throws(KafkaProblem) -> [TopicPartition: Int64] {
        try await self.client.offsets(of: partitions.filter { self.client.leaders[$0] ?? -1 >= 0 }, at: end)
            .mapValues(\.offset)
    }
}

extension MirrorFlow {
    init(_ direction: Direction) {
        self.init(sourceAlias: direction.sourceAlias, separator: ".")
        self.keepsNames = direction.settings.keepsNames
    }
}
