// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

/// Tests alerts that stop repeating or resolve before their run starts.
@Suite struct StaleAlertTests {
    private static let freeze = Freeze(by: "ada", because: "change", since: Instant(milliseconds: 0))

    private static func plan(_ autonomy: String = "automatic") throws -> Plan {
        try PlanFixture.plan(
            """
            runbook: heal
            parameters: { what: { type: string } }
            triggers:
              - { alert: Down, parameters: { what: what } }
              - { webhook: Down, parameters: { what: what } }
            autonomy: \(autonomy)
            steps: [{ id: done, finish: { outcome: succeeded } }]
            """
        )
    }

    private static func accepted(
        _ number: Int64,
        _ what: String,
        job: String = "a",
        kind: PlanAlert.Kind = .alert
    ) -> AcceptedAlert {
        let alert = Alert(kind: kind, name: "Down", labels: ["what": what, "job": job], isFiring: true, began: "t")
        return AcceptedAlert(number: number, runbook: "heal", alert: alert, at: Instant(milliseconds: 0))
    }

    private static func withdrawn(_ watching: MonitorFixture) -> [RunID] {
        watching.notes.compactMap { if case .withdrawn(let run, _) = $0 { run } else { nil } }
    }

    @Test func `only the alert that is not repeated expires`() throws {
        let alerts = [
            Self.accepted(1, "silenced"), Self.accepted(2, "firing"), Self.accepted(3, "hook", kind: .webhook),
        ]
        var watching = MonitorFixture([try Self.plan()], alerts: alerts, freeze: Self.freeze)
        watching.wait(.minutes(29))
        #expect(watching.machine.waitingAlerts == 3)
        watching.send(.repeated([alerts[1].alert], at: watching.now))
        watching.wait(.minutes(2))
        #expect(watching.notes.contains { if case .expired([1], "heal", _) = $0 { true } else { false } })
        #expect(watching.notified.contains { $0.contains("what=silenced) expired while waiting") })
        watching.send(.thawed(by: "ada", at: watching.now))
        #expect(watching.launches.map(\.alert?.number) == [2, 3])
    }

    @Test func `an alert expires at its endsAt`() throws {
        var alert = Self.accepted(1, "a")
        alert.alert.validFor = .minutes(4)
        var watching = MonitorFixture([try Self.plan()], alerts: [alert], freeze: Self.freeze)
        watching.wait(.minutes(4))
        #expect(watching.machine.waitingAlerts == 0)
    }

    @Test func `an alert from long before a restart does not start a run`() throws {
        var repeated = Self.accepted(2, "b")
        repeated.lastSeen = Instant(milliseconds: 3_500_000)
        let alerts = [Self.accepted(1, "a"), repeated]
        let watching = MonitorFixture([try Self.plan()], alerts: alerts, at: Instant(milliseconds: 3_600_000))
        #expect(watching.launches.map(\.alert?.number) == [2])
    }

    @Test(arguments: [true, false])
    func `a run that awaits approval is withdrawn when its alert resolves`(isGateOpen: Bool) throws {
        let alert = Self.accepted(1, "a")
        var watching = MonitorFixture([try Self.plan("approve")], alerts: [alert])
        let events: [MonitorEvent] = [
            .runWaits("run-1", true, at: watching.now), .resolved([alert.alert], at: watching.now),
        ]
        watching.send(events[isGateOpen ? 0 : 1])
        #expect(Self.withdrawn(watching) == [])
        watching.send(events[isGateOpen ? 1 : 0])
        #expect(Self.withdrawn(watching) == ["run-1"])
        var machine = watching.machine
        #expect(machine.admit("run-1")?.hasSuffix("has resolved") == true)
    }

    @Test func `a run for two alerts is withdrawn only when both have resolved`() throws {
        let alerts = [Self.accepted(1, "a"), Self.accepted(2, "a", job: "b")]
        var watching = MonitorFixture([try Self.plan("approve")], alerts: alerts)
        watching.send(.runWaits("run-1", true, at: watching.now))
        watching.send(.resolved([alerts[0].alert], at: watching.now))
        #expect(Self.withdrawn(watching) == [])
        watching.send(.resolved([alerts[1].alert], at: watching.now))
        #expect(Self.withdrawn(watching) == ["run-1"])
    }

    @Test func `an approved run continues when its alert resolves, which is logged once`() throws {
        let alert = Self.accepted(1, "a")
        var watching = MonitorFixture([try Self.plan("approve")], alerts: [alert])
        watching.send(.runWaits("run-1", true, at: watching.now))
        watching.send(.runWaits("run-1", false, at: watching.now))
        watching.send(.runWaits("run-1", true, at: watching.now))
        watching.send(.resolved([alert.alert], at: watching.now))
        watching.send(.resolved([alert.alert], at: watching.now))
        #expect(watching.notes == [.cleared("run-1", "\(alert.alert.text) has resolved")])
    }
}
