// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunSimulator
import RunVocabulary
import Testing

/// Tests the runbooks for brokers and KRaft controllers in the shipped scenarios, including the cases that they refuse.
@Suite struct KafkaRunbookTests {
    static func simulateRun(
        _ runbook: String,
        _ scenario: String,
        changing changes: [(String, String)] = [],
        seed: UInt64 = 1
    ) throws -> SimulationResult {
        var text = try SimulationFixture.text("examples/scenarios/\(scenario).yaml")
        for (old, new) in changes {
            try #require(text.contains(old), "the scenario has changed: \(old)")
            text = text.replacing(old, with: new)
        }
        return try SimulationFixture.run(
            SimulationFixture.plan(runbook),
            in: SimulationFixture.scenario(text: text),
            seed: seed
        )
    }

    // MARK: Cascades

    @Test(arguments: [(", has_data: false", false), (", has_data: true", true), (", silent: true", false)])
    func `a broker starts only if its disk is known to have data`(answer: String, starts: Bool) throws {
        let text = """
            scenario: disks
            cluster: { controllers: 3, brokers: { kafka1: { labels: { log_dirs: /data } }, kafka2: {}, kafka3: {} } }
            timeline: [{ at: 1s, kill: [kafka1, kafka2] }]
            answers: [{ kafka_storage: log_dirs\(answer) }]
            start: { at: 10s }
            """
        let result = try SimulationFixture.run(
            SimulationFixture.plan("cascade_failure"),
            in: SimulationFixture.scenario(text: text),
            seed: 1
        )
        #expect(result.commands == (starts ? ["kafka1: start kafka"] : []) + ["kafka2: start kafka"])
    }

    // MARK: Rolling restart

    private static func roll(_ changes: [(String, String)] = [], seed: UInt64 = 1) throws -> SimulationResult {
        try self.simulateRun("rolling_restart_kafka", "roll_brokers", changing: changes, seed: seed)
    }

    @Test(arguments: 1...5)
    func `a rolling restart goes one broker at a time after catch-up, the controller last`(
        seed: UInt64
    ) throws {
        let result = try Self.roll(seed: seed)
        #expect(result.isSuccessful && result.outcome == .succeeded)
        #expect(result.commands == [2, 3, 4, 1].map { "kafka\($0): restart kafka" })
        // Each broker has caught up before the next one is restarted.
        let acts = result.timeline.filter { $0.kind == .act && $0.text == "restart kafka" }
        let whole = result.timeline.filter { $0.text.contains("has caught up: 0 partitions under-replicated") }
        #expect(whole.count == 4)
        for (act, caughtUp) in zip(acts.dropFirst(), whole) {
            #expect(act.at > caughtUp.at)
        }
    }

