// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import LabBrokers
import Probes
import ServerFixtures
import Testing

@testable import ProbeKafka

/// Requests that a degraded broker holds must not pile up.
@Suite(.timeLimit(.minutes(10))) struct SlowRequestTests {
    private static let now: Int64 = 1_790_000_000_000

    private static var scene: ScriptedCluster {
        var scene = ScriptedCluster(alive: [1, 2], controller: 1)
        scene.topics["orders"] = [.init(leader: 1, replicas: [1, 2, 3], inSync: [1, 2])]
        scene.minInSync["orders"] = 2
        return scene
    }

    private func probe(_ stage: ScriptedBroker, _ ledger: RequestLedger, after seconds: Int64 = 0) -> KafkaProbe {
        let endpoint = KafkaEndpoint(address: "127.0.0.1", port: stage.port(1))
        var probe = KafkaProbe(endpoint: endpoint, brokerID: 1, timeout: .seconds(4), now: Self.now + seconds * 1_000)
        probe.ledger = ledger
        return probe
    }

    private func directory() -> String {
        FileManager.default.temporaryDirectory.appending(path: "selfheal-test-\(UUID())").path
    }

    @Test(arguments: [32, 46] as [Int16])
    func `concurrent and repeated probes leave one request with the broker`(api: Int16) async throws {
        let stage = try ScriptedBroker(Self.scene, brokers: [1, 2])
        defer { stage.stop() }
        stage.trouble(1, api, .silence)
        let (prober, ledger) = (try SocketProber(), RequestLedger())
        for round in 0..<3 as Range<Int64> {
            let probe = self.probe(stage, ledger, after: round * 3_600)
            await withTaskGroup(of: KafkaReport.self) { group in
                for _ in 0..<4 { group.addTask { await probe.ask([.replication], using: prober) } }
                for await report in group {
                    #expect(report.serving == true && report.underReplicated == 1 && report.problem != nil)
                    #expect(report.atMinISR == (api == 32 ? nil : 1) && report.reassigning == (api == 46 ? nil : 0))
                }
            }
        }
        #expect(stage.asked(of: 1).count { $0.hasPrefix("\(api)v") } == 1)
    }

    // Each round has a ledger and sockets of its own, as a new process has.
    @Test func `an unanswered request is remembered after its sender has exited`() async throws {
        let stage = try ScriptedBroker(Self.scene, brokers: [1, 2])
        let directory = self.directory()
        defer {
            stage.stop()
            try? FileManager.default.removeItem(atPath: directory)
        }
        stage.trouble(1, 32, .silence)
        for round in 0..<10 as Range<Int64> {
            let prober = try SocketProber()
            let probe = self.probe(stage, RequestLedger(directory: directory), after: round * 30)
            let report = await probe.ask([.replication], using: prober)
            #expect(report.underReplicated == 1 && report.atMinISR == nil)
            await prober.shutdown()
        }
        #expect(stage.asked(of: 1).count { $0.hasPrefix("32v") } == 1)
        // Changed metadata shows that the cluster has a quorum again.
        stage.trouble(1, 32, nil)
        stage.change { $0.topics["orders"]?[0].leader = 2 }
        let probe = self.probe(stage, RequestLedger(directory: directory))
        #expect(await probe.ask([.replication], using: try SocketProber()).atMinISR == 1)
    }

    @Test func `concurrent probes of a healthy broker all get their facts`() async throws {
        let stage = try ScriptedBroker(Self.scene, brokers: [1, 2])
        defer { stage.stop() }
        var probe = self.probe(stage, RequestLedger())
        probe.timeout = .seconds(120)
        let prober = try SocketProber()
        await withTaskGroup(of: KafkaReport.self) { [probe] group in
            for _ in 0..<8 { group.addTask { await probe.ask([.replication], using: prober) } }
            for await report in group { #expect(report.atMinISR == 1 && report.problems.isEmpty) }
        }
    }

    @Test func `a request that waits for ZooKeeper is repeated once at most`() {
        var request = SlowRequest(api: .describeConfigs, waitsForZooKeeper: true, viewDigest: 7)
        let first = RequestLedger.Entry(count: 1, sentAt: 0, state: 7)
        #expect(request.held(after: nil, now: 0) == 0)
        #expect(request.held(after: first, now: 599_000) == nil && request.held(after: first, now: 600_000) == 1)
        request.isQuorumUp = true
        #expect(request.held(after: first, now: 4_000) == nil && request.held(after: first, now: 5_000) == 1)
        #expect(request.held(after: .init(count: 2, sentAt: 0, state: 7), now: 86_400_000) == nil)
        #expect(request.held(after: .init(count: 2, sentAt: 0, state: 6), now: 0) == 0)
    }

    @Test func `a forwarded request is repeated after the broker has timed it out`() {
        let request = SlowRequest(api: .describeQuorum)
        let first = RequestLedger.Entry(count: 1, sentAt: 0, state: 0)
        #expect(request.held(after: first, now: 60_000) == nil && request.held(after: first, now: 65_000) == 0)
    }

    @Test(arguments: [true, false])
    func `a ledger excludes a second sender and forgets a stopped server`(isWritable: Bool) throws {
        let directory = self.directory()
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let ledger = RequestLedger(directory: isWritable ? directory : "\(directory)/missing/parent")
        let other = isWritable ? RequestLedger(directory: directory) : ledger
        let entry = RequestLedger.Entry(count: 1, sentAt: 5, state: .max)
        let claim = try #require(ledger.claim("../a").claim)
        ledger.record(entry, for: claim)
        #expect(other.claim("../a").claim == nil && other.claim("../a").unanswered == entry)
        ledger.release(claim, leaving: entry)
        let (second, unanswered) = other.claim("../a")
        #expect(unanswered == entry)
        other.release(try #require(second), leaving: entry)
        other.discard("../a")
        #expect(ledger.claim("../a").unanswered == nil)
    }
}
