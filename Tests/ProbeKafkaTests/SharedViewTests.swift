// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import LabBrokers
import Probes
import ServerFixtures
import Synchronization
import Testing

@testable import ProbeKafka

/// Tests the view of the partitions that the monitors of a cluster share.
@Suite(.timeLimit(.minutes(10))) struct SharedViewTests {
    @Test func `a broker's report is the same from the shared view as from its own`() async throws {
        var scene = ScriptedCluster(alive: [1, 2, 3, 4], controller: 2)
        scene.topics["orders"] = [
            .init(leader: 1, replicas: [1, 2, 3], inSync: [1, 2]), .init(leader: 3, replicas: [2, 3, 4]),
            .init(leader: 1, replicas: [1, 3, 4]),
        ]
        scene.topics["alone"] = [.init(leader: 3, replicas: [3])]
        scene.topics["offline"] = [.init(leader: -1, replicas: [1, 2], inSync: [1])]
        scene.minInSync = ["orders": 2, "alone": 1, "offline": 1]
        let stage = try ScriptedBroker(scene, brokers: [1, 2, 3, 4])
        defer { stage.stop() }
        let views = SharedViews(SharedViews.Queries(), cluster: "c", lifetime: .seconds(600))
        for id: Int32 in 1...4 {
            var probe = KafkaProbe(
                endpoint: KafkaEndpoint(address: "127.0.0.1", port: stage.port(id)),
                brokerID: id,
                timeout: .seconds(120),
                now: 1_790_000_000_000
            )
            let own = await probe.ask([.replication], using: try SocketProber())
            probe.views = views
            #expect(own.underReplicated == 2 && own.offline == 1)
            #expect(await probe.ask([.replication], using: try SocketProber()) == own)
        }
    }

    @Test func `a new view keeps the unchanged topics of the last one, and reads the others`() async throws {
        var scene = ScriptedCluster(alive: [1, 2, 3], controller: 2)
        for name in ["orders", "steady", "removed"] {
            scene.topics[name] = [.init(leader: 1, replicas: [1, 2, 3])]
        }
        let stage = try ScriptedBroker(scene, brokers: [1, 2, 3])
        defer { stage.stop() }
        let (endpoint, prober) = (KafkaEndpoint(address: "127.0.0.1", port: stage.port(3)), try SocketProber())
        let afresh = KafkaProbe(endpoint: endpoint, brokerID: 3, timeout: .seconds(120), now: 1_790_000_000_000)
        var probe = afresh
        probe.views = SharedViews(SharedViews.Queries(), cluster: "c", lifetime: .zero)
        let changes: [@Sendable (inout ScriptedCluster) -> Void] = [
            { _ in }, { _ in },
            { $0.topics["orders"] = [.init(leader: 2, replicas: [1, 2, 3])] },
            { $0.topics["orders"]?.append(.init(leader: 3, replicas: [3, 2, 1], inSync: [3])) },
            { $0.topics["removed"] = nil },
        ]
        var counts: [Int?] = []
        for change in changes {
            stage.change(change)
            let shared = await probe.clusterState(using: prober)?.partitions(evenIfWhole: true)
            let expected = await afresh.clusterState(using: prober)?.partitions(evenIfWhole: true)
            #expect(shared.map(Set.init) == expected.map(Set.init))
            counts.append(shared?.count)
        }
        #expect(counts == [3, 3, 3, 4, 3])
    }

    @Test func `the moves are read once for the assessment and the counts, and only if a replica lags`() async throws {
        var scene = ScriptedCluster(alive: [1, 2, 3], controller: 2)
        scene.topics = ["orders": [.init(leader: 1, replicas: [1, 2, 3])]]
        scene.minInSync = ["orders": 1]
        let stage = try ScriptedBroker(scene, brokers: [1, 2, 3])
        defer { stage.stop() }
        let (endpoint, prober) = (KafkaEndpoint(address: "127.0.0.1", port: stage.port(3)), try SocketProber())
        var probe = KafkaProbe(endpoint: endpoint, brokerID: 3, timeout: .seconds(120), now: 1_790_000_000_000)
        #expect(await probe.clusterState(using: prober)?.partitions(evenIfWhole: false) == [])
        #expect(!stage.asked(of: 2).contains("46v0"))

        stage.change {
            $0.topics["orders"] = [.init(leader: 1, replicas: [1, 2, 3], inSync: [1])]
            $0.topics["orders"]?[0].adding = [3]
        }
        probe.views = SharedViews(SharedViews.Queries(), cluster: "c", lifetime: .seconds(600))
        #expect(await probe.clusterState(using: prober)?.partitions(evenIfWhole: false)?.first?.lagging == [2])
        let report = await probe.ask([.replication], using: prober)
        #expect(report.reassigning == 1 && report.underReplicated == 1 && report.laggingReplicas == 0)
        #expect(stage.asked(of: 2).count { $0 == "46v0" } == 1)
    }

    @Test func `callers share one query, until its result is of no use to one of them`() async {
        let (queries, count) = (SharedQueries<Int>(), Counter())
        await withTaskGroup(of: Int.self) { group in
            for _ in 0..<50 {
                group.addTask { await queries.value(for: "a", isUsable: { _, _ in true }, ask: { _ in count.next() }) }
            }
            #expect(await group.allSatisfy { $0 == 1 })
        }
        #expect(
            await queries.value(for: "a", isUsable: { _, _ in false }, ask: { ($0 ?? 0) * 10 + count.next() }) == 12
        )
    }

    private final class Counter: Sendable {
        private let value = Atomic(0)

        func next() -> Int { self.value.add(1, ordering: .relaxed).newValue }
    }
}
