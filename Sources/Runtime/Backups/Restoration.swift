// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc
import RunReports
import RunStorage
import RunVocabulary
import SQLiteStorage
package import SelfhealConfiguration
import SelfhealEngine
import SystemIO

/// Replaces a store with the one in a backup.
///
/// The new store is checked, frozen and given its term in a work directory. Only then is it moved into place, so no
/// engine can find it half restored.
package struct Restoration: Sendable {
    package struct Result: Sendable {
        package let manifest: BackupManifest
        package let term: UInt64
        package let unfinishedRuns: [String]
        /// The number of alerts that were waiting for a run.
        package let droppedAlerts: Int
        /// The directory with the replaced database, if there was one.
        package let oldStore: String?
        /// The steps that are left to the operator.
        package let notes: [String]
    }

    private let store: String
    private let auditKeyDirectory: String?
    private let filesDirectory: String?
    private let shared: SelfhealConfiguration?

    /// Without `auditKeyDirectory` the audit keys go into the store, and without `files` no other file is written.
    ///
    /// If `configuration` names a PostgreSQL database, the backup goes there, and that database must be empty.
    package init(
        store: String,
        auditKeyDirectory: String? = nil,
        files: String? = nil,
        configuration: SelfhealConfiguration? = nil
    ) {
        self.shared = configuration?.storePostgres == nil ? nil : configuration
        self.store = store
        self.auditKeyDirectory = auditKeyDirectory
        self.filesDirectory = files
    }

    package func restore(_ name: String, from location: BackupLocation, keys: BackupKeys?) async throws -> Result {
        try await location.withFile(name) { path, _ in
            let shown = location.path(of: name)
            // This first pass writes nothing, so a bad backup leaves not even a directory behind.
            let archive = try BackupArchive.read(path, named: shown, keys: keys, database: nil)
            let files = try self.missingFiles(of: archive)
            let replacement = try self.lock()
            defer { replacement.release() }
            let work = try WorkDirectory(in: self.store)
            defer { work.remove() }
            _ = try BackupArchive.read(path, named: shown, keys: keys, database: "\(work.path)/\(StoreFile.name)")
            _ = try await BackupVerification.checkStore(in: work, of: shown)

            let known = try max(Self.term(in: work.path), (try? Self.term(in: self.store)) ?? 0)
            try StoreFile.raiseTerm(in: work.path, to: HistoryLoss.term(after: known))
            let reason = "the store was restored from a backup of \(CalendarText.utc(archive.manifest.createdAt))"
            let store = try SQLiteStore.open(directory: work.path, mode: .engine)

            let runs = try await HistoryLoss.record(in: store, reason: reason)
            let alerts = try await HistoryLoss.dropPendingTriggers(in: store, reason: reason)
            await store.close()

            let now = SystemWallClock().now.milliseconds
            let old = "\(self.store)/before-restore-\(now)"
            var notes: [String] = []
            func writeFiles() throws {
                for (path, bytes) in files {
                    try OpenFile.create(path, bytes)
                }
                notes = try self.restoreAuditKeys(of: archive, suffix: "from-backup-\(now)")
            }
            var keptOld = false
            if let shared = self.shared {
                do {
                    try await StoreAccess.load(work.path, into: shared, prepare: writeFiles)
                } catch let error as StoreError where error.code == .notEmpty {
                    throw BackupError(
                        .conflict,
                        "\(error.message); create a new database, put its URL in 'store.postgres' on every "
                            + "instance, and restore again"
                    )
                }
            } else {
                try writeFiles()
                keptOld = try replacement.install(from: work.path, keepingOldIn: old)
            }
            return Result(
                manifest: archive.manifest,
                term: store.term,
                unfinishedRuns: runs.map(\.id),
                droppedAlerts: alerts,
                oldStore: keptOld ? old : nil,
                notes: notes
            )
        }
    }

    private static func term(in directory: String) throws -> UInt64 {
        try SQLiteStore.open(directory: directory, mode: .readOnly).term
    }

    private func lock() throws -> StoreReplacement {
        try Directory.create(Directory.parent(of: self.store))
        do throws(StoreError) {
            return try StoreReplacement(directory: self.store)
        } catch {
            guard case .heldByAnotherEngine(let pid) = error.code else {
                throw error
            }
            let engine = pid.map { "process \($0)" } ?? "an engine"
            throw BackupError(.conflict, "the store in \(self.store) is in use by \(engine); stop it first")
        }
    }

    /// Returns the files to write, and refuses to replace any that differ from the backup's.
    private func missingFiles(of archive: BackupArchive) throws(BackupError) -> [(String, [UInt8])] {
        guard let directory = self.filesDirectory else {
            return []
        }
        let all = zip(archive.manifest.files.map { "\(directory)/\($0.path)" }, archive.files)
        let changed = all.filter { path, bytes in
            Directory.status(of: path) != nil && (try? OpenFile.contents(of: path, limit: bytes.count)) != bytes
        }
        guard changed.isEmpty else {
            throw BackupError(
                .conflict,
                "these files exist and differ from the backup's: \(changed.map(\.0.printable).joined(separator: ", ")); "
                    + "move them away, or give --files another directory"
            )
        }
        return all.filter { Directory.status(of: $0.0) == nil }
    }

    /// Writes the audit keys that this machine lacks, and returns what the operator must still do.
    private func restoreAuditKeys(of archive: BackupArchive, suffix: String) throws(BackupError) -> [String] {
        let directory = self.auditKeyDirectory ?? self.store
        var notes: [String] = []
        for (file, bytes) in zip(archive.manifest.auditKeys, archive.auditKeys) {
            let path = "\(directory)/\(file.path)"
            guard Directory.status(of: path) != nil else {
                try OpenFile.create(path, bytes)
                if self.auditKeyDirectory == nil, let original = archive.manifest.auditKeyDirectory {
                    notes.append("move \(path) to 'security.audit.key_directory', which was \(original.printable)")
                }
                continue
            }
            let newline = UInt8(ascii: "\n")
            let present = try OpenFile.contents(of: path, limit: BackupArchive.filesLimit).split(separator: newline)
            if !bytes.split(separator: newline).allSatisfy(present.contains) {
                try OpenFile.create("\(path).\(suffix)", bytes)
                notes.append(
                    "\(path) was kept, but the restored audit log needs the key in \(path).\(suffix); unless you "
                        + "replaced that key on purpose, move it into place before you start the daemon"
                )
            }
        }
        if archive.auditKeys.isEmpty, Directory.status(of: "\(directory)/\(BackupArchive.auditKeyNames[0])") == nil {
            notes.append("the backup has no audit keys; if you kept them elsewhere, copy them to \(directory)")
        }
        return notes
    }
}
