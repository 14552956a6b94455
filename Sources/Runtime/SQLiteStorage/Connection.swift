// Selfheal
// SPDX-License-Identifier: Apache-2.0

import GRDB
import RunStorage

/// Opens and configures the two kinds of connection.
enum Connection {
    /// The one connection that writes and checkpoints.
    static func writing(to path: String, pageLimit: Int?) throws -> DatabaseQueue {
        var configuration = self.common(label: "selfheal.journal")
        configuration.journalMode = .wal
        let database = try DatabaseQueue(path: path, configuration: configuration)
        try database.writeWithoutTransaction { database in
            // Set this after enabling WAL, because GRDB then lowers it to NORMAL, which does not flush commits.
            try database.execute(sql: "PRAGMA synchronous = FULL")
            // The writer checkpoints after its commits; see `WALCheckpointer`.
            try database.execute(sql: "PRAGMA wal_autocheckpoint = 0")
            if let pageLimit {
                try database.execute(sql: "PRAGMA max_page_count = \(pageLimit)")
            }
            try Durability.read(database).require(at: path)
            try StoreSchema.migrate(database, path: path)
        }
        return database
    }

    /// Opens a read-only connection that never checkpoints, so it is safe beside a running engine.
    static func reading(from path: String, keepsTransactions: Bool = false) throws -> DatabaseQueue {
        var configuration = self.common(label: "selfheal.reader")
        configuration.readonly = true
        configuration.allowsUnsafeTransactions = keepsTransactions
        configuration.prepareDatabase { try $0.execute(sql: "PRAGMA query_only = 1") }
        let database = try DatabaseQueue(path: path, configuration: configuration)
        let found = try database.read { try StoreSchema.inspect($0, path: path) }
        guard found > 0 else {
            throw StoreError(.noStore, "\(path) is empty; it is initialized when an engine starts")
        }
        guard found >= StoreSchema.oldestReadable else {
            throw StoreError.unmigrated(path, found: found, known: StoreSchema.version)
        }
        return database
    }

    /// Opens a connection that neither checks nor migrates the schema.
    static func plain(_ path: String, isReadOnly: Bool) throws -> DatabaseQueue {
        var configuration = self.common(label: "selfheal.file")
        configuration.readonly = isReadOnly
        return try DatabaseQueue(path: path, configuration: configuration)
    }

    private static func common(label: String) -> Configuration {
        var configuration = Configuration()
        configuration.label = label
        configuration.busyMode = .timeout(JournalLimits.busySeconds)
        // Memory mapping turns I/O errors into signals, and has been involved in WAL corruption.
        configuration.prepareDatabase { try $0.execute(sql: "PRAGMA mmap_size = 0") }
        return configuration
    }
}

/// The settings that durability depends on, as SQLite reports them.
package struct Durability: Hashable, Sendable {
    package var journalMode: String
    /// 2 is FULL: the log is flushed with every commit.
    package var synchronous: Int
    package var mappedBytes: Int

    package init(journalMode: String, synchronous: Int, mappedBytes: Int) {
        self.journalMode = journalMode
        self.synchronous = synchronous
        self.mappedBytes = mappedBytes
    }

    static func read(_ database: Database) throws -> Durability {
        Durability(
            journalMode: try String.fetchOne(database, sql: "PRAGMA journal_mode") ?? "unknown",
            synchronous: try Int.fetchOne(database, sql: "PRAGMA synchronous") ?? -1,
            mappedBytes: try Int.fetchOne(database, sql: "PRAGMA mmap_size") ?? 0
        )
    }

    func require(at path: String) throws(StoreError) {
        guard self == Durability(journalMode: "wal", synchronous: 2, mappedBytes: 0) else {
            throw StoreError(
                .notDurable,
                "SQLite refused the settings that make \(path) durable: journal_mode \(self.journalMode), "
                    + "synchronous \(self.synchronous), mmap_size \(self.mappedBytes); use a local disk"
            )
        }
    }
}
