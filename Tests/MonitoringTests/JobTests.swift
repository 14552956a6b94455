// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProblemTracking
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// Tests that scheduled jobs and repairs do not get in each other's way.
@Suite struct JobTests {
    private static func job(_ name: String = "job", cron: String = "* * * * *", _ more: String = "") throws -> Plan {
        try PlanFixture.plan(
            "runbook: \(name)\ntriggers: [{ cron: \"\(cron)\", \(more) }]\nautonomy: automatic\nsteps: [{ id: a, pause: 1s }]"
        )
    }

    private static func silence(for span: Milliseconds, _ watching: inout MonitorFixture) {
        var hold = Hold(nodes: [], by: "ada", reason: "", since: watching.now, until: watching.now + span)
        hold.runbook = "job"
        watching.send(.holdsChanged([hold], at: watching.now))
    }

    @Test(arguments: [[], [MonitorSettings.Limit.concurrency]])
    func `running jobs delay a repair only under a limit that the site has written`(
        written: [MonitorSettings.Limit]
    ) throws {
        let plans = [try Self.job("backup"), try Self.job("export"), try MonitorFixture.plan()]
        var watching = MonitorFixture(plans, settings: MonitorFixture.settings { $0.limitsOnJobs = Set(written) })
        watching.wait(.seconds(70))
        watching.answer(["serving": .bool(false)], from: "n1")
        watching.wait(.minutes(1))
        #expect(watching.launches.map(\.plan.runbook) == ["backup", "export"] + (written.isEmpty ? ["heal"] : []))
    }

    @Test func `a frequent job has no cooldown, and leaves the rate limit to repairs`() throws {
        var watching = MonitorFixture([try Self.job(), try MonitorFixture.plan()])
        for number in 1...30 {
            watching.wait(.minutes(1))
            watching.end(number)
        }
        #expect(watching.launches.count == 30 && watching.notified == [])
        watching.answer(["serving": .bool(false)], from: "n1")
        watching.wait(.seconds(50))
        #expect(watching.launches.last?.plan.runbook == "heal")
    }

    @Test(arguments: [("skip", 0), ("once", 1)])
    func `catch_up decides about the times that a silence has delayed`(catchUp: String, runs: Int) throws {
        var watching = MonitorFixture([try Self.job(cron: "*/10 * * * *", "catch_up: \(catchUp)")])
        Self.silence(for: .minutes(35), &watching)
        watching.wait(.minutes(36))
        watching.end(1)
        watching.wait(.minutes(2))
        #expect(watching.launches.count == runs && watching.answered.count == 3 - runs)
        #expect(watching.notices.map(\.severity) == [.info] && watching.machine.openProblems.count == 1 - runs)
    }

    @Test func `a failed job is one problem until its next success, and stops no schedule`() throws {
        let plan = try PlanFixture.plan(
            """
            runbook: backup
            parameters: { database: { type: string } }
            triggers:
              - { cron: "* * * * *", parameters: { database: orders } }
              - { cron: "* * * * *", parameters: { database: users } }
            autonomy: automatic
            steps: [{ id: a, pause: 1s }]
            """
        )
        var watching = MonitorFixture([plan])
        for minute in 1...11 {
            watching.wait(.minutes(1))
            watching.end(minute * 2 - 1, minute <= 10 ? .failed : .succeeded, hasActed: true)
            watching.end(minute * 2, hasActed: true)
            #expect(
                watching.machine.openProblems.map(\.summary) == (minute <= 10 ? ["job 'backup' (database=orders)"] : [])
            )
        }
        #expect(
            watching.launches.count == 22 && !watching.launches.contains { $0.plan.hasEntryGate }
                && watching.notified == []
        )
        #expect(
            Set(watching.launches.filter { $0.parameters["database"] == .string("orders") }.map(\.incident)).count == 1
        )
    }

    @Test func `a dropped time is notified once with its reason, and does not hide a failure`() throws {
        var watching = MonitorFixture([try Self.job(cron: "*/10 * * * *")])
        watching.wait(.minutes(10))
        watching.end(1, .failed)
        watching.send(.froze(Freeze(by: "ada", because: "audit", since: watching.now), at: watching.now))
        watching.wait(.minutes(25))
        #expect(
            watching.notices.map(\.severity) == [.warning]
                && watching.notified.first?.contains("frozen by ada: audit") == true
        )
        let problem = try #require(watching.machine.openProblems.first)
        #expect(problem.detail.hasPrefix("run run-1 ended as failed") && problem.detail.hasSuffix("(2 times in all)"))
        watching.send(.thawed(by: "ada", at: watching.now))
        watching.wait(.minutes(5))
        watching.end(2)
        #expect(watching.machine.openProblems.isEmpty && watching.closed.map(\.drops?.count) == [2])
    }

    @Test func `a time that has long waited its turn survives a short freeze and a restart`() throws {
        let plan = try Self.job(cron: "*/10 * * * *")
        var first = MonitorFixture([plan])
        first.wait(.minutes(25))
        first.send(.froze(Freeze(by: "ada", because: "audit", since: first.now), at: first.now))
        first.wait(.seconds(30))
        first.send(.thawed(by: "ada", at: first.now))
        #expect(first.machine.waitingAlerts == 1 && first.notified == [])
        let due = AcceptedAlert(
            number: 1,
            runbook: "job",
            alert: first.runRequests[1].alert,
            at: Instant(milliseconds: 1_200_000)
        )
        for (gap, runs) in [(Milliseconds.seconds(10), 1), (.minutes(2), 0)] {
            let next = MonitorFixture([plan], alerts: [due], watchedUntil: first.now, at: first.now + gap)
            #expect(next.launches.count == runs && next.notices.count == 1 - runs)
        }
    }

    @Test func `a job that overruns its schedule leaves one start waiting`() throws {
        var watching = MonitorFixture([try Self.job(cron: "*/10 * * * *")])
        watching.wait(.minutes(45))
        #expect(watching.launches.count == 1 && watching.machine.waitingAlerts == 1)
        watching.end(1)
        #expect(watching.launches.count == 2 && watching.notices.allSatisfy { $0.severity == .info })
    }

    @Test func `editing a schedule drops its waiting start, and pages no one`() throws {
        var watching = MonitorFixture([try Self.job("job", "catch_up: once")])
        Self.silence(for: .minutes(60), &watching)
        watching.wait(.seconds(90))
        watching.reconfigure([try Self.job(cron: "0 3 * * *")])
        #expect(watching.notified == [] && watching.machine.openProblems.isEmpty)
        #expect(watching.answered.map(\.text) == ["the schedule has been changed or removed"])
    }

    @Test func `times counts the alerts of each node separately`() throws {
        let plan = try PlanFixture.plan(
            """
            runbook: heal
            parameters: { node: { type: string } }
            triggers: [{ alert: Slow, times: 2 per 1h, parameters: { node: node } }]
            autonomy: automatic
            steps: [{ id: a, pause: 1s }]
            """
        )
        var watching = MonitorFixture([plan])
        watching.wait(.seconds(20))
        for (number, node) in ["n1", "n2", "n3", "n2"].enumerated() {
            #expect(watching.launches.isEmpty)
            let alert = Alert(kind: .alert, name: "Slow", labels: ["node": node], isFiring: true, began: "\(number)")
            let accepted = AcceptedAlert(number: Int64(number), runbook: "heal", alert: alert, at: watching.now)
            watching.send(.alerted([accepted], at: watching.now))
        }
        #expect(watching.launches.map(\.parameters) == [["node": .string("n2")]])
    }
}
