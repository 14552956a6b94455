// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

@testable import SelfhealEngine

@Suite(.timeLimit(.minutes(3))) struct DeliveryObserverTests {
    // Each run starts the delivery again. If that nested the observer, calling it would overflow the stack.
    @Test func `the observer of deliveries still works after many runs`() async throws {
        let fixture = Fixture()
        let engine = try Engine.open(fixture.configuration)
        engine.outbox.channels = OutboxDispatcher.Channels(policies: ["hook": ChannelPolicy()]) { _, _ in
            DeliveryAttempt(.accepted)
        }
        let (events, continuation) = AsyncStream.makeStream(of: Bool.self)
        engine.startDelivery { if case .delivery = $0 { continuation.yield(true) } }
        for _ in 0..<200_000 {
            engine.outbox.start()
        }
        let binding = try PlanFixture.binding(
            "runbook: a\nsteps: [{ id: a, notify: { channels: [hook], message: b } }]"
        )
        try await engine.create(binding, source: "")
        #expect(try await engine.drive(binding.run, observer: RecordingObserver()) == .succeeded)
        #expect(await events.contains(true))
        await engine.close()
    }
}
