// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
import PostgresStorage
import RunStorage
import RunVocabulary
import SQLiteStorage
import ServerFixtures
import TestSupport
import Testing

/// Tests what only PostgreSQL has: terms across processes, connections, and commits that a standby confirms.
@Suite struct PostgresTests {
    @Test(arguments: [Backend.postgres, .pgbouncer])
    func `a write of an earlier term is refused, and ends that engine's writing`(on backend: Backend) async throws {
        let place = try await StorePlace(backend)
        let old = try await place.open()
        try await old.createRun(.sample("r1"))
        let new = try await place.open()
        #expect(await AppendTests.code { try await old.append([.sample("r1", 1)]) } == .writeFailed(.fenced))
        #expect(old.fault?.code == .writeFailed(.fenced))
        try await new.append([.sample("r1", 1, "[]")])
        let reader = try await place.open(.readOnly)
        #expect(try await reader.records(of: "r1") == [.sample("r1", 1, "[]")])
        #expect(await AppendTests.code { try await reader.setSetting("freeze", to: "on") } == .readOnly)
        await new.close()
        #expect(await AppendTests.code { try await new.setSetting("freeze", to: "on") } == .closed)
    }

    @Test func `several instances create the schema at once, and a newer one is refused`() async throws {
        let place = try await StorePlace(.pgbouncer)
        let database = try #require(place.database)
        #expect(await AppendTests.code { _ = try await place.open(.readOnly) } == .noStore)
        try await withThrowingTaskGroup { group in
            for _ in 0..<6 {
                group.addTask { try await PostgresSchema.prepare(database) }
            }
            try await group.waitForAll()
        }
        await #expect(throws: StoreError.self) { try await place.execute("DELETE FROM audit") }
        try await place.execute("UPDATE store SET version = 99")
        #expect(await AppendTests.code { _ = try await place.open() } == .schemaTooNew(found: 99, known: 2))
    }

    @Test func `a closed and a silent host are skipped, with TLS, and a lost connection is replaced`() async throws {
        let server = try await SharedServer.shared.value
        let (name, closed) = (try await server.createDatabase(), try ClosedPort())
        let silent = try ClosedPort()
        silent.listenWithoutAnswering()
        let options = "sslmode=verify-full&sslrootcert=\(server.certificate)"
        let url = server.url(name, ports: [closed.port, silent.port, server.port], options: options)
        let database = try PostgresDatabase(url: Secret(url))
        let sql = "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()"
        // On a loaded machine the real host can miss its time limit too.
        try await waitUntil("a connection") { (try? await database.query(sql)) == [["ssl": "t"]] }

        let single = try PostgresDatabase(url: Secret(server.url(name, options: options)))
        try await single.query(sql)
        let end = "SELECT pg_terminate_backend(pid, 180000) FROM pg_stat_activity WHERE datname = '\(name)'"
        try await server.execute(end)
        #expect(try await single.query(sql) == [["ssl": "t"]])
        #expect(
            await AppendTests.code { try await single.query("SELECT pg_sleep(600)", within: .milliseconds(100)) }
                == .unreachable
        )

        try await server.execute("ALTER DATABASE \(name) SET default_transaction_read_only = on")
        #expect(
            await AppendTests.code { try await PostgresDatabase(url: Secret(server.url(name))).query(sql) }
                == .unreachable
        )
        withExtendedLifetime((closed, silent)) {}
    }

    @Test func `a commit whose wait for the standby is cancelled fails`() async throws {
        let server = try await SharedServer.shared.value
        let name = try await server.createDatabase()
        let control = try PostgresDatabase(url: Secret(server.url(name)))
        let term = try await control.startTerm()
        // Neither setting may hide the failure.
        let options = "sslmode=disable&options=-csynchronous_commit%3Doff%20-cclient_min_messages%3Derror"
        let store = try await PostgresStore.open(
            PostgresDatabase(url: Secret(server.url(name, options: options))),
            term: term
        )
        async let code = AppendTests.code { try await store.setSetting("freeze", to: "on") }
        let cancel = "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE datname = $1 AND wait_event = 'SyncRep'"
        try await waitUntil("the commit waits") { try await !control.query(cancel, [name]).isEmpty }
        #expect(await code == .writeFailed(.unreachable))
        #expect(store.fault?.message.contains("standby") == true)
    }

    @Test func `zero bytes and long ids from outside do not fail a transaction`() async throws {
        let place = try await StorePlace(.postgres)
        let store = try await place.open()
        let alert = AlertRow(runbook: "drain", subject: "a\0b", began: "", at: 1, body: "{}")
        #expect(try await store.acceptAlerts([alert, alert]) == [1, nil])
        #expect(try await store.hasAlerts([alert]) == [true])
        var row = OutboxRow.sample
        row.id = (0..<1_000).map { _ in "\(UInt64.random(in: 0...UInt64.max))" }.joined(separator: "\0")
        try await store.changeOutbox(OutboxChanges(added: [row, row]))
        #expect(try await store.outbox(.id(row.id)).map(\.id) == [row.id])
    }

    @Test(arguments: [
        "postgres://u:hunter2@x@h/db", "postgres://u:hunter2/x@h/db", "postgres://u:hunter2@h/db?no=1", "hunter2",
    ])
    func `a malformed URL is refused without showing the password`(url: String) {
        let error = #expect(throws: StoreError.self) { try PostgresDatabase(url: Secret(url)) }
        #expect(error?.code == .cannotOpen)
        #expect(error?.message.contains("hunter2") == false)
    }
}

extension OutboxRow {
    static var sample: OutboxRow {
        let message = OutboxMessage(
            id: "1",
            incident: "a",
            runbook: "heal",
            title: "Heal",
            severity: .info,
            text: "größe",
            at: Instant(milliseconds: 1)
        )
        return OutboxRow(message, to: "mail", origin: .run)
    }
}
