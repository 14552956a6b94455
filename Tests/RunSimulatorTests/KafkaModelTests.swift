// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunSimulator
import RunVocabulary
import RunbookSource
import Testing

/// The facts of the kafka probe in the states that were recorded on Apache Kafka 3.9.
@Suite struct KafkaModelTests {
    private func clusterState(_ cluster: String, _ rest: String = "") throws -> SimulatedCluster {
        let durations = "durations: { start_broker: 20s, catch_up: 10s }"
        let text = "scenario: model\ncluster: { brokers: 3, partitions: 9, \(cluster) }\n\(durations)\n\(rest)"
        return SimulatedCluster(try SimulationFixture.scenario(text: text), seed: 1)
    }

    @Test func `a killed broker stays listed until its ZooKeeper session expires`() throws {
        var clusterState = try self.clusterState("zookeeper: 3")
        clusterState.inject(.kill, ["kafka3"])
        clusterState.advance(seconds: 17)
        #expect(clusterState.kafka("kafka2", "alive_brokers", "under_replicated") == [.int(3), .int(0)])
        clusterState.advance(seconds: 1)
        #expect(clusterState.kafka("kafka2", "alive_brokers", "under_replicated") == [.int(2), .int(9)])
        clusterState.inject(.kill, ["kafka1"])
        #expect(clusterState.kafka("kafka2", "answered", "serving") == [.bool(true), nil])
    }

    @Test(arguments: [(1, 9, 0), (2, 0, 9), (3, 0, 9)] as [(Int, Int64, Int64)])
    func `min ISR decides what counts as at and under the minimum`(minimum: Int, at: Int64, under: Int64) throws {
        var clusterState = try self.clusterState("controllers: 3, min_insync_replicas: \(minimum)")
        let needAll = clusterState.facts(of: "kafka1", asking: .kafka([.minISR]))["need_all_replicas"]
        #expect(needAll == .int(minimum == 3 ? 9 : 0))
        clusterState.inject(.kill, ["kafka2", "kafka3"])
        #expect(clusterState.kafka("kafka1", "at_min_isr", "under_min_isr") == [.int(at), .int(under)])
    }

    @Test func `a killed broker has exited, and is registered until its session expires`() throws {
        var clusterState = try self.clusterState("zookeeper: 3")
        func process(_ clusterState: SimulatedCluster) -> [Fact?] {
            let facts = clusterState.facts(of: "kafka3", asking: .kafka([.process]))
            return [facts["registered"], facts["exited"]]
        }
        #expect(process(clusterState) == [.bool(true), .bool(false)])
        clusterState.inject(.kill, ["kafka3"])
        #expect(process(clusterState) == [.bool(true), .bool(true)])
        clusterState.advance(seconds: 18)
        #expect(process(clusterState) == [.bool(false), .bool(true)])
    }

    @Test func `a scenario overrides the healthy values of the questions that are asked`() throws {
        let answers = "answers: [{ kafka: { throttled: true, moves: [orders-3], drain_plan: x }, on: kafka1 }]"
        let clusterState = try self.clusterState("controllers: 3", answers)
        func values(_ node: NodeName) -> [Fact?] {
            let facts = clusterState.facts(of: node, asking: .kafka([.replication, .throttles]))
            return [facts["throttled"], facts["moves"], facts["drain_plan"]]
        }
        #expect(values("kafka1") == [.bool(true), .strings(["orders-3"]), nil])
        #expect(values("kafka2") == [.bool(false), .strings([]), nil])
    }

    @Test func `metadata is frozen while ZooKeeper has no quorum`() throws {
        var clusterState = try self.clusterState("zookeeper: 3")
        clusterState.inject(.kill, ["zk1", "zk2"])
        clusterState.inject(.kill, ["kafka3"])
        clusterState.advance(seconds: 60)
        let facts = clusterState.kafka("kafka2", "serving", "alive_brokers", "under_replicated", "at_min_isr")
        #expect(facts == [.bool(true), .int(3), .int(0), .int(0)])
        clusterState.inject(.start, ["zk1"])
        clusterState.advance(seconds: 10)
        clusterState.inject(.kill, ["zk1"])
        #expect(clusterState.kafka("kafka2", "under_replicated", "at_min_isr", "under_min_isr") == [.int(9), nil, nil])
    }

