// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import PostgresClient
import PostgresStorage
import RunStorage
import RunVocabulary
import SQLiteStorage
import ServerFixtures

/// A kind of store; the tests that take one as an argument are the conformance suite of `Store`.
enum Backend: CaseIterable {
    case sqlite
    case postgres
    case pgbouncer

    static let all = [Backend.sqlite, .postgres]
}

/// The PostgreSQL server that all tests share, which runs until the process exits.
struct SharedServer {
    private nonisolated(unsafe) static var running: PostgresServer?

    /// A commit waits for the absent standby only in a database that sets `synchronous_commit` to `on`.
    static let shared = Task { () throws -> SharedServer in
        let server = try await PostgresServer(password: "p@ss")
        Self.running = server
        atexit {
            SharedServer.running?.stop()
            SharedServer.running = nil
        }
        let certificate = try await server.createCertificate()
        try await server.start([
            "max_connections=400", "ssl=on", "synchronous_standby_names=absent", "synchronous_commit=local",
            "autovacuum=off",
        ])
        return SharedServer(port: server.port, poolerPort: try await server.startPooler(), certificate: certificate)
    }

    let port: UInt16
    let poolerPort: UInt16
    let certificate: String

    func url(_ database: String, ports: [UInt16]? = nil, options: String = "sslmode=disable") -> String {
        let hosts = (ports ?? [self.port]).map { "127.0.0.1:\($0)" }.joined(separator: ",")
        return "postgres://postgres:p%40ss@\(hosts)/\(database)?\(options)"
    }

    /// Runs a statement outside a transaction.
    func execute(_ sql: String, in database: String = "postgres") async throws {
        let host = try PostgresURL(Secret(self.url(database))).hosts[0].options
        let connection = try await PostgresConnection.open(host, by: .now + .seconds(180))
        _ = try await connection.query(sql, rowLimit: 100, by: .now + .seconds(180))
    }

    static func term(at url: String) async throws -> UInt64 {
        try await PostgresStore.open(PostgresDatabase(url: Secret(url)), term: nil).term
    }

    /// Changes the lease, in place of a wait or a promotion.
    static func updateLease(at url: String, set assignment: String) async throws {
        try await PostgresDatabase(url: Secret(url)).query("UPDATE selfheal_lease SET \(assignment)")
    }

    func createDatabase() async throws -> String {
        let name = "test_\(UInt64.random(in: 0...UInt64.max))"
        try await self.execute("CREATE DATABASE \(name)")
        return name
    }
}

/// A directory or a database for one test's store.
final class StorePlace: Sendable {
    private let local = TemporaryStore()
    let database: PostgresDatabase?

    init(_ backend: Backend) async throws {
        guard backend != .sqlite else {
            self.database = nil
            return
        }
        let server = try await SharedServer.shared.value
        let url = server.url(
            try await server.createDatabase(),
            ports: backend == .pgbouncer ? [server.poolerPort] : nil
        )
        self.database = try PostgresDatabase(url: Secret(url))
    }

    func open(_ mode: SQLiteStore.Mode = .engine, faults: StoreFaults = StoreFaults()) async throws -> any QueuedStore {
        guard let database = self.database else {
            return try self.local.open(mode, faults: faults)
        }
        let term = mode == .engine ? try await database.startTerm() : nil
        return try await PostgresStore.open(database, term: term, beforeCommit: faults.beforeCommit)
    }

    /// Runs SQL with SQLite's table names, bypassing the store.
    func execute(_ sql: String) async throws {
        guard let database = self.database else {
            return try RawSQLite.execute(sql, at: self.local.database)
        }
        let renamed = sql.replacing("UPDATE ", with: "UPDATE selfheal_").replacing("FROM ", with: "FROM selfheal_")
        try await database.transaction(renamed.split(separator: ";").map { (String($0), []) })
    }

    /// Gives a closed store the schema of Selfheal 0.5.0.
    func removeDecisions() async throws {
        guard let database = self.database else {
            return try await self.execute("DROP TABLE decision; PRAGMA user_version = 5")
        }
        try await database.transaction([
            ("DROP TABLE selfheal_decision", []), ("UPDATE selfheal_store SET version = 1", []),
        ])
    }

    /// Returns the size of the SQLite file, or that of the audit table after what PostgreSQL's autovacuum does.
    func auditBytesAfterVacuum() async throws -> Int {
        guard let database = self.database else {
            return try Data(contentsOf: URL(filePath: self.local.database)).count
        }
        let name = try await database.query("SELECT current_database() AS name").first?["name"] ?? ""
        try await SharedServer.shared.value.execute("VACUUM selfheal_audit", in: name)
        let rows = try await database.query("SELECT pg_table_size('selfheal_audit') AS size")
        return Int(rows.first?["size"] ?? "") ?? 0
    }

    func source() async throws -> any CopySource {
        guard let database = self.database else {
            return try SQLiteCopySource(directory: self.local.directory)
        }
        return try await PostgresCopySource(database)
    }

    func target() async throws -> any CopyTarget {
        guard let database = self.database else {
            return try SQLiteCopyTarget(directory: self.local.directory)
        }
        return try await PostgresCopyTarget(database)
    }

    /// Returns the first rows of every table.
    func contents() async throws -> [String: [[String?]]] {
        let source = try await self.source()
        var tables: [String: [[String?]]] = [:]
        for table in StoreTable.all {
            tables[table.name] = try await source.rows(of: table, after: [])
        }
        return tables
    }
}

extension PostgresDatabase {
    func startTerm() async throws -> UInt64? {
        try await PostgresSchema.prepare(self)
        let row = try await self.query("UPDATE selfheal_store SET term = term + 1 RETURNING term, version")[0]
        let term = row["term"].flatMap { UInt64($0) }
        if let term, let version = row["version"].flatMap({ Int($0) }), version < PostgresSchema.version {
            try await PostgresSchema.migrate(self, from: version, term: term)
        }
        return term
    }
}
