// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunExecutor
import RunPlan
import RunStorage
import RunTestSupport
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import Testing

@Suite struct ResolvedTriggerTests {
    @Test func `a run that has not been resumed yet learns that its trigger has resolved`() async throws {
        let fixture = Fixture()
        let binding = RunBinding(
            run: "run-1",
            plan: try PlanFixture.plan(Fixture.here),
            parameters: [:],
            inventory: fixture.configuration.inventory,
            requestedBy: Engine.daemonName
        )
        let engine = try Engine.open(fixture.configuration)
        try await engine.create(binding, source: "")
        var machine = RunMachine(binding: binding)
        let start = RunEvent.started(at: Instant(milliseconds: 1))
        try await StoreLog(store: engine.store).append(
            [try machine.entry(for: start)],
            to: "run-1",
            from: 1,
            update: RunStatus(of: machine, at: start.moment)
        )

        try await engine.notifyTriggerCleared("run-1", what: "web1 has recovered")
        let last = try #require(try await engine.store.events(of: "run-1").last)
        #expect(last == .triggerCleared(what: "web1 has recovered", at: last.moment))
        await engine.close()
    }

    @Test(arguments: [true, false])
    func `a run that starts late acts only if its trigger is confirmed`(hasResolved: Bool) async throws {
        let fixture = Fixture()
        var binding = RunBinding(
            run: "run-1",
            plan: try PlanFixture.plan(Fixture.here),
            parameters: [:],
            inventory: fixture.configuration.inventory,
            requestedBy: Engine.daemonName
        )
        binding.triggerFacts = [:]
        let earlier = try Engine.open(fixture.configuration)
        try await earlier.create(binding, source: "")
        await earlier.close()

        let engine = try Engine.open(fixture.configuration)
        if hasResolved {
            try await engine.notifyTriggerCleared("run-1", what: "web1 has recovered")
        }
        let outcome = try await engine.drive("run-1", observer: RecordingObserver())
        #expect(outcome == (hasResolved ? .cancelled : .succeeded))
        #expect(try await engine.reach("run-1").machine().outcome == outcome)
        let events = try await engine.store.events(of: "run-1")
        #expect(events.contains { if case .continued = $0 { true } else { false } } != hasResolved)
        await engine.close()
    }
}