    @Test func `controllers that are cut from each other answer and do not serve`() throws {
        var clusterState = try self.clusterState("controllers: 3")
        #expect(clusterState.quorum("controller1", "serving", "controller") == [.bool(true), .bool(true)])
        #expect(
            clusterState.quorum("controller2", "serving", "controller", "synced_voters") == [
                .bool(true), .bool(false), .int(3),
            ]
        )
        clusterState.inject(.isolate, ["controller1", "controller2", "controller3"])
        #expect(
            clusterState.quorum("controller1", "answered", "serving", "quorum_leader") == [
                .bool(true), .bool(false), nil,
            ]
        )
        #expect(clusterState.observedFacts(of: "controller1")["serving"] == .bool(false))
        #expect(clusterState.facts(of: "controller1", asking: .tcp(port: "controller"))["open"] == .bool(true))
        let broker = clusterState.kafka("kafka1", "serving", "at_min_isr", "controller", "reassigning", "problem")
        #expect(broker == [.bool(true), .int(0), nil, nil, .string("the controllers have no leader")])
        clusterState.inject(.heal, ["controller1", "controller2"])
        #expect(
            clusterState.quorum("controller1", "serving") + clusterState.quorum("controller3", "serving") == [
                .bool(true), .bool(false),
            ]
        )
    }

    @Test func `a combined node votes at once and serves only with a quorum`() throws {
        var clusterState = try self.clusterState("controllers: combined")
        clusterState.inject(.kill, ["kafka2", "kafka3"])
        #expect(clusterState.kafka("kafka1", "answered", "serving", "under_replicated") == [.bool(true), nil, nil])
        #expect(clusterState.observedFacts(of: "kafka1")["serving"] == .bool(false))
        clusterState.inject(.kill, ["kafka1"])
        clusterState.inject(.start, ["kafka1"])
        clusterState.advance(seconds: 50)
        #expect(
            clusterState.quorum("kafka1", "answered") + clusterState.kafka("kafka1", "answered") == [
                .bool(true), .bool(false),
            ]
        )
        var alone = clusterState
        alone.advance(seconds: 10)
        #expect(alone.quorum("kafka1", "answered") == [.bool(false)])
        clusterState.inject(.start, ["kafka2"])
        #expect(
            clusterState.quorum("kafka2", "serving") + clusterState.kafka("kafka2", "serving") == [
                .bool(true), .bool(false),
            ]
        )
        #expect(clusterState.kafka("kafka1", "serving") == [.bool(true)])
    }

    @Test func `an offline log directory is under-replicated until a restart`() throws {
        var clusterState = try self.clusterState("controllers: 3")
        clusterState.inject(.failDirectory, ["kafka3"])
        clusterState.advance(seconds: 3_600)
        #expect(
            clusterState.kafka("kafka3", "serving", "under_replicated", "offline_replicas") == [
                .bool(true), .int(3), .int(3),
            ]
        )
        #expect(clusterState.kafka("kafka1", "offline_replicas", "lagging_replicas") == [.int(0), .int(0)])
        #expect(clusterState.kafka("kafka3", "lagging_replicas") == [.int(3)])
        clusterState.inject(.kill, ["kafka3"])
        clusterState.inject(.start, ["kafka3"])
        clusterState.advance(seconds: 30)
        #expect(clusterState.kafka("kafka3", "under_replicated", "offline_replicas") == [.int(0), .int(0)])
    }

    @Test func `answers can script a reassignment and depend on a node's state`() throws {
        let answers =
            "answers: [{ kafka: { reassigning: 2 } }, { ssh: copy }, { ssh: copy, while: electing, exit_status: 1 }]"
        var clusterState = try self.clusterState("controllers: 3", answers)
        #expect(clusterState.kafka("kafka1", "reassigning") == [.int(2)])
        func statuses() -> [Fact?] {
            (["controller1", "controller3"] as [NodeName]).map {
                clusterState.facts(of: $0, asking: .ssh(["copy"]))["exit_status"]
            }
        }
        #expect(statuses() == [.int(0), .int(0)])
        clusterState.inject(.kill, ["controller1", "controller2"])
        #expect(statuses() == [.int(0), .int(1)])
    }

    @Test(arguments: [
        ("cluster: { brokers: 1 }\ntimeline: [{ at: 1s, isolate: kafka1 }]", "not a KRaft controller"),
        ("cluster: { zookeeper: 1 }\ntimeline: [{ at: 1s, fill_disk: zk1 }]", "not a broker"),
        ("cluster: { brokers: 1, controllers: all }", "a number, or 'combined'"),
        ("cluster: { brokers: 1 }\nanswers: [{ ssh: a, while: ful }]", "'ful'"),
        ("cluster: { brokers: 1 }\nscripts: { step: frees }", "'frees'"),
    ])
    func `a scenario that misuses a Kafka key is refused`(text: String, message: String) {
        let (scenario, diagnostics) = SimulationFixture.read(SourceFile(path: "s.yaml", text: "scenario: s\n\(text)"))
        #expect(
            scenario == nil && diagnostics.contains { $0.message.contains(message) },
            "\(diagnostics.map(\.message))"
        )
    }
}

extension SimulatedCluster {
    fileprivate mutating func advance(seconds: Int64) {
        self.advance(to: self.now + .seconds(seconds))
    }

    fileprivate func kafka(_ node: NodeName, _ fields: String...) -> [Fact?] {
        fields.map { self.facts(of: node, asking: .kafka([.metadata, .replication]))[$0] }
    }

    fileprivate func quorum(_ node: NodeName, _ fields: String...) -> [Fact?] {
        fields.map { self.facts(of: node, asking: .kafka([.quorum]))[$0] }
    }
}
