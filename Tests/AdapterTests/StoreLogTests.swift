// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import RunActions
import RunCore
import RunExecutor
import RunStorage
import RunVocabulary
import SQLiteStorage
import SelfhealEngine
import Synchronization
import Testing

@Suite struct StoreLogTests {
    private static let run: RunID = "20261121-034210-test"

    private static func withStore(_ body: (SQLiteStore) async throws -> Void) async throws {
        let directory = "/tmp/selfheal-store-log-\(getpid())-\(UInt32.random(in: 0 ... .max))"
        let store = try SQLiteStore.open(directory: directory, mode: .engine)
        try await store.createRun(
            RunRow(
                summary: RunSummary(
                    id: self.run.text,
                    runbook: "wide",
                    title: "A wide step",
                    planDigest: "sha256:0",
                    requestedBy: "test",
                    createdAt: 0,
                    parameters: "{}",
                    locks: [],
                    state: RunState.running.rawValue,
                    updatedAt: 0
                ),
                plan: Array("{}".utf8),
                source: ""
            )
        )
        let result: Result<Void, any Error>
        do {
            result = .success(try await body(store))
        } catch {
            result = .failure(error)
        }
        await store.close()
        for file in ["selfheal.db", "selfheal.db-wal", "selfheal.db-shm", "engine.lock"] {
            unlink("\(directory)/\(file)")
        }
        rmdir(directory)
        try result.get()
    }

    @Test func `a step with more effects than one append holds is still written`() async throws {
        let count = 2 * JournalLimits.recordsPerAppend + 1
        let events = (1...count).map { RunEvent.began(EffectID("effect-\($0)"), at: Instant(milliseconds: Int64($0))) }
        try await Self.withStore { store in
            let update = RunStatus(state: .waitingForApproval, outcome: nil, at: Instant(milliseconds: 7))
            try await StoreLog(store: store).append(
                events.map { JournalEntry($0) },
                to: Self.run,
                from: 1,
                update: update
            )
            #expect(try await store.events(of: Self.run) == events)
            let row = try await store.run(Self.run.text)
            #expect(row.summary.state == RunState.waitingForApproval.rawValue)
        }
    }

    @Test func `large outputs that do not fit one append go into the next`() async throws {
        let text = String(repeating: "x", count: CommandReport.outputLimit)
        let report = CommandReport(.exited(status: 0), standardOutput: text, standardError: text)
        let count = JournalLimits.bytesPerAppend / (2 * CommandReport.outputLimit) + 1
        let events = (1...count).map {
            RunEvent.ended(EffectID("effect-\($0)"), report, at: Instant(milliseconds: Int64($0)))
        }
        try await Self.withStore { store in
            try await StoreLog(store: store).append(events.map { JournalEntry($0) }, to: Self.run, from: 1, update: nil)
            #expect(try await store.events(of: Self.run).count == count)
        }
    }

    @Test func `the run keeps its state if no new state is given`() async throws {
        try await Self.withStore { store in
            let moment = Instant(milliseconds: 5)
            try await StoreLog(store: store).append(
                [JournalEntry(.started(at: moment))],
                to: Self.run,
                from: 1,
                update: nil
            )
            let summary = try await store.run(Self.run.text).summary
            #expect(summary.state == RunState.running.rawValue)
            #expect(summary.updatedAt == 5)
        }
    }

    @Test func `a run and its first events are written atomically`() async throws {
        try await Self.withStore { store in
            let founded = Mutex(0)
            let run: RunID = "20261121-034211-test"
            var row = try await store.run(Self.run.text)
            row.summary.id = run.text
            let founding = StoreLog.NewRun(
                row: row,
                alert: nil,
                settings: [StoreSetting(key: "\(StoreSetting.prefix(ofRun: run.text))here", value: "known")],
                isDone: { founded.withLock { $0 += 1 } }
            )
            let log = StoreLog(store: store, founding: founding)
            let moment = Instant(milliseconds: 9)
            let events: [RunEvent] = [.started(at: moment), .began("effect", at: moment)]
            let update = RunStatus(state: .waitingForApproval, outcome: nil, at: moment)
            try await log.append(events.map { JournalEntry($0) }, to: run, from: 1, update: update)
            try await log.append([JournalEntry(.clockReached(at: moment))], to: run, from: 3, update: nil)
            #expect(try await store.events(of: run).count == 3)
            #expect(try await store.run(run.text).summary.state == RunState.waitingForApproval.rawValue)
            #expect(try await store.setting("receipts of \(run) at here") == "known")
            #expect(founded.withLock { $0 } == 1)
            // A duplicate run ID is refused, and no start is announced.
            await #expect(throws: StoreError.self) {
                try await log.append(events.map { JournalEntry($0) }, to: run, from: 1, update: update)
            }
            #expect(founded.withLock { $0 } == 1)
            #expect(try await store.events(of: run).count == 3)
        }
    }
}
