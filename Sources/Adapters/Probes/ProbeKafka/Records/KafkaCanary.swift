// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Probes

/// The result of writing canary records.
package struct CanaryReport: Hashable, Sendable {
    package enum Outcome: String, Hashable, Sendable {
        case accepted
        /// Some writes were accepted and others were not.
        case partial
        /// The broker refused the connection, or denied the write.
        case refused
        /// The broker did not answer, so it may accept writes from other clients.
        case unreachable
        /// Any other error, such as a wrong password, which says nothing about other clients either.
        case failed
    }

    package struct Attempt: Hashable, Sendable {
        package var broker: String
        package var partition: Int32?
        package var outcome: Outcome
        /// The offset of the record, if the broker acknowledged it.
        package var offset: Int64?
        package var problem: String?
    }

    package var attempts: [Attempt]

    package var outcome: Outcome {
        let outcomes = Set(self.attempts.map(\.outcome))
        if outcomes == [.accepted] { return .accepted }
        if outcomes == [.refused] { return .refused }
        if self.attempts.contains(where: { $0.offset != nil }) { return .partial }
        return outcomes.contains(.unreachable) ? .unreachable : .failed
    }
}

/// Writes one record through each broker that leads a partition of the canary topic, and reads it back.
///
/// It tests brokers, so one in-sync replica is enough, whatever minimum its topic has inherited from the cluster.
package struct KafkaCanary: Sendable {
    package static let defaultTopic = "selfheal-canary"
    /// The replication factor of a new topic, if the cluster has that many brokers.
    static let replicas = 3
    static let minimumInSync = "1"
    private static let topicSettings = [
        (name: "retention.ms", value: "86400000"), (name: "compression.type", value: "uncompressed"),
    ]

    private let probe: KafkaProbe
    private let brokers: [KafkaEndpoint]
    private let topic: String
    /// Whether a fence is tested: every broker is contacted, and the leader's acknowledgement alone counts as a write.
    private let testsFence: Bool

    package init(_ probe: KafkaProbe, brokers: [KafkaEndpoint], topic: String, testsFence: Bool) {
        self.probe = probe
        self.brokers = brokers
        self.topic = topic
        self.testsFence = testsFence
    }

    package func write(using prober: SocketProber) async -> CanaryReport {
        let deadline = ContinuousClock.now + self.probe.timeout
        var attempts: [CanaryReport.Attempt] = []
        var hasWritten = false
        var answering: [KafkaEndpoint] = []
        for (broker, problem) in await self.probe.contact(self.brokers, all: self.testsFence, using: prober) {
            if let problem {
                attempts.append(CanaryReport.Attempt(problem))
                continue
            }
            answering.append(broker)
            guard !hasWritten else { continue }
            let client = self.probe.client(at: broker, by: deadline, using: prober)
            do throws(KafkaProblem) {
                var leaders: Set<Int32?> = []
                for partition in try await self.partitions(client)
                where leaders.insert(client.leaders[partition]).inserted {
                    attempts.append(await self.write(to: partition, client))
                    hasWritten = true
                }
            } catch {
                attempts.append(CanaryReport.Attempt(error))
            }
        }
        for broker in answering where self.testsFence && !attempts.contains(where: { $0.broker == broker.text }) {
            attempts.append(await self.testFence(of: self.probe.client(at: broker, by: deadline, using: prober)))
        }
        return CanaryReport(attempts: attempts)
    }

    /// Writes to a broker that leads no partition of the topic, but may lead others.
    ///
    /// Kafka checks ACLs before leadership, so only a fenced broker denies the write.
    private func testFence(of client: KafkaClient) async -> CanaryReport.Attempt {
        let (broker, partition) = (client.probe.endpoint, TopicPartition(topic: self.topic, partition: 0))
        do throws(KafkaProblem) {
            let reply = try await client.ask(self.request(partition, value: Self.uniqueValue()), at: broker)
            guard reply.error != .notLeaderOrFollower else {
                throw client.problem(.unexpected("it answers, and does not deny writes"), "write \(partition.text)")
            }
            try client.check(reply.error, "write \(partition.text)")
            return CanaryReport.Attempt(broker: broker.text, partition: 0, outcome: .accepted, offset: reply.offset)
        } catch {
            return CanaryReport.Attempt(error)
        }
    }

    private static func uniqueValue() -> [UInt8] {
        Array("selfheal canary \(String(UInt64.random(in: .min ... .max), radix: 16))".utf8)
    }

    private func request(_ partition: TopicPartition, value: [UInt8]) -> ProduceRequest {
        ProduceRequest(
            partition: partition,
            batch: RecordBatch.encode(key: Array("canary".utf8), value: value, timestamp: self.probe.now),
            needsAllReplicas: !self.testsFence
        )
    }

    /// Returns the topic's partitions, and creates the topic if it does not exist.
    private func partitions(_ client: KafkaClient) async throws(KafkaProblem) -> [TopicPartition] {
        let existing = try await client.partitions(of: [self.topic])
        return existing.isEmpty ? try await self.createTopic(client, option: "--topic") : existing
    }

    /// Returns the request that creates a canary topic, with a partition for each broker.
    ///
    /// A cluster's policy for new topics may forbid a minimum of in-sync replicas below its own.
    static func creation(of topic: String, brokerCount: Int, setsMinimum: Bool) -> CreateTopicRequest {
        CreateTopicRequest(
            name: topic,
            partitions: Int32(clamping: brokerCount),
            replicas: Int16(min(brokerCount, Self.replicas)),
            settings: Self.topicSettings + (setsMinimum ? [(name: KafkaProbe.minISR, value: Self.minimumInSync)] : [])
        )
    }

    /// Creates the topic with a partition for each live broker; `option` is the caller's way to name another topic.
    func createTopic(_ client: KafkaClient, option: String) async throws(KafkaProblem) -> [TopicPartition] {
        do throws(KafkaProblem) {
            let count = client.brokers.count
            do throws(KafkaProblem) {
                try await client.create(Self.creation(of: self.topic, brokerCount: count, setsMinimum: true))
            } catch  where error.reason == .refused(.policyViolation) {
                try await client.create(Self.creation(of: self.topic, brokerCount: count, setsMinimum: false))
            }
        } catch {
            // This is not a refused write: the controller may be down, or the user may lack the right to create topics.
            let text = "\(error); create the topic, or name an existing one with \(option)"
            throw client.problem(.unexpected(text), "create the topic '\(self.topic)'")
        }
        return try await client.partitions(ofNew: self.topic)
    }

    private func write(to partition: TopicPartition, _ client: KafkaClient) async -> CanaryReport.Attempt {
        var written: Int64?
        do throws(KafkaProblem) {
            let leader = try await self.roundTrip(partition, client) { written = $0 }
            return CanaryReport.Attempt(
                broker: leader.text,
                partition: partition.partition,
                outcome: .accepted,
                offset: written
            )
        } catch {
            var attempt = CanaryReport.Attempt(error)
            (attempt.partition, attempt.offset) = (partition.partition, written)
            // Another broker has answered, so one closed port does not mean that the cluster refuses writes.
            if written != nil || !self.testsFence && error.reason == .connection(.refused) { attempt.outcome = .failed }
            return attempt
        }
    }

    /// Writes a record, reads it back if all in-sync replicas have it, and returns the broker that took it.
    func roundTrip(
        _ partition: TopicPartition,
        _ client: KafkaClient,
        didWrite: (_ offset: Int64) -> Void = { _ in }
    ) async throws(KafkaProblem) -> KafkaEndpoint {
        let value = Self.uniqueValue()
        var request = self.request(partition, value: value)
        let (leader, offset) = try await self.send(&request, client)
        didWrite(offset)
        guard request.needsAllReplicas else { return leader }
        guard try await client.records(of: partition, offset..<offset + 1).first?.value == value else {
            let text = "the record at offset \(offset) is not the one that was written"
            throw client.problem(.unexpected(text), "read \(partition.text)", at: leader)
        }
        return leader
    }

    /// Sends the record, and repeats it only after an error that shows that it was not committed.
    ///
    /// Below the topic's minimum of in-sync replicas, it changes the request to need only the leader.
    private func send(
        _ request: inout ProduceRequest,
        _ client: KafkaClient
    ) async throws(KafkaProblem) -> (leader: KafkaEndpoint, offset: Int64) {
        let action = "write \(request.partition.text)"
        var attempts = 0
        while true {
            do throws(KafkaProblem) {
                if attempts > 0 { _ = try await client.partitions(of: [self.topic]) }
                let leader = try client.leader(of: request.partition)
                var reply = try await client.ask(request, at: leader)
                if [.notEnoughReplicas, .notEnoughReplicasAfterAppend].contains(reply.error) {
                    request.needsAllReplicas = false
                    reply = try await client.ask(request, at: leader)
                }
                try client.check(reply.error, action, at: leader)
                guard (0..<Int64.max).contains(reply.offset) else {
                    throw client.problem(.malformed("the offset \(reply.offset)"), action, at: leader)
                }
                return (leader, reply.offset)
            } catch {
                guard await client.pause(after: error, attempts: &attempts) else { throw error }
            }
        }
    }
}

extension CanaryReport.Attempt {
    fileprivate init(_ problem: KafkaProblem) {
        let outcome: CanaryReport.Outcome =
            switch problem.reason {
            case .connection(.refused), .refused(.topicAuthorizationFailed): .refused
            case .connection: .unreachable
            default: .failed
            }
        self.init(broker: problem.peer, outcome: outcome, problem: problem.description)
    }
}
