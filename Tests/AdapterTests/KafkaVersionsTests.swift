// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import LabBrokers
import ProbeKafka
import Probes
import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import SSHClient
import ServerFixtures
import Testing

@testable import LiveProbes

/// The facts that differ between releases and distributions, mostly from recorded responses.
@Suite(.serialized, .timeLimit(.minutes(10))) struct KafkaVersionsTests {
    let runner: LiveProbeRunner

    init() throws {
        self.runner = LiveProbeRunner(prober: try SocketProber(), client: try SSHClient())
    }

    private func facts(_ id: Int, _ ask: [RunPlan.KafkaProbeSpec], of inventory: Inventory) async -> [String: Fact] {
        let order = ProbeRequest(question: .kafka(ask), targets: [NodeName("n\(id)")], timeout: .seconds(120))
        return await self.runner.probe(order, in: inventory)[0].facts
    }

    @Test(arguments: [("2.8", "zk"), ("3.9", "zk"), ("3.9", "kraft"), ("4.2", "combined")])
    func `the release and its features are recognized`(version: String, mode: String) async throws {
        let kafka = try RecordedKafka("\(mode)-healthy", version: version)
        defer { kafka.stop() }
        let facts = await self.facts(1, [.version, .membership], of: kafka.inventory)
        #expect(facts["distribution"] == .string("kafka") && facts["version"] == .string(version))
        let lacking = version == "2.8" ? ["transactions: Kafka lists transactions only from 3.0"] : []
        #expect(facts["unsupported"] == .strings(lacking) && facts["problem"] == .string(""))
        #expect(facts["features"]?.text.contains("eligible.leader.replicas.version=1") == (version == "4.2"))
        #expect(facts["dynamic_quorum"] == .bool(version == "4.2"))
    }

    // MARK: The quorum

    @Test(arguments: [[], [1], [1, 3]] as [Set<Int>])
    func `a controller that names a lost leader does not serve`(down: Set<Int>) async throws {
        let kafka = try RecordedKafka("combined-controllers-cut", version: "4.2", down: down)
        defer { kafka.stop() }
        let facts = await self.facts(2, [.quorum], of: kafka.inventory)
        #expect(facts["serving"] == .bool(false) && facts["quorum_leader"] == nil)
        #expect(facts["problem"] == .string("the controllers have no leader") && kafka.heldRequests == [])
    }

    @Test func `a follower is unknown if its leader cannot be asked`() async throws {
        let kafka = try RecordedKafka("combined-controllers-cut", version: "4.2")
        defer { kafka.stop() }
        var inventory = kafka.inventory
        inventory.nodes.removeFirst()
        for index in inventory.nodes.indices { inventory.nodes[index].roles = ["kraft_controller"] }
        let facts = await self.facts(2, [.quorum], of: inventory)
        #expect(facts["answered"] == .bool(true) && facts["serving"] == nil && facts["quorum_leader"] == nil)
    }

    @Test func `a broker can bring the answer of a leader whose listener is unknown`() async throws {
        let kafka = try RecordedKafka("combined-healthy", version: "4.2")
        defer { kafka.stop() }
        var inventory = kafka.inventory
        inventory.nodes[0].ports["controller"] = nil
        let facts = await self.facts(2, [.quorum], of: inventory)
        #expect(facts["serving"] == .bool(true) && facts["quorum_leader"] == .int(1))
    }

    @Test(arguments: [
        ("healthy", "voter", ""), ("disk-replaced", "observer", "-7R5amHmR32VDA6jHkGb_A"),
        ("voter-removed", "observer", ""),
    ])
    func `a node with a new disk serves as a broker, but has no vote`(
        state: String,
        role: String,
        stale: String
    ) async throws {
        let kafka = try RecordedKafka("combined-\(state)", version: "4.2")
        defer { kafka.stop() }
        let broker = await self.facts(3, [.membership], of: kafka.inventory)
        #expect(broker["serving"] == .bool(true))
        #expect(broker["quorum_role"] == .string(role) && broker["stale_directory"] == .string(stale))
        let controller = await self.facts(3, [.quorum], of: kafka.inventory)
        #expect((controller["serving"] == .bool(true)) == (role == "voter"))
    }

    // MARK: Partitions and groups

    @Test func `the eligible replicas are the last copies of a partition with an empty ISR`() async throws {
        let kafka = try RecordedKafka("combined-eligible-replicas-down", version: "4.2", down: [3])
        defer { kafka.stop() }
        let copies = [
            "min1-0: the last in-sync copy is on broker 4 (not alive)",
            "min2-0: the last in-sync copy is on broker 3 (not alive) and broker 4 (not alive)",
        ]
        #expect(await self.facts(1, [.election], of: kafka.inventory)["last_copies"] == .strings(copies))
        let node = try #require(kafka.inventory[NodeName("n1")])
        let probe = try self.runner.probe(of: node, asking: [.metadata], in: kafka.inventory, .seconds(120))
        let partitions = await probe?.clusterState(using: self.runner.prober)?.partitions(evenIfWhole: false)
        #expect(partitions?.first { $0.topic == "min2" }?.complete.sorted() == [3, 4])
    }

    @Test func `the lag includes classic, consumer, streams and share groups`() async throws {
        let kafka = try RecordedKafka("combined-healthy", version: "4.2")
        defer { kafka.stop() }
        let lags: [Int64] = [100, 24, 200, 4]
        #expect(await self.facts(3, [.lag], of: kafka.inventory)["lag_messages"] == .int(lags.reduce(0, +)))
    }

    @Test func `an old broker refuses writes to a partition with fewer replicas than its minimum`() async throws {
        let kafka = try RecordedKafka("zk-healthy", version: "2.8")
        defer { kafka.stop() }
        let facts = await self.facts(1, [.replication], of: kafka.inventory)
        #expect(facts["under_replicated"] == .int(0) && facts["under_min_isr"] == .int(1))
    }

    @Test func `the replicas of Redpanda are unknown`() async throws {
        var scene = ScriptedCluster(alive: [1], controller: 1)
        scene.clusterID = "redpanda.5f1c"
        scene.topics["orders"] = [ScriptedCluster.Partition(leader: 1, replicas: [1, 2, 3])]
        let broker = try ScriptedBroker(scene, brokers: [1])
        defer { broker.stop() }
        var node = Node(name: "n1", host: "127.0.0.1", roles: ["kafka_broker"])
        (node.id, node.ports) = (1, ["broker": Int(broker.port(1))])
        let inventory = Inventory(clusterName: "prod", clusterID: "", nodes: [node], services: [])
        let facts = await self.facts(1, [.version, .replication, .minISR, .election, .drain], of: inventory)
        #expect(
            facts["distribution"] == .string("redpanda") && facts["serving"] == .bool(true)
                && facts["offline"] == .int(0)
        )
        let unknown = [
            "version", "under_replicated", "lagging_replicas", "under_min_isr", "need_all_replicas", "election_plan",
            "drain_plan",
        ]
        #expect(unknown.filter { facts[$0] != nil } == [])
        #expect(facts["problem"]?.text.contains("Redpanda") == true)
        #expect(await self.runner.partitionsKept(by: node, in: inventory) == nil)
    }
}
