// Selfheal
// SPDX-License-Identifier: Apache-2.0

import PostgresClient
package import RunStorage
import RunVocabulary

/// A transaction of several round trips on its own connection, which the server ends if this process stalls.
private struct LongTransaction {
    /// The time limit of each batch, and of each pause between two.
    private static let timeout = Duration.seconds(120)

    private let connection: PostgresConnection
    private let name: String

    init(_ database: PostgresDatabase, _ begin: String) async throws(StoreError) {
        self.connection = try await database.finder.connect(by: .now + PostgresDatabase.timeout).connection
        self.name = database.name
        let milliseconds = "\(Self.timeout.components.seconds * 1_000)"
        try await self.query(begin)
        try await self.query(PostgresDatabase.preamble, [milliseconds])
        try await self.query("SELECT set_config('idle_in_transaction_session_timeout', $1, true)", [milliseconds])
    }

    @discardableResult
    func query(_ sql: String, _ parameters: [String?] = []) async throws(StoreError) -> [PostgresDatabase.Row] {
        do {
            return try await self.connection.pipeline([(sql, parameters)], by: .now + Self.timeout)[0]
        } catch {
            throw StoreError(error, at: self.name)
        }
    }
}

extension StoreTable {
    fileprivate func exists(inSchema version: Int) -> Bool {
        self.name != "decision" || version >= PostgresSchema.firstWithDecisions
    }
}

/// Reads a PostgreSQL store in one snapshot.
package struct PostgresCopySource: CopySource {
    package let term: UInt64
    package let destination: String?
    private let schema: Int
    private let database: PostgresDatabase
    private let transaction: LongTransaction

    package init(_ database: PostgresDatabase) async throws(StoreError) {
        self.database = database
        self.transaction = try await LongTransaction(database, "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY")
        guard try await !self.transaction.query("SELECT 1 WHERE to_regclass('selfheal_store') IS NOT NULL").isEmpty
        else {
            throw StoreError(.noStore, "there is no store in \(database.name)")
        }
        let rows = try await self.transaction.query("SELECT * FROM selfheal_store")
        (self.schema, self.term, self.destination) = try PostgresSchema.check(rows, of: database)
    }

    package var name: String { self.database.name }
    package var hasDecisions: Bool { self.schema >= PostgresSchema.firstWithDecisions }

    package func rows(of table: StoreTable, after key: [String?]) async throws(StoreError) -> [[String?]] {
        guard table.exists(inSchema: self.schema) else {
            return []
        }
        return try await self.transaction.query(table.selectBatch(prefix: "selfheal_", isFirst: key.isEmpty), key)
            .map { row in table.columns.map { row[$0] } }
    }

    /// The new term fences the current writer, and a trigger refuses all later terms.
    package func markMigrated(to destination: String) async throws(StoreError) {
        let sql = "UPDATE selfheal_store SET migrated_to = $1, term = term + 1 WHERE term = $2 RETURNING term"
        guard try await !self.database.query(sql, [destination, "\(self.term)"]).isEmpty else {
            throw .takenDuringCopy(self.name)
        }
    }
}

/// Fills an empty PostgreSQL store in one transaction.
package struct PostgresCopyTarget: CopyTarget {
    package let name: String
    private let transaction: LongTransaction

    /// Creates the schema if needed, and refuses a store with any data.
    package init(_ database: PostgresDatabase) async throws(StoreError) {
        do {
            try await PostgresSchema.prepare(database)
        } catch {
            throw error.code == .migrated ? .notEmpty(database.name) : error
        }
        self.name = database.name
        self.transaction = try await LongTransaction(database, "BEGIN")
        // This keeps engines out until the commit, and then fences any that has started already.
        let rows = try await self.transaction.query("UPDATE selfheal_store SET term = term + 1 RETURNING *")
        let schema = try PostgresSchema.check(rows, of: database).version
        let anyRow = StoreTable.all.filter { $0.exists(inSchema: schema) }.map {
            "(SELECT 1 FROM selfheal_\($0.name) LIMIT 1)"
        }.joined(separator: " UNION ")
        guard try await self.transaction.query(anyRow).isEmpty else {
            throw .notEmpty(database.name)
        }
        // An empty store needs no backup.
        if schema < PostgresSchema.version {
            try await self.transaction.query(PostgresSchema.migration(from: schema))
        }
    }

    package func insert(_ rows: [[String?]], into table: StoreTable) async throws(StoreError) {
        let objects = rows.map { row in JSON.object(zip(table.columns, row).map { JSONMember($0, .stored($1)) }) }
        let name = "selfheal_\(table.name)"
        try await self.transaction.query(
            "INSERT INTO \(name) SELECT * FROM json_populate_recordset(NULL::\(name), $1)",
            [JSON.array(objects).text]
        )
    }

    package func commit(term: UInt64) async throws(StoreError) {
        try await self.transaction.query(
            "SELECT setval('selfheal_outbox_number_seq', max(number)) FROM selfheal_outbox"
        )
        try await self.transaction.query("UPDATE selfheal_store SET term = greatest(term, $1)", ["\(term)"])
        try await self.transaction.query("COMMIT")
    }
}
