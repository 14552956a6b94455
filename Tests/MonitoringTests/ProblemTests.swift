// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CronCalendar
import Monitoring
import ProblemTracking
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// Tests when problems are reported, and when their pages are resolved.
@Suite struct ProblemTests {
    private static let down: [String: Fact] = ["serving": .bool(false), "answered": .bool(false)]
    private static let up: [String: Fact] = ["serving": .bool(true)]

    /// Returns a monitor whose first run has started for n1.
    private static func healing(autonomy: String = "automatic") throws -> MonitorFixture {
        var watching = MonitorFixture([try MonitorFixture.plan(autonomy: autonomy)], nodes: 5, down: ["n1"])
        watching.wait(.seconds(40))
        try #require(watching.launches.count == 1)
        return watching
    }

    private static func recover(_ watching: inout MonitorFixture) {
        watching.answer(Self.up, from: "n1")
        watching.wait(.seconds(30))
    }

    @Test func `nodes that fail together page once, and the page lasts until the last has recovered`() throws {
        var watching = MonitorFixture([], nodes: 5)
        watching.answer(Self.down, from: "n1", "n2")
        watching.wait(.seconds(60))
        #expect(watching.notices.isEmpty)
        watching.wait(.minutes(5))
        let page = try #require(watching.notices.first)
        #expect(watching.notices.count == 1 && page.severity == .critical)
        #expect(
            page.message.contains("Not serving: n1, n2.\nCause on n1: connection refused.\nNothing is healing them"),
            "\(page.message)"
        )
        Self.recover(&watching)
        #expect(watching.resolved == [] && watching.notified.last == "n1 is up again.")
        #expect(watching.closeProblem()?.contains("still observes it") == true)
        watching.answer(Self.up, from: "n2")
        watching.wait(.seconds(30))
        #expect(watching.resolved == [page.incident] && watching.problems?.problems == [])
    }

    @Test func `a later failure pages separately, also under a condition that is still true`() throws {
        var watching = try Self.healing()
        watching.end(1)
        watching.wait(.minutes(10))
        watching.answer(Self.down, from: "n2")
        watching.wait(.minutes(2))
        #expect(watching.notices.count == 2 && Set(watching.notices.map(\.incident)).count == 2)
        #expect(watching.notified.last?.hasPrefix("n2 is down (connection refused)") == true)
    }

    @Test func `a node is not reported while its condition is pending, or in a maintenance window`() throws {
        var pending = MonitorFixture([try MonitorFixture.plan(trigger: "for: 10m")], down: ["n1"])
        pending.wait(.minutes(9))
        #expect(pending.notices.isEmpty && pending.machine.openProblems.map(\.state) == [.pending])
        let window = MaintenanceWindow(
            times: .recurring(try CronSchedule("0 0 * * *"), lasts: .minutes(30))
        )
        var silenced = MonitorFixture([], settings: MonitorFixture.settings { $0.maintenance = [window] }, down: ["n1"])
        silenced.wait(.minutes(29))
        #expect(silenced.notices.isEmpty && silenced.machine.openProblems.map(\.state) == [.delayed])
        silenced.wait(.minutes(3))
        #expect(silenced.notices.count == 1)
    }

    @Test(arguments: [RunOutcome.succeeded, .failed])
    func `a page is resolved by the recovery, whatever the outcome of its run`(outcome: RunOutcome) throws {
        var watching = try Self.healing()
        watching.end(1, outcome, lastPage: "n1 is down")
        watching.wait(.minutes(10))
        #expect(watching.resolved == [] && watching.machine.openProblems.map(\.state) == [.needsOperator])
        Self.recover(&watching)
        #expect(watching.resolved == [watching.launches[0].incident])
        #expect(watching.endedEscalations == (outcome == .failed ? ["run-1"] : []))
    }

    @Test(arguments: [(RunOutcome.succeeded, String?.some("Point the clients at it.")), (.failed, nil)])
    func `work that a run has left keeps its page open until an operator closes it`(
        outcome: RunOutcome,
        page: String?
    ) throws {
        var watching = try Self.healing()
        watching.answer(Self.up, from: "n1")
        watching.end(1, outcome, hasActed: true, lastPage: page)
        watching.wait(.minutes(60))
        #expect(watching.resolved == [] && watching.endedEscalations == [])
        #expect(watching.machine.openProblems.map(\.key.source) == [.run])
        #expect(watching.closeProblem() == nil)
        #expect(watching.resolved == [watching.launches[0].incident])
    }

    @Test func `a start that nothing will unblock pages as critical, once for all its nodes`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan(head: "severity: warning")], down: ["n1", "n2", "n3"])
        watching.wait(.minutes(30))
        #expect(watching.notices.map(\.severity) == [.critical], "\(watching.notified)")
    }

    private static func alerting(_ kind: PlanAlert.Kind, freeze: Freeze? = nil) throws -> MonitorFixture {
        let plan = try PlanFixture.plan(
            "runbook: heal\ntriggers: [{ \(kind.rawValue): Down }]\nautonomy: automatic\nsteps: [{ id: a, pause: 1s }]"
        )
        let alert = Alert(kind: kind, name: "Down", labels: [:], isFiring: true, began: "t")
        let accepted = AcceptedAlert(number: 1, runbook: "heal", alert: alert, at: Instant(milliseconds: 0))
        return MonitorFixture([plan], alerts: [accepted], freeze: freeze)
    }

    @Test func `closing the problem of a waiting webhook drops the webhook`() throws {
        var watching = try Self.alerting(
            .webhook,
            freeze: Freeze(by: "ada", because: "", since: Instant(milliseconds: 0))
        )
        watching.wait(.minutes(1))
        #expect(watching.closeProblem() == nil)
        watching.send(.thawed(by: "ada", at: watching.now))
        #expect(watching.launches.isEmpty && watching.machine.openProblems.isEmpty)
        #expect(watching.answered.map(\.text) == ["closed by ada"] && watching.notices.count == 1)
    }

    @Test func `a healed alert needs an operator only if its sender still repeats it much later`() throws {
        var watching = try Self.alerting(.alert)
        watching.end(1)
        let alert = try #require(watching.launches.first?.alert?.alert)
        for state in [ProblemStatus.State.pending, .needsOperator] {
            watching.wait(.minutes(6))
            watching.send(.repeated([alert], at: watching.now))
            #expect(watching.machine.openProblems.map(\.state) == [state])
        }
        #expect(watching.notified.map { $0.contains("still fires") } == [true])
    }

    @Test func `healed alerts that never resolve are limited`() throws {
        let plan = try PlanFixture.plan(
            """
            runbook: heal
            parameters: { id: { type: string } }
            triggers: [{ alert: Down, parameters: { id: id } }]
            autonomy: automatic
            steps: [{ id: a, pause: 1s }]
            """
        )
        var watching = MonitorFixture([plan], settings: MonitorFixture.settings { $0.limit = 1_000 })
        watching.wait(.seconds(20))
        for number in 1...60 {
            let alert = Alert(kind: .alert, name: "Down", labels: ["id": "\(number)"], isFiring: true, began: "t")
            let accepted = AcceptedAlert(number: Int64(number), runbook: "heal", alert: alert, at: watching.now)
            watching.send(.alerted([accepted], at: watching.now))
            watching.end(number)
        }
        #expect(watching.launches.count == 60 && watching.problems?.problems.count == 50)
    }

    @Test func `a recovery withdraws the request to start`() throws {
        var watching = try Self.healing(autonomy: "approve")
        watching.send(.runWaits("run-1", true, at: watching.now))
        #expect(watching.machine.openProblems.map(\.state) == [.needsOperator])
        Self.recover(&watching)
        #expect(watching.notes.contains { if case .withdrawn("run-1", _) = $0 { true } else { false } })
        var machine = watching.machine
        #expect(machine.admit("run-1") == "n1 has recovered")
        watching.end(1, .cancelled)
        #expect(watching.resolved == [watching.launches[0].incident])
    }

    @Test(arguments: [true, false])
    func `the next daemon continues a problem without paging again`(hasRecovered: Bool) throws {
        var first = MonitorFixture([], down: ["n1"])
        first.wait(.minutes(2))
        let stored: ProblemSnapshot = try JSONDecoding.decode(from: JSONEncoding.encode(try #require(first.problems)))
        var next = MonitorFixture([], down: hasRecovered ? [] : ["n1"], problems: stored, at: first.now)
        next.wait(.minutes(10))
        #expect(next.notices.allSatisfy { $0.severity == .info })
        #expect(next.resolved == (hasRecovered ? [first.notices.first?.incident] : []))
    }

    @Test func `a problem of the daemon pages again only if it changes`() {
        var watching = MonitorFixture([])
        for message in ["full", "full", "broken"] {
            watching.send(.raised("store", .critical, message: message, at: watching.now))
        }
        for _ in 0..<2 {
            watching.send(.cleared("store", message: "fine", at: watching.now))
        }
        #expect(watching.notified == ["full", "broken"] && watching.resolved == ["store"])
    }

    @Test func `the end of a freeze resolves the pages about it`() {
        var watching = MonitorFixture(
            [],
            freeze: Freeze(by: "selfheal serve", because: "lost", since: Instant(milliseconds: 0))
        )
        #expect(watching.machine.openProblems.isEmpty)
        watching.send(.thawed(by: "ada", at: watching.now))
        #expect(watching.resolved.contains("history-loss"))
    }

    @Test func `a successful manual run closes the problem of a failed one with the same parameters`() {
        var watching = MonitorFixture([])
        for (number, node, outcome) in [(1, "a", RunOutcome.failed), (2, "b", .succeeded), (3, "a", .succeeded)] {
            #expect(watching.resolved == [])
            let parameters = ["node": Fact.string(node)]
            watching.send(
                .asked(
                    watching.run(number),
                    runbook: "r",
                    by: "ada",
                    isAnyway: false,
                    parameters: parameters,
                    at: watching.now
                )
            )
            watching.end(number, outcome)
        }
        #expect(watching.resolved == ["run-1"] && watching.machine.openProblems.isEmpty)
    }
}
