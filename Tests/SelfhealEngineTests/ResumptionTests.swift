// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import SelfhealConfiguration
import Testing

@testable import SelfhealEngine

@Suite struct ResumptionTests {
    @Test func `a request that began before its run was driven reaches the driver`() async throws {
        let fixture = Fixture()
        let engine = try Engine.open(fixture.configuration)
        let plan = try PlanFixture.plan(
            """
            runbook: waits
            steps:
              - id: ask
                approve: { message: Go on?, from: ["role:sre"], timeout: 1h, on_timeout: refused }
            """
        )
        let inventory = fixture.configuration.inventory
        let binding = RunBinding(run: "run-1", plan: plan, parameters: [:], inventory: inventory, requestedBy: "ada")
        try await engine.create(binding, source: "")
        let observer = RecordingObserver()
        var driving: Task<RunOutcome, any Error>?
        let isAccepted = try await engine.reaching("run-1") { run in
            if driving == nil {
                driving = Task { try await engine.drive("run-1", observer: observer) }
                await observer.wait { _ in true }
            }
            return try await run.submit { .cancelRequested(by: "ada", because: "wrong", at: $0) }
        }
        #expect(isAccepted)
        #expect(try await driving?.value == .cancelled)
        await engine.close()
    }
}
