// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

@testable import Monitoring

/// Tests the jobs of webhooks, jobs beside stopped nodes, and several manual requests.
@Suite struct JobBesideWorkTests {
    private static func plan(_ trigger: String, step: String = "command: [rotate], effect: changes") throws -> Plan {
        try PlanFixture.plan(
            """
            runbook: work
            targets: { all: { role: node } }
            triggers: [{ \(trigger) }]
            autonomy: automatic
            steps: [{ run: { targets: all, \(step) } }]
            """
        )
    }

    @discardableResult
    private static func push(_ number: Int, _ watching: inout MonitorFixture) -> [String] {
        let alert = Alert(kind: .webhook, name: "ci", labels: ["n": "\(number)"], isFiring: true, began: "\(number)")
        let accepted = AcceptedAlert(number: Int64(number), runbook: "work", alert: alert, at: watching.now)
        watching.send(.alerted([accepted], at: watching.now))
        return watching.machine.answers(to: alert)
    }

    @Test func `every push of a job runs, and the sender is told whether it waits`() throws {
        var watching = MonitorFixture([try Self.plan("webhook: ci, job: true")])
        watching.wait(.seconds(30))
        #expect(Self.push(1, &watching) == ["work: started"])
        for number in 2...25 {
            #expect(Self.push(number, &watching).first?.hasPrefix("work: waits: its run") == true)
            watching.wait(.minutes(2))
            watching.end(number - 1, hasActed: true)
        }
        #expect(watching.launches.count == 25 && watching.launches.allSatisfy { $0.isJob && !$0.plan.hasEntryGate })
        #expect(watching.notified == [])
    }

    @Test func `pushes that run or wait their turn are no problems`() throws {
        var watching = MonitorFixture([try Self.plan("webhook: ci, job: true")])
        watching.wait(.seconds(30))
        for number in 1...4 {
            Self.push(number, &watching)
        }
        watching.wait(.minutes(2))
        #expect(watching.machine.openProblems.isEmpty && watching.machine.waitingAlerts == 3)
    }

