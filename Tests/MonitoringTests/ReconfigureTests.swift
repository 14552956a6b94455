// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunActions
import RunPlan
import RunVocabulary
import Testing
import WatchSettings

/// Tests configuration changes while the monitor is running.
@Suite struct ReconfigureTests {
    private static let down: [String: Fact] = ["serving": .bool(false), "problem": .string("connection refused")]

    @Test func `a pending condition survives a reload if its runbook is unchanged`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan(trigger: "for: 2m")])
        watching.wait(.seconds(60))
        watching.answer(Self.down, from: "n2")
        watching.wait(.seconds(60))
        #expect(watching.decision()?.kind == .holding)
        watching.reconfigure(
            [try MonitorFixture.plan(trigger: "for: 2m")],
            settings: MonitorFixture.settings { $0.cooldown = .zero }
        )
        watching.wait(.seconds(100))
        #expect(watching.launches.count == 1, "it began to hold before the change")
    }

    @Test func `a changed runbook restarts its pending time`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan(trigger: "for: 2m")])
        watching.wait(.seconds(60))
        watching.answer(Self.down, from: "n2")
        watching.wait(.seconds(60))
        watching.reconfigure([try MonitorFixture.plan(trigger: "for: 90s")])
        watching.wait(.seconds(80))
        #expect(watching.launches.isEmpty)
        watching.wait(.seconds(40))
        #expect(watching.launches.count == 1)
    }

    @Test func `adding and removing nodes keeps the health of the others`() {
        var watching = MonitorFixture([], nodes: 3)
        watching.wait(.seconds(30))
        watching.answer(["serving": .bool(true)], from: "n4")
        watching.reconfigure([], nodes: 4)
        #expect(watching.machine.health(of: "n3") == .up)
        #expect(watching.machine.health(of: "n4") == nil || watching.machine.health(of: "n4") == .up)
        watching.wait(.seconds(10))
        #expect(watching.machine.health(of: "n4") == .up)
        #expect(watching.machine.hasProbedAllNodes)
        watching.reconfigure([], nodes: 2)
        #expect(watching.machine.health(of: "n3") == nil)
        #expect(watching.machine.hasProbedAllNodes)
        // A result that was in flight for a removed node is ignored.
        watching.send(.healthChecked([ProbeReport(target: "n3", facts: Self.down)], at: watching.now))
        #expect(watching.machine.health(of: "n3") == nil)
    }

    @Test func `a run in progress still blocks the next one`() throws {
        let plan = try MonitorFixture.plan(trigger: "cooldown: 1h")
        var watching = MonitorFixture([plan])
        watching.wait(.seconds(30))
        watching.answer(Self.down, from: "n2")
        watching.wait(.seconds(30))
        #expect(watching.launches.count == 1)
        watching.reconfigure([try MonitorFixture.plan(trigger: "for: 1s")])
        watching.wait(.seconds(60))
        #expect(watching.launches.count == 1)
        #expect(watching.decision()?.reason.contains("run-1 is still in progress") == true)
    }
}
