// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunStorage
import SQLiteStorage
import Synchronization
import Testing

@Suite struct AuditTableTests {
    private struct PowerLoss: Error {}

    private static func rows(_ body: String) -> [AuditRow] {
        [AuditRow(at: 1, hash: "hash", body: body)]
    }

    @Test(arguments: Backend.all, 0..<4)
    func `a change and its audit record are both stored or both lost`(on backend: Backend, commits: Int) async throws {
        let place = try await StorePlace(backend)
        let done = Atomic(0)
        let faults = StoreFaults(beforeCommit: {
            if done.add(1, ordering: .relaxed).oldValue >= commits {
                throw PowerLoss()
            }
        })
        let store = try await place.open(faults: faults)
        try? await store.createRun(.sample("a"), audit: Self.rows("run"))
        try? await store.append([.sample("a", 1)], audit: Self.rows("record"))
        try? await store.appendAudit(Self.rows("setting"), with: StoreSetting(key: "freeze", value: "on"))
        await store.close()
        let reopened = try await place.open()
        let runs = try await reopened.runs(.unfinished)
        let settings = try await reopened.setting("freeze") == nil ? 0 : 1
        #expect(runs.count + Int(runs.first?.recordCount ?? 0) + settings == commits)
        let bodies = try await reopened.auditRows(.after(0)).compactMap(\.body)
        #expect(bodies == Array(["run", "record", "setting"].prefix(commits)))
        await reopened.close()
    }

    @Test(arguments: Backend.all)
    func `audit records share the flush of their change, and a refused change has none`(
        on backend: Backend
    ) async throws {
        let place = try await StorePlace(backend)
        let commits = Atomic(0)
        let store = try await place.open(faults: StoreFaults(beforeCommit: { commits.add(1, ordering: .relaxed) }))
        try await store.createRun(.sample("a"), audit: Self.rows("run"))
        try await store.append([.sample("a", 1)], audit: Self.rows("first") + Self.rows("second"))
        let count = commits.load(ordering: .relaxed)
        #expect(count == 2)
        await #expect(throws: StoreError.self) { try await store.append([.sample("a", 5)], audit: Self.rows("gap")) }
        await #expect(throws: StoreError.self) { try await store.createRun(.sample("a"), audit: Self.rows("again")) }
        #expect(try await store.auditRows(.before(.max)).map(\.number) == [3, 2, 1])
        await store.close()
    }

    @Test(arguments: Backend.all)
    func `pruning removes only the bodies of audit records`(on backend: Backend) async throws {
        let place = try await StorePlace(backend)
        let store = try await place.open()
        try await store.appendAudit(Self.rows("old") + Self.rows("new"))
        try await store.pruneAudit(
            1...1,
            recording: Self.rows("pruned")[0],
            with: StoreSetting(key: "through", value: "1")
        )
        await store.close()
        let reader = try await place.open(.readOnly)
        #expect(try await reader.auditRows(.after(0)).map(\.body) == [nil, "new", "pruned"])
        #expect(try await reader.setting("through") == "1")
    }

    @Test(arguments: Backend.all)
    func `new audit records use the space of pruned ones, and the log stays append-only`(
        on backend: Backend
    ) async throws {
        let place = try await StorePlace(backend)
        let row = AuditRow(at: 1, hash: String(repeating: "h", count: 44), body: String(repeating: "b", count: 300))
        func size(after change: (any QueuedStore, _ page: Int64) async throws -> Void) async throws -> Int {
            let store = try await place.open()
            for page in Int64(0)..<10 {
                try await change(store, page)
            }
            await store.close()
            return try await place.auditBytesAfterVacuum()
        }
        let empty = try await size { _, _ in }
        let filled = try await size { store, _ in try await store.appendAudit(Array(repeating: row, count: 500)) }
        _ = try await size { store, page in
            let setting = StoreSetting(key: "through", value: "\(page)")
            try await store.pruneAudit((page * 500 + 1)...(page * 500 + 500), recording: row, with: setting)
        }
        let refilled = try await size { store, _ in try await store.appendAudit(Array(repeating: row, count: 500)) }
        #expect(refilled - filled < (filled - empty) / 2, "\(empty), \(filled), \(refilled)")
        if backend == .sqlite {
            // This fails unless pruning has restored the trigger.
            try await place.execute("DROP TRIGGER audit_no_delete")
        }
        let reader = try await place.open(.readOnly)
        let expected = (Int64(4_501)...5_000).map { AuditRow(number: $0, at: 1, hash: row.hash, body: nil) }
        #expect(try await reader.auditRows(.after(4_500)) == expected)
    }

    @Test func `a store of schema 3 is read as it is, and migrated by an engine`() async throws {
        let place = TemporaryStore()
        let first = try place.open()
        try await first.createRun(.sample("a"), first: [.sample("a", 1)])
        await first.close()
        try RawSQLite.execute(
            "DROP TABLE audit; \(OutboxTableTests.dropTables); PRAGMA user_version = 3",
            at: place.database
        )
        let reader = try place.open(.readOnly)
        #expect(try await reader.records(of: "a") == [.sample("a", 1)])
        #expect(try await reader.auditRows(.after(0)).isEmpty)
        #expect(await StoreStatus.of(directory: place.directory).state == .there(schema: 3, runs: 1, unfinished: 1))
        let engine = try place.open()
        try await engine.append([.sample("a", 2)], audit: Self.rows("new"))
        #expect(try await reader.auditRows(.after(0)).map(\.body) == ["new"])
        await reader.close()
        await engine.close()
    }
}
