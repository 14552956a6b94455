// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunStorage
import SQLiteStorage

/// The contents of a backup that was read whole and found intact.
package struct BackupVerification: Sendable {
    package let manifest: BackupManifest
    package let unfinishedRuns: Int

    /// Decrypts a backup into a temporary directory, and checks every page and index of its database.
    package init(of name: String, in location: BackupLocation, keys: BackupKeys?) async throws {
        self = try await location.withFile(name) { path, work in
            let shown = location.path(of: name)
            let archive = try await onOwnThread {
                try BackupArchive.read(path, named: shown, keys: keys, database: "\(work.path)/\(StoreFile.name)")
            }
            let runs = try await Self.checkStore(in: work, of: shown)
            return Self(manifest: archive.manifest, unfinishedRuns: runs)
        }
    }

    private init(manifest: BackupManifest, unfinishedRuns: Int) {
        self.manifest = manifest
        self.unfinishedRuns = unfinishedRuns
    }

    /// Checks an unpacked store, and returns the number of its unfinished runs.
    static func checkStore(in work: WorkDirectory, of name: String) async throws(BackupError) -> Int {
        do throws(StoreError) {
            try StoreFile.check(in: work.path)
            let store = try SQLiteStore.open(directory: work.path, mode: .readOnly)
            let runs = try await store.runs(.unfinished).count
            await store.close()
            return runs
        } catch {
            let reason = error.message.replacing("\(work.path)/", with: "")
            throw BackupError(.damaged, "the store in \(name) cannot be used: \(reason)")
        }
    }
}
