// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CronCalendar
import Monitoring
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// Tests runbooks that start on a schedule.
@Suite struct CronTriggerTests {
    private static func plan(_ triggers: String..., autonomy: String = "automatic") throws -> Plan {
        try PlanFixture.plan(
            """
            runbook: tidy
            targets:
              nodes: { role: node }
            triggers:
            \(triggers.map { "  - \($0)" }.joined(separator: "\n"))
            autonomy: \(autonomy)
            mass_failure: true
            steps:
              - id: done
                finish: { outcome: succeeded }
            """
        )
    }

    private static func settings(_ change: (inout MonitorSettings) -> Void = { _ in }) -> MonitorSettings {
        MonitorFixture.settings { settings in
            settings.startsBeforeAsking = 1_000
            settings.startsBeforeRefusing = 1_000
            settings.cooldown = .zero
            change(&settings)
        }
    }

    /// Returns the instant that many minutes after midnight on Thursday, 1 January 1970.
    private static func minute(_ count: Int64) -> Instant {
        Instant(milliseconds: count * 60_000)
    }

    @Test(arguments: [(RunOutcome.succeeded, [false, false, false]), (.failed, [false, true])])
    func `only unsuccessful scheduled runs count towards a written circuit breaker`(
        outcome: RunOutcome,
        asked: [Bool]
    ) throws {
        var watching = MonitorFixture(
            [try Self.plan(#"{ cron: "*/15 * * * *" }"#)],
            settings: MonitorFixture.settings { $0.limitsOnJobs = [.askAfter, .refuseAfter] },
            at: Self.minute(1)
        )
        for run in 1...3 {
            watching.wait(.minutes(15))
            watching.end(run, outcome)
        }
        #expect(watching.launches.map(\.plan.hasEntryGate) == asked)
    }

    @Test func `a cron trigger starts its runbook once per scheduled time`() throws {
        var watching = MonitorFixture(
            [try Self.plan(#"{ cron: "*/20 * * * *" }"#)],
            settings: Self.settings(),
            at: Self.minute(5)
        )
        #expect(
            watching.machine.outlook(of: "tidy") == "'cron: */20 * * * *' (UTC) next fires at 1970-01-01 00:20, in 15m"
        )
        watching.wait(.minutes(14))
        #expect(watching.launches.isEmpty)
        watching.wait(.minutes(1))
        #expect(watching.launches.count == 1)
        #expect(
            watching.launches.first?.reason == "'cron: */20 * * * *' (UTC), due at 1970-01-01 00:20, arrived 0ms ago"
        )
        #expect(watching.machine.waitingAlerts == 0)
        watching.end(1)
        watching.wait(.minutes(41))
        #expect(watching.launches.count == 2)
        // The unfinished run blocks the next one, which is queued.
        #expect(watching.machine.waitingAlerts == 1)
        watching.end(2)
        watching.wait(.seconds(10))
        #expect(watching.launches.count == 3)
    }

    @Test(arguments: [
        ("", 0, "'catch_up: skip' starts no run"), (", catch_up: once", 1, "'catch_up: once' starts one run"),
    ])
    func `missed times are reported, and started once if the trigger says so`(
        rule: String,
        starts: Int,
        words: String
    ) throws {
        let plan = try Self.plan("{ cron: \"0 3 * * *\"\(rule) }")
        let now = Self.minute(3 * 1_440 + 600)
        var watching = MonitorFixture([plan], settings: Self.settings(), watchedUntil: Self.minute(1_000), at: now)
        #expect(watching.runRequests.count == starts)
        #expect(watching.launches.count == starts)
        let text =
            "'cron: 0 3 * * *' (UTC) was due 3 times while the daemon was not running, last at 1970-01-04 03:00; \(words)"
        #expect(watching.notes == [.missed(runbook: "tidy", text)])
        #expect(watching.machine.outlook(of: "tidy")?.hasSuffix(text) == true)
        watching.wait(.minutes(60))
        #expect(watching.launches.count == starts)
    }

    @Test func `a brief downtime misses no scheduled time`() throws {
        let plan = try Self.plan(#"{ cron: "0 3 * * *" }"#)
        let watching = MonitorFixture(
            [plan],
            settings: Self.settings(),
            watchedUntil: Instant(milliseconds: 3 * 3_600_000 - 20_000),
            at: Instant(milliseconds: 3 * 3_600_000 + 20_000)
        )
        #expect(watching.launches.count == 1)
        #expect(watching.notes.isEmpty)
    }

    @Test func `a scheduled time gives the same run request in every daemon, so it counts once`() throws {
        let plan = try Self.plan(#"{ cron: "0 3 * * *", catch_up: once }"#)
        let first = MonitorFixture(
            [plan],
            settings: Self.settings(),
            watchedUntil: Self.minute(100),
            at: Self.minute(500)
        )
        let second = MonitorFixture(
            [plan],
            settings: Self.settings(),
            watchedUntil: Self.minute(100),
            at: Self.minute(900)
        )
        #expect(first.runRequests == second.runRequests)
        #expect(first.runRequests.count == 1)
    }

    @Test func `setting the clock back does not fire a time twice`() throws {
        var watching = MonitorFixture(
            [try Self.plan(#"{ cron: "0 * * * *" }"#)],
            settings: Self.settings(),
            at: Self.minute(50)
        )
        watching.wait(.minutes(15))
        watching.end(1)
        watching.send(.clockReached(at: Self.minute(30)))
        watching.send(.clockReached(at: Self.minute(60)))
        #expect(watching.launches.count == 1)
    }

    @Test func `two cron triggers and a condition at once start one run, and the others wait`() throws {
        let plan = try Self.plan(#"{ cron: "0 1 * * *" }"#, #"{ cron: "0 1 1 * *" }"#)
        var watching = MonitorFixture([plan], settings: Self.settings(), at: Self.minute(30))
        watching.wait(.minutes(31))
        #expect(watching.launches.count == 1)
        #expect(watching.machine.waitingAlerts == 1)
    }

    @Test func `a held cron trigger that catches up starts when the hold ends`() throws {
        let freeze = Freeze(by: "ada", because: "change 12", since: Self.minute(0))
        let plan = try Self.plan(#"{ cron: "0 1 * * *", catch_up: once }"#)
        var watching = MonitorFixture([plan], settings: Self.settings(), freeze: freeze, at: Self.minute(30))
        watching.wait(.minutes(60))
        #expect(watching.launches.isEmpty)
        #expect(watching.decision(on: "tidy")?.kind == .held)
        watching.send(.thawed(by: "ada", at: watching.now))
        #expect(watching.launches.count == 1)
    }

    @Test func `an unreadable time zone is reported, and nothing fires`() throws {
        let plan = try Self.plan(#"{ cron: "0 1 * * *", timezone: Europe/Berlin }"#)
        var watching = MonitorFixture([plan], settings: Self.settings(), at: Self.minute(0))
        watching.wait(.minutes(1_500))
        #expect(watching.launches.isEmpty)
        #expect(
            watching.machine.outlook(of: "tidy")
                == "'cron: 0 1 * * *' never fires: the time zone Europe/Berlin cannot be loaded"
        )
    }

    @Test func `a reload keeps the unchanged schedules`() throws {
        let plan = try Self.plan(#"{ cron: "0 1 * * *" }"#)
        var watching = MonitorFixture([plan], settings: Self.settings(), at: Self.minute(30))
        watching.reconfigure([plan], settings: Self.settings())
        watching.wait(.minutes(31))
        #expect(watching.launches.count == 1)
        watching.end(1)
        watching.reconfigure([], settings: Self.settings())
        watching.wait(.minutes(2_000))
        #expect(watching.launches.count == 1)
    }

    // MARK: Resolved triggers

    @Test func `a run whose condition has resolved is notified once`() throws {
        let plan = try MonitorFixture.plan(trigger: "for: 0s")
        var watching = MonitorFixture([plan])
        watching.answer(["serving": .bool(false)], from: "n1")
        watching.wait(.seconds(60))
        #expect(watching.launches.count == 1)
        #expect(watching.notes.contains { if case .cleared = $0 { true } else { false } } == false)
        // An unknown condition is not resolved.
        watching.answer(MonitorFixture.silence, from: "n1")
        watching.wait(.seconds(60))
        #expect(watching.notes.contains { if case .cleared = $0 { true } else { false } } == false)
        for _ in 0..<2 {
            watching.answer(["serving": .bool(true)], from: "n1")
            watching.wait(.seconds(60))
            watching.answer(["serving": .bool(false)], from: "n1")
            watching.wait(.seconds(60))
        }
        let cleared = watching.notes.filter { if case .cleared = $0 { true } else { false } }
        #expect(cleared == [.cleared("run-1", "n1 has recovered")])
    }

    @Test(arguments: [
        (
            ["serving": Fact.bool(false), "answered": .bool(true), "problem": .string("")],
            "it responds but is not serving"
        ),
        (
            ["serving": .bool(false), "answered": .bool(true), "mode": .string("looking")],
            "it responds but is not serving, mode looking"
        ),
        (["serving": .bool(false), "answered": .bool(false), "problem": .string("")], "connection refused"),
        (["serving": .bool(false), "problem": .string("no disk")], "no disk"),
        (["serving": .bool(false)], "it is not serving"),
    ])
    func `the reason why a node is down is always logged`(facts: [String: Fact], reason: String) {
        var watching = MonitorFixture([])
        watching.wait(.seconds(20))
        watching.answer(facts, from: "n2")
        watching.wait(.seconds(40))
        #expect(watching.notes == [.health("n2", .down, problem: reason)])
    }

    @Test(arguments: [(90, 80), (-60, 230)] as [(Int64, Int64)])
    func `a cron trigger follows a clock adjustment`(minutes: Int64, left: Int64) throws {
        let plan = try Self.plan(#"{ cron: "0 3 * * *" }"#)
        var watching = MonitorFixture([plan], settings: Self.settings(), at: Self.minute(1_440 + 10))
        watching.send(.clockWasSet(ahead: .minutes(minutes), at: watching.now))
        watching.wait(.minutes(left - 1))
        #expect(watching.launches.isEmpty)
        watching.wait(.minutes(1))
        #expect(watching.launches.count == 1)
        #expect(watching.machine.timesHandled == Self.minute(1_440 + 180))
    }

    @Test func `a time skipped by a clock adjustment counts as missed`() throws {
        let plan = try Self.plan(#"{ cron: "0 3 * * *" }"#)
        var watching = MonitorFixture([plan], settings: Self.settings(), at: Self.minute(10))
        watching.send(.clockWasSet(ahead: .minutes(600), at: watching.now))
        #expect(watching.launches.isEmpty && watching.machine.outlook(of: "tidy")?.contains("was due 1 time") == true)
    }
}
