// Selfheal
// SPDX-License-Identifier: Apache-2.0

import PostgresStorage
package import RunStorage
import RunVocabulary
package import SQLiteStorage
package import SelfhealConfiguration

/// Opens the store that a configuration names, whether that is SQLite or PostgreSQL.
package enum StoreAccess {
    package enum Purpose: Sendable {
        /// Changes nothing, and is safe beside a running engine.
        case reading
        /// Creates or migrates the store, and starts a new term.
        case writing
    }

    /// The caller must close the store.
    package static func open(
        _ configuration: SelfhealConfiguration,
        for purpose: Purpose
    ) async throws(StoreError) -> any Store {
        guard let url = configuration.storePostgres else {
            return try self.openSQLite(configuration, for: purpose)
        }
        let database = try PostgresDatabase(url: url)
        guard purpose == .writing else {
            return try await PostgresStore.open(database, term: nil, onClose: { await database.close() })
        }
        let lock = try self.lockDirectory(configuration)
        try await PostgresSchema.prepare(database)
        try await SharedAuditKeys(configuration, database).require(signing: false)
        let term = try await self.takeTerm(database)
        return try await PostgresStore.open(
            database,
            term: term,
            onClose: {
                await database.close()
                lock.release()
            }
        )
    }

    /// Opens the store for the duration of `body`.
    package static func using<Value>(
        _ configuration: SelfhealConfiguration,
        for purpose: Purpose,
        _ body: (any Store) async throws -> Value
    ) async throws -> Value {
        let store = try await self.open(configuration, for: purpose)
        do {
            let value = try await body(store)
            await store.close()
            return value
        } catch {
            await store.close()
            throw error
        }
    }

    /// Creates and locks the local directory of an instance that uses PostgreSQL.
    ///
    /// A SQLite store in it is refused, because its unfinished runs and its freeze would silently be left behind.
    package static func lockDirectory(_ configuration: SelfhealConfiguration) throws(StoreError) -> EngineLock {
        let lock = try EngineLock(directory: configuration.storeDirectory)
        if let problem = self.unmigratedStore(configuration) {
            throw problem
        }
        return lock
    }

    /// Refuses an instance whose audit keys differ from those of the others that share its PostgreSQL store.
    package static func requireSharedAuditKeys(_ configuration: SelfhealConfiguration) async throws(StoreError) {
        if let url = configuration.storePostgres {
            let database = try PostgresDatabase(url: url)
            try await PostgresSchema.prepare(database)
            try await SharedAuditKeys(configuration, database).require(signing: true)
        }
    }

    /// Returns the instance that holds the lease of a PostgreSQL store, if that can be determined.
    static func leader(_ configuration: SelfhealConfiguration) async -> String? {
        guard let url = configuration.storePostgres else {
            return nil
        }
        let sql = "SELECT holder FROM selfheal_lease WHERE expires_at > now()"
        return try? await PostgresDatabase(url: url).query(sql).first?["holder"]
    }

    static func openSQLite(_ configuration: SelfhealConfiguration, for purpose: Purpose) throws(StoreError) -> any Store
    {
        guard configuration.storePostgres == nil else {
            throw StoreError(.cannotOpen, "this command does not support 'store.postgres'")
        }
        return try SQLiteStore.open(
            directory: configuration.storeDirectory,
            mode: purpose == .writing ? .engine : .readOnly
        )
    }

    static func unmigratedStore(_ configuration: SelfhealConfiguration) -> StoreError? {
        guard let local = try? SQLiteCopySource(directory: configuration.storeDirectory), local.destination == nil
        else {
            return nil
        }
        return StoreError(
            .notEmpty,
            "'store.postgres' is set, but \(local.name) is still a usable store; move its contents with "
                + "'selfheal store migrate --to postgres', or move the file away"
        )
    }

    private static func takeTerm(_ database: PostgresDatabase) async throws(StoreError) -> UInt64 {
        let rows = try await database.query("UPDATE selfheal_store SET term = term + 1 RETURNING term")
        guard let term = rows.first?["term"].flatMap({ UInt64($0) }) else {
            throw StoreError(.foreignFile, "the term of the store \(database.name) is missing; restore a backup")
        }
        return term
    }
}

extension Engine {
    /// Opens the configured store of either kind, and an engine on it.
    package static func openConfigured(_ configuration: SelfhealConfiguration) async throws(EngineError) -> Engine {
        let store: any Store
        do {
            store = try await StoreAccess.open(configuration, for: .writing)
        } catch {
            throw EngineError(describing: error)
        }
        do {
            return try Engine.open(configuration, store: store)
        } catch {
            await store.close()
            throw error
        }
    }
}
