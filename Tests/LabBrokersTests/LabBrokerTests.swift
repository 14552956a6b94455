// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import LabBrokers
import ProbeKafka
import Probes
import ServerFixtures
import Testing

/// Tests the lab's brokers through the real Kafka probe.
@Suite(.timeLimit(.minutes(5))) struct LabBrokerTests {
    private let prober: SocketProber
    private let directory = "/tmp/selfheal-brokers-\(UUID().uuidString.prefix(8))"

    init() throws {
        self.prober = try SocketProber()
    }

    private func setting(_ id: Int32, _ places: [Int32: KafkaListenerAddress]) -> LabBroker.Setting {
        LabBroker.Setting(id: id, clusterID: "-practice", directory: self.directory, places: places)
    }

    /// Starts brokers with IDs from 1, on ports that stay reserved while a broker is stopped.
    private func start(_ count: Int32) throws -> (brokers: [Int32: LabBroker], places: [Int32: KafkaListenerAddress]) {
        var places: [Int32: KafkaListenerAddress] = [:]
        for id in 1...count {
            places[id] = KafkaListenerAddress(host: "127.0.0.1", port: try ClosedPort.reserve())
        }
        var brokers: [Int32: LabBroker] = [:]
        for id in 1...count {
            brokers[id] = try LabBroker(self.setting(id, places))
        }
        return (brokers, places)
    }

    private func ask(_ id: Int32, _ places: [Int32: KafkaListenerAddress]) async throws -> KafkaReport {
        let probe = KafkaProbe(
            endpoint: KafkaEndpoint(address: "127.0.0.1", port: try #require(places[id]).port),
            brokerID: id,
            clusterID: "-practice",
            timeout: .seconds(60),
            now: 0
        )
        return await probe.ask([.metadata, .replication], using: self.prober)
    }

    @Test func `the facts follow a cluster that loses and regains a broker`() async throws {
        var (brokers, places) = try self.start(3)
        defer {
            for broker in brokers.values {
                broker.stop()
            }
            try? FileManager.default.removeItem(atPath: self.directory)
        }
        let whole = try await self.ask(2, places)
        #expect(whole.problems.isEmpty && whole.serving == true && whole.brokers == 3 && whole.controller == false)
        #expect(whole.underReplicated == 0 && whole.offline == 0 && whole.atMinISR == 0)

        // Stop the controller, so that another broker takes over.
        try #require(brokers[1]).stop()
        let hurt = try await self.ask(2, places)
        #expect(hurt.problems.isEmpty && hurt.serving == true && hurt.controller == true && hurt.brokers == 2)
        // Two replicas are in sync, and the default minimum is one.
        #expect(hurt.underReplicated == 10 && hurt.offline == 0 && hurt.atMinISR == 0)
        #expect(try await self.ask(1, places).answered == false)

        brokers[1] = try LabBroker(self.setting(1, places))
        let healed = try await self.ask(1, places)
        #expect(healed.serving == true && healed.controller == false && healed.brokers == 3)
        #expect(healed.underReplicated == 0 && healed.offline == 0)
        #expect(try await self.ask(2, places).controller == true)
    }

    @Test func `losing most of five brokers takes partitions offline until the brokers return`() async throws {
        var (brokers, places) = try self.start(5)
        defer {
            for broker in brokers.values {
                broker.stop()
            }
            try? FileManager.default.removeItem(atPath: self.directory)
        }
        for id in [2, 3, 4] as [Int32] {
            try #require(brokers[id]).stop()
        }
        let fallen = try await self.ask(1, places)
        #expect(fallen.serving == true && fallen.brokers == 2)
        // In a ring of five, the partitions on brokers 2, 3 and 4 have no replica left: one of six, and one of four.
        #expect(fallen.offline == 2 && fallen.underReplicated == 10)
        var last = fallen
        for id in [2, 3, 4] as [Int32] {
            brokers[id] = try LabBroker(self.setting(id, places))
            let next = try await self.ask(id, places)
            let (before, now) = (last.underReplicated ?? 0, try #require(next.underReplicated))
            #expect(next.serving == true && next.offline == 0 && now <= before)
            last = next
        }
        #expect(last.underReplicated == 0 && last.brokers == 5)
    }

    @Test func `a duplicate id and an address in use are refused`() throws {
        let (brokers, places) = try self.start(1)
        defer { try? FileManager.default.removeItem(atPath: self.directory) }
        let taken = #expect(throws: BrokerRegistry.Refusal.self) { try LabBroker(self.setting(1, places)) }
        #expect(taken?.description.contains("cannot listen on 127.0.0.1") == true)
        let other = try ScriptedServer { _, _ in }
        other.stop()
        let twin = #expect(throws: BrokerRegistry.Refusal.self) {
            try LabBroker(self.setting(1, [1: KafkaListenerAddress(host: "127.0.0.1", port: other.port)]))
        }
        #expect(twin?.description == "another process is already running as broker 1")
        #expect(BrokerRegistry(directory: self.directory, brokers: [1, 2]).alive == [1])
        try #require(brokers[1]).stop()
        #expect(BrokerRegistry(directory: self.directory, brokers: [1, 2]).alive.isEmpty)
    }

    @Test func `a malformed request is disconnected, and other clients are still served`() async throws {
        let (brokers, places) = try self.start(1)
        defer {
            brokers[1]?.stop()
            try? FileManager.default.removeItem(atPath: self.directory)
        }
        let port = try #require(places[1]).port
        for bytes in [[0x7F, 0xFF, 0xFF, 0xFF], [0, 0, 0, 2, 1, 2], [0, 0, 0, 0]] as [[UInt8]] {
            let reply = await self.prober.exchange(
                SocketExchange(address: "127.0.0.1", port: port, send: bytes, until: .end, timeout: .seconds(60))
            )
            #expect(reply.bytes.isEmpty && reply.outcome != .timedOut(phase: .reply))
        }
        #expect(try await self.ask(1, places).serving == true)
    }
}
