// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc
import RunStorage
import RunVocabulary
import SQLiteStorage
package import SelfhealConfiguration
package import SelfhealEngine

/// The backup before a migration, which has the store without the configuration.
///
/// A daemon with a long history first saves only the rows that can change, so that it starts at once. It adds the
/// history while it runs, and prunes nothing until then.
package struct MigrationBackup: Sendable {
    /// A store with up to this many runs is backed up whole before the daemon starts.
    package static let shortHistory = 1_000

    private let configuration: SelfhealConfiguration

    package init(of configuration: SelfhealConfiguration) {
        self.configuration = configuration
    }

    /// The directory with the rows that were saved before the migration, until the history has been added.
    package var firstPart: String { "\(self.configuration.migrationBackupDirectory)/incomplete" }

    package var isIncomplete: Bool { self.firstPartStatus != nil }

    private var firstPartStatus: stat? { Directory.status(of: "\(self.firstPart)/\(StoreFile.name)") }

    /// Adds the history, and returns the words that say where the backup is, or `nil` if the store has been replaced.
    package func complete() async throws -> String? {
        guard let saved = self.firstPartStatus else {
            return nil
        }
        let work = try WorkDirectory(in: self.firstPart)
        var description: String?
        do {
            defer { work.remove() }
            let current = try SQLiteCopySource(directory: self.firstPart)
            let target = try SQLiteCopyTarget(directory: work.path, like: current)
            let store = try await StoreAccess.copySource(self.configuration)
            if try await SplitCopy.join(current, withHistoryOf: store, into: target) {
                let time = Instant(milliseconds: Int64(saved.st_mtim.tv_sec) * 1_000)
                description = try await self.write {
                    try await $0.write("\(work.path)/\(StoreFile.name)", of: time, to: $1, in: work)
                }
            }
        }
        self.removeFirstPart()
        return description
    }

    fileprivate func begin(defersLongHistory: Bool) async throws -> String {
        self.removeFirstPart()
        if defersLongHistory, case let store = try await StoreAccess.copySource(self.configuration),
            try await SplitCopy.runCount(of: store) > Self.shortHistory
        {
            try Directory.create(self.firstPart)
            let target = try SQLiteCopyTarget(directory: self.firstPart, like: store)
            try await SplitCopy.copyCurrentRows(from: store, to: target)
            return "the backup that the log event 'migration_backup' will name"
        }
        return try await self.write { try await $0.write(to: $1, isStoreIdle: true) }
    }

    private func write(_ body: (BackupCreation, BackupLocation) async throws -> StoredBackup) async throws -> String {
        let (directory, settings) = (self.configuration.migrationBackupDirectory, self.configuration.backup)
        let location = try BackupLocation(directory, settings: settings, environment: [:])
        // The backup stays in the store's directory, so a key that cannot be read must not keep the daemon from starting.
        let keys = try? settings.keys()
        let backup = try await body(BackupCreation(of: self.configuration, files: [], keys: keys), location)
        // Attempts that fail after their backup must not fill the disk, and the directory may be a link to other backups.
        let latest = LocalMarker(
            "\(directory.split(separator: "/").last ?? "").latest",
            beside: self.configuration.storeDirectory
        )
        if let earlier = latest.value, earlier != backup.name, StoredBackup(name: earlier, size: 0) != nil {
            try? await location.delete(earlier)
        }
        latest.set(backup.name)
        return "the \(keys == nil ? "unencrypted" : "encrypted") backup \(location.path(of: backup.name))"
    }

    private func removeFirstPart() {
        Directory.remove(self.firstPart)
    }
}

extension StoreUpgrade {
    /// With `defersLongHistory`, the caller must later call ``MigrationBackup/complete()``.
    package init(defersLongHistory: Bool = false, report: @escaping @Sendable (Stage, _ message: String) -> Void) {
        self.init(
            backUp: { try await MigrationBackup(of: $0).begin(defersLongHistory: defersLongHistory) },
            report: report
        )
    }
}
