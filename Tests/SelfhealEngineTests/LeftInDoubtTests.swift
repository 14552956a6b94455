// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import ControlService
import Foundation
import Monitoring
import RunActions
import RunCore
import RunExecutor
import RunPlan
import RunReports
import RunStorage
import RunTestSupport
import RunVocabulary
import SQLiteStorage
import SelfhealConfiguration
import SelfhealEngine
import SocketAPI
import Synchronization
import SystemIO
import Testing

/// Tests that commands in doubt outlive their run, in the run list, for settling and for the next run.
@Suite struct LeftInDoubtTests {
    private func binding(_ fixture: Fixture, run: RunID) throws -> RunBinding {
        RunBinding(
            run: run,
            plan: try PlanFixture.plan(Fixture.here),
            parameters: [:],
            inventory: fixture.configuration.inventory,
            requestedBy: "requester"
        )
    }

    /// Creates a store with a run that was cancelled while its command's outcome was unknown.
    private func leave(in fixture: Fixture) async throws {
        let binding = try self.binding(fixture, run: "run-1")
        let engine = try Engine.open(fixture.configuration)
        try await engine.create(binding, source: "")
        await engine.close()
        var machine = RunMachine(binding: binding)
        let now = SystemWallClock().now
        var events: [RunEvent] = [.started(at: now)]
        let effects = try machine.handle(events[0])
        let act = try #require(effects.compactMap { if case .act(let act) = $0 { act } else { nil } }.first)
        events += [
            .began(act.effect, at: now), .cancelRequested(by: "ada", because: "enough", at: now),
            .ended(act.effect, CommandReport(.inDoubt(reason: "nobody answers")), at: now),
        ]
        for event in events.dropFirst() {
            _ = try machine.handle(event)
        }
        #expect(machine.outcome == .cancelled)
        let store = try SQLiteStore.open(directory: fixture.configuration.storeDirectory, mode: .engine)
        let status = RunStatus(of: machine, at: now)
        let entries = try RunJournal(deciding: events, of: binding).entries
        try await StoreLog(store: store).append(entries, to: "run-1", from: 1, update: status)
        await store.close()
    }

    private func state(in fixture: Fixture) async throws -> String {
        let store = try SQLiteStore.open(directory: fixture.configuration.storeDirectory, mode: .readOnly)
        let run = try await store.run("run-1").summary
        await store.close()
        return "\(run.state) \(run.outcome ?? "")"
    }

    private func settle(_ step: String = "act") -> OperatorRequest {
        .settle(run: "run-1", step: step, target: nil, happened: true, because: "I looked")
    }

    @Test func `a finished run's command in doubt can be settled once`() async throws {
        let fixture = Fixture()
        try await self.leave(in: fixture)
        #expect(try await self.state(in: fixture) == "ended_in_doubt cancelled")
        let line = OperatorClient(configuration: fixture.configuration)
        let wrong = try await line.send(self.settle("other"))
        #expect(!wrong.isDone && wrong.text == "'other' of run run-1 is not in doubt: in doubt: 'act'")
        let settled = try await line.send(self.settle())
        #expect(settled == .done("'act' is settled: the command happened; it has ended: cancelled"))
        #expect(try await self.state(in: fixture) == "ended cancelled")
        let again = try await line.send(self.settle())
        #expect(!again.isDone && again.text == "'act' of run run-1 is not in doubt: the run has no command in doubt")
        let late = try await line.send(.cancel(run: "run-1", because: ""))
        #expect(!late.isDone && late.text == "run run-1 has ended: cancelled")
    }

    @Test func `the runbook's next run does not start until the command in doubt is settled`() async throws {
        let fixture = Fixture()
        try await self.leave(in: fixture)
        let engine = try Engine.open(fixture.configuration)
        let control = try ControlService(engine)
        let left = try await engine.leftInDoubt(by: "here")
        #expect(left.map(\.run) == ["run-1"])
        #expect(try await engine.leftInDoubt(by: "another").isEmpty)
        try await engine.create(try self.binding(fixture, run: "run-2"), source: "")
        let witness = RecordingObserver()
        #expect(try await engine.drive("run-2", observer: witness) == .failed)
        #expect(witness.events.map(\.record.kind) == ["run.refused"])
        let reason = witness.effects.compactMap { if case .finish(_, let reason) = $0 { reason } else { nil } }.first
        #expect(reason?.contains("selfheal settle run-1 act --happened (or --not-happened)") == true, "\(reason ?? "")")

        try await engine.create(try self.binding(fixture, run: "run-3"), source: "")
        let knowing = try await engine.drive("run-3", observer: RecordingObserver(), despiteDoubt: true)
        #expect(knowing == .succeeded)

        let line = OperatorClient(configuration: fixture.configuration)
        let daemon = SettlementRecorder()
        engine.attach(daemon)
        #expect(try await engine.knownRuns(of: []).filter(\.hasLeftDoubt).map(\.run) == ["run-1"])
        #expect(try await line.send(self.settle()).isDone, "the engine is at work and takes the word")
        #expect(daemon.runs.withLock { $0 } == ["run-1"], "what waits for that goes on")
        try await engine.create(try self.binding(fixture, run: "run-4"), source: "")
        #expect(try await engine.drive("run-4", observer: RecordingObserver()) == .succeeded)
        await control.close()
    }
}

/// A daemon with one monitor, which records the runs that are reported as settled.
private final class SettlementRecorder: AttachedDaemon, AttachedMonitor {
    let runs = Mutex<[RunID]>([])

    var attachedMonitors: [any AttachedMonitor] { [self] }
    var loadedRunbooks: [LoadedRunbook] { [] }
    var nodeHealth: [String: HealthModel.Health] { [:] }
    var scope: MonitorScope { .main }
    var clusterKeys: [String?] { [nil] }

    var observedPeriod: ObservedPeriod? { nil }

    func readings(of node: NodeName) -> [String: NodeReading] { [:] }
    func triggers() async -> [TriggerStatus] { [] }
    func nextRun() -> RunID { "none" }
    func unmatchedEvents(for runbook: String?) -> [String] { [] }
    func warn(event: String, _ message: String) {}
    func explain(_ runbook: String?) async -> String? { nil }
    func admit(_ run: RunID) async -> String? { nil }
    var problems: [ProblemStatus] { [] }
    var waitingAlerts: Int { 0 }
    func close(problem id: String, by person: PersonName, because reason: String) async -> String? { nil }
    func connectivityProblem() async -> String? { nil }
    func freezeChanged(to freeze: Freeze?, by person: PersonName) {}
    func holdsChanged(to holds: [Hold]) {}
    func settled(_ run: RunID) { self.runs.withLock { $0.append(run) } }
    func watches(_ plan: Plan) -> Bool { false }
    func submit(_ run: ManualRun) -> Bool { false }
}
