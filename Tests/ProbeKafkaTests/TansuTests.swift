// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Probes
import Testing

@testable import ProbeKafka

/// Tests the probe against a third-party broker.
@Suite(
    .serialized,
    .timeLimit(.minutes(10)),
    .enabled(if: TansuBroker.isInstalled, "scripts/packages test installs the broker")
)
struct TansuTests {
    let prober: SocketProber
    private static var clock: Int64 { Int64(Date().timeIntervalSince1970 * 1_000) }

    init() throws {
        self.prober = try SocketProber()
    }

    private func ask(
        _ broker: TansuBroker,
        _ questions: Set<KafkaProbeSpec>,
        timeout: Duration = .seconds(120)
    ) async -> KafkaReport {
        let probe = KafkaProbe(
            endpoint: KafkaEndpoint(address: "127.0.0.1", port: broker.port),
            timeout: timeout,
            now: Self.clock
        )
        return await probe.ask(questions, using: self.prober)
    }

    @Test func `a real broker is identified from its responses`() async throws {
        let broker = try await TansuBroker(using: self.prober)
        let report = await self.ask(broker, [.metadata])
        #expect(report.problems.isEmpty)
        #expect(report.answered == true && report.serving == true && report.controller == true)
        #expect(report.id == 111 && report.clusterID == "tansu_cluster" && report.brokers == 1)
    }

    @Test func `a canary creates its topic on a real broker, and is read back`() async throws {
        let broker = try await TansuBroker(using: self.prober)
        let endpoint = KafkaEndpoint(address: "127.0.0.1", port: broker.port)
        let probe = KafkaProbe(endpoint: endpoint, timeout: .seconds(120), now: Self.clock)
        let canary = KafkaCanary(probe, brokers: [endpoint], topic: "canary", testsFence: false)
        for offset: Int64 in [0, 1] {
            let report = await canary.write(using: self.prober)
            #expect(report.outcome == .accepted && report.attempts.map(\.offset) == [offset], "\(report)")
        }
        broker.kill9()
        #expect(await canary.write(using: self.prober).outcome == .refused)
    }

    @Test func `the partitions of a real broker are counted`() async throws {
        let broker = try await TansuBroker(using: self.prober)
        try await broker.createTopic("orders", partitions: 3)
        let report = await self.ask(broker, [.metadata, .replication])
        #expect(report.underReplicated == 0 && report.offline == 0)
        #expect(report.reassigning == 0)
        #expect(report.atMinISR == 0 && report.underMinISR == 0 && report.problems.isEmpty, "\(report)")
    }

    @Test func `the lag of a group is measured in records and in time`() async throws {
        let broker = try await TansuBroker(using: self.prober)
        try await broker.createTopic("orders", partitions: 2)
        // Tansu uses the arrival time of a record, so give each its own millisecond.
        var moments: [ClosedRange<Int64>] = []
        for partition in [0, 0, 0, 0, 0, 1] as [Int32] {
            let start = Self.clock
            try await broker.append(to: "orders", partition, time: start)
            moments.append(start...Self.clock)
            while Self.clock == moments.last?.upperBound { await Task.yield() }
        }
        let now = Self.clock + 300_000
        var connection = try await KafkaConnection.open(
            KafkaEndpoint(address: "127.0.0.1", port: broker.port),
            by: ContinuousClock.now + .seconds(120),
            using: self.prober,
            with: KafkaAccess()
        )
        let lag = try await LeaderLag(
            of: [
                TopicPartition(topic: "orders", partition: 0): [
                    .init(group: "audit", offset: 4), .init(group: "billing", offset: 2),
                ],
                TopicPartition(topic: "orders", partition: 1): [.init(group: "billing", offset: 1)],
            ],
            now: now,
            over: &connection
        )
        #expect(lag.timeProblem == nil && lag.ambiguousUpperBound == 0)
        #expect(lag.messages == 4 && lag.worst.group == "billing")
        // The oldest unread record is record 2.
        let (least, most) = (now - moments[2].upperBound, now - moments[2].lowerBound)
        #expect(lag.worst.age >= least && lag.worst.age <= most + 300_000 / 64)
    }

    @Test func `a group is listed, and without one there is no lag`() async throws {
        let broker = try await TansuBroker(using: self.prober)
        let none = await self.ask(broker, [.lag])
        #expect(none.problems.isEmpty && none.lagMessages == 0 && none.lagSeconds == 0)
        try await broker.createTopic("orders", partitions: 2)
        try await broker.commit("billing", "orders", 0, offset: 0)
        var connection = try await KafkaConnection.open(
            KafkaEndpoint(address: "127.0.0.1", port: broker.port),
            by: ContinuousClock.now + .seconds(120),
            using: self.prober,
            with: KafkaAccess()
        )
        let listed = try await connection.ask(ListGroupsRequest())
        #expect(listed.groups == [ListGroupsRequest.Group(id: "billing", protocolType: "consumer")])
        // Tansu 0.6.0 truncates the response when asked for all topics, so the lag is unknown.
        let some = await self.ask(broker, [.lag])
        #expect(some.lagMessages == nil && some.lagSeconds == nil && some.problem?.contains("OffsetFetch") == true)
    }

    @Test func `a frozen broker is unknown, and a dead one is down`() async throws {
        let broker = try await TansuBroker(using: self.prober)
        try await broker.freeze()
        let frozen = await self.ask(broker, [.metadata, .replication, .lag], timeout: .seconds(1))
        #expect(frozen.answered == nil && frozen.serving == nil && frozen.problem != nil)
        broker.kill9()
        let dead = await self.ask(broker, [.metadata])
        #expect(dead.answered == false && dead.serving == false && dead.controller == nil)
    }
}
