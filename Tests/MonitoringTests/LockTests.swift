// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// Tests that runbooks with the same lock wait for each other when waiting is harmless.
@Suite struct LockTests {
    private static let down: [String: Fact] = ["serving": .bool(false)]

    private static func locking(_ name: String, autonomy: String = "automatic") throws -> Plan {
        try MonitorFixture.plan(name, autonomy: autonomy, head: "mass_failure: true\nlocks: [cluster]")
    }

    private static func answering(_ name: String) throws -> Plan {
        try PlanFixture.plan(
            """
            runbook: \(name)
            triggers:
              - alert: Down
            autonomy: automatic
            locks: [cluster]
            steps:
              - id: done
                finish: { outcome: succeeded }
            """
        )
    }

    private static func alert(_ number: Int64, for runbook: String) -> AcceptedAlert {
        let alert = Alert(kind: .alert, name: "Down", labels: ["alertname": "Down"], isFiring: true, began: "t")
        return AcceptedAlert(number: number, runbook: runbook, alert: alert, at: Instant(milliseconds: 0))
    }

    @Test func `an alert stays queued while its lock is taken, and a notification is sent`()
        throws
    {
        var watching = MonitorFixture(
            [try Self.answering("first"), try Self.answering("second")],
            settings: MonitorFixture.settings { $0.alertExpiry = .minutes(120) }
        )
        watching.send(.alerted([Self.alert(1, for: "first"), Self.alert(2, for: "second")], at: watching.now))
        #expect(watching.launches.map(\.plan.runbook) == ["first"])
        #expect(watching.machine.waitingAlerts == 1)
        let reason = watching.decision(on: "second")?.reason ?? ""
        #expect(reason.contains("run run-1 of 'first' holds the lock 'cluster'"), "\(reason)")
        #expect(watching.notified.isEmpty, "a short wait for a lock pages no one")
        watching.wait(.minutes(30))
        #expect(watching.notified.count == 1)
        watching.wait(.minutes(40))
        #expect(watching.notified.count == 2, "what takes long is told again")
        watching.end(1)
        #expect(watching.launches.map(\.plan.runbook) == ["first", "second"])
    }

    @Test func `a condition starts its run when the lock is released`() throws {
        var watching = MonitorFixture([try Self.locking("first"), try Self.locking("second")])
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(2))
        #expect(watching.launches.map(\.plan.runbook) == ["first"])
        #expect(watching.decision(on: "second")?.kind == .held)
        watching.end(1)
        #expect(watching.launches.map(\.plan.runbook) == ["first", "second"])
    }

    @Test(arguments: [true, false])
    func `after the lock, a condition starts only if the node that the holder changed is still down`(
        isRepaired: Bool
    ) throws {
        var watching = MonitorFixture([try Self.locking("first"), try Self.locking("second")])
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(2))
        watching.send(.runChanged(watching.run(1), "n1", at: watching.now))
        // The run ends before the next regular probe.
        watching.answer(["serving": .bool(isRepaired)], from: "n1")
        watching.end(1, hasActed: true)
        let expected = isRepaired ? ["first"] : ["first", "second"]
        #expect(watching.launches.map(\.plan.runbook) == expected)
        watching.wait(.minutes(2))
        #expect(watching.launches.map(\.plan.runbook) == expected)
    }

    @Test func `a run at its entry gate holds no locks`() throws {
        var watching = MonitorFixture([try Self.locking("slow", autonomy: "approve"), try Self.answering("quick")])
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(1))
        #expect(watching.launches.map(\.plan.runbook) == ["slow"])
        watching.send(.runWaits(watching.run(1), true, at: watching.now))
        watching.send(.alerted([Self.alert(1, for: "quick")], at: watching.now))
        #expect(watching.launches.map(\.plan.runbook) == ["slow", "quick"])
        // The run holds the lock from the moment it is approved.
        watching.end(2)
        watching.send(.runWaits(watching.run(1), false, at: watching.now))
        watching.wait(.minutes(11))
        watching.send(.alerted([Self.alert(2, for: "quick")], at: watching.now))
        #expect(watching.launches.count == 2)
        #expect(watching.decision(on: "quick")?.reason.contains("holds the lock 'cluster'") == true)
    }

    @Test func `a manual run takes its locks too`() throws {
        var watching = MonitorFixture([try Self.locking("heal")])
        watching.send(
            .asked("hers", runbook: "other", by: "ada", isAnyway: false, locks: ["cluster"], at: watching.now)
        )
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(1))
        #expect(watching.launches.isEmpty)
        watching.send(.runEnded("hers", .succeeded, at: watching.now))
        #expect(watching.launches.count == 1)
    }
}
