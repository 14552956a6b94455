// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunSimulator
import RunVocabulary
import Testing

/// The runbooks that failed on real Kafka fail in the simulator in the same way.
@Suite struct KafkaOutageTests {
    private static let fixtures = "Tests/Fixtures/KafkaOutages"

    /// Simulates a runbook in a fixture scenario, using either the fixture's faulty runbook or the current one.
    static func simulate(
        _ runbook: String,
        isShipped: Bool = false,
        in name: String,
        planting defects: Set<ProbeDefect> = [],
        adjust: (inout Scenario) -> Void = { _ in }
    ) throws -> SimulationResult {
        let path = "\(isShipped ? "" : "\(self.fixtures)/")runbooks/\(runbook).yaml"
        var scenario = try SimulationFixture.scenario(
            text: SimulationFixture.text("\(self.fixtures)/scenarios/\(name).yaml")
        )
        scenario.cluster.plantedDefects = defects
        adjust(&scenario)
        let plan = try SimulationFixture.plan(text: SimulationFixture.text(path), path: path)
        return try #require(Simulation.run(plan, in: scenario, seed: 1).result)
    }

    // MARK: Probes

    @Test func `a probe that describes configs without a ZooKeeper quorum stops all writes`() throws {
        let scenario = "broker_down_without_zookeeper_quorum"
        let result = try Self.simulate(
            "under_replicated_partitions",
            in: scenario,
            planting: [.describesConfigsWithoutQuorum]
        )
        #expect(
            result.harms.map(\.text).map { $0.prefix(24) }.sorted() == [
                "kafka1 accepts no writes", "kafka2 accepts no writes",
            ]
        )
        #expect(result.commands.isEmpty)
        #expect(try Self.simulate("under_replicated_partitions", in: scenario).harms.isEmpty)
    }

    @Test func `a probe that depends on DescribeQuorum gets a healthy broker restarted without a leader`() throws {
        let scenario = "controllers_cut_from_each_other"
        let result = try Self.simulate(
            "restart_service",
            in: scenario,
            planting: [.dependsOnDescribeQuorum, .monitorsControllerPort]
        )
        #expect(result.commands.contains("kafka1: restart kafka"))
        _ = try result.entry(.harm, "writes to 60 partitions fail")
        _ = try result.entry(.clusterState, "kafka1 exits: the controllers have no leader")
        let fixed = try Self.simulate("restart_service", in: scenario)
        #expect(fixed.commands.isEmpty && fixed.harms.isEmpty)
    }

    // MARK: Disks

    @Test func `shortened retention deletes records for nothing when the full broker is dead`() throws {
        let result = try Self.simulate("broker_disk_full", in: "full_broker_is_dead")
        _ = try result.entry(.harm, "records were deleted needlessly")
        #expect(result.outcome == .escalated && result.path.contains("no_room"))
    }

    @Test func `shortened retention frees the disk of a running broker`() throws {
        let result = try Self.simulate("broker_disk_full", in: "full_broker_runs")
        #expect(result.outcome == .succeeded && result.harms.isEmpty && result.path.contains("let_records_go"))
    }

    @Test func `an offline log directory stays offline when nothing restarts its broker`() throws {
        let result = try Self.simulate("broker_disk_full", in: "full_directory_is_offline")
        _ = try result.entry(.clusterState, "the disk of kafka3 has free space again")
        #expect(result.outcome == .escalated && result.path.suffix(5).first == "all_replicas")
    }

    // MARK: Cascades

    @Test(arguments: [(1, RunOutcome.escalated), (2, .succeeded)])
    func `the cascade runbook gives up with Kafka's default min ISR`(minimum: Int, outcome: RunOutcome) throws {
        let result = try Self.simulate("cascade_failure", in: "two_brokers_down_min_isr_1") {
            $0.cluster.minInSyncReplicas = minimum
        }
        #expect(result.outcome == outcome)
        #expect(result.commands == ["kafka2: start kafka", "kafka3: start kafka"].prefix(minimum).map { $0 })
    }

    @Test func `the cascade runbook never starts the third combined node`() throws {
        let result = try Self.simulate(
            "cascade_failure",
            in: "two_combined_nodes_down",
            planting: [.omitsCombinedControllers]
        )
        _ = try result.entry(.clusterState, "kafka2 accepts connections")
        #expect(result.outcome == .escalated && result.commands == ["kafka2: start kafka"])
    }

    @Test func `the first of three combined nodes exits when it is started alone`() throws {
        let result = try Self.simulate(
            "cascade_failure",
            in: "all_combined_nodes_down",
            planting: [.omitsCombinedControllers]
        )
        _ = try result.entry(.clusterState, "kafka1 exits: the controllers have no leader")
        #expect(result.outcome == .escalated && result.commands == ["kafka1: start kafka"])
    }

    @Test(arguments: ["two_combined_nodes_down", "all_combined_nodes_down"])
    func `the cascade runbook starts nothing when it knows that the nodes are controllers`(scenario: String) throws {
        let result = try Self.simulate("cascade_failure", in: scenario)
        #expect(result.outcome == .escalated && result.path.contains("quorum_first") && result.commands.isEmpty)
    }

    // MARK: Sessions

    @Test func `a broker that is started within its old session exits`() throws {
        let result = try Self.simulate("restart_service", in: "broker_just_killed")
        _ = try result.entry(.clusterState, "NodeExists")
        #expect(result.commands.contains("kafka3: start kafka"))
        #expect(try result.moment(of: "start_broker") + .minutes(10) < #require(result.duration) + .minutes(1))
    }
}
