// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunSimulator
import RunVocabulary
import RunbookSource
import Testing

/// Tests the simulated load limit, and the list of the start rules that a simulation leaves out.
@Suite struct StartRuleTests {
    private static let runbook = """
        runbook: heal
        targets:
          brokers: { role: kafka_broker }
        triggers:
          - condition: brokers.exists(b, b.health == 'down')
            for: 20s
        autonomy: automatic
        steps:
          - id: start
            run: { targets: brokers, service: kafka, do: start }
            timeout: 5m
            verify: { tcp: { port: broker }, expect: result.open, every: 5s }
        """

    private static let head = """
        scenario: busy
        cluster: { brokers: 5 }
        timeline: [{ at: 1m, kill: kafka1 }]
        people: { ada: { roles: sre, after: 1m } }
        until: 30m

        """

    private static func simulate(readings: String) throws -> SimulationResult {
        let watch = "watch: { ask: { from: [role:sre] }, load: { above: 80, readings: \(readings) } }"
        return try SimulationFixture.run(
            SimulationFixture.plan(text: self.runbook),
            in: SimulationFixture.scenario(text: self.head + watch)
        )
    }

    private static func omitted(_ scenario: String) throws -> [String] {
        let line = try SimulationFixture.scenario(text: self.head + scenario).omittedStartRules
        return line.drop { $0 != ":" }.dropFirst(2).prefix { $0 != ";" }.split(separator: ", ").map { String($0) }
    }

    @Test func `a trigger waits until the load has dropped to its limit`() throws {
        let result = try Self.simulate(readings: "[{ at: 5m, value: 80 }, { at: 0s, value: 92 }]")
        #expect(result.outcome == .succeeded, "\(result.text)")
        #expect(try result.entry(.trigger, "the cluster load is 92, above 80").text.hasPrefix("delayed: "))
        let start = try result.moment(of: "start")
        #expect(start >= .seconds(300) && start < .seconds(320), "\(result.text)")
    }

    @Test func `an unknown load needs an approval`() throws {
        let result = try Self.simulate(readings: "[]")
        #expect(result.path == ["may_it_start", "start"], "\(result.text)")
    }

    @Test(arguments: ["{}", "{ above: 80, readings: [{ at: 1s }] }", "{ above: 80, readings: [{ value: 1 }] }"])
    func `an incomplete load is an error`(load: String) {
        let file = SourceFile(path: "scenario.yaml", text: Self.head + "watch: { load: \(load) }")
        #expect(SimulationFixture.read(file).diagnostics.hasErrors)
    }

    @Test func `the omitted rules depend on how the run starts`() throws {
        #expect(try Self.omitted("start: { at: 2m }") == ["unfinished run", "command in doubt", "locks", "holds"])
        #expect(try Set(Self.omitted("")).isSuperset(of: ["approval", "cooldown", "load", "locks"]))
        let watched = try Self.omitted("watch: {}\nguard_rails: { per_run: 2 }")
        #expect(watched.contains("load") && watched.contains("blast radius") && !watched.contains("cooldown"))
        #expect(try Set(watched).isSubset(of: Self.omitted("")))
        #expect(try !Self.omitted("watch: { load: { above: 80 } }").contains("load"))
    }
}
