// Selfheal
// SPDX-License-Identifier: Apache-2.0

import LabBrokers
import Probes
import ServerFixtures
import Synchronization
import Testing

@testable import ProbeKafka

/// The leader of a canary topic with one partition, which keeps the last batch.
private final class CanaryBroker: Sendable {
    struct State {
        var hasTopic = true
        /// Whether the policy for new topics refuses a minimum of in-sync replicas.
        var hasPolicy = false
        /// The error of a write with `acks=all`.
        var writeError: Int16 = 0
        /// The throttle times of the next responses, in milliseconds, by API key.
        var delays: [Int16: [Int32]] = [:]
        var answersFetches = true
        var port: UInt16 = 0
        var batch: [UInt8] = []
        var calls: [(call: KafkaCall, time: ContinuousClock.Instant)] = []
    }

    static let topic = KafkaCanary.defaultTopic
    let state: Mutex<State>

    init(_ state: State) {
        self.state = Mutex(state)
    }

    func serve(_ connection: ScriptedConnection) {
        while let head = connection.bytes(4) {
            let length = head.reduce(0) { $0 << 8 | Int($1) }
            guard let bytes = connection.bytes(length), let call = KafkaCall(bytes) else { return }
            if let body = self.state.withLock({ Self.answer(call, &$0) }) { connection.send(call.frame(body)) }
        }
    }

    private static func answer(_ call: KafkaCall, _ state: inout State) -> [UInt8]? {
        state.calls.append((call, .now))
        let delay = state.delays[call.api]?.first ?? 0
        state.delays[call.api] = state.delays[call.api].map { Array($0.dropFirst()) }
        var partition = KafkaBytes()
        partition.add(count: 1)
        partition.add(text: self.topic)
        partition.add(Int32(1), Int32(0))
        var answer = KafkaBytes()
        switch call.api {
        case 0:
            state.batch = Array(call.body.dropFirst(8 + partition.bytes.count + 4))
            answer.add(raw: partition.bytes)
            answer.add(call.acks == -1 ? state.writeError : 0)
            answer.add(Int64(0), Int64(-1))
            answer.add(delay)
        case 1 where delay > 0: answer.add(delay, Int32(0))
        case 1:
            guard state.answersFetches else { return nil }
            answer.add(delay)
            answer.add(raw: partition.bytes)
            answer.add(Int16(0))
            answer.add(Int64(1), Int64(1))
            answer.add(Int32(-1), Int32(state.batch.count))
            answer.add(raw: state.batch)
        case 19:
            state.hasTopic = !(state.hasPolicy && call.setsMinimum)
            answer.add(delay, Int32(1))
            answer.add(text: self.topic)
            answer.add(Int16(state.hasTopic ? 0 : 44))
            answer.add(text: nil)
        default:
            var scene = ScriptedCluster(alive: [1], controller: 1)
            if state.hasTopic { scene.topics[self.topic] = [.init(leader: 1, replicas: [1])] }
            let versions: [Int16: ClosedRange<Int16>] = [0: 3...3, 1: 4...4, 3: 5...5, 18: 0...3, 19: 2...2]
            let places: [Int32: KafkaListenerAddress] = [1: KafkaListenerAddress(host: "127.0.0.1", port: state.port)]
            let body = KafkaResponses(scene: scene, id: 1, places: places, versions: versions)
                .body(call.api, call.version, call.body)
            guard call.api == 3 else { return body }
            answer.add(delay)
            answer.add(raw: Array(body.dropFirst(4)))
        }
        return answer.bytes
    }
}

extension KafkaCall {
    fileprivate var acks: Int16 { Int16(Int8(bitPattern: self.body[3])) }
    fileprivate var setsMinimum: Bool { self.body.contains(Array("min.insync.replicas\u{0}\u{1}1".utf8)) }
}

