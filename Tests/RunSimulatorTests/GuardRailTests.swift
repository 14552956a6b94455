// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunSimulator
import RunVocabulary
import Testing

/// Tests runbooks under the daemon's guard rails, in virtual time.
@Suite struct GuardRailTests {
    private static func runbook(_ head: String = "autonomy: automatic") -> String {
        """
        runbook: heal
        title: Start the members that are down
        targets:
          brokers: { role: kafka_broker }
        triggers:
          - condition: brokers.exists(b, b.health == 'down')
            for: 20s
        \(head)
        steps:
          - id: start
            run: { targets: brokers, service: kafka, do: start }
            timeout: 5m
            verify: { tcp: { port: broker }, expect: result.open, every: 5s }
        """
    }

    private static func simulateRun(_ head: String, _ scenario: String) throws -> SimulationResult {
        try SimulationFixture.run(
            SimulationFixture.plan(text: self.runbook(head)),
            in: SimulationFixture.scenario(
                text: "scenario: storm\ncluster: { brokers: 5 }\nmonitors: { every: 10s, timeout: 3s }\n" + scenario
            )
        )
    }

    @Test func `without a watch section only the runbook is simulated`() throws {
        let result = try Self.simulateRun("autonomy: approve", "timeline: [{ at: 1m, kill: kafka1 }]")
        #expect(result.outcome == .succeeded)
        #expect(result.path == ["start"])
        #expect(try result.entry(.trigger, "the daemon would request approval first").at.milliseconds > 60_000)
    }

    @Test func `a runbook that needs approval gets the same entry gate as in a live engine`() throws {
        func answered(_ answer: String) throws -> SimulationResult {
            try Self.simulateRun(
                "autonomy: approve",
                """
                timeline: [{ at: 1m, kill: kafka1 }]
                people: { ada: { roles: sre, after: 2m, answer: \(answer) } }
                watch: { ask: { from: [role:sre], timeout: 10m } }
                """
            )
        }
        let granted = try answered("grant")
        #expect(granted.outcome == .succeeded, "\(granted.text)")
        #expect(granted.path == ["may_it_start", "start"])
        #expect(try granted.entry(.trigger, "starts if approved").at < granted.entry(.gate, "ada approves").at)
        let denied = try answered("deny")
        #expect(denied.outcome == .cancelled && denied.commands == [], "\(denied.text)")
        let silent = try answered("never")
        #expect(silent.outcome == .cancelled && silent.commands == [], "\(silent.text)")
        #expect(try #require(silent.duration) == .minutes(10))
    }

    // Inhibiting alerts are simulated as the daemon would handle them.
    @Test(arguments: ["kafka1", "kafka2"])
    func `alerts start a runbook unless other alerts inhibit them`(other: String) throws {
        let plan = try SimulationFixture.plan(
            text: """
                runbook: look_after_it
                parameters: { broker: { type: string, default: none } }
                triggers:
                  - alert: Restarts
                    parameters: { broker: instance }
                    unless: { alert: Up, same: [instance], within: 5m }
                autonomy: automatic
                steps:
                  - id: tell
                    notify: { channels: [oncall], message: "${{ parameters.broker }} is not back." }
                """
        )
        let scenario = try SimulationFixture.scenario(
            text: """
                scenario: restart
                cluster: { brokers: 3 }
                watch:
                  alerts:
                    - { at: 1m, alert: Restarts, labels: { instance: kafka1 } }
                    - { at: 3m, alert: Up, labels: { instance: \(other) } }
                until: 10m
                """
        )
        let result = try #require(Simulation.run(plan, in: scenario, seed: 1).result)
        if other == "kafka1" {
            #expect(result.outcome == nil)
            #expect(try result.entry(.trigger, "inhibited by").at == Instant(milliseconds: 180_000))
        } else {
            #expect(result.outcome == .succeeded)
            #expect(try result.entry(.trigger, "fired").at == Instant(milliseconds: 360_000))
        }
    }

    @Test func `a runbook without approvers does not start, and the reason is shown`() throws {
        let plan = try SimulationFixture.plan(text: Self.runbook("autonomy: approve"))
        let scenario = try SimulationFixture.scenario(
            text: """
                scenario: alone
                cluster: { brokers: 5 }
                timeline: [{ at: 1m, kill: kafka1 }]
                watch: {}
                until: 10m
                """
        )
        let result = try #require(Simulation.run(plan, in: scenario, seed: 1).result)
        #expect(result.outcome == nil)
        #expect(try result.entry(.trigger, "not started").text.contains("is configured; add "))
    }

