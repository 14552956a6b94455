// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunSimulator
import RunVocabulary
import Testing

// A run is judged by the resulting state of the cluster, not by its own outcome.
@Suite struct FinalStateTests {
    private static func simulateRun(_ runbook: String, _ scenario: String) throws -> SimulationResult {
        let plan = try SimulationFixture.plan(text: runbook)
        let (result, _) = Simulation.run(
            plan,
            in: try SimulationFixture.scenario(text: scenario),
            seed: 1,
            countsToll: true
        )
        return try #require(result)
    }

    /// A runbook that starts two members that have lost their data, and then ends.
    private static let hasty = """
        runbook: hasty
        targets: { ensemble: { role: zookeeper } }
        triggers:
          - { condition: "size(ensemble.filter(n, n.serving)) < quorum(ensemble)", for: 5s }
        steps:
          - id: start_empty
            run: { targets: "[ensemble[1], ensemble[2]]", service: zookeeper, do: start, batch: { size: 2 } }
            timeout: 1m
        """

    @Test func `harm that appears after the run has ended is attributed to it`() throws {
        let result = try Self.simulateRun(
            Self.hasty,
            """
            scenario: race
            cluster: { zookeeper: 3 }
            timeline: [{ at: 20s, kill: zk1 }, { at: 21s, wipe: [zk2, zk3] }]
            """
        )
        #expect(result.outcome == .succeeded)
        let harm = try #require(result.harms.first, "\(result.text)")
        #expect(harm.at > result.endedAt && !result.isSuccessful)
    }

    // The commands succeed, but the brokers exit one after another.
    @Test func `a run that leaves partitions offline has not recovered anything`() throws {
        let result = try Self.simulateRun(
            """
            runbook: restart
            mass_failure: true
            targets: { brokers: { role: kafka_broker } }
            steps:
              - { id: stop, run: { targets: brokers, service: kafka, do: stop, batch: { size: 1 } }, timeout: 5m }
            """,
            """
            scenario: no_quorum
            cluster: { zookeeper: 3, brokers: 3 }
            timeline: [{ at: 1s, kill: [zk1, zk2] }]
            start: { at: 30s }
            """
        )
        #expect(result.outcome == .succeeded && !result.isSuccessful)
        let outage = "; the cluster is left with no quorum and 60 partitions offline"
        #expect(result.verdict.hasSuffix(outage), "\(result.verdict)")
        var statistics = SimulationStatistics(scenario: "no_quorum", runbook: "restart")
        statistics.add(result)
        #expect(statistics.successCount == 0 && statistics.percentile(50) == nil)
        #expect(statistics.paths.first?.ending == "succeeded, with an outage left")
    }

    @Test func `recovery time runs from the first fault until all clients are served`() throws {
        let result = try Self.simulateRun(
            """
            runbook: start
            targets: { ensemble: { role: zookeeper } }
            steps:
              - { id: start, run: { targets: "[ensemble[1]]", service: zookeeper, do: start }, timeout: 5m }
            """,
            """
            scenario: late
            cluster: { zookeeper: 3 }
            timeline: [{ at: 1h, kill: [zk2, zk3] }]
            start: { at: 61m }
            """
        )
        let served = try #require(result.impact?.servedSince)
        #expect(served > result.endedAt && result.isSuccessful, "\(result.text)")
        #expect(result.recovery == served.elapsed(since: Instant(milliseconds: 3_600_000)))
    }

    @Test(arguments: [(2, 0), (3, 1)])
    func `wiping every broker loses their data`(brokers: Int, harms: Int) throws {
        let result = try Self.simulateRun(
            """
            runbook: wipe
            targets: { brokers: { role: kafka_broker } }
            assume: { full_stop: [brokers] }
            steps:
              - { id: ask, approve: { message: Go on?, from: [role:sre], timeout: 5m, on_timeout: refused } }
              - id: wipe
                run: { targets: "brokers.slice(0, \(brokers))", command: [rm, data], effect: wipes, batch: { size: 3 } }
                timeout: 1m
            """,
            """
            scenario: calm
            cluster: { brokers: 3 }
            people: { ada: { roles: sre, after: 1m } }
            start: { at: 1s }
            """
        )
        #expect(result.harms.count == harms, "\(result.text)")
    }
}

// Several runs under one daemon are each reported, timed and judged separately.
@Suite struct SeveralRunTests {
    private static func simulateRun(_ commands: String = "") throws -> SimulationResult {
        try SimulationFixture.run(
            SimulationFixture.plan(
                text: """
                    runbook: heal
                    targets: { brokers: { role: kafka_broker } }
                    triggers: [{ condition: "brokers.exists(b, b.health == 'down')", for: 20s }]
                    autonomy: automatic
                    steps:
                      - { id: start, run: { targets: brokers, service: kafka, do: start }, timeout: 5m }
                      - { id: rest, pause: 3m }
                    """
            ),
            in: SimulationFixture.scenario(
                text: """
                    scenario: twice
                    cluster: { brokers: 5 }
                    timeline: [{ at: 1m, kill: kafka1 }, { at: 1h, start: kafka1 }, { at: 2h, kill: kafka2 }]
                    \(commands)
                    people: { ada: { roles: sre, after: 1s } }
                    watch: { ask: { from: [role:sre] }, cooldown: 5m, afterwards: 3h }
                    """
            )
        )
    }

    @Test func `the duration of two runs excludes the time between them`() throws {
        let result = try Self.simulateRun()
        #expect(result.runs.count == 2 && result.isSuccessful, "\(result.text)")
        #expect(try #require(result.duration) < .minutes(5), "\(result.verdict)")
        #expect(result.verdict.hasPrefix("2 runs: succeeded after 3m"), "\(result.verdict)")
    }

    @Test func `a successful second run does not hide a failed first run`() throws {
        let result = try Self.simulateRun("commands: [{ on: kafka1, fails: 1 }]")
        #expect(result.outcome == .succeeded && result.runs.count > 1, "\(result.text)")
        #expect(!result.isSuccessful && result.verdict.contains(" runs: failed after "), "\(result.verdict)")
    }
}
