// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Probes

/// Sends requests to the brokers of one cluster, one at a time and under one deadline.
///
/// It starts from the probe's endpoint, and keeps one connection to each broker that it needs.
final class KafkaClient {
    /// The most times that a request is sent while a leader or coordinator is being elected.
    private static let attemptLimit = 40
    private static let retryPause = Duration.milliseconds(250)

    private final class Link {
        var connection: KafkaConnection

        init(_ connection: consuming KafkaConnection) {
            self.connection = connection
        }
    }

    let probe: KafkaProbe
    let deadline: ContinuousClock.Instant
    private let prober: SocketProber
    private var links: [KafkaEndpoint: Link] = [:]
    private(set) var brokers: [KafkaBroker] = []
    private(set) var controller: Int32 = -1
    private(set) var software: BrokerSoftware?
    private(set) var clusterID: String?
    /// The leader of each partition that a metadata response has listed; -1 for none.
    private(set) var leaders: [TopicPartition: Int32] = [:]

    init(_ probe: KafkaProbe, by deadline: ContinuousClock.Instant, using prober: SocketProber) {
        self.probe = probe
        self.deadline = deadline
        self.prober = prober
    }

    // MARK: Connections

    func connect() async throws(KafkaProblem) {
        _ = try await self.link(to: self.probe.endpoint)
    }

    func supports(_ api: KafkaAPI) async throws(KafkaProblem) -> Bool {
        let link = try await self.link(to: self.probe.endpoint)
        return link.connection.version(of: api) != nil
    }

    private func link(to endpoint: KafkaEndpoint) async throws(KafkaProblem) -> Link {
        if let link = self.links[endpoint] { return link }
        let link = Link(try await self.probe.open(endpoint, by: self.deadline, using: self.prober))
        self.links[endpoint] = link
        return link
    }

    /// Sends a request; `deadline` can give it less time than the client has.
    func ask<Request: KafkaRequest>(
        _ request: Request,
        at endpoint: KafkaEndpoint,
        by deadline: ContinuousClock.Instant? = nil
    ) async throws(KafkaProblem) -> Request.Reply {
        let link = try await self.link(to: endpoint)
        // A connection is unusable after a failure, so it is kept only after a response.
        self.links[endpoint] = nil
        link.connection.deadline = deadline ?? self.deadline
        let reply = try await link.connection.ask(request)
        link.connection.deadline = self.deadline
        self.links[endpoint] = link
        return reply
    }

    func problem(_ reason: KafkaProblem.Reason, _ action: String, at endpoint: KafkaEndpoint? = nil) -> KafkaProblem {
        KafkaProblem(reason: reason, peer: (endpoint ?? self.probe.endpoint).text, action: action)
    }

    func check(_ error: KafkaErrorCode, _ action: String, at endpoint: KafkaEndpoint? = nil) throws(KafkaProblem) {
        guard error == .none else { throw self.problem(.refused(error), action, at: endpoint) }
    }

    /// Waits before another attempt, and returns `false` if the problem is permanent or no attempt is left.
    func pause(after problem: KafkaProblem, attempts: inout Int) async -> Bool {
        let transient: [KafkaErrorCode] = [
            .unknownTopicOrPartition, .leaderNotAvailable, .notLeaderOrFollower, .coordinatorLoadInProgress,
            .coordinatorNotAvailable, .notCoordinator,
        ]
        attempts += 1
        guard case .refused(let code) = problem.reason, transient.contains(code), attempts < Self.attemptLimit,
            ContinuousClock.now + Self.retryPause * 2 < self.deadline
        else {
            return false
        }
        return (try? await Task.sleep(for: Self.retryPause)) != nil
    }

    // MARK: Metadata

    func topics(_ wanted: MetadataRequest.Topics) async throws(KafkaProblem) -> [MetadataRequest.Topic] {
        let reply = try await self.ask(MetadataRequest(topics: wanted), at: self.probe.endpoint)
        let link = try await self.link(to: self.probe.endpoint)
        try self.probe.checkCluster(reply.clusterID, of: link.connection)
        (self.brokers, self.controller, self.clusterID) = (reply.brokers, reply.controller, reply.clusterID)
        self.software = BrokerSoftware(link.connection.versions, clusterID: reply.clusterID)
        for topic in reply.topics {
            for partition in topic.partitions {
                self.leaders[TopicPartition(topic: topic.name, partition: partition.index)] = partition.leader
            }
        }
        return reply.topics
    }