    @Test func `a rolling restart ends at the first broker that does not come back`() throws {
        let result = try Self.simulateRun("rolling_restart_kafka", "roll_broker_stays_down")
        #expect(result.outcome == .escalated)
        #expect(result.commands == ["kafka2: restart kafka", "kafka3: restart kafka"])
        #expect(
            try result.entry(.act, "Address already in use").at <= result.entry(.notice, "Stopped: ").at
        )
    }

    @Test(arguments: [
        ("start:", "timeline: [{ at: 0s, kill: kafka3 }]\nstart:", "may be under-replicated"),
        ("start:", "timeline: [{ at: 0s, cut: kafka3 }]\nstart:", "may be under-replicated"),
        ("start:", "answers: [{ kafka: { reassigning: 1 } }]\nstart:", "are being moved"),
        ("start:", "timeline: [{ at: 0s, kill: [zk1, zk2] }]\nstart:", "min.insync.replicas are unknown"),
        ("brokers: 4", "brokers: 4\n  min_insync_replicas: 3", "need all of their replicas"),
    ])
    func `no rolling restart runs on a degraded cluster or during other maintenance`(
        old: String,
        new: String,
        reason: String
    ) throws {
        let result = try Self.roll([(old, new)])
        #expect(result.outcome == .escalated && result.text.contains(reason), "\(result.text)")
        #expect(result.commands == [])
    }

    @Test func `a cluster of two brokers gets no rolling restart`() throws {
        let result = try Self.roll([("brokers: 4", "brokers: 2")])
        #expect(result.outcome == .failed && result.commands == [], "\(result.text)")
    }

    @Test func `losing the quorum stops a rolling restart`() throws {
        let result = try Self.roll([("start:", "timeline: [{ at: 1m, kill: [zk1, zk2] }]\nstart:")])
        #expect(result.outcome == .escalated)
        #expect(result.commands == ["kafka2: restart kafka"])
    }

    @Test func `degraded client service stops a rolling restart`() throws {
        let answers = "\nanswers:\n  - { ssh: canary }\n  - { ssh: canary, from: 1m, exit_status: 1 }"
        let start = "\nstart: { at: 10s }"
        let result = try Self.roll([
            ("\n\nstart: { at: 10s }", answers + start + "\nparameters: { canary: /opt/canary }")
        ])
        #expect(result.outcome == .escalated)
        #expect(result.commands == ["kafka2: restart kafka"])
        #expect(result.path.contains("roll[0]/clients_are_served"))
    }

    // MARK: Under-replicated partitions

    @Test func `the broker that is down is started, not those that report under-replication`() throws {
        let result = try Self.simulateRun("under_replicated_partitions", "broker_missed")
        #expect(result.isSuccessful && result.outcome == .succeeded)
        #expect(result.commands == ["kafka3: script", "kafka3: start kafka"])
    }

    @Test func `the broker missing from every ISR is restarted after approval`() throws {
        let result = try Self.simulateRun("under_replicated_partitions", "broker_lags")
        #expect(result.isSuccessful && result.outcome == .succeeded)
        #expect(result.commands == ["kafka2: restart kafka"])
        let granted = try result.entry(.gate, "granted by ada").at
        #expect(try #require(result.timeline.first { $0.kind == .act }).at >= granted)
    }

    @Test func `under-replication without a common cause changes no broker`() throws {
        let result = try Self.simulateRun("under_replicated_partitions", "replicas_lag_everywhere")
        #expect(result.outcome == .escalated && result.commands == [])
        #expect(result.text.contains("replicas are out of sync on several"))
    }

    @Test(arguments: [
        ("lagging_replicas: 31 }", "lagging_replicas: 31, reassigning: 1 }", "being moved"),
        ("offline: 0, lagging_replicas", "offline: 2, lagging_replicas", "have no leader"),
        ("answer: grant", "answer: deny", "denied by"),
        ("lagging_replicas: 31", "lagging_replicas: 30", "out of sync on several"),
        ("from: 12m", "from: 2m", "is fully replicated again"),
        ("people:", "timeline: [{ at: 10s, kill: [kafka2, kafka3] }]\npeople:", "Use runbook cascade_failure"),
        ("people:", "timeline: [{ at: 10s, cut: kafka2 }]\npeople:", "no clear result"),
    ])
    func `no broker is changed unless it is known to be the cause`(old: String, new: String, reason: String) throws {
        let result = try Self.simulateRun("under_replicated_partitions", "broker_lags", changing: [(old, new)])
        #expect(result.text.contains(reason), "\(result.text)")
        #expect(result.commands == [])
    }

    // MARK: Full disks

    @Test func `releasing the disk reserve frees space, and then the broker is started`() throws {
        let result = try Self.simulateRun("broker_disk_full", "disk_full_reserve")
        #expect(result.isSuccessful && result.outcome == .succeeded)
        #expect(result.commands == ["kafka2: script", "kafka2: start kafka"])
    }

    @Test func `records are deleted only with their owner's approval, and retention is restored`() throws {
        let result = try Self.simulateRun("broker_disk_full", "disk_full_records_go")
        #expect(result.isSuccessful && result.outcome == .succeeded)
        #expect(result.commands == ["kafka2: script", "kafka1: script", "kafka1: script"])
        #expect(result.path.contains("finally/set_retention_back"))
        #expect(!result.timeline.contains { $0.text.hasPrefix("ada ") })
        let granted = try result.entry(.gate, "granted by dana").at
        let second = try #require(result.timeline.first { $0.kind == .act && $0.target == "kafka1" })
        #expect(second.at >= granted)
    }

    @Test func `a broker without disk space is not started`() throws {
        let result = try Self.simulateRun("broker_disk_full", "disk_full_no_room")
        #expect(result.outcome == .escalated)
        #expect(result.commands == ["kafka2: script"])
        #expect(try result.entry(.notice, "are still full").text.contains("orders-3"))
    }

    @Test(arguments: [
        ("answer: grant, after: 4m", "answer: deny, after: 4m"), ("answer: grant, after: 4m", "answer: never"),
        ("roles: [sre, kafka_owner]", "roles: [sre]"),
    ])
    func `no record is deleted without the owner's approval`(old: String, new: String) throws {
        let result = try Self.simulateRun("broker_disk_full", "disk_full_records_go", changing: [(old, new)])
        #expect(result.outcome == .escalated)
        #expect(result.commands == ["kafka2: script"])
    }

    @Test func `retention is restored if deleting records did not help`() throws {
        let change = ("  - { ssh: has-room, on: kafka2, from: 12m, stdout: \"70 % used\\n\" }\n", "")
        let result = try Self.simulateRun("broker_disk_full", "disk_full_records_go", changing: [change])
        #expect(result.outcome == .escalated)
        #expect(result.commands == ["kafka2: script", "kafka1: script", "kafka1: script"])
        #expect(result.path.contains("finally/set_retention_back"))
    }

    // MARK: Consumers

    @Test func `consumers that are down are started one at a time`() throws {
        let result = try Self.simulateRun("consumer_lag", "consumers_down")
        #expect(result.isSuccessful && result.outcome == .succeeded)
        #expect(result.commands == ["billing1: start consumer", "billing2: start consumer"])
    }

    @Test func `a stalled group is restarted only after approval`() throws {
        let refused = try Self.simulateRun("consumer_lag", "consumers_stuck")
        #expect(refused.outcome == .escalated && refused.commands == [])
        let granted = try Self.simulateRun(
            "consumer_lag",
            "consumers_stuck",
            changing: [
                ("answer: never", "answer: grant"),
                (
                    "\n\npeople",
                    "\n  - { service: consumer, running: true }\n  - { kafka_group: billing, from: 20m, lag: 0 }\n\npeople"
                ),
            ]
        )
        #expect(granted.outcome == .succeeded, "\(granted.text)")
        #expect(granted.commands == ["billing1: restart consumer", "billing2: restart consumer"])
    }

    @Test(arguments: [
        ("lag: 830000", "lag: 100000", "is not lagging"),
        ("state: stable, lag: 830000, committed: 410998", "silent: true", "no clear result"),
        ("lag: 871000", "lag: 829999", "catching up on its own"),
        ("from: 2m, state: stable, lag: 871000, committed: 410998", "from: 2m45s, lag: 871000", "not catching up"),
        ("state: stable", "state: rebalancing", "keeps rebalancing"),
        ("answers:", "timeline: [{ at: 5s, kill: kafka2 }]\nanswers:", "under_replicated_partitions first"),
    ])
    func `consumers are left alone when starting them would not help`(old: String, new: String, reason: String) throws {
        let result = try Self.simulateRun("consumer_lag", "consumers_stuck", changing: [(old, new)])
        #expect(result.text.contains(reason), "\(result.text)")
        #expect(result.commands == [])
    }

    // MARK: Controllers

    @Test func `controllers with logs are started newest first, and no broker is changed`() throws {
        let result = try Self.simulateRun("kraft_quorum_loss", "controllers_down")
        #expect(result.isSuccessful && result.outcome == .succeeded)
        #expect(
            result.commands == [
                "controller2: script", "controller3: script", "controller1: script",
                "controller2: start kafka_controller", "controller1: start kafka_controller",
            ]
        )
    }

    @Test(arguments: ["controllers_lost", "controllers_cut"])
    func `nothing is started if logs are lost or the controllers are unreachable`(scenario: String) throws {
        let result = try Self.simulateRun("kraft_quorum_loss", scenario)
        #expect(result.outcome == .escalated && result.commands == [])
    }

    @Test(arguments: [
        ("kill: controller1 }", "kill: controller1 }\n  - { at: 40s, start: controller1 }", ""),
        ("kill: controller", "hang: controller", "some controllers is unknown"),
        ("answer: grant", "answer: deny", "denied by ada"),
        ("answer: grant, after: 2m", "answer: never", "The recovery has stopped"),
        (
            "people:",
            "  - { kraft_log: metadata_dir, on: [controller1, controller2], silent: true }\npeople:",
            "some controllers is unknown"
        ),
    ])
    func `controllers are left alone when it is not known that a start helps`(
        old: String,
        new: String,
        reason: String
    ) throws {
        let text = try SimulationFixture.text("examples/scenarios/controllers_down.yaml")
            .replacing("\n\npeople:", with: "\npeople:").replacing("start: on_trigger", with: "start: { at: 2m }")
        let result = try SimulationFixture.run(
            SimulationFixture.plan("kraft_quorum_loss"),
            in: SimulationFixture.scenario(text: text.replacing(old, with: new))
        )
        #expect(reason.isEmpty || result.text.contains(reason), "\(result.text)")
        #expect(result.commands == [])
    }

    @Test func `a broker that starts without a controller leader exits`() throws {
        let plan = try SimulationFixture.plan(
            text: """
                runbook: start_one
                title: Start a broker
                targets: { brokers: { role: kafka_broker }, controllers: { role: kraft_controller } }
                steps:
                  - id: who_leads
                    probe: { targets: controllers, kafka: { ask: [quorum] } }
                  - id: start
                    run: { targets: "brokers.filter(b, b.name == 'kafka1')", service: kafka, do: start }
                    timeout: 1m
                  - id: later
                    pause: 5m
                  - id: who_serves
                    probe: { targets: brokers, kafka: { ask: [metadata, quorum] } }
                  - id: tell
                    notify:
                      channels: [oncall]
                      message: >-
                        ${{ steps.who_leads.results.map(r, r.answered) }} ${{ steps.who_leads.results.exists(r, r.serving) }}
                        ${{ steps.who_leads.results.map(r, r.synced_voters) }} ${{ steps.who_serves.results.map(r, r.serving) }}
                """
        )
        let scenario = """
            scenario: leaderless
            cluster:
              brokers: 2
              nodes:
                c1: { roles: [kraft_controller] }
                c2: { roles: [kraft_controller], state: down }
                c3: { roles: [kraft_controller], state: STATE }
            timeline: [{ at: 0s, kill: kafka1 }]
            start: { at: 10s }
            """
        let down = try SimulationFixture.run(
            plan,
            in: SimulationFixture.scenario(text: scenario.replacing("STATE", with: "down"))
        )
        #expect(try down.entry(.notice, "oncall").text.contains("[true, false, false] false"))
        #expect(try down.entry(.clusterState, "exits").text.contains("the controllers have no leader"))
        let up = try SimulationFixture.run(
            plan,
            in: SimulationFixture.scenario(text: scenario.replacing("STATE", with: "up"))
        )
        #expect(try up.entry(.notice, "oncall").text.contains("[true, false, true] true"))
        #expect(try up.entry(.notice, "oncall").text.contains("[true, true]"))
    }
}
