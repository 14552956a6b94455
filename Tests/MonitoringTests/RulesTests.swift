// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProblemTracking
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

/// Tests the waits that keep a trigger from being lost.
@Suite struct RulesTests {
    private static func plan(_ trigger: String) throws -> Plan {
        try PlanFixture.plan(
            """
            runbook: heal
            targets: { all: { role: node }, one: { nodes: [n1] } }
            triggers: [{ \(trigger) }]
            autonomy: automatic
            steps: [{ run: { targets: one, command: [boot], effect: starts } }]
            """
        )
    }

    private static let condition = #"condition: "all.exists(n, n.health == 'down')""#

    @Test(arguments: [Rules.Origin.manual, .job])
    func `a repair waits until the limit of all runs has passed, which jobs do not use up`(origin: Rules.Origin) throws
    {
        var watching = MonitorFixture([try Self.plan(Self.condition)], nodes: 21)
        for number in 2...21 {
            watching.machine.lastChanges[NodeName("n\(number)")] = LastChange(at: watching.now, by: origin)
        }
        watching.answer(["serving": .bool(false)], from: "n1")
        watching.wait(.minutes(9))
        #expect(watching.launches.isEmpty == (origin == .manual))
        #expect(
            watching.machine.explanation(of: "heal", at: watching.now)?.contains("(rule 'default blast radius')")
                == (origin == .manual)
        )
        watching.wait(.minutes(1))
        #expect(watching.launches.count == 1)
    }

    @Test(arguments: [condition, "alert: Down, limit: 1 per 24h"])
    func `a repair that the rules have blocked keeps its trigger, for three runs`(trigger: String) throws {
        let alert = Alert(kind: .alert, name: "Down", labels: [:], isFiring: true, began: "1")
        let alerts =
            trigger == Self.condition
            ? [] : [AcceptedAlert(number: 1, runbook: "heal", alert: alert, at: Instant(milliseconds: 0))]
        var watching = MonitorFixture([try Self.plan(trigger)], alerts: alerts, down: ["n1"])
        var remarks = RunRemarks()
        (remarks.hasActed, remarks.wasBlocked) = (true, true)
        for number in 1...3 {
            watching.wait(.minutes(1))
            #expect(watching.launches.count == number)
            watching.send(.runEnded(watching.run(number), .failed, remarks, at: watching.now))
        }
        watching.wait(.minutes(90))
        #expect(watching.launches.map(\.plan.hasEntryGate) == [false, false, false])
    }

    @Test(arguments: [condition, "alert: Down, limit: 1 per 24h"], [true, false])
    func `a repair whose approval is out of date starts again at once`(trigger: String, isOutdated: Bool) throws {
        let alert = Alert(kind: .alert, name: "Down", labels: [:], isFiring: true, began: "1")
        let accepted = AcceptedAlert(number: 1, runbook: "heal", alert: alert, at: Instant(milliseconds: 0))
        let alerts = trigger.hasPrefix("alert") ? [accepted] : []
        var watching = MonitorFixture([try Self.plan(trigger)], alerts: alerts, down: ["n1"])
        var remarks = RunRemarks()
        remarks.needsNewApproval = isOutdated
        watching.wait(.minutes(1))
        watching.send(.runEnded(watching.run(1), .cancelled, remarks, at: watching.now))
        watching.wait(.seconds(1))
        #expect(watching.launches.count == (isOutdated ? 2 : 1))
    }

    @Test(arguments: [condition, "alert: Down, limit: 1 per 24h"])
    func `a blocked repair keeps its trigger across restarts`(trigger: String) throws {
        let alert =
            trigger == Self.condition ? nil : Alert(kind: .alert, name: "Down", labels: [:], isFiring: true, began: "1")
        let alerts = alert.map { [AcceptedAlert(number: 1, runbook: "heal", alert: $0, at: Instant(milliseconds: 0))] }
        var watching = MonitorFixture([try Self.plan(trigger)], alerts: alerts ?? [], down: ["n1"])
        var runs: [KnownRun] = []
        for number in 1...3 {
            watching.wait(.seconds(90))
            #expect(watching.launches.count == 1, "run \(number)")
            let now = watching.now
            var run = KnownRun(run: watching.run(number), runbook: "heal", began: now, ended: now, outcome: .failed)
            (run.remarks.hasActed, run.remarks.wasBlocked) = (true, true)
            // The store links an alert only to its first run.
            run.alert = number == 1 ? alert : nil
            run.isForCondition = run.alert == nil
            runs.append(run)
            watching.send(.runEnded(run.run, .failed, run.remarks, at: now))
            watching.wait(.seconds(10))
            watching = MonitorFixture(
                [try Self.plan(trigger)],
                runs: runs,
                watchedUntil: watching.now,
                down: ["n1"],
                memory: watching.machine.memory,
                problems: watching.problems,
                earlierRuns: number,
                at: watching.now
            )
        }
        watching.wait(.minutes(90))
        #expect(watching.launches.isEmpty)
    }
}