    @Test(arguments: ["webhook: ci, job: true", #"cron: "*/3 * * * *""#])
    func `a job that a freeze holds up wakes no one, and needs no operator`(trigger: String) throws {
        var watching = MonitorFixture([try Self.plan(trigger)])
        watching.wait(.seconds(30))
        watching.send(.froze(Freeze(by: "ada", because: "audit", since: watching.now), at: watching.now))
        for number in trigger.hasPrefix("webhook") ? [1, 2] : [] {
            Self.push(number, &watching)
        }
        watching.wait(.minutes(130))
        #expect(watching.notified.first?.contains("frozen by ada") == true)
        #expect(watching.notices.allSatisfy { ($0.severity == .info || $0.isQuiet) && $0.escalation == nil })
        #expect(Set(watching.machine.openProblems.map(\.state)) == [.delayed])
    }

    @Test func `the sender of a repair is told of the brake`() throws {
        var watching = MonitorFixture([try Self.plan("webhook: ci, cooldown: 0s")])
        watching.wait(.seconds(30))
        var answers: [String] = []
        for number in 1...3 {
            answers += Self.push(number, &watching)
            if number < 3 { watching.end(number, hasActed: true) }
        }
        #expect(answers.prefix(2) == ["work: started", "work: waits: it needs an approval"])
        #expect(answers.last?.hasPrefix("work: refused: the circuit breaker is open") == true, "\(answers)")
    }

    @Test(arguments: [false, true])
    func `other webhooks use up the rate limit of repairs only if it is written`(isWritten: Bool) throws {
        let settings = MonitorFixture.settings {
            ($0.startsBeforeAsking, $0.startsBeforeRefusing, $0.limitsOnJobs) = (99, 99, isWritten ? [.rate] : [])
        }
        let plans = [try Self.plan("webhook: ci, cooldown: 0s"), try MonitorFixture.plan()]
        var watching = MonitorFixture(plans, settings: settings)
        watching.wait(.seconds(30))
        for number in 1...20 {
            Self.push(number, &watching)
            watching.end(number)
        }
        watching.answer(["serving": .bool(false)], from: "n1")
        watching.wait(.minutes(2))
        #expect(watching.launches.dropFirst(20).map(\.plan.runbook) == (isWritten ? [] : ["heal"]))
    }

    /// Returns a site whose node n3 was left down by a run.
    private static func site(_ plan: Plan, isIntended: Bool) -> MonitorFixture {
        var watching = MonitorFixture([plan], down: ["n3"])
        var hold = Hold(nodes: ["n3"], by: "ada", reason: "retire", since: watching.now, until: watching.now)
        (hold.run, hold.isIntended) = ("r0", isIntended ? true : nil)
        watching.send(.holdsChanged([hold], at: watching.now))
        watching.wait(.seconds(70))
        return watching
    }

    @Test(arguments: [("changes", true, true), ("starts", true, false), ("changes", false, false)])
    func `a schedule leaves out a node that was stopped on purpose, unless it starts it`(
        effect: String,
        isIntended: Bool,
        isLeftOut: Bool
    ) throws {
        let plan = try Self.plan("cron: \"* * * * *\"", step: "command: [work], effect: \(effect)")
        let launch = try #require(Self.site(plan, isIntended: isIntended).launches.first)
        #expect(launch.leftOut == (isLeftOut ? ["n3"] : []) && launch.plan.hasEntryGate != isLeftOut)
    }

    @Test func `the question of a job ends with its reason, and the job starts`() throws {
        var watching = Self.site(try Self.plan("cron: \"1 * * * *\""), isIntended: false)
        watching.send(.runWaits(watching.run(1), true, at: watching.now))
        watching.wait(.minutes(5))
        #expect(!watching.notes.contains { if case .withdrawn = $0 { true } else { false } })
        watching.send(.holdsChanged([], at: watching.now))
        watching.wait(.seconds(20))
        #expect(watching.notes.contains { if case .withdrawn = $0 { true } else { false } })
        watching.send(.runEnded(watching.run(1), .cancelled, at: watching.now))
        watching.wait(.seconds(10))
        #expect(watching.launches.map(\.plan.hasEntryGate) == [true, false])
    }

    @Test func `pushes keep their order when the question of the first is withdrawn`() throws {
        let plan = try PlanFixture.plan(
            """
            runbook: work
            parameters: { n: { type: string } }
            targets: { all: { role: node } }
            triggers: [{ webhook: ci, job: true, parameters: { n: n } }]
            autonomy: automatic
            locks: [site]
            steps: [{ run: { targets: all, command: [publish], effect: changes } }]
            """
        )
        var watching = Self.site(plan, isIntended: true)
        for number in 1...3 {
            Self.push(number, &watching)
        }
        watching.send(.runWaits(watching.run(1), true, at: watching.now))
        watching.send(.holdsChanged([], at: watching.now))
        watching.wait(.seconds(20))
        watching.send(.runEnded(watching.run(1), .cancelled, at: watching.now))
        for number in 2...3 {
            watching.end(number)
        }
        #expect(watching.launches.map { $0.parameters["n"]?.text } == ["1", "1", "2", "3"])
    }

    @Test func `twenty different requests may wait, and an identical one may not`() throws {
        var watching = MonitorFixture([])
        for (index, account) in ([1, 1] + Array(2...21)).enumerated() {
            watching.send(
                .asked(
                    RunID("m\(index)"),
                    runbook: "unlock",
                    by: "ada",
                    isAnyway: false,
                    parameters: ["account": .int(Int64(account))],
                    isRequest: true,
                    at: watching.now
                )
            )
        }
        #expect(watching.carriedOut.count == 20)
        #expect(
            watching.declined.map(\.because) == [
                "'unlock' is still running: m0", "'unlock' already has 20 unfinished requests, which is the limit",
            ]
        )
    }
}
