// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
import RunStorage
import RunVocabulary
import SQLiteStorage
import Synchronization
import Testing

@Suite struct OutboxTableTests {
    private struct PowerLoss: Error {}

    private static let start = Instant(milliseconds: 1_000)

    private static func row(_ id: String, of incident: String = "a", key: String? = nil) -> OutboxRow {
        let message = OutboxMessage(
            id: id,
            incident: incident,
            runbook: "heal",
            title: "Heal",
            severity: .info,
            text: "größe ' \u{0}",
            at: self.start
        )
        return OutboxRow(message, to: "mail", origin: .run, cluster: "east", escalation: key)
    }

    private static func adding(_ ids: String...) -> OutboxChanges {
        OutboxChanges(added: ids.map { self.row($0) })
    }

    private static func end(_ id: String, as state: OutboxRow.State, in store: any QueuedStore) async throws {
        var changes = OutboxChanges()
        changes.updated = try await store.outbox(.id(OutboxRow.id(of: id, on: "mail")))
        changes.updated[0].state = state
        changes.updated[0].endedAt = self.start
        try await store.changeOutbox(changes)
    }

    @Test(arguments: Backend.all, 0..<4) func `a change and its notification are both stored or both lost`(
        on backend: Backend,
        commits: Int
    ) async throws {
        let place = try await StorePlace(backend)
        let done = Atomic(0)
        let faults = StoreFaults(beforeCommit: {
            if done.add(1, ordering: .relaxed).oldValue >= commits {
                throw PowerLoss()
            }
        })
        let store = try await place.open(faults: faults)
        try? await store.createRun(.sample("a"), outbox: Self.adding("run"))
        try? await store.append([.sample("a", 1)], outbox: Self.adding("record"))
        try? await store.appendAudit([], with: StoreSetting(key: "freeze", value: "on"), outbox: Self.adding("setting"))
        await store.close()
        let reopened = try await place.open()
        let runs = try await reopened.runs(.unfinished)
        let settings = try await reopened.setting("freeze") == nil ? 0 : 1
        #expect(runs.count + Int(runs.first?.recordCount ?? 0) + settings == commits)
        #expect(
            try await reopened.pendingRows().map(\.message.id) == Array(["run", "record", "setting"].prefix(commits))
        )
        await reopened.close()
    }

    @Test(arguments: Backend.all)
    func `a row is stored once, not with a refused change, and again only after it has failed`(
        on backend: Backend
    ) async throws {
        let place = try await StorePlace(backend)
        let store = try await place.open()
        try await store.createRun(.sample("a"), outbox: Self.adding("1", "2", "1"))
        await #expect(throws: StoreError.self) { try await store.append([.sample("a", 5)], outbox: Self.adding("gap")) }
        var expected = Self.row("1")
        expected.number = 1
        #expect(try await store.pendingRows().first == expected)
        try await Self.end("1", as: .delivered, in: store)
        try await Self.end("2", as: .failed, in: store)
        let lastNumber = try #require(try await store.outbox(.latest).last).number
        var again = Self.adding("1", "2")
        again.retried = again.added.map(\.id)
        again.add(followUp: Self.row("end", of: "silent").message, cluster: nil)
        try await store.changeOutbox(again)
        #expect(try await store.outbox(.latest).map(\.state) == [.delivered, .pending])
        #expect(try await store.pendingRows(after: lastNumber).map(\.message.id) == ["2"])
        await store.close()
    }

    @Test(arguments: Backend.all)
    func `cancelling a key cancels the keys below it, and a late failure does not undo that`(
        on backend: Backend
    ) async throws {
        let place = try await StorePlace(backend)
        let store = try await place.open()
        let keys = ["run", "run step", "run step ada", "run-step", "run2"]
        try await store.changeOutbox(OutboxChanges(added: keys.map { Self.row($0, key: $0) }))
        var changes = OutboxChanges()
        changes.updated = try await store.pendingRows()
        changes.cancel("run", at: Self.start)
        try await store.changeOutbox(changes)
        #expect(try await store.pendingRows().map(\.escalation) == ["run-step", "run2"])
        #expect(try await store.outbox(.escalation("run step")).map(\.state) == [.cancelled, .cancelled])
        await store.close()
    }

    @Test(arguments: Backend.all)
    func `pruning keeps pending rows and those of unfinished runs`(on backend: Backend) async throws {
        let place = try await StorePlace(backend)
        let store = try await place.open()
        var changes = OutboxChanges(added: ["a", "old", "waiting", "new"].map { Self.row($0, of: $0) })
        changes.threads = ["a", "old"].map { OutboxThread(channel: "mail", incident: $0, state: "ts") }
        changes.statuses["mail"] = ChannelStatus()
        try await store.createRun(.sample("a"), outbox: changes)
        #expect(try await store.channelStatuses() == changes.statuses)
        for id in ["a", "old", "new"] {
            try await Self.end(id, as: .expired, in: store)
        }
        let counts = try await store.outboxCounts(at: Self.start, expiredSince: Self.start)
        #expect(counts == ["mail": OutboxCounts(queued: 1, expired: 3)])
        try await store.pruneOutbox(before: Self.start, keeping: 1)
        #expect(try await store.outbox(.latest).map(\.message.id) == ["a", "waiting", "new"])
        try await store.pruneOutbox(before: Self.start + .seconds(1), keeping: 100)
        #expect(try await store.outbox(.latest).map(\.message.id) == ["a", "waiting"])
        #expect(try await store.outboxThread(channel: "mail", incident: "a")?.state == "ts")
        #expect(try await store.outboxThread(channel: "mail", incident: "old") == nil)
        await store.close()
    }

    @Test(arguments: Backend.all)
    func `a damaged row becomes a critical message`(on backend: Backend) async throws {
        let place = try await StorePlace(backend)
        let first = try await place.open()
        try await first.changeOutbox(Self.adding("1", "2"))
        await first.close()
        try await place.execute("UPDATE outbox SET body = '{' WHERE number = 1")
        let store = try await place.open()
        #expect(try await store.pendingRows().map(\.message.severity) == [.critical, .info])
        await store.close()
    }

    @Test func `a store of schema 4 is read as it is, and migrated by an engine`() async throws {
        let place = TemporaryStore()
        let first = try place.open()
        try await first.createRun(.sample("a"), first: [.sample("a", 1)])
        await first.close()
        try RawSQLite.execute("\(Self.dropTables); PRAGMA user_version = 4", at: place.database)
        let reader = try place.open(.readOnly)
        #expect(try await reader.pendingRows().isEmpty)
        #expect(try await reader.channelStatuses().isEmpty)
        let engine = try place.open()
        try await engine.append([.sample("a", 2)], outbox: Self.adding("new"))
        #expect(try await reader.records(of: "a").count == 2)
        #expect(try await reader.pendingRows().map(\.message.id) == ["new"])
        await reader.close()
        await engine.close()
    }

    static let dropTables =
        "DROP TABLE decision; DROP TABLE outbox; DROP TABLE outbox_thread; DROP TABLE outbox_channel"
}
