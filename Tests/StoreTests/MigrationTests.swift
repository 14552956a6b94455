// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Outbox
import RunStorage
import SQLiteStorage
import ServerFixtures
import TestSupport
import Testing

@Suite struct MigrationTests {
    /// A target whose commit fails, as if the process had died after marking the source.
    private struct Interrupted: CopyTarget {
        let name: String

        func insert(_ rows: [[String?]], into table: StoreTable) {}

        func commit(term: UInt64) throws(StoreError) {
            throw StoreError(.unreachable, "interrupted")
        }
    }

    /// Puts rows into every table, and more records than one batch has.
    private static func fill(_ store: any QueuedStore) async throws {
        var run = RunRow.sample("r1")
        run.inventory = SharedText(digest: "sha256:01", body: #"{"é":"\\"}"#)
        var changes = OutboxChanges(added: [.sample])
        changes.threads = [OutboxThread(channel: "mail", incident: "a", state: nil)]
        changes.statuses["mail"] = ChannelStatus()
        try await store.createRun(
            run,
            first: (1...450).map { .sample("r1", $0) },
            answering: store.acceptAlerts([AlertRow(runbook: "drain", subject: "a", began: "", at: 1, body: "{}")])[0],
            settings: [StoreSetting(key: "freeze", value: "007")],
            audit: [AuditRow(at: 1, hash: "hash", body: nil)],
            outbox: changes
        )
        try await store.addDecisions([[], Array("[2]".utf8)], to: "r1")
    }

    @Test(arguments: [(Backend.sqlite, Backend.pgbouncer), (.postgres, .sqlite)])
    func `a copy is one snapshot of a store in use, and can be continued`(from: Backend, to: Backend) async throws {
        let (old, new) = (try await StorePlace(from), try await StorePlace(to))
        let store = try await old.open()
        try await Self.fill(store)
        let (before, source) = (try await old.contents(), try await old.source())
        try await store.append([.sample("r1", 451, "[]")])
        try await StoreCopy.copy(from: source, to: new.target())
        #expect(before.values.allSatisfy { !$0.isEmpty })
        #expect(try await new.contents() == before)
        #expect(await AppendTests.code { _ = try await new.target() } == .notEmpty)

        let copy = try await new.open()
        var notice = OutboxRow.sample
        notice.id = "next"
        try await copy.append([.sample("r1", 451)], outbox: OutboxChanges(added: [notice]))
        #expect(try await copy.records(of: "r1", limit: 2).map(\.decisions) == [[], Array("[2]".utf8)])
        #expect(try await copy.records(of: "r1", from: 3) == (3...451).map { .sample("r1", $0) })
        #expect(try await copy.pendingRows().map(\.number) == [1, 2])
        #expect(copy.term > store.term)
    }

    @Test(arguments: Backend.all, [false, true])
    func `a copy in two steps is the store as it was at the first`(backend: Backend, isOld: Bool) async throws {
        let place = try await StorePlace(backend)
        func add(_ id: String, outcome: String?, inventory: String, to store: any QueuedStore) async throws {
            var run = RunRow.sample(id, outcome: outcome)
            run.inventory = SharedText(digest: "sha256:\(inventory)", body: "{}")
            let audit = AuditRow(at: 1, hash: id, body: nil)
            try await store.createRun(
                run,
                first: [.sample(id, 1)],
                answering: nil,
                settings: [],
                audit: [audit],
                outbox: OutboxChanges()
            )
            try await store.addDecisions([[]], to: id)
            try await store.setSetting(StoreSetting.prefix(ofRun: id) + "web1", to: id)
        }
        var store = try await place.open()
        try await Self.fill(store)
        for (id, inventory) in [("r2", "01"), ("r3", "02"), ("r4", "03")] {
            try await add(id, outcome: "succeeded", inventory: inventory, to: store)
        }
        await store.close()
        if isOld { try await place.removeDecisions() }
        let (before, first, whole) = (try await place.contents(), TemporaryStore(), TemporaryStore())
        do {
            let source = try await place.source()
            #expect(try await SplitCopy.runCount(of: source) == 4)
            try await SplitCopy.copyCurrentRows(
                from: source,
                to: SQLiteCopyTarget(directory: first.directory, like: source)
            )
        }

        store = try await place.open()
        let end = RunUpdate(run: "r1", state: "ended", outcome: "failed", updatedAt: 5_000)
        try await store.append([.sample("r1", 451)], runUpdate: end)
        for key in ["freeze", StoreSetting.prefix(ofRun: "r1") + "web1", StoreSetting.prefix(ofRun: "r2") + "(retry)"] {
            try await store.setSetting(key, to: "later")
        }
        try await add("r5", outcome: "failed", inventory: "04", to: store)
        if isOld { try await store.addDecisions([[]], to: "r2") }

        let current = try SQLiteCopySource(directory: first.directory)
        let target = try SQLiteCopyTarget(directory: whole.directory, like: current)
        let other = try await StorePlace(.sqlite)
        try await other.open().close()
        #expect(try await !SplitCopy.join(current, withHistoryOf: other.source(), into: target))
        #expect(try await SplitCopy.join(current, withHistoryOf: place.source(), into: target))
        let copy = try SQLiteCopySource(directory: whole.directory)
        #expect(copy.hasDecisions != isOld)
        for table in StoreTable.all {
            #expect(try await copy.rows(of: table, after: []) == before[table.name], "\(table.name)")
            if table.name == "setting" {
                #expect(try await current.rows(of: table, after: []).map { $0[1] } == ["007", "r4"])
            } else if table.name == "run" {
                #expect(try await current.rows(of: table, after: []).map { $0[1] } == ["r1", "r4"])
            }
        }
    }

    @Test(arguments: [(Backend.sqlite, Backend.postgres), (.postgres, .sqlite)])
    func `a move never leaves two usable stores, and an interrupted one can be repeated`(
        from: Backend,
        to: Backend
    ) async throws {
        let (old, new) = (try await StorePlace(from), try await StorePlace(to))
        try await old.open().close()
        let stale = try await old.source()
        let store = try await old.open()
        try await Self.fill(store)
        await store.close()
        let target = try await new.target()
        let dying = Interrupted(name: target.name)
        #expect(
            await AppendTests.code { try await StoreCopy.move(from: stale, to: dying) }
                == .heldByAnotherEngine(pid: nil)
        )
        #expect(await AppendTests.code { try await StoreCopy.move(from: old.source(), to: dying) } == .unreachable)
        #expect(await AppendTests.code { _ = try await old.open() } == .migrated)
        #expect(await AppendTests.code { _ = try await old.open(.readOnly) } == .migrated)
        let elsewhere = Interrupted(name: "elsewhere")
        #expect(await AppendTests.code { try await StoreCopy.move(from: old.source(), to: elsewhere) } == .migrated)
        try await StoreCopy.move(from: old.source(), to: target)
        let moved = try await new.open()
        #expect(try await moved.records(of: "r1").count == 450)
        #expect(moved.term > store.term + 1)
    }

