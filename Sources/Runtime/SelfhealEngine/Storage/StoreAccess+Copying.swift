// Selfheal
// SPDX-License-Identifier: Apache-2.0

import PostgresStorage
package import RunStorage
import RunVocabulary
import SQLiteStorage
package import SelfhealConfiguration

/// The result of `store migrate`.
package struct StoreMigration: Sendable {
    package let source: String
    package let target: String
    /// The ids of the runs that an engine will resume.
    package let unfinished: [String]
}

/// Copies and moves whole stores.
extension StoreAccess {
    /// Writes a consistent copy of the PostgreSQL store to `selfheal.db` in a directory, even while an engine runs.
    ///
    /// The copy of an older schema has the SQLite schema of the same release.
    package static func snapshot(_ configuration: SelfhealConfiguration, into directory: String) async throws {
        let source = try await self.copySource(configuration)
        try await StoreCopy.copy(from: source, to: SQLiteCopyTarget(directory: directory, like: source))
    }

    /// Opens a snapshot of the configured store of either kind.
    package static func copySource(_ configuration: SelfhealConfiguration) async throws -> any CopySource {
        guard configuration.storePostgres != nil else {
            return try SQLiteCopySource(directory: configuration.storeDirectory)
        }
        return try await PostgresCopySource(self.database(of: configuration))
    }

    /// Copies the SQLite store in a directory into the configured PostgreSQL database, which must be empty.
    ///
    /// `prepare` runs once the database is known to be empty, and before any engine can open it.
    package static func load(
        _ directory: String,
        into configuration: SelfhealConfiguration,
        prepare: () throws -> Void
    ) async throws {
        let source = try SQLiteCopySource(directory: directory)
        let target = try await PostgresCopyTarget(self.database(of: configuration))
        try prepare()
        try await StoreCopy.copy(from: source, to: target)
    }

    /// Moves the SQLite store in the configured directory to the configured database.
    package static func migrateToPostgres(
        _ configuration: SelfhealConfiguration,
        upgrade: StoreUpgrade
    ) async throws -> StoreMigration {
        let database = try self.database(of: configuration)
        var local = configuration
        local.storePostgres = nil
        return try await self.holding(local, upgrade) { _ in
            let source = try SQLiteCopySource(directory: local.storeDirectory.absolutePath)
            let target = try await PostgresCopyTarget(database)
            try await SharedAuditKeys(configuration, database).require(signing: true)
            try await self.move(source, to: target)
            return StoreMigration(
                source: source.name,
                target: target.name,
                unfinished: try await self.unfinished(configuration)
            )
        }
    }

    /// Moves the store in the configured database to SQLite in the configured directory.
    package static func migrateToSQLite(
        _ configuration: SelfhealConfiguration,
        upgrade: StoreUpgrade
    ) async throws -> StoreMigration {
        let database = try self.database(of: configuration)
        var local = configuration
        local.storePostgres = nil
        guard self.unmigratedStore(configuration) == nil else {
            throw StoreError.notEmpty(local.storeDirectory)
        }
        return try await self.holding(configuration, upgrade) { store in
            // The lease is not copied, so its record of a promotion would be lost, and commands could run twice.
            if let store, try await !database.query("SELECT 1 FROM selfheal_lease WHERE lost_commits").isEmpty {
                try await HistoryLoss.record(in: store, of: configuration, reason: Engine.promotionLoss)
            }
            let source = try await PostgresCopySource(database)
            let target = try SQLiteCopyTarget(directory: local.storeDirectory.absolutePath)
            try await self.move(source, to: target)
            return StoreMigration(
                source: source.name,
                target: target.name,
                unfinished: try await self.unfinished(local)
            )
        }
    }

    /// Keeps engines out of an existing store, or out of the directory if a migration has marked the store already.
    ///
    /// `body` gets the open store, unless it is marked.
    private static func holding(
        _ configuration: SelfhealConfiguration,
        _ upgrade: StoreUpgrade,
        _ body: ((any Store)?) async throws -> StoreMigration
    ) async throws -> StoreMigration {
        guard try await self.isMigrated(configuration) else {
            return try await self.using(configuration, for: .writing, upgrade: upgrade) { try await body($0) }
        }
        let lock = try EngineLock(directory: configuration.storeDirectory)
        defer { lock.release() }
        return try await body(nil)
    }

    private static func isMigrated(_ configuration: SelfhealConfiguration) async throws(StoreError) -> Bool {
        do {
            try await self.open(configuration, for: .reading).close()
            return false
        } catch {
            guard error.code == .migrated else {
                throw error
            }
            return true
        }
    }

    private static func move(_ source: some CopySource, to target: some CopyTarget) async throws(StoreError) {
        do {
            try await StoreCopy.move(from: source, to: target)
        } catch {
            guard error.code != .migrated else {
                throw error
            }
            throw StoreError(error.code, "\(error.message); nothing was lost, and the same command can be repeated")
        }
    }

    private static func unfinished(_ configuration: SelfhealConfiguration) async throws -> [String] {
        try await self.using(configuration, for: .reading) { try await $0.runs(.unfinished).map(\.id) }
    }
}