/// Tests the canary under a cluster's quotas, defaults and policies.
@Suite(.timeLimit(.minutes(10))) struct CanaryTests {
    private struct Trial {
        var report: ListenerReport
        var calls: [(call: KafkaCall, time: ContinuousClock.Instant)]

        func requests(_ api: Int16) -> [KafkaCall] { self.calls.map(\.call).filter { $0.api == api } }
    }

    private static let hour: Int32 = 3_600_000

    private func test(_ state: CanaryBroker.State, timeout: Duration = .seconds(120)) async throws -> Trial {
        let broker = CanaryBroker(state)
        let server = try ScriptedServer { connection, _ in broker.serve(connection) }
        defer { server.stop() }
        broker.state.withLock { $0.port = server.port }
        let endpoint = KafkaEndpoint(address: "127.0.0.1", port: server.port)
        let probe = KafkaProbe(endpoint: endpoint, brokerID: 1, timeout: timeout, now: 1_790_000_000_000)
        let report = await probe.testListener(topic: CanaryBroker.topic, brokerCount: 1, using: try SocketProber())
        return Trial(report: report, calls: broker.state.withLock { $0.calls })
    }

    @Test func `each request waits for the announced delay, and only a throttled fetch is repeated`() async throws {
        let trial = try await self.test(.init(delays: [3: [20], 0: [20], 1: [20, 20]]))
        #expect(trial.report.problem == nil)
        let calls = trial.calls.dropFirst()
        #expect(calls.map(\.call.api) == [3, 0, 1, 1, 1])
        #expect(zip(calls, calls.dropFirst()).allSatisfy { $1.time - $0.time >= .milliseconds(20) })
    }

    @Test(arguments: [3, 0, 1] as [Int16])
    func `a delay beyond the timeout is no fault of the broker`(api: Int16) async throws {
        let report = try await self.test(.init(delays: [api: [Self.hour]])).report
        #expect(report.problem?.reason == .throttled && !report.affectsClients && report.answered == true)
        #expect(report.isWritten == (api != 3))
    }

    @Test func `a short delay does not excuse a silent broker`() async throws {
        let state = CanaryBroker.State(delays: [0: [1]], answersFetches: false)
        #expect(try await self.test(state, timeout: .milliseconds(700)).report.affectsClients)
    }

    @Test(arguments: [false, true])
    func `a new topic sets its own minimum unless a policy forbids that`(hasPolicy: Bool) async throws {
        let trial = try await self.test(.init(hasTopic: false, hasPolicy: hasPolicy))
        #expect(trial.report.problem == nil)
        #expect(trial.requests(19).map(\.setsMinimum) == (hasPolicy ? [true, false] : [true]))
    }

    // The errors are NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS_AFTER_APPEND and KAFKA_STORAGE_ERROR.
    @Test(arguments: [19, 20, 56] as [Int16])
    func `a topic below its minimum blames no broker, but a failed disk does`(error: Int16) async throws {
        let trial = try await self.test(.init(writeError: error))
        let isFault = error == 56
        #expect(trial.report.affectsClients == isFault && (trial.report.problem != nil) == isFault)
        #expect(trial.requests(0).map(\.acks) == (isFault ? [-1] : [-1, 1]))
    }

    @Test(arguments: [KafkaCanary.defaultTopic, "orders"])
    func `only an application's topic counts as below its minimum`(topic: String) async throws {
        var scene = ScriptedCluster(alive: [1, 2], controller: 1)
        scene.topics[topic] = [.init(leader: 1, replicas: [1, 2, 3], inSync: [1, 2])]
        scene.minInSync[topic] = 3
        let stage = try ScriptedBroker(scene, brokers: [1, 2])
        defer { stage.stop() }
        let endpoint = KafkaEndpoint(address: "127.0.0.1", port: stage.port(1))
        let probe = KafkaProbe(endpoint: endpoint, brokerID: 1, timeout: .seconds(120), now: 1_790_000_000_000)
        let report = await probe.ask([.metadata, .replication, .minISR], using: try SocketProber())
        let count = topic == "orders" ? 1 : 0
        #expect(report.underMinISR == count && report.needAllReplicas == count && report.underReplicated == 1)
    }
}
