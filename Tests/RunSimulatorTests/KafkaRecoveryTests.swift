// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunSimulator
import RunVocabulary
import Testing

/// The shipped runbooks in the scenarios in which their predecessors failed on real Kafka (``KafkaOutageTests``).
@Suite struct KafkaRecoveryTests {
    private static let starts = ["kafka1: start kafka", "kafka2: start kafka", "kafka3: start kafka"]

    @Test(
        arguments: [
            ("under_replicated_partitions", "broker_down_without_zookeeper_quorum", .escalated, []),
            ("restart_service", "controllers_cut_from_each_other", .escalated, []),
            ("restart_service", "broker_just_killed", .succeeded, ["kafka3: script", "kafka3: start kafka"]),
            ("broker_disk_full", "full_broker_is_dead", .escalated, ["kafka3: script"]),
            (
                "broker_disk_full", "full_broker_runs", .succeeded,
                ["kafka3: script", "kafka1: script", "kafka1: script"]
            ),
            ("broker_disk_full", "full_directory_is_offline", .succeeded, ["kafka3: script", "kafka3: restart kafka"]),
            ("cascade_failure", "two_brokers_down_min_isr_1", .succeeded, Array(starts[1...])),
            ("cascade_failure", "two_combined_nodes_down", .succeeded, Array(starts[1...])),
            ("cascade_failure", "all_combined_nodes_down", .succeeded, starts),
        ] as [(String, String, RunOutcome, [String])]
    )
    func `a shipped runbook recovers or stops, and does no harm`(
        runbook: String,
        scenario: String,
        outcome: RunOutcome,
        commands: [String]
    ) throws {
        let result = try KafkaOutageTests.simulate(runbook, isShipped: true, in: scenario)
        #expect(result.outcome == outcome && result.commands == commands, "\(result.text)")
        #expect(result.harms.isEmpty)
    }

    @Test func `kraft_quorum_loss starts combined nodes by their one service`() throws {
        let scenario = """
            scenario: combined
            cluster: { brokers: 3, controllers: combined }
            timeline: [{ at: 1s, kill: [kafka1, kafka2, kafka3] }]
            answers: [{ kraft_log: metadata_dir, data: intact, last_epoch: 7, last_offset: 0 }]
            people: { ada: { roles: sre } }
            start: { at: 30s }
            """
        let result = try SimulationFixture.run(
            SimulationFixture.plan("kraft_quorum_loss"),
            in: SimulationFixture.scenario(text: scenario)
        )
        #expect(result.outcome == .succeeded && result.harms.isEmpty, "\(result.text)")
        #expect(result.commands.count { $0.contains(": start kafka") } == 3)
    }

    @Test(arguments: [
        ("controller2", true, ""), ("controller2", false, "controller1"), ("controller1", true, "controller2"),
    ])
    func `an older log forms no quorum with an empty controller while the newest is held`(
        held: String,
        isThirdEmpty: Bool,
        started: String
    ) throws {
        let scenario = """
            scenario: held
            cluster: { brokers: 3, controllers: 3 }
            timeline: [{ at: 1s, kill: [controller1, controller2] }]
            answers:
              - { kraft_log: metadata_dir, on: controller1, data: intact, last_epoch: 6, last_offset: 0 }
              - { kraft_log: metadata_dir, on: controller2, data: intact, last_epoch: 7, last_offset: 0 }
              - { kraft_log: metadata_dir, on: controller3, \(isThirdEmpty ? "data: lost" : "data: intact, last_epoch: 7, last_offset: 0") }
            people: { ada: { roles: sre } }
            start: { at: 30s }
            """
        // A scenario has no holds.
        let text = try SimulationFixture.text("runbooks/kraft_quorum_loss.yaml").replacing(
            "run.left_out",
            with: "['\(held)']"
        )
        let result = try SimulationFixture.run(
            SimulationFixture.plan(text: text),
            in: SimulationFixture.scenario(text: scenario)
        )
        let starts = result.commands.filter { $0.contains(": start") }
        #expect(starts == (started.isEmpty ? [] : ["\(started): start kafka_controller"]), "\(result.text)")
        #expect(result.outcome == (started.isEmpty ? .escalated : .succeeded))
    }

    @Test func `a notification shows the false clause of a long condition, with its values`() throws {
        let slow = try KafkaOutageTests.simulate("cascade_failure", isShipped: true, in: "two_brokers_down_min_isr_1") {
            $0.durations.catchUp = DurationDistribution(Milliseconds.minutes(600)...Milliseconds.minutes(600))
        }
        let text = try slow.entry(.step, "not within 30m").text
        #expect(text.contains("lagging_replicas = 60, expected 0") && !text.contains("results.all"), "\(text)")
        let refused = try KafkaRunbookTests.simulateRun(
            "rolling_restart_kafka",
            "roll_brokers",
            changing: [("start:", "timeline: [{ at: 20s, kill: [zk1, zk2] }]\nstart:")]
        )
        let reason = try refused.entry(.act, "its requirement is not met").text
        #expect(reason.contains("0 of 3 members serving, quorum is 2 (zk1, zk2, zk3: not serving)"), "\(reason)")
    }
}
