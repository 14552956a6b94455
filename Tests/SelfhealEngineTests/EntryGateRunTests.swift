// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import ControlService
import Monitoring
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SocketAPI
import Testing

/// Tests runs that start with an entry gate, and take no locks before it is approved.
@Suite struct EntryGateRunTests {
    private static let locking = Fixture.here.replacing("steps:", with: "locks: [cluster]\nsteps:")

    private static func binding(_ run: RunID, _ fixture: Fixture, isAsked: Bool) throws -> RunBinding {
        var plan = try PlanFixture.plan(self.locking)
        if isAsked {
            plan = plan.asking([.role("sre")], for: .minutes(30), notifying: [], because: "May it?")
        }
        return RunBinding(
            run: run,
            plan: plan,
            parameters: [:],
            inventory: fixture.configuration.inventory,
            requestedBy: Engine.daemonName
        )
    }

    private static func approve(_ run: RunID, _ fixture: Fixture) async throws -> OperatorAnswer {
        let vote = OperatorRequest.vote(
            run: run.text,
            step: "may_it_start",
            decision: .granted,
            digest: nil,
            comment: "",
            speakingFor: nil
        )
        return try await OperatorClient(configuration: fixture.configuration).send(vote)
    }

    private static func begin(_ run: RunID, _ engine: Engine) async -> Task<RunOutcome, any Error> {
        let witness = RecordingObserver()
        let driving = Task { try await engine.drive(run, observer: witness) }
        await witness.wait { if case .openGate = $0 { true } else { false } }
        return driving
    }

    // A slow approval blocks no other run, and two runs with the same lock never act concurrently.
    @Test func `a run at its entry gate holds no locks`() async throws {
        let fixture = Fixture()
        let engine = try Engine.open(fixture.configuration)
        let control = try ControlService(engine)
        for name in ["slow", "other"] {
            try await engine.create(try Self.binding(RunID(name), fixture, isAsked: true), source: "")
        }
        let slow = await Self.begin("slow", engine)
        try await engine.create(try Self.binding("quick", fixture, isAsked: false), source: "")
        #expect(try await engine.drive("quick", observer: RecordingObserver()) == .succeeded)
        #expect(try await engine.knownRuns(of: []).first { $0.run == "slow" }?.isAsked == true)

        let holding = Fixture.gate.replacing("steps:", with: "locks: [cluster]\nsteps:")
        let binding = RunBinding(
            run: "holder",
            plan: try PlanFixture.plan(holding),
            parameters: [:],
            inventory: fixture.configuration.inventory,
            requestedBy: "ada"
        )
        try await engine.create(binding, source: "")
        let holder = await Self.begin("holder", engine)
        let refused = try await Self.approve("slow", fixture)
        #expect(!refused.isDone)
        #expect(refused.text.contains("the lock 'cluster' is still held by run holder"), "\(refused.text)")
        let line = OperatorClient(configuration: fixture.configuration)
        #expect(try await line.send(.cancel(run: "holder", because: "enough")).isDone)
        #expect(try await holder.value == .cancelled)
        #expect(try await Self.approve("slow", fixture).isDone)
        #expect(try await slow.value == .succeeded)
        await control.close()
    }

    @Test func `a run approved without an engine takes its lock on resume`() async throws {
        let fixture = Fixture()
        let first = try Engine.open(fixture.configuration)
        try await first.create(try Self.binding("slow", fixture, isAsked: true), source: "")
        let driving = await Self.begin("slow", first)
        await first.close()
        _ = driving
        #expect(try await Self.approve("slow", fixture).isDone)
        let second = try Engine.open(fixture.configuration)
        #expect(try await second.drive("slow", observer: RecordingObserver()) == .succeeded)
        await second.close()
    }
}
