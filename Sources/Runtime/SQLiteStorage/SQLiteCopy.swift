// Selfheal
// SPDX-License-Identifier: Apache-2.0

import GRDB
import Glibc
package import RunStorage

/// Reads a SQLite store in one transaction.
package final class SQLiteCopySource: CopySource {
    package let name: String
    package let term: UInt64
    package let destination: String?
    fileprivate let schema: Int
    private let database: DatabaseQueue

    package init(directory path: String) throws(StoreError) {
        let directory = StoreDirectory(path: path)
        try directory.inspect()
        guard directory.hasDatabase else {
            throw StoreError(.noStore, "there is no store in \(directory.path)")
        }
        self.name = directory.database
        do {
            self.database = try Connection.reading(from: directory.database, keepsTransactions: true)
            (self.term, self.destination, self.schema) = try self.database.inDatabase { database in
                try database.execute(sql: "BEGIN")
                let schema = try StoreSchema.inspect(database, path: directory.database)
                return (try StoreSchema.term(database), try StoreSchema.destination(database), schema)
            }
        } catch {
            throw .opening(directory.database, error)
        }
    }

    package var hasDecisions: Bool { self.schema >= StoreSchema.firstWithDecisions }

    package func rows(of table: StoreTable, after key: [String?]) async throws(StoreError) -> [[String?]] {
        do {
            return try await self.database.writeWithoutTransaction { database in
                // An older schema lacks some tables.
                guard try database.tableExists(table.name) else {
                    return []
                }
                let sql = table.selectBatch(prefix: "", isFirst: key.isEmpty)
                let rows = try Row.fetchCursor(database, sql: sql, arguments: StatementArguments(key))
                return try Array(rows.map { row in table.columns.indices.map { row[$0] as String? } })
            }
        } catch {
            throw .reading(from: self.name, error)
        }
    }

    /// The trigger also stops versions of Selfheal that do not know the mark.
    package func markMigrated(to destination: String) async throws(StoreError) {
        do {
            try await Connection.writing(to: self.name, pageLimit: nil).write { database in
                guard try StoreSchema.term(database) == self.term else {
                    throw StoreError.takenDuringCopy(self.name)
                }
                try database.execute(
                    sql: """
                        CREATE TABLE migrated (destination TEXT NOT NULL) STRICT;
                        INSERT INTO migrated VALUES (?);
                        CREATE TRIGGER store_migrated BEFORE UPDATE ON store
                            BEGIN SELECT RAISE(ABORT, 'this store was migrated to PostgreSQL'); END;
                        """,
                    arguments: [destination]
                )
            }
        } catch {
            throw .writing(to: self.name, error)
        }
    }
}

/// Builds a SQLite store in a temporary file, and renames it when it is complete.
package final class SQLiteCopyTarget: CopyTarget {
    package let name: String
    private let directory: StoreDirectory
    private let draft: String
    private let database: DatabaseQueue

    /// Refuses a directory with a store, unless that was migrated; it is then kept under another name.
    ///
    /// The caller must keep engines out of the directory. A backup is made `like` its source: it gets the schema of the
    /// same release, so that this release can restore it.
    package init(directory path: String, like source: (any CopySource)? = nil) throws(StoreError) {
        let directory = StoreDirectory(path: path)
        try directory.prepare()
        if directory.hasDatabase, try SQLiteCopySource(directory: path).destination == nil {
            throw .notEmpty(directory.path)
        }
        self.name = directory.database
        self.directory = directory
        self.draft = "\(directory.database).partial"
        unlink(self.draft)
        let file = open(self.draft, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard file >= 0 else {
            throw StoreError(.cannotOpen, "cannot create \(self.draft): \(String(cString: strerror(errno)))")
        }
        close(file)
        do {
            var configuration = Configuration()
            configuration.allowsUnsafeTransactions = true
            self.database = try DatabaseQueue(path: self.draft, configuration: configuration)
            try self.database.inDatabase { database in
                // An incomplete draft is discarded, so it needs no journal on disk.
                try database.execute(sql: "PRAGMA journal_mode = MEMORY; PRAGMA synchronous = FULL")
                let version =
                    (source as? SQLiteCopySource)?.schema
                    ?? (source?.hasDecisions == false ? StoreSchema.firstWithDecisions - 1 : StoreSchema.version)
                try StoreSchema.migrate(database, path: directory.database, to: version)
                try database.execute(sql: "BEGIN")
            }
        } catch {
            throw .opening(directory.database, error)
        }
    }

    deinit {
        unlink(self.draft)
    }

    package func insert(_ rows: [[String?]], into table: StoreTable) async throws(StoreError) {
        let (columns, values) = (
            table.columns.joined(separator: ", "), databaseQuestionMarks(count: table.columns.count)
        )
        do {
            try await self.database.writeWithoutTransaction { database in
                let insert = try PreparedWrite(
                    "INSERT INTO \(table.name) (\(columns)) VALUES (\(values))",
                    in: database
                )
                for row in rows {
                    for (index, value) in row.enumerated() {
                        try insert.bind(value, at: Int32(index + 1))
                    }
                    try insert.execute()
                }
            }
        } catch {
            throw .writing(to: self.draft, error)
        }
    }

    package func commit(term: UInt64) async throws(StoreError) {
        do {
            try await self.database.writeWithoutTransaction { database in
                try database.execute(sql: "UPDATE store SET term = ?; COMMIT", arguments: [Int64(bitPattern: term)])
            }
            try self.database.close()
        } catch {
            throw .writing(to: self.draft, error)
        }
        for suffix in ["", "-wal", "-shm"] where access(self.name + suffix, F_OK) == 0 {
            try Self.move(self.name + suffix, to: "\(self.name).migrated\(suffix)")
        }
        try Self.move(self.draft, to: self.name)
        self.directory.flush(self.directory.path)
    }

    private static func move(_ path: String, to new: String) throws(StoreError) {
        guard rename(path, new) == 0 else {
            throw StoreError(.cannotOpen, "cannot rename \(path) to \(new): \(String(cString: strerror(errno)))")
        }
    }
}
