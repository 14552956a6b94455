// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunSimulator
import RunVocabulary
import Testing

/// Tests that skipping idle probe rounds does not change the result.
@Suite struct IdleFastForwardTests {
    private static let runbook = """
        runbook: heal
        title: Start the members that are down
        targets:
          ensemble: { role: zookeeper }
          brokers: { role: kafka_broker }
        triggers:
          - condition: brokers.exists(b, b.health == 'down') || ensemble.exists(m, m.health == 'down')
            for: 20s
        autonomy: automatic
        steps:
          - id: look
            probe: { targets: ensemble, zookeeper: { ask: [srvr] } }
          - id: start
            run: { targets: brokers, service: kafka, do: start }
            timeout: 5m
            verify: { tcp: { port: broker }, expect: result.open, every: 5s }
        """

    /// Returns the encoded results with every probe simulated and with idle rounds skipped.
    private static func bothWays(
        _ runbook: String,
        _ scenario: String,
        seed: UInt64
    ) throws -> (driven: String?, skipped: String?) {
        let plan = try SimulationFixture.plan(text: runbook)
        let clusterState = try SimulationFixture.scenario(text: scenario)
        func text(_ skips: Bool) -> String? {
            Simulation.run(plan, in: clusterState, seed: seed, countsToll: true, skipsIdleRounds: skips).result.map {
                "\($0.json.text)\($0.moments)\($0.impact.map { "\($0)" } ?? "")"
            }
        }
        return (text(false), text(true))
    }

    // Events after hours of idle time happen at the same time and in the same way. The scenarios have late faults, both
    // between and exactly on probe rounds, with health that needs several probes, and each is simulated many times.
    @Test(arguments: [
        "timeline: [{ at: 30m, kill: kafka1 }]",
        "timeline: [{ at: 1800001ms, kill: kafka1 }, { at: 50m, kill: zk2 }]",
        "timeline: [{ at: 10m, cut: kafka2 }, { at: 30m, heal: kafka2 }, { at: 40m, kill: kafka2 }]",
        "timeline: [{ at: 10m, hang: zk1 }, { at: 25m, heal: zk1 }, { at: 40m, kill: [zk1, zk2] }]",
        "timeline: [{ at: 1203s, kill: zk1 }, { at: 1204s, start: zk1 }, { at: 40m, kill: kafka3 }]",
        "timeline: []",
    ])
    func `fast-forwarding idle time does not change the result`(befalls: String) throws {
        let monitors = [
            "{ every: 10s, timeout: 3s }", "{ every: 7s, timeout: 3s, down_after: 3, up_after: 2 }",
            "{ every: 2s, timeout: 5s, down_after: 2 }",
        ]
        for (index, monitor) in monitors.enumerated() {
            for seed in 1...2 {
                let (driven, skipped) = try Self.bothWays(
                    Self.runbook,
                    """
                    scenario: late
                    cluster: { zookeeper: 3, brokers: 3 }
                    monitors: \(monitor)
                    \(befalls)
                    until: 1h
                    """,
                    seed: UInt64(seed * 10 + index)
                )
                #expect(driven != nil)
                #expect(driven == skipped, "\(monitor), \(befalls), seed \(seed)")
            }
        }
    }

    @Test func `fast-forwarding does not change the shipped scenarios`() throws {
        let directory = SimulationFixture.repository.appending(path: "examples/scenarios")
        let files = try FileManager.default.contentsOfDirectory(atPath: directory.path).filter { $0.hasSuffix(".yaml") }
        #expect(files.count > 20)
        var count = 0
        for runbook in ["cascade_failure", "zookeeper_quorum_loss"] {
            let text = try SimulationFixture.text("runbooks/\(runbook).yaml")
            for file in files.sorted() {
                let scenario = try SimulationFixture.text("examples/scenarios/\(file)")
                let (driven, skipped) = try Self.bothWays(text, scenario, seed: 7)
                #expect(driven == skipped, "\(runbook) in \(file)")
                count += driven == nil ? 0 : 1
            }
        }
        #expect(count > 30)
    }

    // Idle rounds are really skipped. Probing six nodes every ten seconds for a month would otherwise exceed the
    // simulation's event limit.
    @Test func `an idle month is skipped`() throws {
        let scenario = """
            scenario: month
            cluster: { zookeeper: 3, brokers: 3 }
            monitors: { every: 10s, timeout: 3s }
            timeline: [{ at: 29d, kill: kafka1 }]
            until: 30d
            """
        let plan = try SimulationFixture.plan(text: Self.runbook)
        let result = try SimulationFixture.run(plan, in: SimulationFixture.scenario(text: scenario))
        #expect(result.outcome == .succeeded, "\(result.text)")
        #expect(try result.entry(.trigger, "fired").at.milliseconds > 29 * 86_400_000)
    }
}
