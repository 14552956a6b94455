// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunSimulator
import RunVocabulary
import Testing

/// Simulated commands pass the guard rails of the live engine.
@Suite struct AdmissionTests {
    private static func simulate(
        _ verb: String,
        on targets: String = "brokers.slice(0, 1)",
        service: String = "kafka",
        head: String = "",
        _ scenario: String
    ) throws -> SimulationResult {
        let plan = try SimulationFixture.plan(
            text: """
                runbook: act
                targets:
                  ensemble: { role: zookeeper }
                  brokers: { role: kafka_broker }
                \(head)
                steps:
                  - id: act
                    run: { targets: "\(targets)", service: \(service), do: \(verb) }
                    timeout: 5m
                  - id: done
                    finish: { outcome: succeeded }
                """
        )
        let start = head.contains("triggers") ? "" : "start: { at: 1m }\n"
        let clusterState = try SimulationFixture.scenario(text: "scenario: guarded\n\(start)\(scenario)")
        return try #require(Simulation.run(plan, in: clusterState, seed: 1).result)
    }

    @Test func `the second of three ZooKeepers is not stopped`() throws {
        let result = try Self.simulate(
            "stop",
            on: "ensemble.slice(0, 2)",
            service: "zookeeper",
            "cluster: { zookeeper: 3 }"
        )
        #expect(result.outcome != .succeeded && result.commands == ["zk1: stop zookeeper"])
        _ = try result.entry(.note, "without zk2 there would be no quorum: 1 of the other 2 voters are serving")
    }

    private static let zookeeperLost = "cluster: { zookeeper: 3, brokers: 3 }\ntimeline: [{ at: 1s, kill: [zk1, zk2] }]"
    private static let leaderless =
        "cluster: { controllers: 3, brokers: 3 }\ntimeline: [{ at: 1s, isolate: [controller1, controller2] }]"
    private static let combinedLost =
        "cluster: { controllers: combined, brokers: 3 }\ntimeline: [{ at: 1s, kill: [kafka2, kafka3] }]"

    @Test(arguments: [
        ("restart", zookeeperLost, "restarted while ZooKeeper has no quorum"),
        ("restart", leaderless, "restarted while the KRaft controllers have no leader"),
        ("stop", leaderless, "stopped while the KRaft controllers have no leader"),
        ("stop", combinedLost, "stopped while the KRaft controllers have no leader"),
    ])
    func `a running broker is left alone while the quorum is lost`(
        verb: String,
        scenario: String,
        reason: String
    ) throws {
        let result = try Self.simulate(verb, scenario)
        #expect(result.commands.isEmpty)
        _ = try result.entry(.note, "kafka1 must not be \(reason)")
        #expect(try Self.simulate(verb, head: "mass_failure: true", scenario).commands == ["kafka1: \(verb) kafka"])
    }

    @Test func `a broker may be stopped without a ZooKeeper quorum, which takes over 95 seconds`() throws {
        let result = try Self.simulate("stop", Self.zookeeperLost)
        #expect(result.outcome == .succeeded && result.harms.isEmpty)
        #expect(try #require(result.duration) > .seconds(95))
        #expect(try #require(Self.simulate("stop", "cluster: { zookeeper: 3, brokers: 3 }").duration) < .seconds(5))
    }

    @Test(arguments: [
        "[{ at: 1s, kill: [controller1, controller2, kafka1] }]", "[{ at: 1s, cut: [controller1, controller2] }]",
        "[{ at: 1s, kill: controller1 }]",
    ])
    func `a restart is sent if the broker is down or the quorum is not known to be lost`(timeline: String) throws {
        let result = try Self.simulate("restart", "cluster: { controllers: 3, brokers: 3 }\ntimeline: \(timeline)")
        #expect(result.commands == ["kafka1: restart kafka"])
    }

    @Test func `a combined node counts as a voter and as a broker`() throws {
        let cluster = "cluster: { controllers: combined, brokers: 3, min_insync_replicas: 2 }\n"
        let voter = try Self.simulate("restart", cluster + "timeline: [{ at: 1s, kill: kafka3 }]")
        _ = try voter.entry(.note, "without kafka1 there would be no quorum")
        let broker = try Self.simulate("restart", cluster + "timeline: [{ at: 1s, fail_directory: kafka3 }]")
        _ = try broker.entry(.note, "20 partitions would have too few in-sync replicas")
        #expect(try Self.simulate("restart", cluster).outcome == .succeeded)
    }

    @Test func `the panic threshold applies only to a run that a trigger started`() throws {
        let scenario = "cluster: { brokers: 3 }\ntimeline: [{ at: 1s, kill: kafka3 }]"
        let trigger = "triggers: [{ condition: \"brokers.exists(b, b.health == 'down')\", for: 30s }]"
        _ = try Self.simulate("restart", head: trigger, scenario).entry(.note, "above the panic threshold of 40 %")
        #expect(try Self.simulate("restart", scenario).outcome == .succeeded)
    }

    @Test func `blast-radius limits refuse commands, and a freeze pauses the run`() throws {
        let limited = try Self.simulate("start", on: "brokers", "cluster: { brokers: 3 }\nguard_rails: { per_run: 2 }")
        #expect(limited.commands.isEmpty)
        _ = try limited.entry(.note, "this run would change 3 targets")
        let frozen = try Self.simulate("start", "cluster: { brokers: 3 }\nguard_rails: { freeze_at: 10s }")
        #expect(frozen.commands.isEmpty)
        _ = try frozen.entry(.note, "run 'selfheal unfreeze' to lift the freeze")
        _ = try frozen.entry(.gate, "paused: frozen by an operator")
    }
}
