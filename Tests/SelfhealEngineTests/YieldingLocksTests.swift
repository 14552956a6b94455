// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunActions
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import SelfhealConfiguration
import Testing

@testable import SelfhealEngine

/// Tests runs that hand a lock to each other.
@Suite(.timeLimit(.minutes(5))) struct YieldingLocksTests {
    private struct Driven {
        let id: RunID
        let engine: Engine
        let observer = RecordingObserver()
        let task: Task<RunOutcome, any Error>

        /// Drives a run until it asks or ends.
        init(_ id: RunID, _ engine: Engine) async {
            (self.id, self.engine) = (id, engine)
            self.task = Task { [observer = self.observer] in try await engine.drive(id, observer: observer) }
            await self.observer.wait { effect in
                switch effect {
                case .openGate, .finish, .note(.paused): true
                default: false
                }
            }
        }

        func approve() async throws {
            let run = self.engine.reach(self.id)
            let gate = try #require(try await run.machine().openGates.first?.gate)
            let vote = Vote(person: "lin", roles: ["sre"], decision: .granted, digest: gate.digest, comment: "")
            #expect(try await run.submit { .voted(gate.step, vote, at: $0) })
        }

        func cancel() async throws {
            #expect(try await self.engine.reach(self.id).submit { .cancelRequested(by: "ada", because: "", at: $0) })
            #expect(try await self.task.value == .cancelled)
        }

        func finish() async throws {
            try await self.approve()
            #expect(try await self.task.value == .succeeded)
        }

        func awaitPause() async {
            await self.observer.wait { if case .note(.paused) = $0 { true } else { false } }
        }

        var pauses: [String] {
            self.observer.notes.compactMap { if case .paused(let report) = $0 { report.text } else { nil } }
        }
    }

    private let fixture = Fixture()

    private func start(
        _ run: RunID,
        _ sharing: PlanLock.Sharing?,
        effect: String = "changes",
        isAsked: Bool = false,
        in engine: Engine
    ) async throws -> Driven {
        var plan = try PlanFixture.plan(
            """
            runbook: \(run)
            locks: [{ name: cluster\(sharing.map { ", sharing: \($0.rawValue)" } ?? "") }]
            steps:
              - { id: ask, approve: { message: Go?, from: ["role:sre"], timeout: 1h, on_timeout: refused } }
              - { id: act, run: { local: true, command: ["true"], effect: \(effect) }, timeout: 2m }
            """
        )
        plan = isAsked ? plan.asking([.role("sre")], for: .minutes(30), notifying: [], because: "May it?") : plan
        let inventory = self.fixture.configuration.inventory
        let binding = RunBinding(run: run, plan: plan, parameters: [:], inventory: inventory, requestedBy: "ada")
        try await engine.create(binding, source: "")
        return await Driven(run, engine)
    }

    @Test(arguments: [false, true])
    func `a yielded lock excludes other runs, and its run pauses only after a borrower`(isBorrowed: Bool) async throws {
        let engine = try Engine.open(self.fixture.configuration)
        let repair = try await self.start("repair", .yields, in: engine)
        if isBorrowed {
            try await self.start("recovery", .borrows, in: engine).finish()
        }
        #expect(try await self.start("roll", nil, in: engine).task.value == .failed)
        try await repair.finish()
        #expect(repair.pauses.count == (isBorrowed ? 1 : 0))
        try await self.start("later", nil, in: engine).finish()
        await engine.close()
    }

    @Test(arguments: [false, true])
    func `a change waits for the borrower, also after a restart`(isCancelled: Bool) async throws {
        let first = try Engine.open(self.fixture.configuration)
        let asked = try await self.start("repair", .yields, isAsked: true, in: first)
        #expect(try await first.reach("repair").prepareToBegin() == nil)
        try await asked.approve()
        _ = try await self.start("recovery", .borrows, in: first)
        try #require(try await first.unfinished().count == 2)
        await first.close()

        let engine = try Engine.open(self.fixture.configuration)
        let (repair, recovery) = (await Driven("repair", engine), await Driven("recovery", engine))
        try await repair.approve()
        await repair.awaitPause()
        #expect(repair.pauses.first?.contains("still held by run recovery") == true)
        if isCancelled {
            try await repair.cancel()
        }
        #expect(try await self.start("third", .borrows, in: engine).task.value == .failed)
        try await recovery.finish()
        #expect(try await repair.task.value == (isCancelled ? .cancelled : .succeeded))
        await engine.close()
    }

    @Test func `a start passes a run that has yielded, and a takedown waits for its end`() async throws {
        let engine = try Engine.open(self.fixture.configuration)
        let repair = try await self.start("repair", .yields, effect: "restarts", in: engine)
        try await self.start("start", .yields, effect: "starts", in: engine).finish()
        let restart = try await self.start("restart", .yields, effect: "restarts", in: engine)
        try await restart.approve()
        await restart.awaitPause()
        #expect(restart.pauses.first?.contains("still held by run repair") == true)
        try await repair.finish()
        #expect(try await restart.task.value == .succeeded)
        await engine.close()
    }
}
