// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunVocabulary
import Testing
import WatchSettings

/// Tests the start order when not all runs may start at once.
@Suite struct StartOrderTests {
    private static let down: [String: Fact] = ["serving": .bool(false)]

    /// Returns a runbook that triggers for only one node.
    private static func plan(_ name: String, _ severity: String, for node: String) throws -> Plan {
        var plan = try MonitorFixture.plan(name, head: "severity: \(severity)\nmass_failure: true")
        plan.selections = [Selection(name: "nodes", nodes: [NodeName(node)])]
        return plan
    }

    private static func one(_ plans: [Plan]) -> MonitorFixture {
        MonitorFixture(
            plans,
            settings: MonitorFixture.settings {
                $0.concurrentRuns = 1
                $0.panicThreshold = 100
            }
        )
    }

    @Test func `at equal severity the longest waiting runbook goes first`() throws {
        var watching = Self.one([
            try Self.plan("busy", "critical", for: "n1"), try Self.plan("late", "warning", for: "n2"),
            try Self.plan("early", "warning", for: "n3"),
        ])
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(1))
        watching.answer(Self.down, from: "n3")
        watching.wait(.minutes(2))
        watching.answer(Self.down, from: "n2")
        watching.wait(.minutes(2))
        #expect(watching.launches.map(\.plan.runbook) == ["busy"])
        #expect(watching.queue == ["early", "late"])
        watching.end(1)
        #expect(watching.launches.map(\.plan.runbook) == ["busy", "early"])
    }

    @Test func `a critical runbook overtakes a recent one, but not one that has waited long`() throws {
        for (head, order) in [(Milliseconds.minutes(3), ["grave", "small"]), (.minutes(25), ["small", "grave"])] {
            var watching = Self.one([
                try Self.plan("busy", "critical", for: "n1"), try Self.plan("grave", "critical", for: "n2"),
                try Self.plan("small", "info", for: "n3"),
            ])
            watching.answer(Self.down, from: "n1")
            watching.wait(.minutes(1))
            watching.answer(Self.down, from: "n3")
            watching.wait(head)
            watching.answer(Self.down, from: "n2")
            watching.wait(.minutes(1))
            #expect(watching.queue == order)
        }
    }
}

/// Tests manually started runs and runs from before a restart.
@Suite struct OtherRunsTests {
    private static let down: [String: Fact] = ["serving": .bool(false)]

    private func ask(_ watching: inout MonitorFixture, _ run: RunID, isAnyway: Bool = false) {
        watching.send(.asked(run, runbook: "heal", by: "ada", isAnyway: isAnyway, at: watching.now))
    }

    @Test func `a manual run starts at once, and no trigger starts the same runbook meanwhile`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan()])
        watching.wait(.seconds(30))
        self.ask(&watching, "hers")
        #expect(watching.carriedOut == ["hers"])
        #expect(watching.decision()?.reason == "ada requested run hers")
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(2))
        #expect(watching.launches.isEmpty)
        #expect(watching.decision()?.reason.contains("its run hers is still in progress") == true)
        watching.send(.runEnded("hers", .succeeded, at: watching.now))
        watching.wait(.minutes(5))
        #expect(watching.decision()?.reason.contains("its cooldown of 10m") == true)
    }

    @Test func `a second run is refused while one is unfinished, unless it is forced`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan()])
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(1))
        self.ask(&watching, "hers")
        #expect(watching.declined.map(\.because) == ["'heal' is still running: run-1"])
        self.ask(&watching, "anyway", isAnyway: true)
        #expect(watching.carriedOut == ["anyway"])
    }

    @Test func `manual runs count for neither the concurrency limit nor the circuit breaker`() throws {
        var watching = MonitorFixture(
            [try MonitorFixture.plan()],
            settings: MonitorFixture.settings {
                $0.concurrentRuns = 1
                $0.cooldown = .zero
            }
        )
        for number in 1...3 {
            self.ask(&watching, RunID("hers-\(number)"))
            watching.send(.runEnded(RunID("hers-\(number)"), .succeeded, at: watching.now))
        }
        watching.send(.asked("other", runbook: "other", by: "ada", isAnyway: false, at: watching.now))
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(1))
        #expect(watching.launches.count == 1)
        #expect(watching.launches.first?.plan[Plan.main].states.first?.step == "done")
    }

    /// A run that a condition started before the daemon stopped.
    private static let taken: KnownRun = {
        var run = KnownRun(run: "old", runbook: "heal", began: Instant(milliseconds: 0))
        run.isForCondition = true
        run.isResumed = true
        return run
    }()

    @Test func `a condition with a run from before a restart starts no second run`() throws {
        let moment = Instant(milliseconds: 60_000)
        var watching = MonitorFixture([try MonitorFixture.plan()], runs: [Self.taken], down: ["n1"], at: moment)
        watching.wait(.minutes(1))
        #expect(watching.decision()?.reason.hasSuffix("run old was already started for it") == true)
        watching.send(.runEnded("old", .succeeded, at: watching.now))
        watching.wait(.minutes(30))
        #expect(watching.launches.isEmpty)
        #expect(watching.notified.contains { $0.contains("until the trigger has cleared") })
    }

    @Test func `a condition that resolved in between is a new episode`() throws {
        var watching = MonitorFixture(
            [try MonitorFixture.plan()],
            runs: [Self.taken],
            at: Instant(milliseconds: 60_000)
        )
        watching.wait(.minutes(1))
        #expect(watching.notes.contains { if case .cleared("old", _) = $0 { true } else { false } })
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(1))
        #expect(watching.decision()?.reason.contains("its run old is still in progress") == true)
        watching.send(.runEnded("old", .succeeded, at: watching.now))
        watching.wait(.minutes(11))
        #expect(watching.launches.count == 1)
    }
}
