// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
package import Leadership
package import PostgresStorage
package import RunStorage
import RunVocabulary
package import SQLiteStorage
package import SelfhealConfiguration

/// Opens the store that a configuration names, whether that is SQLite or PostgreSQL.
package enum StoreAccess {
    package enum Purpose: Sendable {
        /// Changes nothing, and is safe beside a running engine.
        case reading
        /// Creates the store if there is none, and starts a new term.
        case writing
    }

    /// The caller must close the store.
    ///
    /// Without `upgrade`, a store of an older schema can only be read.
    package static func open(
        _ configuration: SelfhealConfiguration,
        for purpose: Purpose,
        upgrade: StoreUpgrade? = nil
    ) async throws(StoreError) -> any Store {
        guard let url = configuration.storePostgres else {
            guard purpose == .writing else {
                return try self.openSQLite(configuration, for: .reading)
            }
            try StorePlace.requireLasting(configuration)
            try await upgrade?.perform(inDirectoryOf: configuration)
            let store = try self.openSQLite(configuration, for: .writing)
            try await StateMigration.perform(in: store, of: configuration)
            return store
        }
        let database = try PostgresDatabase(url: url)
        guard purpose == .writing else {
            return try await PostgresStore.open(database, term: nil, onClose: { await database.close() })
        }
        // Without an engine nothing is sent, so it is enough that the store refuses writes once the lease has ended.
        return try await self.claim(database, of: configuration, upgrade: upgrade) { _ in }.store
    }

    /// Opens a shared store for writing; closing it releases the lease and the lock.
    package static func open(
        _ database: PostgresDatabase,
        of configuration: SelfhealConfiguration,
        under lease: Lease,
        holding lock: EngineLock
    ) async throws(StoreError) -> any Store {
        let store = try await PostgresStore.open(
            database,
            term: lease.grant.term,
            onClose: {
                await lease.release()
                await database.close()
                lock.release()
            }
        )
        try await StateMigration.perform(in: store, of: configuration)
        return store
    }

    /// Takes the lease of a shared store for a command, and opens the store.
    fileprivate static func claim(
        _ database: PostgresDatabase,
        of configuration: SelfhealConfiguration,
        upgrade: StoreUpgrade?,
        onEnd: @escaping @Sendable (Lease.End) -> Void
    ) async throws(StoreError) -> (store: any Store, lease: Lease) {
        // This comes first, because after a migration to SQLite the database's refusal names the right fix.
        try await PostgresSchema.prepare(database)
        let lock = try self.lockDirectory(configuration)
        try await SharedAuditKeys(configuration, database).require(signing: false)
        let identity = InstanceIdentity(commandOf: configuration)
        let lease = try await Election(configuration, as: identity, in: database, isDaemon: false).claim(onEnd: onEnd)
        try await upgrade?.perform(configuration, under: lease)
        do {
            return (try await self.open(database, of: configuration, under: lease, holding: lock), lease)
        } catch {
            await lease.release()
            throw error
        }
    }

    /// Returns the configured database, without connecting to it.
    package static func database(of configuration: SelfhealConfiguration) throws(StoreError) -> PostgresDatabase {
        guard let url = configuration.storePostgres else {
            throw StoreError(.cannotOpen, "the configuration names no database; set 'store.postgres' to its URL")
        }
        return try PostgresDatabase(url: url)
    }

    /// Returns the operators' commands for the instances of an existing shared store.
    package static func clusterControl(_ configuration: SelfhealConfiguration) async throws -> ClusterControl {
        let database = try self.database(of: configuration)
        try await PostgresStore.open(database, term: nil).close()
        return ClusterControl(database)
    }

    /// Opens the store for the duration of `body`.
    package static func using<Value>(
        _ configuration: SelfhealConfiguration,
        for purpose: Purpose,
        upgrade: StoreUpgrade? = nil,
        _ body: (any Store) async throws -> Value
    ) async throws -> Value {
        let store = try await self.open(configuration, for: purpose, upgrade: upgrade)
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
        try StorePlace.requireLasting(configuration)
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

    /// Does the same for a reader of an existing store, and records no key in one of an older schema.
    package static func requireSharedAuditKeys(
        _ configuration: SelfhealConfiguration,
        toRead store: any Store
    ) async throws(StoreError) {
        guard let schema = (store as? PostgresStore)?.schema else {
            return
        }
        let keys = SharedAuditKeys(configuration, try self.database(of: configuration))
        try await schema < PostgresSchema.version ? keys.check() : keys.require(signing: true)
    }

    /// Returns the instance that holds the lease of a PostgreSQL store, if that can be determined.
    static func leader(_ configuration: SelfhealConfiguration) async -> String? {
        try? await ClusterControl(self.database(of: configuration)).status().leader?.id
    }

    static func openSQLite(_ configuration: SelfhealConfiguration, for purpose: Purpose) throws(StoreError) -> any Store
    {
        guard configuration.storePostgres == nil else {
            throw StoreError(.cannotOpen, "this command does not support 'store.postgres'")
        }
        if purpose == .writing {
            try StorePlace.requireLasting(configuration)
        }
        if purpose == .writing, let found = try StoreFile.olderSchema(in: configuration.storeDirectory) {
            throw .unmigrated(
                "the store in \(configuration.storeDirectory)",
                found: found,
                known: SQLiteStore.schemaVersion
            )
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
                + "'selfheal store migrate --to postgres', remove 'store.postgres' to keep using it, or move the "
                + "file away if it is obsolete"
        )
    }
}

extension Engine {
    /// Opens the configured store of either kind, and an engine on it.
    ///
    /// `exit` is called with the reason if the lease of a shared store ends, and must end the process.
    package static func openConfigured(
        _ configuration: SelfhealConfiguration,
        upgrade: StoreUpgrade,
        exit: @escaping @Sendable (_ reason: String) -> Void
    ) async throws(EngineError) -> Engine {
        var opened: (any Store)?
        do {
            guard configuration.storePostgres != nil else {
                opened = try await StoreAccess.open(configuration, for: .writing, upgrade: upgrade)
                return try Engine.open(configuration, store: opened)
            }
            let database = try StoreAccess.database(of: configuration)
            let (store, lease) = try await StoreAccess.claim(database, of: configuration, upgrade: upgrade) {
                exit($0.description)
            }
            opened = store
            let engine = try Engine.open(configuration, store: store, lease: lease)
            _ = try await engine.recover()
            return engine
        } catch {
            await opened?.close()
            throw EngineError(describing: error)
        }
    }
}
