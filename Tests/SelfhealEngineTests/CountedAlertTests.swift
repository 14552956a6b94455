// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunStorage
import RunTestSupport
import RunVocabulary
import SelfhealConfiguration
import SystemIO
import Testing

@testable import SelfhealEngine

@Suite struct CountedAlertTests {
    // A counter that reached its threshold has restarted, which the next daemon can determine only from the alerts
    // before its window.
    @Test(arguments: [(", times: 3 per 1m", 1), (", unless: { alert: Up, within: 1m }", 0)])
    func `old alerts are reloaded for triggers that count them`(trigger: String, count: Int) async throws {
        let plan = try PlanFixture.plan(
            "runbook: heal\ntriggers: [{ alert: Down\(trigger) }]\nsteps: [{ id: rest, pause: 1s }]"
        )
        let fixture = Fixture()
        let engine = try Engine.open(fixture.configuration)
        let body = #"{"kind":"alert","name":"Down","labels":{}}"#
        let hourAgo = engine.clock.now.milliseconds - 3_600_000
        let row = AlertRow(runbook: "heal", subject: "a", began: "", at: hourAgo, body: body)
        try await engine.answer(
            try await engine.store.acceptAlerts([row], beforeFlush: nil).compactMap { $0 },
            "counted"
        )
        #expect(try await engine.countedAlerts(for: [plan], beside: []).count == count)
        await engine.close()
    }
}
