// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import LabBrokers
import MonitorProbes
import Probes
import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import SSHClient
import ServerFixtures
import Testing

@testable import LiveProbes

/// Tests a runbook's `kafka` probe against scripted brokers.
@Suite(.timeLimit(.minutes(10))) struct KafkaFactsTests {
    private static var scene: ScriptedCluster {
        var scene = ScriptedCluster(alive: [1, 2, 3], controller: 2)
        scene.topics["orders"] = [
            .init(leader: 1, replicas: [1, 2, 3]), .init(leader: 2, replicas: [2, 3, 1], inSync: [2, 3]),
        ]
        scene.minInSync["orders"] = 2
        return scene
    }

    private static func inventory(_ stage: ScriptedBroker, clusterID: String = "c1") -> Inventory {
        let nodes = (1...3 as ClosedRange<Int32>).map { id in
            var node = Node(name: NodeName("kafka\(id)"), host: "127.0.0.1", roles: ["kafka_broker"])
            node.id = Int(id)
            node.ports = ["broker": Int(stage.port(id))]
            node.monitor = .kafka(ask: [.metadata])
            return node
        }
        return Inventory(clusterName: "test", clusterID: clusterID, nodes: nodes, services: [])
    }

    private func probe(_ inventory: Inventory, _ ask: [KafkaProbeSpec]) async throws -> [ProbeReport] {
        try await self.probe(inventory, asking: .kafka(ask))
    }

    private func probe(_ inventory: Inventory, asking question: ProbeRequest.Question) async throws -> [ProbeReport] {
        let prober = try SocketProber()
        let client = try SSHClient()
        let order = ProbeRequest(
            question: question,
            targets: inventory.nodes.map(\.name),
            timeout: .seconds(120)
        )
        let reports = await LiveProbeRunner(prober: prober, client: client).probe(order, in: inventory)
        await client.shutDown()
        await prober.shutdown()
        return reports
    }

    @Test(
        arguments: [
            ([:], "", false, 604_800_000, false), (["retention.ms": "-1"], "", false, -1, true),
            (["cleanup.policy": "compact,delete"], "", false, 604_800_000, false),
            (["cleanup.policy": "compact"], "its cleanup.policy is 'compact'", false, 604_800_000, false),
            (["remote.storage.enable": "true", "local.retention.ms": "60", "retention.ms": "900"], "", true, 60, true),
            (
                ["remote.storage.enable": "true", "local.retention.ms": "-2", "remote.log.copy.disable": "true"],
                "it is tiered, but its uploads are disabled", true, -2, true
            ),
        ] as [([String: String], String, Bool, Int64, Bool)]
    )
    func `a topic's retention is the one that frees the brokers' disks`(
        settings: [String: String],
        obstacle: String,
        isTiered: Bool,
        retention: Int64,
        isOwn: Bool
    ) async throws {
        var scene = Self.scene
        scene.topicSettings["orders"] = settings
        let stage = try ScriptedBroker(scene, brokers: [1, 2, 3])
        defer { stage.stop() }
        func facts(of topic: String) async throws -> [String: Fact] {
            try await self.probe(Self.inventory(stage), asking: .generic(ProbeCall(.kafkaTopic, ["topic": topic])))[0]
                .facts
        }
        let found = try await facts(of: "orders")
        #expect(found["no_retention"] == .string(obstacle) && found["tiered"] == .bool(isTiered), "\(found)")
        #expect(found["retention_ms"] == .int(retention) && found["own_retention"] == .bool(isOwn), "\(found)")
        #expect(try await facts(of: "order")["no_retention"] == .string("it does not exist"))
    }

    @Test func `a retention that a topic inherits from one broker is not its own`() async throws {
        var scene = Self.scene
        scene.inheritedSettings = ["retention.ms": "60"]
        let stage = try ScriptedBroker(scene, brokers: [1, 2, 3])
        defer { stage.stop() }
        let call = ProbeCall(.kafkaTopic, ["topic": "orders"])
        let facts = try await self.probe(Self.inventory(stage), asking: .generic(call))[0].facts
        #expect(facts["retention_ms"] == .int(60) && facts["own_retention"] == .bool(false), "\(facts)")
    }

    @Test func `the plan against throttles names only the throttled topics`() async throws {
        var scene = Self.scene
        scene.topics["slow"] = [.init(leader: 1, replicas: [1, 2, 3])]
        scene.topicSettings = [
            "slow": ["follower.replication.throttled.replicas": "0:2"],
            "orders": ["leader.replication.throttled.replicas": ""],
        ]
        let stage = try ScriptedBroker(scene, brokers: [1, 2, 3])
        defer { stage.stop() }
        let facts = try await self.probe(Self.inventory(stage), [.topicThrottles])[0].facts
        let plan = #"{"version":1,"partitions":[{"topic":"slow","partition":0,"replicas":[]}]}"#
        #expect(facts["throttle_plan"] == .string(plan), "\(facts)")
    }

    @Test func `every declared field is returned with its type`() async throws {
        let stage = try ScriptedBroker(Self.scene, brokers: [1, 2, 3])
        defer { stage.stop() }
        let reports = try await self.probe(Self.inventory(stage), [.metadata, .replication, .lag])
        #expect(reports.map(\.target) == ["kafka1", "kafka2", "kafka3"])
        for (index, report) in reports.enumerated() {
            var facts = report.facts
            #expect(facts.removeValue(forKey: "latency") != nil)
            #expect(
                facts == [
                    "answered": .bool(true), "serving": .bool(true), "controller": .bool(index == 1),
                    "broker_id": .int(Int64(index) + 1), "cluster_id": .string("c1"), "alive_brokers": .int(3),
                    "under_replicated": .int(1), "offline": .int(0), "at_min_isr": .int(1), "under_min_isr": .int(0),
                    "reassigning": .int(0), "lag_seconds": .int(0), "lag_messages": .int(0), "lag_group": .string(""),
                    "offline_replicas": .int(0), "lagging_replicas": .int(index == 0 ? 1 : 0), "problem": .string(""),
                    "hosted_replicas": .int(2), "registered": .bool(true), "single_replica_topics": .strings([]),
                    "offline_partitions": .strings([]), "displaced_leaders": .int(0), "moves": .strings([]),
                    "stalled_moves": .int(0), "stalled_partitions": .strings([]),
                ]
            )
            // Every reported fact is a field that expressions can use.
            let known = Set(ProbeDescriptor.kafka.fields.map(\.name))
            #expect(known.isSuperset(of: report.facts.keys))
        }
    }

    @Test func `partitions are listed, and a question that is not offered leaves only its own field unknown`()
        async throws
    {
        var scene = Self.scene
        scene.topics["moved"] = [
            .init(leader: 2, replicas: [1, 2]), .init(leader: 2, replicas: [1, 2, 4], inSync: [1, 2]),
            .init(leader: 2, replicas: [1, 2], inSync: [2]),
        ]
        scene.topics["moved"]?[1].adding = [4]
        scene.topics["alone"] = [.init(leader: -1, replicas: [4])]
        scene.minInSync.merge(["moved": 1, "alone": 1]) { $1 }
        let stage = try ScriptedBroker(scene, brokers: [1, 2, 3])
        defer { stage.stop() }
        let ask: [KafkaProbeSpec] = [.replication, .process, .transactions, .moves, .drain, .election]
        let facts = try await self.probe(Self.inventory(stage), ask)[0].facts
        #expect(facts["single_replica_topics"] == .strings(["alone"]))
        #expect(facts["offline_partitions"] == .strings(["alone-0"]))
        #expect(facts["unrecoverable_partitions"] == .strings(["alone-0"]) && facts["election_losses"] == .strings([]))
        #expect(facts["moves"] == .strings(["moved-1"]) && facts["stalled_moves"] == .int(1))
        #expect(facts["displaced_leaders"] == .int(1) && facts["drain_partitions"] == .int(2))
        #expect(facts["exited"] == .bool(false))
        #expect(facts["hanging_transactions"] == nil && facts["move_backlog"] == nil)
        #expect(facts.problemText.contains("DescribeProducers: the broker supports no version"))
    }

    @Test func `only stalled moves are listed as stalled, and a last copy is named as it is configured`() async throws {
        var scene = Self.scene
        scene.topics["pay"] = [
            .init(leader: 2, replicas: [2, 1], inSync: [2]), .init(leader: 2, replicas: [2, 4], inSync: [2]),
            .init(leader: -1, replicas: [4]),
        ]
        scene.topics["pay"]?[0].adding = [1]
        scene.topics["pay"]?[1].adding = [4]
        scene.minInSync["pay"] = 1
        let stage = try ScriptedBroker(scene, brokers: [1, 2, 3])
        defer { stage.stop() }
        var inventory = Self.inventory(stage)
        var lost = Node(name: "lost", host: "127.0.0.1", roles: ["kafka_broker"])
        lost.id = 4
        inventory.nodes.append(lost)
        let facts = try await self.probe(inventory, [.replication, .election])[0].facts
        #expect(facts["moves"] == .strings(["pay-0", "pay-1"]) && facts["stalled_partitions"] == .strings(["pay-1"]))
        #expect(facts["last_copy_brokers"] == .strings(["lost"]))
    }

    @Test func `the other brokers are asked once about all brokers that refuse connections`() async throws {
        var scene = Self.scene
        scene.alive = [2]
        scene.topics["orders"] = [
            .init(leader: 2, replicas: [1, 2, 3], inSync: [2]), .init(leader: -1, replicas: [1]),
        ]
        let stage = try ScriptedBroker(scene, brokers: [1, 2, 3])
        defer { stage.stop() }
        let closed = try ClosedPort()
        defer { withExtendedLifetime(closed) {} }
        var inventory = Self.inventory(stage)
        for index in [0, 2] { inventory.nodes[index].ports["broker"] = Int(closed.port) }
        let (prober, client) = (try SocketProber(), try SSHClient())
        let runner = LiveProbeRunner(prober: prober, client: client)
        var order = ProbeRequest(question: .kafka([.metadata]), targets: ["kafka1", "kafka3"], timeout: .seconds(120))
        #expect(await runner.probe(order, in: inventory).map { $0.facts["registered"] } == [nil, nil])
        #expect(stage.asked(of: 2) == [])
        order = ProbeRequest(question: .kafka([.process]), targets: order.targets, timeout: order.timeout)
        for report in await runner.probe(order, in: inventory) {
            #expect(report.facts["registered"] == .bool(false) && report.facts["exited"] == nil)
            #expect(report.facts.problemText.contains("no longer list it, and report 1 under-replicated and 1 offline"))
        }
        #expect(stage.asked(of: 2).count { $0.hasPrefix("18v") } == 1)
        await client.shutDown()
        await prober.shutdown()
    }

    @Test func `other brokers are reached at their configured addresses`() async throws {
        let stage = try ScriptedBroker(Self.scene, brokers: [1, 2, 3])
        let shadow = try ScriptedBroker(Self.scene, brokers: [1, 2, 3])
        defer {
            stage.stop()
            shadow.stop()
        }
        // The first cluster's brokers advertise their own ports, where they are no longer reachable.
        var inventory = Self.inventory(stage)
        let others = Self.inventory(shadow)
        inventory.nodes[1] = others.nodes[1]
        stage.kill(2)
        let reports = try await self.probe(inventory, [.metadata])
        #expect(reports[0].facts["serving"] == .bool(true))
        #expect(shadow.asked(of: 2).contains("3v12"))
    }

    @Test func `a broker of another cluster gives unknown facts`() async throws {
        let stage = try ScriptedBroker(Self.scene, brokers: [1, 2, 3])
        defer { stage.stop() }
        let reports = try await self.probe(Self.inventory(stage, clusterID: "c9"), [.metadata, .replication])
        for report in reports {
            #expect(report.facts["serving"] == nil && report.facts["under_replicated"] == nil)
            guard case .string(let problem)? = report.facts["problem"] else {
                Issue.record("no problem is named")
                continue
            }
            #expect(problem.contains("the configuration expects 'c9'"))
        }
    }

    @Test func `a monitor can use the broker's own status`() async throws {
        let stage = try ScriptedBroker(Self.scene, brokers: [1, 2, 3])
        defer { stage.stop() }
        let inventory = Self.inventory(stage)
        let prober = try SocketProber()
        let client = try SSHClient()
        let reports = await LiveProbeRunner(prober: prober, client: client).observe(["kafka1"], in: inventory)
        await client.shutDown()
        await prober.shutdown()
        // A monitor has only three seconds, which a busy machine may exceed.
        if reports[0].facts["serving"] != nil {
            #expect(reports[0].facts["health"] == .string("up"))
        } else {
            #expect(reports[0].facts["health"] == nil && reports[0].facts["problem"] != .string(""))
        }
    }
}
