// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunSimulator
import RunVocabulary
import Testing

/// Simulates the shipped runbooks in the shipped scenarios.
@Suite struct ShippedScenarioTests {
    @Test func `a cascade is recovered on the expected timeline`() throws {
        let result = try SimulationFixture.run(
            SimulationFixture.plan("cascade_failure"),
            in: SimulationFixture.scenario("cascade")
        )
        #expect(result.outcome == .succeeded)
        #expect(result.isSuccessful)
        func time(_ kind: TimelineEntry.Kind, _ part: String) throws -> Milliseconds {
            try result.entry(kind, part).at.elapsed(since: Instant(milliseconds: 0))
        }
        let seen = result.timeline.filter { $0.kind == .monitor && $0.text == "is down" }
        #expect(seen.map { $0.at.milliseconds / 1_000 } == [0, 30, 45])
        #expect(try time(.trigger, "true, pending for 15s").isAbout(seconds: 45))
        #expect(try time(.trigger, "fired").isAbout(seconds: 60))
        #expect(try result.moment(of: "recover_brokers[0]/start_broker").isAbout(seconds: 90))
        let validated = try #require(
            result.timeline.last {
                $0.step == "recover_brokers[0]/broker_catches_up" && $0.text.hasPrefix("condition met")
            }
        )
        #expect(validated.at.elapsed(since: Instant(milliseconds: 0)).isAbout(seconds: 300))
        #expect(try result.moment(of: "recover_brokers[1]/start_broker").isAbout(seconds: 420))
        #expect(result.commands == ["kafka1: start kafka", "kafka2: start kafka", "kafka4: start kafka"])
        #expect(result.text.contains("info to oncall: kafka-prod has recovered"))
    }

    @Test func `members that are down are started one at a time, and brokers are left alone`() throws {
        let result = try SimulationFixture.run(
            SimulationFixture.plan("zookeeper_quorum_loss"),
            in: SimulationFixture.scenario("quorum_down")
        )
        #expect(result.outcome == .succeeded)
        #expect(
            result.commands == [
                "zk2: start zookeeper", "zk2: start zookeeper (attempt 2)", "zk3: start zookeeper",
            ]
        )
        #expect(!result.path.contains("allow_rebuild"))
        #expect(try result.moment(of: "look").isAbout(seconds: 75))
        #expect(try #require(result.duration) < .seconds(30))
    }

    @Test func `a rebuild needs two approvals and starts a member with data before empty ones`() throws {
        let result = try SimulationFixture.run(
            SimulationFixture.plan("zookeeper_quorum_loss"),
            in: SimulationFixture.scenario("quorum_data_lost")
        )
        #expect(result.outcome == .succeeded)
        #expect(result.harms == [])
        #expect(try result.entry(.gate, "ada approves (1 of 2)").at < result.entry(.gate, "bo approves (2 of 2)").at)
        // The developer was not asked, and no action ran before the second approval.
        #expect(!result.timeline.contains { $0.text.hasPrefix("cy ") })
        let granted = try result.entry(.gate, "granted by ada and bo").at
        #expect(result.timeline.first { $0.kind == .act }.map { $0.at >= granted } ?? false)
        #expect(
            result.commands == [
                "kafka1: stop kafka", "kafka2: stop kafka", "kafka3: stop kafka", "zk1: script",
                "zk2: start zookeeper", "zk3: start zookeeper",
                "kafka1: start kafka", "kafka2: start kafka", "kafka3: start kafka",
            ]
        )
        #expect(try result.entry(.clusterState, "zk1 is elected leader").text.contains("137 znodes"))
    }

    @Test func `nothing is done if one of two required approvers does not respond`() throws {
        let result = try SimulationFixture.run(
            SimulationFixture.plan("zookeeper_quorum_loss"),
            in: SimulationFixture.scenario("quorum_data_lost_nobody_answers")
        )
        #expect(result.outcome == .escalated)
        #expect(result.commands == [])
        #expect(result.path.suffix(2) == ["allow_rebuild", "escalate"])
        #expect(try #require(result.duration).isAbout(seconds: 15 * 60))
        #expect(try result.entry(.notice, "1 of 2 approvals when the time was up").text.contains("critical to oncall"))
    }

    @Test func `unreachable members are left alone`() throws {
        let result = try SimulationFixture.run(
            SimulationFixture.plan("zookeeper_quorum_loss"),
            in: SimulationFixture.scenario("quorum_cut")
        )
        #expect(result.outcome == .escalated)
        #expect(result.commands == [])
        #expect(result.text.contains("the state of some members is unknown"))
        // The probe runs into its timeout, because no node answers.
        #expect(try #require(result.duration).isAbout(seconds: 60))
    }
}
