// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

/// Tests `unless:`, which inhibits a trigger if another alert arrives within a period.
@Suite struct InhibitTests {
    private static let down: [String: Fact] = ["serving": .bool(false)]
    private static let up: [String: Fact] = ["serving": .bool(true)]

    private static func plan(_ trigger: String) throws -> Plan {
        try PlanFixture.plan(
            """
            runbook: heal
            targets: { nodes: { role: node } }
            triggers:
              - \(trigger)
            autonomy: automatic
            mass_failure: true
            steps: [{ id: done, finish: { outcome: succeeded } }]
            """
        )
    }

    private static func accepted(_ number: Int64, _ name: String, _ instance: String, at now: Instant) -> AcceptedAlert
    {
        let alert = Alert(
            kind: .alert,
            name: name,
            labels: ["instance": instance],
            isFiring: true,
            began: "\(number)"
        )
        return AcceptedAlert(number: number, runbook: "heal", alert: alert, at: now)
    }

    @Test func `an alert waits for its inhibitor, and starts its runbook if none arrives`() throws {
        let plan = try Self.plan("{ alert: Restarts, unless: { alert: Up, same: [instance], within: 5m } }")
        var watching = MonitorFixture([plan])
        watching.wait(.minutes(1))
        let began = watching.now
        watching.send(.alerted([Self.accepted(1, "Restarts", "a", at: began)], at: began))
        watching.send(.alerted([Self.accepted(2, "Restarts", "b", at: began)], at: began))
        #expect(watching.decision()?.kind == .holding)
        #expect(watching.decision()?.reason.contains("it starts in 5m unless 'alert: Up' comes") == true)
        watching.wait(.minutes(4))
        // This alert is for another broker, so it does not inhibit the second one.
        watching.send(.alerted([Self.accepted(3, "Up", "a", at: watching.now)], at: watching.now))
        #expect(watching.answered.map(\.number) == [1, 3])
        #expect(watching.answered.first?.text == "inhibited by 'alert: Up' within 5m")
        #expect(watching.launches.isEmpty)
        watching.wait(.minutes(1))
        #expect(watching.launches.compactMap { $0.alert?.number } == [2])
    }

    @Test func `a late inhibitor has no effect`() throws {
        let plan = try Self.plan("{ alert: Restarts, unless: { alert: Up, within: 5m } }")
        var watching = MonitorFixture([plan])
        watching.wait(.minutes(1))
        watching.send(.froze(Freeze(by: "ada", because: "change", since: watching.now), at: watching.now))
        watching.send(.alerted([Self.accepted(1, "Restarts", "a", at: watching.now)], at: watching.now))
        watching.wait(.minutes(6))
        watching.send(.alerted([Self.accepted(2, "Up", "a", at: watching.now)], at: watching.now))
        #expect(watching.answered.map(\.number) == [2])
        watching.send(.thawed(by: "ada", at: watching.now))
        #expect(watching.launches.count == 1)
    }

    @Test(arguments: [false, true])
    func `a condition inhibits a cron trigger`(isBack: Bool) throws {
        let trigger = """
            cron: "10 0 * * *"
                unless: { condition: "nodes.all(n, n.health == 'up')", within: 5m }
            """
        var watching = MonitorFixture([try Self.plan(trigger)], down: ["n1"])
        watching.wait(.minutes(12))
        #expect(watching.machine.waitingAlerts == 1)
        if isBack {
            watching.answer(Self.up, from: "n1")
        }
        watching.wait(.minutes(5))
        #expect(watching.launches.count == (isBack ? 0 : 1))
        #expect(watching.machine.waitingAlerts == 0)
    }

    @Test(arguments: [false, true])
    func `an alert inhibits a condition, even if it arrived before a restart`(isRestarted: Bool) throws {
        let trigger = """
            condition: nodes.exists(n, n.health == 'down')
                for: 30s
                unless: { alert: Planned, within: 5m }
            """
        let plan = try Self.plan(trigger)
        var watching = MonitorFixture([plan], down: ["n1"])
        watching.wait(.minutes(2))
        #expect(watching.decision()?.reason.contains("unless 'alert: Planned' comes") == true)
        let planned = Self.accepted(1, "Planned", "n1", at: watching.now)
        watching.send(.alerted([planned], at: watching.now))
        if isRestarted {
            // Keep only what the store persists: for a condition, that is the time since which it has held.
            let memory = watching.machine.memory.mapValues { known in
                var known = known
                known.inhibitedAt = nil
                return known
            }
            watching = MonitorFixture(
                [plan],
                answered: [planned],
                watchedUntil: watching.now,
                down: ["n1"],
                memory: memory,
                at: watching.now + .seconds(5)
            )
        }
        watching.wait(.minutes(10))
        #expect(watching.launches.isEmpty)
        #expect(watching.decision()?.reason.contains("inhibited by 'alert: Planned'") == true)
        // A condition that resolves and returns is a new occurrence.
        watching.answer(Self.up, from: "n1")
        watching.wait(.minutes(1))
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(5))
        #expect(watching.launches.isEmpty)
        watching.wait(.minutes(1))
        #expect(watching.launches.count == 1)
    }

    @Test func `alert counts survive a restart`() throws {
        let plan = try Self.plan("{ alert: Down, times: 3 per 10m }")
        let start = Instant(milliseconds: 0)
        let alerts = (1...4).map { Self.accepted(Int64($0), "Down", "n\($0)", at: start + .minutes($0)) }
        for (answered, launched) in [(1, 0), (2, 1)] {
            var watching = MonitorFixture(
                [plan],
                alerts: Array(alerts[answered..<(answered + 1)]),
                answered: Array(alerts[..<answered]),
                at: start + .minutes(5)
            )
            watching.wait(.seconds(30))
            #expect(watching.launches.count == launched)
        }
    }

    @Test func `condition counts survive a restart, and an occurrence counts once`() throws {
        let plan = try MonitorFixture.plan(trigger: "times: 2 per 1h")
        var watching = MonitorFixture([plan], down: ["n1"])
        for isLast in [false, false, true] {
            watching.wait(.minutes(1))
            #expect(watching.launches.isEmpty)
            watching = MonitorFixture(
                [plan],
                watchedUntil: watching.now,
                memory: watching.machine.memory,
                answers: ["n1": isLast ? Self.up : Self.down],
                at: watching.now + .seconds(5)
            )
        }
        watching.wait(.minutes(1))
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(1))
        #expect(watching.launches.count == 1)
    }
}
