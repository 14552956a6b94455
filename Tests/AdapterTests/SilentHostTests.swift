// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import MonitorProbes
import Probes
import RunActions
import RunPlan
import RunVocabulary
import SSHClient
import ServerFixtures
import Testing

@testable import LiveProbes

/// Tests that a port which drops connections costs its timeout once.
///
/// The later probes have a timeout beyond the suite's time limit, so a probe that waits again fails its test.
@Suite(.timeLimit(.minutes(1))) final class SilentHostTests {
    private static let long = Milliseconds.minutes(30)

    private let listener: Listener
    private let clients: [Int32]
    private let runner: LiveProbeRunner
    private var inventory: Inventory

    init() throws {
        self.listener = try Listener(backlog: 0)
        self.clients = self.listener.fill()
        self.runner = LiveProbeRunner(
            prober: try SocketProber(),
            client: try SSHClient(),
            observationTimeout: Self.long
        )
        var node = Node(name: "k1", host: "127.0.0.1", roles: ["kafka_broker"])
        node.ports = ["broker": Int(self.listener.port), "client": Int(self.listener.port)]
        node.monitors = [NodeMonitor(probe: .tcp(port: "broker"))]
        node.ssh = SSHAccess(
            address: node.host,
            port: Int(self.listener.port),
            user: "u",
            hostKeys: [],
            identityFile: ""
        )
        self.inventory = Inventory(clusterName: "practice", clusterID: "", nodes: [node], services: [])
    }

    deinit {
        for client in self.clients {
            close(client)
        }
    }

    private func ask(_ question: ProbeRequest.Question, _ timeout: Milliseconds) async -> [String: Fact] {
        let order = ProbeRequest(question: question, targets: ["k1"], timeout: timeout)
        return await self.runner.probe(order, in: self.inventory).first?.facts ?? [:]
    }

    private func rememberSilence() {
        self.runner.prober.record(
            .timedOut(phase: .connect),
            after: .seconds(3),
            at: "127.0.0.1",
            port: self.listener.port
        )
    }

    @Test func `after one timeout, the readings of a cluster do not wait, and the host stays unknown`() async {
        #expect(await self.ask(.tcp(port: "broker"), .seconds(1)).problemText == "the connection timed out")
        for question in [ProbeRequest.Question.kafka([.metadata]), .zookeeper([.srvr])] {
            let facts = await self.ask(question, Self.long)
            #expect(facts["answered"] == nil && facts["serving"] == nil && facts.problemText.contains("timed out"))
        }
        let assessed = await self.ask(.kafka([.assessment]), Self.long)
        #expect(assessed["finding"] == .string("unreachable") && assessed["repair"] == .string(""))
        let observed = await self.runner.observe(["k1"], in: self.inventory).first?.facts ?? [:]
        #expect(observed["answered"] == nil && observed.problemText.contains("timed out"))
    }

    @Test func `a disk behind a silent SSH port is unknown, and not empty`() async {
        self.rememberSilence()
        let facts = await self.ask(.generic(ProbeCall(.kraftLog, ["directory": "/data"])), Self.long)
        #expect(facts["data"] == nil && facts.problemText.contains("the connection timed out"))
    }

    @Test func `a silent TLS port is not waited for again`() async {
        self.rememberSilence()
        self.inventory.zookeeperEncryption = TLSOptions()
        let facts = await self.ask(.zookeeper([.srvr]), Self.long)
        #expect(facts["answered"] == nil && facts.problemText.contains("timed out"))
    }

    @Test func `the next reading sees a host that answers again`() async {
        self.rememberSilence()
        #expect(await self.ask(.kafka([.metadata]), Self.long)["answered"] == nil)
        shutdown(self.listener.descriptor, Int32(SHUT_RDWR))
        #expect(await self.ask(.kafka([.metadata]), Self.long)["answered"] == .bool(false))
    }

    @Test func `a tcp probe keeps its whole timeout`() async {
        self.rememberSilence()
        let start = ContinuousClock.now
        #expect(await self.ask(.tcp(port: "broker"), Milliseconds(500))["open"] == nil)
        #expect(ContinuousClock.now - start >= .milliseconds(500))
    }
}
