// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunSimulator
import RunVocabulary
import Testing

/// Tests what the cascade runbook refuses, and where it stops.
@Suite struct CascadeTests {
    static func simulateRun(_ rest: String, cluster: String = "{ zookeeper: 3, brokers: 5 }") throws -> SimulationResult
    {
        let text = """
            scenario: cascade
            cluster: \(cluster)
            start: { at: 2m }
            \(rest)
            """
        return try SimulationFixture.run(
            SimulationFixture.plan("cascade_failure"),
            in: SimulationFixture.scenario(text: text)
        )
    }

    @Test func `no broker is started while ZooKeeper has no quorum`() throws {
        let result = try Self.simulateRun(
            "timeline: [{ at: 1m, kill: [kafka1, kafka2, kafka3] }, { at: 1m, kill: [zk1, zk2] }]"
        )
        #expect(result.outcome == .escalated)
        #expect(result.commands == [])
        #expect(try result.entry(.notice, "ZooKeeper has no quorum").text.contains("zookeeper_quorum_loss"))
    }

    @Test func `a quorum that is lost between two brokers stops the recovery`() throws {
        let result = try Self.simulateRun(
            "timeline: [{ at: 1m, kill: [kafka1, kafka2] }, { at: 4m, kill: [zk1, zk2] }]"
        )
        #expect(result.outcome == .escalated)
        #expect(result.commands == ["kafka1: start kafka"])
        #expect(result.path.contains("recover_brokers[1]/start_broker"))
    }

    @Test func `two of five brokers are enough`() throws {
        let result = try Self.simulateRun("timeline: [{ at: 1m, kill: [kafka1, kafka2] }]")
        #expect(result.outcome == .succeeded)
        #expect(result.commands == ["kafka1: start kafka", "kafka2: start kafka"])
    }

    @Test func `unreachable brokers are left alone`() throws {
        let result = try Self.simulateRun("timeline: [{ at: 1m, cut: [kafka1, kafka2, kafka3] }]")
        #expect(result.outcome == .escalated)
        #expect(result.commands == [] && result.text.contains("kafka1 does not answer, and may still be serving"))
    }

    @Test func `another broker failure during the wait escalates`() throws {
        let result = try Self.simulateRun(
            "timeline: [{ at: 1m, kill: [kafka1, kafka2] }, { at: 130s, kill: kafka4 }]"
        )
        #expect(result.outcome == .escalated)
        #expect(result.commands == [])
        #expect(result.path.suffix(2) == ["no_other_broker_has_failed", "no_other_broker_has_failed_else"])
    }

    @Test func `brokers that recover on their own are left alone`() throws {
        let result = try Self.simulateRun(
            """
            timeline: [{ at: 1m, kill: [kafka1, kafka3] }, { at: 122s, start: [kafka1, kafka3] }]
            durations: { start_broker: 10s }
            """
        )
        #expect(result.outcome == .notNeeded)
        #expect(result.commands == [])
    }

    @Test func `a broker that does not come back is escalated, and does not keep the others down`() throws {
        let result = try Self.simulateRun(
            """
            timeline: [{ at: 1m, kill: [kafka1, kafka2, kafka3] }]
            commands: [{ do: start, on: kafka2, fails: always, says: No space left on device }]
            """
        )
        #expect(result.outcome == .escalated)
        #expect(
            result.commands == [
                "kafka1: start kafka", "kafka2: start kafka", "kafka2: start kafka (attempt 2)", "kafka3: start kafka",
            ]
        )
        #expect(try result.entry(.act, "No space left on device").at <= result.entry(.notice, "kafka2 is down").at)
    }

    @Test func `a cluster in which every broker failed is recovered too`() throws {
        let result = try Self.simulateRun("timeline: [{ at: 1m, kill: [kafka1, kafka2, kafka3, kafka4, kafka5] }]")
        #expect(result.outcome == .succeeded)
        #expect(result.commands.count == 5)
    }
}
