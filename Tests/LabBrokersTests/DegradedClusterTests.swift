// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import LabBrokers
import ProbeKafka
import ServerFixtures
import Testing

/// The stand-ins fail as Kafka 3.9 does, and the probe neither harms them nor loses its facts.
@Suite(.serialized, .timeLimit(.minutes(2))) struct DegradedClusterTests {
    /// The timeout of a request that is expected to stay unanswered.
    private static let brief = Duration.milliseconds(200)

    // MARK: Probes

    @Test func `requests for topic settings without a ZooKeeper quorum block a broker until the quorum is back`()
        async throws
    {
        let cluster = try StandInCluster(kraft: false)
        defer { cluster.end() }
        let broker = try #require(cluster.brokers[1])
        #expect(await cluster.send(.topicSettings, to: 1) != nil)
        cluster.loseQuorum()
        // The old probe: metadata, then the settings, and it closes the connection at its timeout.
        for count in 1...LabBroker.handlerCount {
            #expect(await cluster.send(.metadata, to: 1) != nil)
            #expect(await cluster.send(.topicSettings, to: 1, timeout: Self.brief) == nil)
            try await cluster.wait { broker.busyHandlers == count }
        }
        #expect(await cluster.send(.metadata, to: 1, timeout: Self.brief) == nil)
        try cluster.restoreQuorum()
        #expect(await cluster.send(.metadata, to: 1) != nil)
    }

    @Test func `the probe leaves the handlers free and keeps its facts without a ZooKeeper quorum`() async throws {
        let cluster = try StandInCluster(kraft: false)
        defer { cluster.end() }
        cluster.brokers[3]?.stop()
        cluster.loseQuorum()
        for _ in 0..<2 * LabBroker.handlerCount {
            let report = await cluster.probe(1, timeout: .seconds(2))
            #expect(report.serving == true && report.underReplicated == 10 && report.atMinISR == nil, "\(report)")
        }
        #expect(try #require(cluster.brokers[1]).busyHandlers <= 2)
    }

    @Test
    func
        `without a KRaft leader a probe that waits for DescribeQuorum learns nothing, and the real one keeps its facts`()
        async throws
    {
        let cluster = try StandInCluster(kraft: true)
        defer { cluster.end() }
        // The old probe reported a broker's facts only after both answers.
        func oldProbeReports(timeout: Duration) async -> Bool {
            guard await cluster.send(.metadata, to: 1) != nil else {
                return false
            }
            return await cluster.send(.describeQuorum, to: 1, timeout: timeout) != nil
        }
        #expect(await oldProbeReports(timeout: .seconds(30)))
        cluster.loseQuorum()
        #expect(await !oldProbeReports(timeout: .seconds(1)))
        let report = await cluster.probe(1)
        #expect(report.serving == true && report.brokers == 3 && report.underReplicated == 0, "\(report)")
        #expect(report.reassigning == nil && report.problem?.contains("no leader") == true, "\(report)")
    }

    // MARK: KRaft

    @Test func `a broker holds forwarded requests without a leader, and then reports a timeout`() async throws {
        let cluster = try StandInCluster(kraft: true) { $0.forwarding = .milliseconds(300) }
        defer { cluster.end() }
        #expect(StandInSetting.Timing().forwarding == .seconds(60))
        cluster.loseQuorum()
        let start = ContinuousClock.now
        // After the header's tags, and a throttle time in the second response, comes REQUEST_TIMED_OUT.
        #expect(await cluster.send(.describeQuorum, to: 1, count: 3) == [0, 0, 7])
        #expect(await cluster.send(.listReassignments, to: 1, count: 7) == [0, 0, 0, 0, 0, 0, 7])
        #expect(ContinuousClock.now - start >= .milliseconds(600))
    }

    @Test func `only the leader describes the quorum, and a controller without a leader keeps its port open`()
        async throws
    {
        let cluster = try StandInCluster(kraft: true)
        defer { cluster.end() }
        // The response ends here with the error of the metadata partition: none, or NOT_LEADER_OR_FOLLOWER.
        #expect(await cluster.send(.describeQuorum, to: 11, count: 30)?.suffix(2) == [0, 0])
        #expect(await cluster.send(.describeQuorum, to: 12, count: 30)?.suffix(2) == [0, 6])
        let follower = await cluster.probe(12, [.quorum])
        #expect(follower.serving == true && follower.controller == false, "\(follower)")
        #expect(follower.quorumLeader == 11 && follower.syncedVoters == 3, "\(follower)")
        cluster.loseQuorum()
        let survivor = await cluster.probe(11, [.quorum])
        #expect(survivor.answered == true && survivor.serving == false, "\(survivor)")
    }

    @Test func `the metadata directory of a controller without a leader keeps changing`() async throws {
        let cluster = try StandInCluster(kraft: true)
        defer { cluster.end() }
        let path = try #require(cluster.setting(11).metadataDirectory) + "/__cluster_metadata-0/quorum-state"
        cluster.loseQuorum()
        var states: Set<String> = []
        try await cluster.wait {
            states.insert(try String(contentsOfFile: path, encoding: .utf8))
            return states.count == 4
        }
        #expect(states.allSatisfy { $0.contains("leaderEpoch") })
    }

    // MARK: Starting and stopping

    @Test(arguments: [false, true])
    func `without a quorum the metadata is frozen, a stop is slow and a start fails`(kraft: Bool) async throws {
        let cluster = try StandInCluster(kraft: kraft) { $0.slowStop = .milliseconds(500) }
        defer { cluster.end() }
        cluster.loseQuorum()
        let start = ContinuousClock.now
        cluster.brokers[3]?.stop()
        #expect(ContinuousClock.now - start >= .milliseconds(500))
        cluster.timing.start = .milliseconds(500)
        let refusal = #expect(throws: BrokerRegistry.Refusal.self) { try cluster.start(3) }
        #expect(refusal?.description.contains("no quorum") == true)
        // The session of broker 3 has expired by now.
        let frozen = await cluster.probe(2, [.metadata])
        #expect(frozen.brokers == 3, "\(frozen)")
        #expect(await cluster.send(.listReassignments, to: 1, timeout: Self.brief) == nil)
        try cluster.restoreQuorum()
        try await cluster.wait { await cluster.probe(2).underReplicated == 10 }
    }

    @Test func `a killed broker stays registered, and cannot start until its ZooKeeper session has expired`()
        async throws
    {
        let cluster = try StandInCluster(kraft: false) { $0.session = .seconds(600) }
        defer { cluster.end() }
        cluster.brokers[2]?.stop()
        try cluster.start(2)
        cluster.brokers[3]?.kill()
        let refusal = #expect(throws: BrokerRegistry.Refusal.self) { try cluster.start(3) }
        #expect(refusal?.description.contains("NodeExists") == true)
        #expect(await cluster.probe(1).brokers == 3)
        let longAgo = Date(timeIntervalSinceNow: -601)
        try FileManager.default.setAttributes(
            [.modificationDate: longAgo],
            ofItemAtPath: "\(cluster.directory)/3.session"
        )
        try await cluster.wait { await cluster.probe(1).brokers == 2 }
        try cluster.start(3)
        #expect(await cluster.probe(3).serving == true)
    }

    // MARK: Disks

    @Test func `a failed log directory stays offline until a restart, and a broker without any exits`() async throws {
        let cluster = try StandInCluster(kraft: true)
        defer { cluster.end() }
        let directories = cluster.setting(3).logDirectories
        try FileManager.default.moveItem(atPath: directories[0], toPath: directories[0] + ".gone")
        try await cluster.wait { await cluster.probe(3).offlineReplicas == 5 }
        try FileManager.default.moveItem(atPath: directories[0] + ".gone", toPath: directories[0])
        let degraded = await cluster.probe(3)
        #expect(
            degraded.serving == true && degraded.offlineReplicas == 5 && degraded.underReplicated == 5,
            "\(degraded)"
        )
        cluster.brokers[3]?.stop()
        try cluster.start(3)
        try await cluster.wait { await cluster.probe(3).underReplicated == 0 }

        for directory in directories {
            try FileManager.default.moveItem(atPath: directory, toPath: directory + ".gone")
        }
        try await cluster.wait { await cluster.probe(3).answered == false }
        let refusal = #expect(throws: BrokerRegistry.Refusal.self) { try cluster.start(3) }
        #expect(refusal?.description.contains("all log directories have failed") == true)
    }

    @Test func `retention deletes segments on running brokers only`() async throws {
        let cluster = try StandInCluster(kraft: false)
        defer { cluster.end() }
        cluster.brokers[3]?.stop()
        let segments = [1, 2, 3].map { cluster.setting($0).logDirectories[0] + "/orders-0/0.log" }
        for path in segments {
            try "records".write(toFile: path, atomically: true, encoding: .utf8)
        }
        try "1\n".write(toFile: "\(cluster.directory)/orders.retention", atomically: true, encoding: .utf8)
        try await cluster.wait { !segments.prefix(2).contains(where: FileManager.default.fileExists) }
        #expect(FileManager.default.fileExists(atPath: segments[2]))
    }
}
