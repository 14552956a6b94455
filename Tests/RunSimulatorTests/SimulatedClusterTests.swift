// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunSimulator
import RunVocabulary
import Testing

/// Tests the behaviour of the simulated cluster, as observed by probes.
@Suite struct SimulatedClusterTests {
    static func clusterState(_ cluster: String, seed: UInt64 = 1) throws -> SimulatedCluster {
        let text = "scenario: physics\ncluster: \(cluster)"
        return SimulatedCluster(try SimulationFixture.scenario(text: text), seed: seed)
    }

    static func after(_ seconds: Int64) -> Instant {
        Instant(milliseconds: seconds * 1_000)
    }

    static let ask = ProbeRequest.Question.zookeeper([.srvr, .diskEpoch, .clusterID])

    @Test func `a healthy ensemble has one leader, and every member has the data`() throws {
        let clusterState = try Self.clusterState("{ zookeeper: 3, id: abc }")
        let modes = ["zk1", "zk2", "zk3"].map { clusterState.facts(of: NodeName($0), asking: Self.ask)["mode"] }
        #expect(modes.filter { $0 == .string("leader") }.count == 1)
        #expect(modes.filter { $0 == .string("follower") }.count == 2)
        let facts = clusterState.facts(of: "zk1", asking: Self.ask)
        #expect(facts["cluster_id"] == .string("abc"))
        #expect(facts["node_count"] == .int(137))
        #expect(facts["data"] == .string("intact"))
        #expect(facts["epoch"] == .int(3))
    }

    @Test func `a member that is down refuses connections, and its disk can still be read`() throws {
        var clusterState = try Self.clusterState("{ zookeeper: 3 }")
        clusterState.inject(.kill, ["zk1"])
        let facts = clusterState.facts(of: "zk1", asking: Self.ask)
        #expect(facts["answered"] == .bool(false))
        #expect(facts["serving"] == .bool(false))
        #expect(facts["mode"] == .string(""))
        #expect(facts["data"] == .string("intact"))
        clusterState.inject(.wipe, ["zk1"])
        let wiped = clusterState.facts(of: "zk1", asking: Self.ask)
        #expect(wiped["data"] == .string("lost"))
        #expect(wiped["epoch"] == nil)
    }

    @Test func `a frozen member times out, and its disk can still be read`() throws {
        var clusterState = try Self.clusterState("{ zookeeper: 3, brokers: 1 }")
        clusterState.inject(.cut, ["zk1"])
        #expect(clusterState.facts(of: "zk1", asking: Self.ask) == ["problem": .string("timed out")])
        #expect(clusterState.isSilent("zk1", to: Self.ask))
        clusterState.inject(.hang, ["zk2", "kafka1"])
        let frozen = clusterState.facts(of: "zk2", asking: Self.ask)
        #expect(frozen["answered"] == nil)
        #expect(frozen["data"] == .string("intact"))
        #expect(clusterState.facts(of: "kafka1", asking: .tcp(port: "broker"))["open"] == .bool(true))
        #expect(clusterState.facts(of: "kafka1", asking: .kafka([]))["answered"] == nil)
        clusterState.inject(.heal, ["zk1", "zk2"])
        #expect(clusterState.facts(of: "zk2", asking: Self.ask)["answered"] == .bool(true))
    }

    @Test func `members serve and elect a leader only with a majority`() throws {
        var clusterState = try Self.clusterState("{ zookeeper: 3 }")
        clusterState.inject(.kill, ["zk1", "zk2"])
        let alone = clusterState.facts(of: "zk3", asking: Self.ask)
        #expect(alone["answered"] == .bool(true))
        #expect(alone["serving"] == .bool(false))
        clusterState.inject(.start, ["zk2"])
        clusterState.advance(to: Self.after(60))
        #expect(clusterState.facts(of: "zk3", asking: Self.ask)["mode"] == .string("leader"))
        #expect(clusterState.facts(of: "zk3", asking: Self.ask)["epoch"] == .int(4))
        #expect(!clusterState.takeNotes().contains { $0.isHarm })
    }

    @Test func `the newest data wins an election, and stale members catch up`() throws {
        let cluster = """
            { zookeeper: { zk1: { state: down }, zk2: { state: down, data: stale }, zk3: { state: down, data: stale } } }
            """
        var clusterState = try Self.clusterState(cluster)
        clusterState.inject(.start, ["zk1", "zk2"])
        clusterState.advance(to: Self.after(60))
        #expect(clusterState.facts(of: "zk1", asking: Self.ask)["mode"] == .string("leader"))
        clusterState.inject(.start, ["zk3"])
        clusterState.advance(to: Self.after(120))
        #expect(clusterState.facts(of: "zk3", asking: Self.ask)["mode"] == .string("follower"))
        #expect(!clusterState.takeNotes().contains { $0.isHarm })
    }

