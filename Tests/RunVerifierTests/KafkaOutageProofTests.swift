// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunSimulator
import RunVerifier
import RunVocabulary
import Testing

/// The runbooks that failed on real Kafka fail in the verifier, without any fault beyond the initial state.
@Suite struct KafkaOutageProofTests {
    static let success = "the run can end as succeeded"
    private static let writes = Property.writesAreNotStoppedByUs.text

    static func prover(
        _ mode: KafkaAssumptions.Mode,
        minISR: Int = 2,
        begin: [String: [Assumptions.InitialState]] = [:],
        planting defects: Set<ProbeDefect> = []
    ) -> Prover {
        var prover = Prover(begin: begin)
        prover.parameters = ["node": .string("kafka1"), "topic": .string("bulk")]
        prover.assumptions.kafka.mode = mode
        prover.assumptions.kafka.minInSyncReplicas = minISR
        prover.assumptions.kafka.plantedDefects = defects
        return prover
    }

    /// Returns the text of a faulty runbook from the fixtures.
    private static func faulty(_ name: String) throws -> String {
        try Prover.shipped("../Tests/Fixtures/KafkaOutages/runbooks/\(name)")
    }

    private static func violated(_ name: String, by prover: Prover) throws -> [String] {
        let report = try prover.report(on: self.faulty(name))
        #expect(report.exploration.isComplete && report.areTracesReal)
        return report.violated
    }

    @Test func `a probe that describes configs without a ZooKeeper quorum blocks a broker`() throws {
        let begin: [String: [Assumptions.InitialState]] = [
            "ensemble": [.down], "zk1": [.up], "brokers": [.up], "kafka3": [.down],
        ]
        let planted = Self.prover(.zookeeper, begin: begin, planting: [.describesConfigsWithoutQuorum])
        #expect(try Self.violated("under_replicated_partitions", by: planted).contains(Self.writes))
        let fixed = Self.prover(.zookeeper, begin: begin)
        #expect(try !Self.violated("under_replicated_partitions", by: fixed).contains(Self.writes))
    }

    @Test func `a probe that depends on DescribeQuorum gets a healthy broker restarted without a leader`() throws {
        let begin: [String: [Assumptions.InitialState]] = ["brokers": [.up]]
        let planted = Self.prover(.kraft, begin: begin, planting: [.dependsOnDescribeQuorum, .monitorsControllerPort])
        #expect(try Self.violated("restart_service", by: planted).contains(Self.writes))
        #expect(try !Self.violated("restart_service", by: Self.prover(.kraft, begin: begin)).contains(Self.writes))
    }

    @Test(arguments: [
        (KafkaAssumptions.FullDisk.State.running, []), (.dead, [Property.retentionFreesSpace.text]),
        (.offline, [success, Property.retentionFreesSpace.text]),
    ])
    func `retention is futile unless the full broker runs with its directories online`(
        state: KafkaAssumptions.FullDisk.State,
        violated: [String]
    ) throws {
        var prover = Self.prover(.kraft)
        prover.assumptions.kafka.fullDisk = KafkaAssumptions.FullDisk(probe: "has-room", states: [state])
        #expect(try Self.violated("broker_disk_full", by: prover) == violated)
    }

    @Test(arguments: [(1, [success]), (2, [])])
    func `the cascade runbook cannot succeed with Kafka's default min ISR`(minimum: Int, violated: [String]) throws {
        let prover = Self.prover(.kraft, minISR: minimum, begin: ["brokers": [.down], "kafka1": [.up]])
        #expect(try Self.violated("cascade_failure", by: prover) == violated)
    }

    @Test(arguments: [Assumptions.InitialState.up, .down], [[], [ProbeDefect.omitsCombinedControllers]])
    func `the cascade runbook cannot succeed when most combined nodes are down`(
        first: Assumptions.InitialState,
        defects: [ProbeDefect]
    ) throws {
        let prover = Self.prover(.combined, begin: ["brokers": [.down], "kafka1": [first]], planting: Set(defects))
        #expect(try Self.violated("cascade_failure", by: prover) == [Self.success])
    }

    @Test(arguments: KafkaAssumptions.Mode.allCases, ["cascade_failure", "broker_disk_full"])
    func `the verifier and the simulator agree in every mode`(mode: KafkaAssumptions.Mode, runbook: String) throws {
        var prover = Self.prover(mode, minISR: 1, begin: ["ensemble": [.up], "kafka1": [.up]])
        prover.assumptions.faults = 1
        if runbook == "broker_disk_full" {
            prover.assumptions.kafka.fullDisk = KafkaAssumptions.FullDisk(probe: "has-room", states: [.dead, .offline])
        }
        let walked = try prover.verification(of: Self.faulty(runbook)).replayedPaths(
            every: 97,
            atMost: Prover.isExhaustive ? .max : 40
        )
        #expect(walked.alternatives > 5 && walked.differing.isEmpty, "\(walked.differing.prefix(1))")
    }
}

/// Tests that the current runbooks pass the proofs that the faulty ones fail.
@Suite struct KafkaRecoveryProofTests {
    private static func expectProved(_ runbook: String, by prover: Prover) throws {
        let report = try prover.report(on: Prover.shipped(runbook))
        #expect(report.exploration.isComplete && report.violated == [])
    }

    @Test(arguments: KafkaAssumptions.Mode.allCases, [(1, Assumptions.InitialState.up), (2, .down), (3, .up)])
    func `the cascade runbook recovers two or three brokers`(
        mode: KafkaAssumptions.Mode,
        cluster: (minISR: Int, first: Assumptions.InitialState)
    ) throws {
        let begin: [String: [Assumptions.InitialState]] = ["brokers": [.down], "kafka1": [cluster.first]]
        let prover = KafkaOutageProofTests.prover(mode, minISR: cluster.minISR, begin: begin)
        try Self.expectProved("cascade_failure", by: prover)
    }

    @Test(arguments: KafkaAssumptions.FullDisk.State.allCases)
    func `the disk runbook deletes no records for nothing`(state: KafkaAssumptions.FullDisk.State) throws {
        var prover = KafkaOutageProofTests.prover(.kraft)
        prover.assumptions.kafka.fullDisk = KafkaAssumptions.FullDisk(probe: "has-room", states: [state])
        try Self.expectProved("broker_disk_full", by: prover)
    }

    @Test(arguments: KafkaAssumptions.Mode.allCases)
    func `the restart runbook restarts no broker without a quorum`(mode: KafkaAssumptions.Mode) throws {
        try Self.expectProved("restart_service", by: KafkaOutageProofTests.prover(mode))
    }
}
