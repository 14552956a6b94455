// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunSimulator
import RunVocabulary
import Testing

/// Tests that the simulated cluster behaves like a real one, so that a simulation does not make a runbook look better
/// than it is.
@Suite struct FidelityTests {
    private static func simulateRun(_ step: String, _ clusterState: String) throws -> SimulationResult {
        let plan = try SimulationFixture.plan(
            text: "runbook: one\ntargets: { brokers: { role: kafka_broker } }\nsteps: [{ id: it, \(step) }]"
        )
        let head = "scenario: s\ncluster: { zookeeper: 3, brokers: 3 }\nstart: { at: 10s }\nuntil: 1h\n"
        return try SimulationFixture.run(plan, in: SimulationFixture.scenario(text: head + clusterState))
    }

    private static let inTurn =
        "durations: { session: 500ms }\ntimeline: [{ at: 1s, kill: kafka1 }, { at: 2s, kill: kafka2 }, { at: 3s, kill: kafka3 }]"

    @Test(arguments: [(0, false), (2, true)])
    func `only the broker that failed last can lead again`(broker: Int, leads: Bool) throws {
        let start = "run: { targets: '[brokers[\(broker)]]', service: kafka, do: start }, timeout: 5m"
        let served = "verify: { kafka: { ask: [replication] }, expect: 'result.serving && result.offline == 0' }"
        #expect(try (Self.simulateRun("\(start), \(served)", Self.inTurn).outcome == .succeeded) == leads)
    }

    @Test(arguments: [(0, false), (2, true)])
    func `only the broker that failed last has all the data`(broker: Int, harms: Bool) throws {
        let wipe = "run: { targets: '[brokers[\(broker)]]', command: [wipe], effect: wipes }"
        #expect(try Self.simulateRun(wipe, Self.inTurn).harms.isEmpty != harms)
    }

    @Test func `a command whose node is partitioned meanwhile is in doubt`() throws {
        let result = try Self.simulateRun(
            "run: { targets: '[brokers[0]]', command: [work], effect: changes }, deadline: 1m",
            "durations: { command: 5s }\ntimeline: [{ at: 12s, cut: kafka1 }]"
        )
        _ = try result.entry(.note, "in doubt")
    }

    @Test(arguments: [
        ("probe: { targets: brokers, tcp: { port: broker } }, timeout: 5s", "probe: 1m", 5),
        ("run: { targets: '[brokers[0]]', command: [work], effect: changes }, deadline: 10s", "command: 50s", 10),
        (
            "run: { targets: '[brokers[0]]', command: [work], effect: changes }, timeout: 1m, deadline: 10s",
            "command: 50s", 25
        ),
    ])
    func `no simulated duration exceeds the worst-case bound`(step: String, length: String, seconds: Int) throws {
        #expect(try Self.simulateRun(step, "durations: { \(length) }").duration == .seconds(Int64(seconds)))
    }
}