    @Test func `a killed run continues after each migration, and runs every command once`() async throws {
        let server = try await SharedServer.shared.value
        let url = server.url(try await server.createDatabase())
        let project = try Project([:])
        let directory = project.directory
        func configure(folder: String = "store", postgres: Bool) throws {
            let store = "{ folder: \(folder)\(postgres ? ", postgres: \"${STORE_URL}\"" : "") }"
            _ = try Selfheal.write("cluster: { nodes: [] }\nstore: \(store)\n", "selfheal.yaml", in: directory)
        }
        func start(_ words: String...) throws -> Running {
            try Running(project.arguments(words), environment: ["STORE_URL": url])
        }
        func ledger() -> String {
            (try? String(contentsOfFile: "\(directory)/ledger", encoding: .utf8)) ?? ""
        }
        func expect(_ status: Int32, _ text: String, from process: Running) async throws {
            let outcome = try await process.end()
            #expect(outcome.status == status && (outcome.output + outcome.complaint).contains(text), "\(outcome)")
            #expect(!outcome.description.contains("p%40ss"))
        }
        func interrupt(_ engine: Running, in step: String, migratingTo target: String) async throws {
            try await waitUntil("step \(step) starts") { ledger().contains(step) || engine.complaint.contains("error") }
            try #require(ledger().contains(step), "\(engine.complaint)")
            try configure(postgres: true)
            try await expect(3, "in use", from: start("store", "migrate", "--to", target))
            engine.signal(SIGKILL)
            _ = try await engine.end()
            _ = try Selfheal.write("", step, in: directory)
        }
        let steps = ["one", "two"].map { name in
            let script =
                "cd \(directory); echo \(name) >>ledger; while [ ! -e \(name) ] && [ -e ledger ]; do sleep 0.05; done"
            return
                "  - { id: \(name), run: { local: true, command: [sh, -c, '\(script)'], effect: reads }, timeout: 10m }\n"
        }
        _ = try Selfheal.write("runbook: steps\ntitle: Steps\nsteps:\n" + steps.joined(), "steps.yaml", in: directory)

        try configure(postgres: false)
        try await interrupt(start("run", "steps.yaml"), in: "one", migratingTo: "postgres")
        try await expect(3, "store migrate", from: start("resume"))
        try await expect(0, "1 unfinished run", from: start("store", "migrate", "--to", "postgres"))
        try await interrupt(start("resume"), in: "two", migratingTo: "sqlite")
        try await expect(0, "steps", from: start("runs"))
        try await expect(1, "1 unfinished", from: start("doctor"))
        try await expect(0, "run.created", from: start("audit", "export"))
        try configure(folder: "second", postgres: true)
        try await expect(3, "audit-signing.key", from: start("audit", "key"))
        try configure(postgres: false)
        try await expect(3, "was migrated", from: start("resume"))
        try configure(postgres: true)
        try await expect(0, "1 unfinished run", from: start("store", "migrate", "--to", "sqlite"))
        try await expect(3, "was migrated", from: start("resume"))
        try configure(postgres: false)
        try await expect(0, "succeeded", from: start("resume"))
        #expect(ledger() == "one\ntwo\n")
    }
}
