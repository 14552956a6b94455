// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProblemTracking
import RunActions
import RunPlan
import RunVocabulary
import Testing
import WatchSettings

@Suite struct MonitorMachineTests {
    private static let down: [String: Fact] = ["serving": .bool(false), "problem": .string("connection refused")]
    private static let up: [String: Fact] = ["serving": .bool(true)]

    // MARK: Probing

    @Test func `every node is probed once per interval, at staggered times`() {
        var watching = MonitorFixture([], nodes: 5)
        watching.wait(.seconds(30))
        let first = watching.healthChecks.filter { $0.node == "n1" }.map(\.at.milliseconds)
        let third = watching.healthChecks.filter { $0.node == "n3" }.map(\.at.milliseconds)
        #expect(first == [0, 10_000, 20_000, 30_000])
        #expect(third == [4_000, 14_000, 24_000])
    }

    @Test func `a node has one probe in flight, and concurrent probes are limited`() {
        let settings = MonitorFixture.settings { $0.width = 2 }
        var machine = MonitorMachine(settings: settings, inventory: MonitorFixture.inventory(nodes: 4), runbooks: [])
        func healthChecks(_ effects: [MonitorEffect]) -> [NodeName] {
            effects.compactMap { if case .healthCheck(let node, _) = $0 { node } else { nil } }
        }
        let at = { (seconds: Int64) in Instant(milliseconds: seconds * 1_000) }
        #expect(healthChecks(machine.handle(.began(at: at(0)))) == ["n1"])
        #expect(healthChecks(machine.handle(.clockReached(at: at(8)))) == ["n2"])
        #expect(machine.wakeAt == nil)
        #expect(healthChecks(machine.handle(.clockReached(at: at(9)))).isEmpty)
        let report = ProbeReport(target: "n1", facts: Self.up)
        #expect(healthChecks(machine.handle(.healthChecked([report], at: at(9)))) == ["n3"])
        #expect(
            healthChecks(machine.handle(.healthChecked([ProbeReport(target: "n3", facts: Self.up)], at: at(9)))) == [
                "n4"
            ]
        )
    }

    @Test func `after a long pause probes are spread out again instead of catching up`() {
        var watching = MonitorFixture([], nodes: 5)
        watching.send(.clockReached(at: Instant(milliseconds: 3_600_000)))
        #expect(watching.healthChecks.count == 2)
        #expect(watching.machine.wakeAt == Instant(milliseconds: 3_602_000))
    }

    @Test func `under overload every node is still probed`() {
        let settings = MonitorFixture.settings { $0.width = 1 }
        var machine = MonitorMachine(settings: settings, inventory: MonitorFixture.inventory(nodes: 9), runbooks: [])
        var effects = machine.handle(.began(at: Instant(milliseconds: 0)))
        var seen: Set<NodeName> = []
        for turn in 1...40 {
            let healthChecks = effects.compactMap { effect in
                if case .healthCheck(let node, _) = effect { node } else { nil }
            }
            seen.formUnion(healthChecks)
            // Each probe takes five seconds, and the interval for all of them is ten.
            let reports = healthChecks.map { ProbeReport(target: $0, facts: Self.up) }
            effects = machine.handle(.healthChecked(reports, at: Instant(milliseconds: Int64(turn) * 5_000)))
        }
        #expect(seen.count == 9, "\(seen)")
    }

    @Test func `health changes only after several probes, and the change is logged once`() {
        var watching = MonitorFixture([])
        watching.wait(.seconds(30))
        watching.answer(Self.down, from: "n2")
        watching.wait(.seconds(10))
        #expect(watching.machine.health(of: "n2") == .up)
        watching.wait(.seconds(40))
        #expect(watching.machine.health(of: "n2") == .down)
        #expect(watching.notes == [.health("n2", .down, problem: "connection refused")])
    }

    // MARK: Starting

    @Test func `a runbook starts once when its condition has held for its duration`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan()])
        watching.wait(.seconds(60))
        #expect(watching.launches.isEmpty)
        #expect(watching.decision()?.kind == .quiet)
        watching.answer(Self.down, from: "n2")
        watching.wait(.seconds(25))
        #expect(watching.decision()?.kind == .holding)
        watching.wait(.seconds(20))
        #expect(watching.launches.count == 1)
        #expect(watching.launches.first?.plan == (try MonitorFixture.plan()))
        #expect(watching.decision()?.kind == .started)
        watching.wait(.minutes(5))
        #expect(watching.launches.count == 1)
    }

    @Test func `observe mode notifies and starts nothing`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan(autonomy: "observe")])
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(2))
        #expect(watching.launches.isEmpty)
        #expect(watching.decision()?.kind == .observed)
        #expect(watching.notified.count == 1)
        #expect(watching.notified.first?.contains("autonomy: observe") == true)
    }

    @Test func `a run that needs approval starts with an entry gate`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan(autonomy: "approve")])
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(2))
        let launch = try #require(watching.launches.first)
        let gate = try #require(launch.plan[Plan.main].states.first)
        #expect(gate.step == "may_it_start")
        guard case .approve(let ask) = gate.action else {
            Issue.record("the first step asks nobody")
            return
        }
        #expect(ask.message.text.hasPrefix("Not serving: ") && ask.message.text.hasSuffix("Start 'heal'?"))
        #expect(watching.decision()?.reason.contains("approval is needed first") == true)
    }

    @Test func `if approval is needed and no approver exists, nothing starts and that is reported`() throws {
        let settings = MonitorFixture.settings { $0.entryApprovers = [] }
        var watching = MonitorFixture([try MonitorFixture.plan(autonomy: "approve")], settings: settings)
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(2))
        #expect(watching.launches.isEmpty)
        #expect(watching.decision()?.kind == .refused)
        #expect(watching.notified.first?.contains("ask: { from:") == true)
    }

    @Test func `a failed start is reported, and not retried for the same failure`() throws {
        let plan = try MonitorFixture.plan()
        let settings = MonitorFixture.settings()
        let inventory = MonitorFixture.inventory(nodes: 1)
        let runbook = WatchedRunbook(plan: plan, parameters: [:], inventory: inventory, settings: settings)
        var machine = MonitorMachine(settings: settings, inventory: inventory, runbooks: [runbook])
        let report = ProbeReport(target: "n1", facts: Self.down)
        _ = machine.handle(.healthChecked([report], at: Instant(milliseconds: 0)))
        let effects = machine.handle(.clockReached(at: Instant(milliseconds: 20_000)))
        #expect(effects.contains { if case .start = $0 { true } else { false } })
        #expect(
            machine.handle(.healthChecked([report], at: Instant(milliseconds: 21_000))).allSatisfy { effect in
                if case .start = effect { false } else { true }
            }
        )
        let after = machine.handle(
            .startFailed(runbook: "heal", subject: nil, reason: "the disk is full", at: Instant(milliseconds: 22_000))
        )
        #expect(
            after.contains {
                if case .record(let update) = $0 {
                    update.notices.contains { $0.message.contains("the disk is full") }
                } else {
                    false
                }
            }
        )
        #expect(machine.decision(on: "heal")?.kind == .refused)
    }

    // MARK: Guard rails

    @Test func `nothing starts while frozen, and conditions that still hold start afterwards`() throws {
        let freeze = Freeze(by: "ada", because: "change window", since: Instant(milliseconds: 0))
        var watching = MonitorFixture([try MonitorFixture.plan()], freeze: freeze)
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(3))
        #expect(watching.launches.isEmpty)
        #expect(watching.decision()?.reason.contains("frozen by ada: change window") == true)
        #expect(watching.notified.count == 1)
        watching.send(.thawed(by: "ada", at: watching.now))
        #expect(watching.launches.count == 1)
    }

    @Test func `a condition that resolved during a hold starts nothing`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan()])
        watching.send(.froze(Freeze(by: "ada", because: "x", since: watching.now), at: watching.now))
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(3))
        #expect(watching.decision()?.kind == .held)
        watching.answer(Self.up, from: "n1")
        watching.wait(.minutes(1))
        watching.send(.thawed(by: "ada", at: watching.now))
        watching.wait(.minutes(1))
        #expect(watching.launches.isEmpty)
        #expect(watching.decision()?.kind == .quiet)
    }

    @Test func `a daemon that reaches under half of the nodes suspects its network, and says so once`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan(trigger: "for: 5m")], nodes: 4)
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(2))
        watching.answer(MonitorFixture.silence, from: "n2", "n3", "n4")
        watching.wait(.minutes(10))
        #expect(watching.launches.isEmpty)
        #expect(watching.notified.filter { $0.contains("own network connection") }.count >= 1)
        #expect(watching.notes.contains(.blind(unseen: 3, of: 4)))
        let blind = watching.notified.count
        watching.wait(.minutes(30))
        #expect(watching.notified.count == blind)
        watching.answer(Self.up, from: "n2", "n3", "n4")
        watching.wait(.minutes(1))
        #expect(watching.notes.contains(.sighted))
        #expect(watching.launches.count == 1)
    }

    @Test func `above the panic threshold a runbook starts only with approval`() throws {
        var calm = MonitorFixture([try MonitorFixture.plan(head: "")], nodes: 5)
        calm.answer(Self.down, from: "n1", "n2")
        calm.wait(.minutes(2))
        #expect(calm.launches.first?.plan[Plan.main].states.first?.step == "done")

        var panic = MonitorFixture([try MonitorFixture.plan(head: "")], nodes: 5)
        panic.answer(Self.down, from: "n1", "n2", "n3")
        panic.wait(.minutes(2))
        #expect(panic.launches.map(\.plan.hasEntryGate) == [true])
        #expect(panic.decision()?.reason.contains("3 of its 5 nodes are down") == true)

        var written = MonitorFixture([try MonitorFixture.plan()], nodes: 5)
        written.answer(Self.down, from: "n1", "n2", "n3")
        written.wait(.minutes(2))
        #expect(written.launches.first?.plan[Plan.main].states.first?.step == "may_it_start")
    }

    @Test func `a second run within the hour needs approval, and a third is refused`() throws {
        let settings = MonitorFixture.settings { $0.cooldown = .minutes(1) }
        var watching = MonitorFixture([try MonitorFixture.plan()], settings: settings)
        for round in 1...3 {
            watching.answer(Self.down, from: "n1")
            watching.wait(.minutes(3))
            if round < 3 {
                #expect(watching.launches.count == round)
                watching.answer(Self.up, from: "n1")
                watching.wait(.minutes(1))
                watching.end(round)
                watching.wait(.minutes(2))
            }
        }
        #expect(watching.launches.count == 2)
        #expect(watching.launches[0].plan[Plan.main].states.first?.step == "done")
        #expect(watching.launches[1].plan[Plan.main].states.first?.step == "may_it_start")
        #expect(watching.decision()?.kind == .refused)
        #expect(watching.decision()?.reason.contains("started 2 times within 1h (run-1, run-2)") == true)
    }

    @Test func `runs from before a restart count`() throws {
        let before = (1...2).map { number in
            KnownRun(
                run: RunID("old-\(number)"),
                runbook: "heal",
                began: Instant(milliseconds: Int64(number) * 60_000),
                ended: Instant(milliseconds: Int64(number) * 60_000 + 1_000),
                outcome: .succeeded
            )
        }
        var watching = MonitorFixture([try MonitorFixture.plan()], runs: before, at: Instant(milliseconds: 1_800_000))
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(3))
        #expect(watching.launches.isEmpty)
        #expect(watching.decision()?.reason.contains("old-1, old-2") == true)
    }

    @Test func `the cooldown separates two runs, and the trigger is then reevaluated`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan(trigger: "for: 20s\n    cooldown: 15m")])
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(1))
        watching.answer(Self.up, from: "n1")
        watching.wait(.minutes(1))
        watching.end(1)
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(5))
        #expect(watching.launches.count == 1)
        #expect(watching.decision()?.reason.contains("its cooldown of 15m") == true)
        watching.wait(.minutes(11))
        #expect(watching.launches.count == 2)
    }

    @Test func `a rate limit applies for its window`() throws {
        let trigger = "for: 20s\n    cooldown: 1s\n    limit: 1 per 2h"
        var watching = MonitorFixture([try MonitorFixture.plan(trigger: trigger)])
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(1))
        watching.answer(Self.up, from: "n1")
        watching.wait(.minutes(1))
        watching.end(1)
        watching.wait(.minutes(70))
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(5))
        #expect(watching.decision()?.reason.contains("its rate limit is 1") == true)
        watching.wait(.minutes(60))
        #expect(watching.launches.count == 2)
    }

    @Test func `two runs may be active at once, not counting one that awaits approval`() throws {
        let plans = try ["a", "b", "c"].map { try MonitorFixture.plan($0) }
        let settings = MonitorFixture.settings { $0.concurrentRuns = 2 }
        var watching = MonitorFixture(plans, settings: settings)
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(1))
        #expect(watching.launches.map(\.plan.runbook) == ["a", "b"])
        #expect(
            watching.decision(on: "c")?.reason.contains(
                "triggered runs is 2; in progress: 2 (run-1, run-2)"
            ) == true
        )
        watching.send(.runWaits(watching.run(1), true, at: watching.now))
        #expect(watching.launches.map(\.plan.runbook) == ["a", "b", "c"])
    }

    @Test func `a critical runbook goes first`() throws {
        let plans = [
            try MonitorFixture.plan("small", head: "severity: info\nmass_failure: true"),
            try MonitorFixture.plan("grave", head: "severity: critical\nmass_failure: true"),
        ]
        let settings = MonitorFixture.settings { $0.concurrentRuns = 1 }
        var watching = MonitorFixture(plans, settings: settings)
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(1))
        #expect(watching.launches.map(\.plan.runbook) == ["grave"])
    }

    @Test func `an ineffective run is reported, and not repeated for the same failure`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan()])
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(1))
        watching.end(1, .succeeded)
        watching.wait(.minutes(30))
        #expect(watching.launches.count == 1)
        #expect(watching.notified.filter { $0.contains("until the trigger has cleared") }.count == 1)
        #expect(
            watching.decision()?.reason.hasSuffix("the runbook will not start again until the trigger has cleared")
                == true
        )
    }

    @Test func `past decisions and unfinished runs can be queried later`() throws {
        var watching = MonitorFixture(
            [try MonitorFixture.plan()],
            settings: MonitorFixture.settings { $0.startsBeforeRefusing = 1 }
        )
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(1))
        #expect(watching.machine.unended(of: "heal").map(\.run) == ["run-1"])
        watching.answer(Self.up, from: "n1")
        watching.wait(.minutes(1))
        watching.end(1)
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(1))
        #expect(watching.decision()?.kind == .refused)
        watching.answer(MonitorFixture.silence, from: "n1")
        watching.wait(.minutes(1))
        watching.answer(Self.up, from: "n1")
        watching.wait(.minutes(300))
        #expect(watching.decision()?.kind == .quiet)
        #expect(watching.machine.history.decisions["heal"]?.map(\.kind) == [.started, .refused])
        #expect(watching.machine.unended(of: "heal").isEmpty)
    }

    @Test func `a failure after a run does not count against that run`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan(trigger: "for: 1s")])
        watching.wait(.seconds(20))
        watching.send(.asked("by-hand", runbook: "heal", by: "ada", isAnyway: false, at: watching.now))
        watching.send(.runEnded("by-hand", .succeeded, at: watching.now))
        watching.answer(Self.down, from: "n1")
        watching.wait(.seconds(25))
        #expect(watching.decision()?.kind == .held)
        watching.wait(.minutes(1))
        #expect(!watching.notified.contains { $0.contains("until the trigger has cleared") })
    }

    // A condition over many nodes is not evaluated after every probe, and the last node may be the one that matters.
    @Test func `a failure is detected as quickly in a large fleet as in a small one`() throws {
        for count in [3, 1_000] {
            var watching = MonitorFixture([try MonitorFixture.plan()], nodes: count)
            watching.wait(.minutes(1))
            watching.answer(Self.down, from: "n\(count)")
            watching.wait(.seconds(40) + .seconds(1))
            #expect(watching.launches.count == 1)
            let moment = try #require(watching.decided.last { $0.kind == .started }?.at)
            let holding = try #require(watching.decided.last { $0.kind == .holding }?.at)
            #expect(moment.elapsed(since: holding) < .seconds(21))
        }
    }

    @Test func `a notification storm is rate limited, and the suppressed count is reported`() throws {
        var watching = MonitorFixture(
            [try MonitorFixture.plan(autonomy: "observe", trigger: "for: 1s")],
            settings: MonitorFixture.settings {
                $0.downAfter = 1
                $0.upAfter = 1
                // The node flaps, but this test is about notifications, so disable flap detection.
                $0.flapChanges = 1_000
            }
        )
        for _ in 0..<40 {
            watching.answer(Self.down, from: "n1")
            watching.wait(.seconds(12))
            watching.answer(Self.up, from: "n1")
            watching.wait(.seconds(12))
        }
        #expect(watching.notified.count < 40)
        #expect(watching.notified.contains { $0.contains("Earlier notifications suppressed by the rate limit") })
    }
}
