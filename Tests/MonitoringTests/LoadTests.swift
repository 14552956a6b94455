// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunVocabulary
import Testing
import WatchSettings

/// Tests remediations that are deferred until the cluster's load is low.
@Suite struct LoadTests {
    private static let down: [String: Fact] = ["serving": .bool(false)]

    private static func watching(unless: LoadRule.Reading? = nil) throws -> MonitorFixture {
        let loads = [LoadRule.Reading(query: "busy", above: 80), LoadRule.Reading("memory", query: "full", above: 90)]
        return MonitorFixture(
            [try MonitorFixture.plan()],
            settings: MonitorFixture.settings { $0.load = LoadRule(url: "http://p", loads: loads, unless: unless) }
        )
    }

    /// Reports the load repeatedly, as the daemon does.
    private func wait(_ watching: inout MonitorFixture, load: Double?, memory: Double = 0, critical: Double? = nil) {
        let answers = ["busy": load, "full": memory, "bad": critical].mapValues { number in
            number.map(LoadReading.Answer.number) ?? .problem("timed out")
        }
        for _ in 1...6 {
            let reading = LoadReading(answers, at: watching.now)
            watching.send(.loadRead(reading))
            watching.wait(.seconds(10))
        }
    }

    @Test func `a run waits until the load drops`() throws {
        var watching = try Self.watching()
        watching.answer(Self.down, from: "n1")
        self.wait(&watching, load: 91.25)
        #expect(watching.launches.isEmpty)
        #expect(watching.decision()?.reason.contains("the cluster load is 91.3, above 80") == true)
        watching.send(.loadRead(LoadReading(["busy": .number(80), "full": .number(90)], at: watching.now)))
        #expect(watching.launches.count == 1)
    }

    @Test func `one high reading holds the run, even if the others are unknown`() throws {
        var watching = try Self.watching()
        watching.answer(Self.down, from: "n1")
        self.wait(&watching, load: nil, memory: 97)
        #expect(watching.launches.isEmpty)
        #expect(watching.decision()?.reason.contains("memory is 97, above 90") == true)
    }

    @Test func `the override metric bypasses the load hold`() throws {
        var watching = try Self.watching(unless: LoadRule.Reading(query: "bad", above: 0))
        watching.answer(Self.down, from: "n1")
        self.wait(&watching, load: 95, critical: 0)
        #expect(watching.decision()?.reason.contains("the override metric is 0, not above 0") == true)
        self.wait(&watching, load: 95, critical: 3)
        #expect(watching.launches.count == 1)
        #expect(watching.launches.first?.plan[Plan.main].states.first?.step == "done")
    }

    @Test func `unknown load requires approval`() throws {
        var watching = try Self.watching()
        watching.answer(Self.down, from: "n1")
        self.wait(&watching, load: nil)
        #expect(watching.launches.first?.plan[Plan.main].states.first?.step == "may_it_start")
        #expect(watching.decision()?.reason.contains("is unknown: timed out") == true)
    }

    @Test func `a runbook whose tests fail requires approval, with the reason`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan()], objection: "its test 'a' fails")
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(1))
        #expect(watching.launches.first?.plan[Plan.main].states.first?.step == "may_it_start")
        #expect(watching.decision()?.reason.hasSuffix("approval is needed first because its test 'a' fails") == true)
    }
}
