// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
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

    /// Returns a site with a webhook job whose deliveries differ in the parameter `n`.
    private static func publishing(locks: String = "locks: [site]", isJob: Bool = true) throws -> MonitorFixture {
        let plan = try PlanFixture.plan(
            """
            runbook: work
            parameters: { n: { type: string } }
            targets: { all: { role: node } }
            triggers: [{ webhook: ci, \(isJob ? "job: true, " : "")parameters: { n: n } }]
            autonomy: automatic
            \(locks)
            steps: [{ run: { targets: all, command: [publish], effect: changes } }]
            """
        )
        var watching = MonitorFixture([plan])
        watching.wait(.seconds(30))
        return watching
    }

    private static func hold(_ watching: inout MonitorFixture) {
        let hold = Hold(
            nodes: ["n2"],
            by: "ada",
            reason: "disk",
            since: watching.now,
            until: watching.now + .minutes(60)
        )
        watching.send(.holdsChanged([hold], at: watching.now))
    }

    @Test(arguments: [
        ("locks: [site]", [0, 0, 0, 3]), ("", [0, 1, 2, 3]), (#"locks: ["site-${{ parameters.n }}"]"#, [0, 1, 2, 3]),
    ])
    func `the failures of pushes with the same lock are one incident until the next success`(
        locks: String,
        firsts: [Int]
    ) throws {
        var watching = try Self.publishing(locks: locks)
        for number in 1...4 {
            Self.push(number, &watching)
            watching.end(number, number == 3 ? .succeeded : .failed)
            watching.wait(.minutes(2))
        }
        let incidents = watching.launches.map(\.incident)
        #expect(incidents.map { incidents.firstIndex(of: $0) } == firsts)
    }

    @Test func `pushes that fail after a reported wait are one incident, and every incident is resolved`() throws {
        var watching = try Self.publishing()
        Self.hold(&watching)
        for number in 1...2 {
            Self.push(number, &watching)
            watching.wait(.minutes(2))
        }
        let waits = watching.notices.compactMap(\.incident)
        watching.send(.holdsChanged([], at: watching.now))
        for number in 1...2 {
            watching.wait(.minutes(1))
            watching.end(number, .failed)
        }
        #expect(waits.count == 2 && watching.launches.map(\.incident) == [waits.first, waits.first])
        // A retry of the older push would replace the newer one.
        #expect(watching.machine.openProblems.map { $0.detail.hasSuffix("selfheal retry run-2") } == [false, true])
        #expect(watching.machine.openProblems.first?.detail.contains("retry") == false)
        #expect(watching.closeProblem() == nil && watching.closeProblem() == nil)
        #expect(watching.resolved == waits.reversed())
    }

    @Test func `a push that waits for a hold is delayed, and closing it names the run that is dropped`() throws {
        var watching = try Self.publishing()
        Self.hold(&watching)
        Self.push(1, &watching)
        watching.wait(.minutes(2))
        let problem = try #require(watching.machine.openProblems.first)
        #expect(problem.state == .delayed && problem.detail.hasSuffix("Closing the problem drops this delivery"))
        #expect(
            problem.closingSummary(in: nil) == """
                webhook ci (n=1)
                Its waiting run of 'work' is dropped, and will not start. To start it manually: selfheal run work --param 'n=1'
                """
        )
        #expect(watching.closeProblem() == nil && watching.machine.waitingAlerts == 0)
    }

    @Test(arguments: [true, false]) func `the notices of a webhook have the source of its runs`(isJob: Bool) throws {
        var watching = try Self.publishing(isJob: isJob)
        Self.hold(&watching)
        Self.push(1, &watching)
        #expect(watching.notices.map(\.source) == [isJob ? .job : .outage])
    }

    @Test func `a push is named by its parameters, with a short commit`() throws {
        var watching = try Self.publishing()
        let labels = ["n": String(repeating: "ab", count: 20), "before": String(repeating: "0", count: 40)]
        let alert = Alert(kind: .webhook, name: "ci", labels: labels, isFiring: true, began: "1")
        watching.send(
            .alerted([AcceptedAlert(number: 1, runbook: "work", alert: alert, at: watching.now)], at: watching.now)
        )
        #expect(watching.launches.map(\.headline) == ["webhook ci (n=abababababab)"])
    }

    @Test(arguments: [
        ("info", false, ProblemStatus.State.delayed), ("info", true, .needsOperator),
        ("warning", false, .needsOperator),
    ])
    func `a failed schedule needs no operator if it is only information`(
        severity: String,
        warns: Bool,
        state: ProblemStatus.State
    ) throws {
        let plan = try PlanFixture.plan(
            """
            runbook: work
            severity: \(severity)
            triggers: [{ cron: "1 * * * *" }]
            autonomy: automatic
            steps: [{ pause: 1s }]
            """
        )
        var watching = MonitorFixture([plan])
        watching.wait(.minutes(2))
        watching.end(1, .failed, lastPage: warns ? "The disk is full" : nil)
        #expect(watching.machine.openProblems.map(\.state) == [state])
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
