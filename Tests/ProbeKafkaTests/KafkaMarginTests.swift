// Selfheal
// SPDX-License-Identifier: Apache-2.0

import LabBrokers
import Probes
import ServerFixtures
import Testing

@testable import ProbeKafka

/// Tests the impact of stopping a broker.
@Suite(.timeLimit(.minutes(10))) struct KafkaMarginTests {
    private static func scene(inSync: [Int32]) -> ScriptedCluster {
        var scene = ScriptedCluster(alive: [1, 2, 3], controller: 2)
        scene.topics["orders"] = [
            .init(leader: 1, replicas: [1, 2, 3], inSync: inSync), .init(leader: 1, replicas: [1, 2, 3]),
        ]
        scene.minInSync["orders"] = 2
        // This topic has no redundancy, whichever broker stops.
        scene.topics["alone"] = [.init(leader: 3, replicas: [3])]
        // This one is offline, so it refuses writes already.
        scene.topics["offline"] = [.init(leader: -1, replicas: [1, 2], inSync: [1])]
        scene.minInSync["offline"] = 1
        return scene
    }

    private func kept(by id: Int32, inSync: [Int32]) async throws -> Int? {
        let stage = try ScriptedBroker(Self.scene(inSync: inSync), brokers: [1, 2, 3])
        defer { stage.stop() }
        let probe = KafkaProbe(
            endpoint: KafkaEndpoint(address: "127.0.0.1", port: stage.port(id)),
            brokerID: id,
            timeout: .seconds(120),
            now: 1_790_000_000_000
        )
        return await probe.partitionsKept(using: try SocketProber())
    }

    @Test func `a broker may stop while every partition has a spare replica`() async throws {
        #expect(try await self.kept(by: 1, inSync: [1, 2, 3]) == 0)
    }

    @Test func `a partition without a spare replica needs its in-sync brokers, not the lagging one`() async throws {
        #expect(try await self.kept(by: 1, inSync: [1, 2]) == 1)
        #expect(try await self.kept(by: 3, inSync: [1, 2]) == 0)
    }

    @Test(arguments: [([1, 2, 3], 0), ([1, 2], 1)] as [([Int32], Int)])
    func `a broker that cannot be identified may be needed by any partition`(inSync: [Int32], kept: Int) async throws {
        // The cluster lists its brokers under another address, so this one gives no id.
        let stage = try ScriptedBroker(Self.scene(inSync: inSync), brokers: [1, 2, 3])
        defer { stage.stop() }
        let probe = KafkaProbe(
            endpoint: KafkaEndpoint(address: "localhost", port: stage.port(3)),
            timeout: .seconds(120),
            now: 1_790_000_000_000
        )
        #expect(await probe.partitionsKept(using: try SocketProber()) == kept)
    }
}
