// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Leadership
import PostgresStorage
package import RunStorage
import SQLiteStorage
package import SelfhealConfiguration

/// Backs up a store of an older schema and then migrates it, for a program that has taken the store.
///
/// The migration is one transaction. A program that is killed before it commits leaves the store as it was.
package struct StoreUpgrade: Sendable {
    package enum Stage: Sendable {
        case began
        case finished
    }

    /// Writes the backup, and returns the words that say where it is.
    package typealias Backup = @Sendable (SelfhealConfiguration) async throws -> String

    private let backUp: Backup
    private let report: @Sendable (Stage, _ message: String) -> Void

    package init(backUp: @escaping Backup, report: @escaping @Sendable (Stage, _ message: String) -> Void) {
        (self.backUp, self.report) = (backUp, report)
    }

    /// Holds the lock of the SQLite store meanwhile, which no older engine then has.
    func perform(inDirectoryOf configuration: SelfhealConfiguration) async throws(StoreError) {
        let directory = configuration.storeDirectory
        guard try StoreFile.olderSchema(in: directory) != nil else {
            return
        }
        let lock = try EngineLock(directory: directory)
        defer { lock.release() }
        if let found = try StoreFile.olderSchema(in: directory) {
            try await self.perform(configuration, from: found) { () throws(StoreError) in
                try StoreFile.migrate(in: directory)
            }
        }
    }

    /// Migrates a PostgreSQL store if it needs that, and releases the lease if that fails.
    package func perform(_ configuration: SelfhealConfiguration, under lease: Lease) async throws(StoreError) {
        guard lease.grant.schema < PostgresSchema.version else {
            return
        }
        do {
            try await self.perform(configuration, from: lease.grant.schema, lease.migrateStore)
        } catch {
            await lease.release()
            throw error
        }
    }

    private func perform(
        _ configuration: SelfhealConfiguration,
        from found: Int,
        _ migrate: () async throws(StoreError) -> Void
    ) async throws(StoreError) {
        let known = configuration.storeSchemaVersion
        let directory = configuration.migrationBackupDirectory
        self.report(.began, "backing up the store, before migrating it from schema \(found) to \(known)")
        let backup: String
        do {
            backup = try await self.backUp(configuration)
        } catch let error as StoreError where error.code == .unreachable {
            throw error
        } catch {
            throw StoreError(
                .cannotOpen,
                "the store was not migrated, because its backup failed: \(error); fix that and try again, or keep "
                    + "using the previous version. The backup needs room for the whole store in \(directory), which "
                    + "may be a link to another disk"
            )
        }
        try await migrate()
        self.report(
            .finished,
            "migrated the store to schema \(known), which older versions cannot use; to go back, restore \(backup)"
        )
    }
}

extension SelfhealConfiguration {
    package var migrationBackupDirectory: String { "\(self.storeDirectory)/before-schema-\(self.storeSchemaVersion)" }
}
