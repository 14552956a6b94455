// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import ControlService
import Foundation
import RunCore
import RunPlan
import RunStorage
import RunTestSupport
import RunVocabulary
import SQLiteStorage
import SelfhealConfiguration
import SelfhealEngine
import SocketAPI
import Testing

/// Tests the engine with a real store and local commands.
@Suite struct EngineTests {
    private func binding(_ text: String, _ fixture: Fixture, run: RunID = "run-1") throws -> RunBinding {
        RunBinding(
            run: run,
            plan: try PlanFixture.plan(text),
            parameters: [:],
            inventory: fixture.configuration.inventory,
            requestedBy: "requester"
        )
    }

    @Test func `a second engine is refused with the process that holds the store`() async throws {
        let fixture = Fixture()
        let first = try Engine.open(fixture.configuration)
        let error = #expect(throws: EngineError.self) {
            try Engine.open(fixture.configuration)
        }
        #expect(error?.message.contains("\(getpid())") == true)
        await first.close()
        let second = try Engine.open(fixture.configuration)
        await second.close()
    }

    @Test func `a run is executed, stored, and not executed again`() async throws {
        let fixture = Fixture()
        let engine = try Engine.open(fixture.configuration)
        try await engine.create(try self.binding(Fixture.here, fixture), source: "")
        #expect(try await engine.unfinished().map(\.id) == ["run-1"])
        let witness = RecordingObserver()
        #expect(try await engine.drive("run-1", observer: witness) == .succeeded)
        #expect(try await engine.unfinished().isEmpty)
        let again = RecordingObserver()
        #expect(try await engine.drive("run-1", observer: again) == .succeeded)
        #expect(again.events.isEmpty)
        await engine.close()
    }

    @Test func `a run that never started accepts no operator request`() async throws {
        let fixture = Fixture()
        let engine = try Engine.open(fixture.configuration)
        try await engine.create(try self.binding(Fixture.here, fixture), source: "")
        await engine.close()
        let line = OperatorClient(configuration: fixture.configuration)
        let error = await #expect(throws: EngineError.self) {
            _ = try await line.send(.cancel(run: "run-1", because: ""))
        }
        #expect(error?.message == "run run-1 has not started; start it with 'selfheal resume run-1'")
    }

    @Test func `an operator request goes through the socket, or directly to an idle store`() async throws {
        let fixture = Fixture()
        let line = OperatorClient(configuration: fixture.configuration)
        let first = try Engine.open(fixture.configuration)
        let control = try ControlService(first)
        try await first.create(try self.binding(Fixture.gate, fixture), source: "")
        let witness = RecordingObserver()
        let driving = Task { try await first.drive("run-1", observer: witness) }
        await witness.wait { if case .openGate = $0 { true } else { false } }
        let vote = OperatorRequest.vote(
            run: "run-1",
            step: "allow",
            decision: .granted,
            digest: nil,
            comment: "",
            speakingFor: nil
        )
        let counted = try await line.send(vote)
        #expect(counted == .done("you approved 'allow': 1 of 2"))
        let cancelled = try await line.send(.cancel(run: "run", because: "enough"))
        #expect(cancelled.isDone)
        #expect(try await driving.value == .cancelled)
        await control.close()
        let late = try await line.send(.cancel(run: "run-1", because: ""))
        #expect(!late.isDone && late.text == "run run-1 has ended: cancelled")
    }

    // A damaged journal stops only its own run. The test appends an invalid record to an interrupted run that holds a
    // lock, and lets the next engine resume it.
    @Test func `a run whose journal is damaged holds no lock any more`() async throws {
        let fixture = Fixture()
        let first = try Engine.open(fixture.configuration)
        let holding = Fixture.gate.replacing("steps:", with: "locks: [cluster]\nsteps:")
        try await first.create(try self.binding(holding, fixture, run: "holder"), source: "")
        let witness = RecordingObserver()
        let driving = Task { try? await first.drive("holder", observer: witness) }
        await witness.wait { if case .openGate = $0 { true } else { false } }
        await first.close()
        _ = driving

        let store = try SQLiteStore.open(directory: fixture.configuration.storeDirectory, mode: .engine)
        let next = Int64(try await store.records(of: "holder", from: 1).count) + 1
        let rubbish = JournalRecord(run: "holder", sequence: next, at: 1, kind: "rubbish", body: [1])
        try await store.append([rubbish], runUpdate: nil)
        await store.close()

        let second = try Engine.open(fixture.configuration)
        await #expect(throws: ReplayError.self) { try await second.drive("holder", observer: RecordingObserver()) }
        let wanting = Fixture.here.replacing("steps:", with: "locks: [cluster]\nsteps:")
        try await second.create(try self.binding(wanting, fixture, run: "other"), source: "")
        #expect(try await second.drive("other", observer: RecordingObserver()) == .succeeded)
        await second.close()
    }

    @Test func `a run whose secret is missing holds no lock`() async throws {
        let fixture = Fixture()
        let engine = try Engine.open(fixture.configuration)
        let text = Fixture.here.replacing("steps:", with: "locks: [cluster]\nsteps:")
        var poor = try self.binding(text, fixture, run: "poor")
        poor.secrets = ["token": .environment("SELFHEAL_HAS_NO_SUCH_VARIABLE")]
        try await engine.create(poor, source: "")
        await #expect(throws: EngineError.self) { try await engine.drive("poor", observer: RecordingObserver()) }
        try await engine.create(try self.binding(text, fixture, run: "other"), source: "")
        #expect(try await engine.drive("other", observer: RecordingObserver()) == .succeeded)
        await engine.close()
    }

    // Two runs with the same lock never act concurrently, whichever engine drives them.
    @Test func `a run waits for another run's lock, and is refused on timeout`() async throws {
        let fixture = Fixture()
        let engine = try Engine.open(fixture.configuration)
        let control = try ControlService(engine)
        let holding = Fixture.gate.replacing("steps:", with: "locks: [cluster]\nsteps:")
        let wanting = { (wait: String) in
            Fixture.here.replacing("steps:", with: "locks: [{ name: cluster, wait: \(wait) }]\nsteps:")
        }
        try await engine.create(try self.binding(holding, fixture, run: "holder"), source: "")
        let witness = RecordingObserver()
        let first = Task { try await engine.drive("holder", observer: witness) }
        await witness.wait { if case .openGate = $0 { true } else { false } }

        try await engine.create(try self.binding(wanting("0s"), fixture, run: "hasty"), source: "")
        let refused = RecordingObserver()
        #expect(try await engine.drive("hasty", observer: refused) == .failed)
        #expect(refused.events.map(\.record.kind) == ["run.refused"])
        let reason = refused.effects.compactMap { if case .finish(_, let reason) = $0 { reason } else { nil } }
        #expect(reason.first?.hasPrefix("the lock 'cluster' is still held by run holder") == true)

        try await engine.create(try self.binding(wanting("5m"), fixture, run: "patient"), source: "")
        let waiting = Task { try await engine.drive("patient", observer: RecordingObserver()) }
        let states = { try await engine.unfinished().map { "\($0.id) \($0.state)" } }
        while try await !states().contains("patient waiting_for_lock") {
            try await Task.sleep(for: .milliseconds(10))
        }
        let line = OperatorClient(configuration: fixture.configuration)
        #expect(try await line.send(.cancel(run: "holder", because: "enough")).isDone)
        #expect(try await first.value == .cancelled)
        #expect(try await waiting.value == .succeeded)
        await control.close()
    }

    @Test func `an interrupted run keeps its lock, and releases it when cancelled without an engine`() async throws {
        let fixture = Fixture()
        let first = try Engine.open(fixture.configuration)
        let holding = Fixture.gate.replacing("steps:", with: "locks: [cluster]\nsteps:")
        let wanting = Fixture.here.replacing("steps:", with: "locks: [cluster]\nsteps:")
        try await first.create(try self.binding(holding, fixture, run: "holder"), source: "")
        let witness = RecordingObserver()
        let driving = Task { try? await first.drive("holder", observer: witness) }
        await witness.wait { if case .openGate = $0 { true } else { false } }
        await first.close()
        let second = try Engine.open(fixture.configuration)
        try await second.create(try self.binding(wanting, fixture, run: "one"), source: "")
        #expect(try await second.drive("one", observer: RecordingObserver()) == .failed)
        await second.close()
        _ = driving
        let line = OperatorClient(configuration: fixture.configuration)
        #expect(try await line.send(.cancel(run: "holder", because: "enough")).isDone)
        let third = try Engine.open(fixture.configuration)
        try await third.create(try self.binding(wanting, fixture, run: "two"), source: "")
        #expect(try await third.drive("two", observer: RecordingObserver()) == .succeeded)
        await third.close()
    }

    @Test func `a secret is read from its reference, and a run without it does not start`() async throws {
        let fixture = Fixture()
        let text = Fixture.here.replacing("steps:", with: "parameters: { token: { type: secret } }\nsteps:")
            .replacing(
                "command: [\"true\"]",
                with: "script: test \"$TOKEN\" = sesame, env: { TOKEN: \"${{ parameters.token }}\" }"
            )
        let path = "\(fixture.directory)-token"
        var binding = try self.binding(text, fixture)
        binding.secrets = ["token": .file(path)]
        let engine = try Engine.open(fixture.configuration)
        try await engine.create(binding, source: "")
        let error = await #expect(throws: EngineError.self) {
            _ = try await engine.drive("run-1", observer: RecordingObserver())
        }
        #expect(error?.message.contains("'token': the file '\(path)' cannot be opened") == true)
        // A pipe without a writer must not block the engine.
        #expect(mkfifo(path, 0o600) == 0)
        let pipe = await #expect(throws: EngineError.self) {
            _ = try await engine.drive("run-1", observer: RecordingObserver())
        }
        #expect(pipe?.message.contains("'\(path)' is not a regular file") == true)
        unlink(path)
        try Data("sesame\n".utf8).write(to: URL(filePath: path))
        defer { try? FileManager.default.removeItem(atPath: path) }
        #expect(try await engine.drive("run-1", observer: RecordingObserver()) == .succeeded)
        await engine.close()
    }

    @Test func `an unknown run is refused by name`() async throws {
        let fixture = Fixture()
        let engine = try Engine.open(fixture.configuration)
        let control = try ControlService(engine)
        let line = OperatorClient(configuration: fixture.configuration)
        let answer = try? await line.send(.cancel(run: "nope", because: ""))
        #expect(answer?.isDone != true)
        await control.close()
    }
}