    @Test func `above the panic threshold a runbook for single failures waits`() throws {
        let plan = try SimulationFixture.plan(text: Self.runbook())
        let scenario = try SimulationFixture.scenario(
            text: """
                scenario: most
                cluster: { brokers: 5 }
                timeline: [{ at: 1m, kill: [kafka1, kafka2, kafka3] }]
                watch: { panic_threshold: 50 }
                until: 10m
                """
        )
        let result = try #require(Simulation.run(plan, in: scenario, seed: 1).result)
        #expect(result.outcome == nil && result.commands == [])
        #expect(try result.entry(.trigger, "delayed: ").text.contains("3 of its 5 nodes are down"))
        #expect(try result.entry(.notice, "is delayed").text.contains("panic threshold of 50 %"))
    }

    // A recurring failure is remediated once automatically, once with approval, and then no more, with a cooldown in
    // between. A broker dies every twenty minutes under continuous monitoring.
    @Test func `the circuit breaker requires approval for the second run and refuses the third`() throws {
        let faults = stride(from: 1, through: 45, by: 20).map { "{ at: \($0)m, kill: kafka1 }" }.joined(separator: ", ")
        let result = try Self.simulateRun(
            "autonomy: automatic",
            """
            timeline: [\(faults)]
            people: { ada: { roles: sre, after: 1m } }
            watch: { ask: { from: [role:sre] }, cooldown: 5m, afterwards: 30m }
            """
        )
        let starts = result.timeline.filter { $0.kind == .trigger && $0.text.hasPrefix("fired: ") }.map(\.text)
        #expect(starts == ["fired: heal starts", "fired: heal starts if approved"], "\(result.text)")
        let refused = try result.entry(.trigger, "not started: ")
        #expect(
            refused.text.contains("the circuit breaker is open: the runbook started 2 times within 1h"),
            "\(refused.text)"
        )
        #expect(result.outcome == .succeeded)
    }

    @Test func `a second failure within the cooldown asks at once`() throws {
        let result = try Self.simulateRun(
            "autonomy: automatic",
            """
            timeline: [{ at: 1m, kill: kafka1 }, { at: 6m, kill: kafka2 }]
            people: { ada: { roles: sre, after: 1m } }
            watch: { ask: { from: [role:sre] }, cooldown: 30m, afterwards: 1h }
            """
        )
        let question = try result.entry(.gate, "its cooldown of 30m")
        #expect(question.at.elapsed(since: try result.entry(.fault, "kafka2").at) < .seconds(30))
    }

    @Test func `the shipped watch scenario recovers twice, and names the cooldown in its second question`() throws {
        let result = try SimulationFixture.run(
            SimulationFixture.plan("zookeeper_quorum_loss"),
            in: SimulationFixture.scenario("quorum_down_watched")
        )
        #expect(result.outcome == .succeeded && result.isSuccessful, "\(result.text)")
        #expect(result.path.filter { $0 == "may_it_start" || $0 == "succeeded" }.count == 4, "\(result.path)")
        _ = try result.entry(.gate, "Not serving: zk1, zk2, zk3")
        _ = try result.entry(.gate, "its cooldown of 30m")
        let ends = result.timeline.filter { $0.kind == .end }.map(\.at)
        let starts = result.timeline.filter { $0.text == "fired: zookeeper_quorum_loss starts if approved" }
            .map(\.at)
        #expect(starts.count == 2 && ends.count == 2)
        #expect(try #require(starts.last).elapsed(since: #require(ends.first)) < .minutes(10))
        #expect(result.endedAt == ends.last)
    }

    @Test func `the daemon's probes are spread over the interval`() throws {
        let result = try Self.simulateRun(
            "autonomy: automatic",
            """
            timeline: [{ at: 0s, kill: [kafka1, kafka2, kafka3, kafka4, kafka5] }]
            watch: { panic_threshold: 100, ask: { from: [role:sre] } }
            """
        )
        let seen = result.timeline.filter { $0.kind == .monitor && $0.text == "is down" }
        #expect(seen.map { $0.at.milliseconds / 1_000 } == [0, 2, 4, 6, 8], "\(result.text)")
    }
}