    /// Returns the sorted partitions of those topics that exist.
    func partitions(of names: [String]) async throws(KafkaProblem) -> [TopicPartition] {
        guard !names.isEmpty else { return [] }
        var found: [TopicPartition] = []
        for topic in try await self.topics(.named(names)) where topic.error != .unknownTopicOrPartition {
            try self.check(topic.error, "the topic '\(topic.name)'")
            found += topic.partitions.map { TopicPartition(topic: topic.name, partition: $0.index) }
        }
        return found.sorted()
    }

    func endpoint(of broker: KafkaBroker) throws(KafkaProblem) -> KafkaEndpoint {
        guard let endpoint = self.probe.locate(broker) else {
            let text = "its address '\(broker.host)' with the port \(broker.port) cannot be used"
            throw KafkaProblem(reason: .unexpected(text), peer: "broker \(broker.id)", action: "connect")
        }
        return endpoint
    }

    func leader(of partition: TopicPartition) throws(KafkaProblem) -> KafkaEndpoint {
        let id = self.leaders[partition]
        guard let broker = self.brokers.first(where: { $0.id == id }) else {
            throw self.problem(.refused(.leaderNotAvailable), partition.text)
        }
        return try self.endpoint(of: broker)
    }

    private func byLeader(_ partitions: [TopicPartition]) throws(KafkaProblem) -> [KafkaEndpoint: [TopicPartition]] {
        var shares: [KafkaEndpoint: [TopicPartition]] = [:]
        for partition in partitions { shares[try self.leader(of: partition), default: []].append(partition) }
        return shares
    }

    // MARK: Offsets

    /// Looks up one time, or one of the special timestamps of ``ListOffsetsRequest``, in each partition.
    func offsets(
        of partitions: [TopicPartition],
        at timestamp: Int64
    ) async throws(KafkaProblem) -> [TopicPartition: ListOffsetsRequest.Answer] {
        var answers: [TopicPartition: ListOffsetsRequest.Answer] = [:]
        for (endpoint, share) in try self.byLeader(partitions) {
            let link = try await self.link(to: endpoint)
            if timestamp == ListOffsetsRequest.newest, link.connection.version(of: .listOffsets) ?? 0 < 7 {
                throw self.problem(.unexpected("it needs Kafka 3.0 or later"), "the newest record", at: endpoint)
            }
            self.links[endpoint] = nil
            let wanted = Dictionary(share.map { ($0, timestamp) }) { first, _ in first }
            answers.merge(try await LeaderLag.offsets(wanted, over: &link.connection)) { first, _ in first }
            self.links[endpoint] = link
        }
        return answers
    }

    /// Measures how far a reader at these offsets is behind, in records and in milliseconds.
    ///
    /// If the age of the oldest unread record is ambiguous, its upper bound counts. The exception is a single unread offset,
    /// which is usually the marker that ends an idle partition's last transaction.
    func lag(behind offsets: [TopicPartition: Int64], now: Int64) async throws(KafkaProblem) -> (Int64, Int64) {
        let ends = try await self.offsets(of: Array(offsets.keys), at: ListOffsetsRequest.latest)
        let groups = Dictionary(grouping: offsets.keys) { (ends[$0]?.offset ?? 0) &- (offsets[$0] ?? 0) == 1 }
        var (records, age): (Int64, Int64) = (0, 0)
        for (mayBeMarker, partitions) in groups {
            for (endpoint, share) in try self.byLeader(partitions) {
                let link = try await self.link(to: endpoint)
                self.links[endpoint] = nil
                var commits: KafkaProbe.Commits = [:]
                for partition in share {
                    commits[partition] = [GroupPosition(group: "reader", offset: offsets[partition] ?? 0)]
                }
                let lag = try await LeaderLag(of: commits, now: now, over: &link.connection)
                if let problem = lag.timeProblem { throw problem }
                self.links[endpoint] = link
                records &+= lag.messages
                age = max(age, lag.worst.age, mayBeMarker ? 0 : lag.ambiguousUpperBound)
            }
        }
        return (records, age)
    }
}