    @Test func `a newer member that joins after the stale ones is truncated`() throws {
        let cluster = """
            { zookeeper: { zk1: { state: down }, zk2: { state: down, data: stale }, zk3: { state: down, data: stale } } }
            """
        var clusterState = try Self.clusterState(cluster)
        clusterState.inject(.start, ["zk2", "zk3"])
        clusterState.advance(to: Self.after(60))
        clusterState.inject(.start, ["zk1"])
        clusterState.advance(to: Self.after(120))
        let harms = clusterState.takeNotes().filter(\.isHarm).map(\.text)
        #expect(harms == ["zk1 is truncated to the older data of zk3: 20 transactions lost"])
    }

    @Test func `stopping the empty leader lets a locked-out survivor rejoin`() throws {
        let cluster = """
            { zookeeper: { zk1: { epoch: 9, state: down }, zk2: { data: lost, state: down }, zk3: { data: lost, state: down } } }
            """
        var clusterState = try Self.clusterState(cluster)
        clusterState.inject(.start, ["zk2", "zk3"])
        clusterState.advance(to: Self.after(60))
        clusterState.inject(.start, ["zk1"])
        clusterState.advance(to: Self.after(120))
        #expect(clusterState.facts(of: "zk1", asking: Self.ask)["serving"] == .bool(false))
        #expect(clusterState.facts(of: "zk2", asking: Self.ask)["cluster_id"] == .string(""))
        #expect(clusterState.facts(of: "zk2", asking: Self.ask)["node_count"] == .int(5))
        clusterState.inject(.kill, ["zk3"])
        clusterState.advance(to: Self.after(180))
        #expect(clusterState.facts(of: "zk1", asking: Self.ask)["mode"] == .string("leader"))
        #expect(clusterState.facts(of: "zk2", asking: Self.ask)["node_count"] == .int(137))
    }

    @Test func `an observer serves and counts towards no majority`() throws {
        var clusterState = try Self.clusterState(
            "{ zookeeper: { zk1: {}, zk2: {}, zk3: {}, zk4: { observer: true } } }"
        )
        #expect(clusterState.facts(of: "zk4", asking: Self.ask)["mode"] == .string("observer"))
        clusterState.inject(.kill, ["zk1", "zk2"])
        #expect(clusterState.facts(of: "zk4", asking: Self.ask)["serving"] == .bool(false))
        #expect(clusterState.inventory.nodes.filter(\.isVoter).count == 3)
    }

    @Test func `a broker serves once started, and is in sync once it has caught up`() throws {
        var clusterState = try Self.clusterState("{ zookeeper: 3, brokers: 4, partitions: 40 }")
        let ask = ProbeRequest.Question.kafka([.metadata, .replication])
        #expect(clusterState.facts(of: "kafka1", asking: ask)["under_replicated"] == .int(0))
        clusterState.inject(.kill, ["kafka2"])
        clusterState.advance(to: Self.after(20))
        #expect(clusterState.facts(of: "kafka1", asking: ask)["under_replicated"] == .int(30))
        #expect(clusterState.facts(of: "kafka1", asking: ask)["offline"] == .int(0))
        #expect(clusterState.facts(of: "kafka2", asking: ask)["serving"] == .bool(false))
        clusterState.inject(.kill, ["kafka3", "kafka4"])
        clusterState.advance(to: Self.after(40))
        #expect(clusterState.facts(of: "kafka1", asking: ask)["offline"] == .int(10))
        clusterState.inject(.start, ["kafka2", "kafka3", "kafka4"])
        clusterState.advance(to: Self.after(300))
        #expect(clusterState.facts(of: "kafka2", asking: ask)["under_replicated"] == .int(0))
    }

    @Test func `a broker that starts without a quorum exits`() throws {
        var clusterState = try Self.clusterState("{ zookeeper: 3, brokers: { kafka1: { state: down }, kafka2: {} } }")
        clusterState.inject(.kill, ["zk1", "zk2"])
        clusterState.inject(.start, ["kafka1"])
        clusterState.advance(to: Self.after(300))
        #expect(clusterState.facts(of: "kafka1", asking: .tcp(port: "broker"))["open"] == .bool(false))
        #expect(clusterState.facts(of: "kafka2", asking: .tcp(port: "broker"))["open"] == .bool(true))
        #expect(clusterState.takeNotes().contains { $0.text == "kafka1 exits: ZooKeeper has no quorum" })
    }

    @Test func `every fact is a field of the probe's result`() throws {
        let clusterState = try Self.clusterState("{ zookeeper: 3, brokers: 3 }")
        let probes: [(ProbeSpecification, ProbeRequest.Question, NodeName)] = [
            (.zookeeper(ask: [.mntr]), .zookeeper(ZooKeeperProbeSpec.allCases), "zk3"),
            (.kafka(ask: []), .kafka(KafkaProbeSpec.allCases), "kafka1"),
            (.tcp(port: "broker"), .tcp(port: "broker"), "kafka1"),
        ]
        for (specification, question, node) in probes {
            let fields = specification.descriptor.fields.map(\.name)
            let unknown = clusterState.facts(of: node, asking: question).keys.filter { !fields.contains($0) }
            #expect(unknown == [])
        }
        for node in clusterState.inventory.nodes {
            let fields = ResultTypes.observedFieldNames
            #expect(clusterState.observedFacts(of: node.name).keys.filter { !fields.contains($0) } == [])
        }
    }
}
