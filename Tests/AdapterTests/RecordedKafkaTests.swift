// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Probes
import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import SSHClient
import ServerFixtures
import Testing

@testable import LiveProbes

/// The facts of the `kafka` probe, compared with what was true of real Kafka when its responses were recorded.
@Suite(.serialized, .timeLimit(.minutes(10))) struct RecordedKafkaTests {
    /// A state in which the brokers' metadata is up to date.
    struct Settled: CustomTestStringConvertible {
        let state: String
        var down: Set<Int> = []
        var frozen: Set<Int> = []
        var serving = [1, 2, 3]
        var underReplicated = 0
        var atMinimum = 0
        var underMinimum = 0
        var reassigning = 0

        var testDescription: String { self.state }
    }

    static let settled = [
        Settled(state: "zk-healthy"),
        Settled(state: "zk-one-broker-killed", down: [1], serving: [2, 3], underReplicated: 9, atMinimum: 9),
        Settled(state: "zk-broker-sigstop", frozen: [1], serving: [2, 3], underReplicated: 9, atMinimum: 9),
        Settled(state: "zk-broker-cut-from-zookeeper", serving: [1, 3], underReplicated: 9, atMinimum: 9),
        Settled(state: "kraft-healthy"),
        Settled(state: "kraft-broker3-killed", down: [3], serving: [1, 2], underReplicated: 9, atMinimum: 9),
        Settled(state: "kraft-brokers2and3-killed", down: [2, 3], serving: [1], underReplicated: 9, underMinimum: 9),
        Settled(state: "kraft-broker1-sigstop", frozen: [1], serving: [2, 3], underReplicated: 9, atMinimum: 9),
        Settled(state: "kraft-broker2-fenced", serving: [1, 3], underReplicated: 9, atMinimum: 9),
        Settled(state: "kraft-one-follower-controller-killed", down: [11]),
        Settled(
            state: "kraft-minisr1-two-brokers-killed",
            down: [2, 3],
            serving: [1],
            underReplicated: 9,
            atMinimum: 9
        ),
        Settled(state: "kraft-minisr1-one-broker-back", down: [3], serving: [1, 2], underReplicated: 9),
        Settled(state: "kraft-follower-serves-and-lags", underReplicated: 1, atMinimum: 1),
        Settled(state: "kraft-reassignment-under-way", reassigning: 1),
        Settled(state: "kraft-log-folder-failed", underReplicated: 1, atMinimum: 1),
        Settled(state: "combined-healthy"),
    ]

    let runner: LiveProbeRunner

    init() throws {
        self.runner = LiveProbeRunner(prober: try SocketProber(), client: try SSHClient())
    }

    private func facts(
        _ ids: [Int],
        _ ask: [KafkaProbeSpec] = [.metadata, .replication],
        of inventory: Inventory,
        within timeout: Milliseconds = .seconds(120)
    ) async -> [[String: Fact]] {
        let order = ProbeRequest(question: .kafka(ask), targets: ids.map { NodeName("n\($0)") }, timeout: timeout)
        return await self.runner.probe(order, in: inventory).map(\.facts)
    }

    /// Probes node 1 with a short timeout until it holds a request and the facts are complete, which a busy machine may need several tries for.
    private func facts(
        of kafka: RecordedKafka,
        asking ask: [KafkaProbeSpec],
        until isComplete: ([String: Fact]) -> Bool
    ) async -> [String: Fact] {
        var facts: [String: Fact] = [:]
        for _ in 0..<60 where !isComplete(facts) || kafka.heldRequests.isEmpty {
            facts = await self.facts([1], ask, of: kafka.inventory, within: .seconds(6))[0]
        }
        return facts
    }

    @Test(arguments: settled) func `the counts are those of the real cluster`(truth: Settled) async throws {
        let kafka = try RecordedKafka(truth.state, down: truth.down, frozen: truth.frozen)
        defer { kafka.stop() }
        // Kafka's own tool counts a replica that is being added as missing.
        let lacking = try #require(kafka.partitions).count { line in
            let words = line.split(separator: " ")
            let size = { (label: Substring) in words.drop { $0 != label }.dropFirst().first?.split(separator: ",").count
            }
            return size("Isr:") != size("Replicas:")
        }
        #expect(lacking == truth.underReplicated + truth.reassigning)
        let expected = [
            "alive_brokers": truth.serving.count, "under_replicated": truth.underReplicated, "offline": 0,
            "at_min_isr": truth.atMinimum, "under_min_isr": truth.underMinimum, "reassigning": truth.reassigning,
        ].mapValues { Fact.int(Int64($0)) }
        for facts in await self.facts(truth.serving, of: kafka.inventory) {
            #expect(facts.filter { expected[$0.key] != nil } == expected)
            #expect(facts["serving"] == .bool(true) && facts["problem"] == .string(""))
        }
        #expect(kafka.heldRequests == [])
    }

    @Test(arguments: ["zk-broker-cut-from-zookeeper", "kraft-broker2-fenced"])
    func `the metadata of a broker that the cluster has dropped is ignored`(state: String) async throws {
        let kafka = try RecordedKafka(state)
        defer { kafka.stop() }
        let facts = await self.facts([2], of: kafka.inventory)[0]
        #expect(facts["answered"] == .bool(true) && facts["serving"] == nil && facts["under_replicated"] == nil)
        #expect(kafka.heldRequests == [])
    }

    @Test func `a dead controller cannot confirm the metadata that still lists it`() async throws {
        let kafka = try RecordedKafka("zk-controller-just-killed", down: [1])
        defer { kafka.stop() }
        let facts = await self.facts([1, 2, 3], of: kafka.inventory)
        #expect(facts.map { $0["serving"] } == [.bool(false), nil, nil])
        #expect(facts.allSatisfy { $0["under_replicated"] == nil })
    }

    @Test func `only the broker with the failed log directory has offline replicas`() async throws {
        let kafka = try RecordedKafka("kraft-log-folder-failed")
        defer { kafka.stop() }
        let facts = await self.facts([1, 2, 3], of: kafka.inventory)
        #expect(facts.map { $0["offline_replicas"] } == [.int(0), .int(0), .int(1)])
    }

    @Test(arguments: [("kraft-follower-serves-and-lags", 1), ("kraft-reassignment-under-way", 0)])
    func `a follower that is behind lags, and one that is being added does not`(
        state: String,
        count: Int64
    ) async throws {
        let kafka = try RecordedKafka(state)
        defer { kafka.stop() }
        let facts = await self.facts([1, 2, 3], of: kafka.inventory)
        #expect(facts.map { $0["lagging_replicas"] } == [.int(0), .int(count), .int(0)])
    }

    @Test func `a user without ACLs gets unknown counts`() async throws {
        let kafka = try RecordedKafka("zk-sasl-plain-user-without-acls")
        defer { kafka.stop() }
        for facts in await self.facts([1, 3], of: kafka.inventory) {
            #expect(facts["serving"] == .bool(true))
            #expect(facts["under_replicated"] == nil && facts["offline"] == nil && facts["at_min_isr"] == nil)
            #expect(facts["problem"]?.text.contains("DESCRIBE") == true)
        }
    }

    // MARK: Controllers

    @Test func `the followers of a healthy quorum serve`() async throws {
        let kafka = try RecordedKafka("kraft-one-follower-controller-killed", down: [11])
        defer { kafka.stop() }
        let facts = await self.facts([11, 12, 13], [.quorum], of: kafka.inventory)
        #expect(facts.map { $0["serving"] } == [.bool(false), .bool(true), .bool(true)])
        #expect(facts.map { $0["controller"] } == [nil, .bool(false), .bool(true)])
        for facts in facts[1...] {
            #expect(facts["quorum_leader"] == .int(13) && facts["quorum_size"] == .int(3))
            #expect(facts["synced_voters"] == .int(2) && facts["problem"] == .string(""))
        }
    }

    @Test(arguments: [("kraft-two-controllers-killed", [11, 12]), ("kraft-controllers-cut-from-each-other", [])])
    func `without a leader no controller serves, and brokers keep their facts`(state: String, down: [Int]) async throws
    {
        let kafka = try RecordedKafka(state, down: Set(down))
        defer { kafka.stop() }
        let controllers = await self.facts([11, 12, 13], [.quorum], of: kafka.inventory)
        #expect(controllers.allSatisfy { $0["serving"] == .bool(false) && $0["quorum_leader"] == nil })
        #expect(controllers[2]["answered"] == .bool(true))
        for facts in await self.facts([1, 2, 3], [.metadata, .replication, .quorum], of: kafka.inventory) {
            #expect(facts["serving"] == .bool(true) && facts["under_replicated"] == .int(0))
            #expect(facts["controller"] == nil && facts["reassigning"] == nil && facts["quorum_leader"] == nil)
            #expect(facts["problem"]?.text.contains("no leader") == true)
        }
        #expect(kafka.heldRequests == [])
    }

    @Test func `a broker is sent one DescribeQuorum if no controller is configured`() async throws {
        let kafka = try RecordedKafka("kraft-two-controllers-killed", listsControllers: false)
        defer { kafka.stop() }
        for _ in 0..<3 {
            let facts = await self.facts(of: kafka, asking: [.replication]) { $0["under_replicated"] != nil }
            #expect(facts["serving"] == .bool(true) && facts["under_replicated"] == .int(0))
            #expect(facts["controller"] == nil && facts["problem"]?.text.contains("DescribeQuorum") == true)
        }
        #expect(kafka.heldRequests == ["1 DescribeQuorum"])
    }

    @Test func `a combined node votes only while the quorum has a leader`() async throws {
        let healthy = try RecordedKafka("combined-healthy")
        defer { healthy.stop() }
        let facts = await self.facts([1, 2, 3], [.quorum], of: healthy.inventory)
        #expect(facts.allSatisfy { $0["serving"] == .bool(true) && $0["quorum_leader"] == .int(2) })
        let broken = try RecordedKafka("combined-two-nodes-killed", down: [2, 3])
        defer { broken.stop() }
        for ask in [[.quorum], [.replication]] as [[KafkaProbeSpec]] {
            let survivor = await self.facts(of: broken, asking: ask) { $0["answered"] != nil }
            #expect(survivor["answered"] == .bool(true) && survivor["serving"] == nil)
            #expect(survivor["under_replicated"] == nil)
        }
        #expect(broken.heldRequests == ["1 DescribeQuorum"])
    }

    // MARK: ZooKeeper without a quorum

    @Test func `brokers whose partitions are in sync are not asked for topic settings`() async throws {
        let kafka = try RecordedKafka("zk-quorum-lost")
        defer { kafka.stop() }
        for facts in await self.facts([1, 2, 3], of: kafka.inventory) {
            #expect(facts["serving"] == .bool(true) && facts["under_replicated"] == .int(0))
            #expect(facts["at_min_isr"] == .int(0))
        }
        #expect(kafka.heldRequests == [])
    }

    @Test func `topic settings are not asked for while ZooKeeper is known to have no quorum`() async throws {
        let kafka = try RecordedKafka("zk-quorum-lost")
        defer { kafka.stop() }
        let member = try ScriptedServer { connection, _ in
            _ = connection.bytes(4)
            connection.send("This ZooKeeper instance is not currently serving requests\n")
        }
        defer { member.stop() }
        var inventory = kafka.inventory
        var node = Node(name: "zk1", host: "127.0.0.1", roles: ["zookeeper"])
        node.ports = ["client": Int(member.port)]
        inventory.nodes.append(node)
        for facts in await self.facts([1, 2, 3], [.replication, .minISR], of: inventory) {
            #expect(facts["under_replicated"] == .int(0) && facts["need_all_replicas"] == nil)
            #expect(facts["problem"]?.text.contains("ZooKeeper has no quorum") == true)
        }
        #expect(kafka.heldRequests == [])
    }
}
