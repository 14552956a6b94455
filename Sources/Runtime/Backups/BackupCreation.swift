// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc
import RunStorage
import RunVocabulary
import SQLiteStorage
package import SelfhealConfiguration
import SelfhealEngine
import SystemIO

/// Creates a backup, whether or not an engine is running.
package struct BackupCreation: Sendable {
    private let configuration: SelfhealConfiguration
    private let files: [String]
    private let keys: BackupKeys?
    /// The deployment whose schedule asks for the backup.
    var owner: String?

    /// `files` are the paths of the configuration and the runbooks, and without `keys` the backup is not encrypted.
    package init(of configuration: SelfhealConfiguration, files: [String], keys: BackupKeys?) {
        self.configuration = configuration
        self.files = files
        self.keys = keys
    }

    /// Writes the backup, which appears under its name only once it is complete and durable.
    ///
    /// If the caller holds the lock of a SQLite store and writes nothing, `isStoreIdle` saves a temporary copy of it.
    package func write(to location: BackupLocation, isStoreIdle: Bool = false) async throws -> StoredBackup {
        let directory = self.configuration.storeDirectory
        let hasDirectory = Directory.status(of: directory) != nil
        guard hasDirectory || self.configuration.storePostgres != nil else {
            throw BackupError(.invalid, "there is no store in \(directory); an engine creates it when it starts")
        }
        let work = try WorkDirectory(in: hasDirectory ? directory : WorkDirectory.temporary)
        defer { work.remove() }
        let now = SystemWallClock().now
        let isShared = self.configuration.storePostgres != nil
        let isComplete = !isShared && isStoreIdle && StoreFile.checkpoint(in: directory)
        if isShared {
            try await StoreAccess.snapshot(self.configuration, into: work.path)
        } else if !isComplete {
            try await onOwnThread { try StoreFile.copy(from: directory, into: work.path) }
        }
        let database = "\(isComplete ? directory : work.path)/\(StoreFile.name)"
        return try await self.write(database, of: now, to: location, in: work)
    }

    /// Writes the backup of a database file that holds the store as it was at a time.
    func write(
        _ database: String,
        of now: Instant,
        to location: BackupLocation,
        in work: WorkDirectory
    ) async throws -> StoredBackup {
        switch location.kind {
        case .bucket(let bucket):
            let draft = "\(work.path)/backup"
            let backup = try await onOwnThread { try self.pack(database, into: draft, at: now) }
            try await bucket.upload(draft, as: backup.name)
            return backup
        case .directory(let path):
            return try await onOwnThread {
                try Directory.create(path)
                let drafts = try WorkDirectory(in: path)
                defer { drafts.remove() }
                let backup = try self.pack(database, into: "\(drafts.path)/backup", at: now)
                guard rename("\(drafts.path)/backup", location.path(of: backup.name)) == 0 else {
                    throw BackupError.system("create \(location.path(of: backup.name))")
                }
                Directory.flush(path)
                return backup
            }
        }
    }

    private func pack(_ database: String, into path: String, at now: Instant) throws -> StoredBackup {
        let paths = Set(self.files.map(Self.names)).sorted { $0.lexicographicallyPrecedes($1) }
        var root: [String] = paths.first ?? []
        for names in paths {
            root = zip(root, names.dropLast()).prefix { $0 == $1 }.map(\.0)
        }
        var room = BackupArchive.filesLimit
        func read(_ path: String) throws -> [UInt8] {
            let bytes = try OpenFile.contents(of: path, limit: room)
            room -= bytes.count
            return bytes
        }
        let originals = Dictionary(self.files.map { (Self.names(in: $0), $0) }) { first, _ in first }
        let files = try paths.compactMap { originals[$0] }.map(read)
        // In a plain backup, the keys would expose the encrypted records and let its reader sign a forged log.
        let keyDirectory = self.configuration.audit.keyDirectory ?? self.configuration.storeDirectory
        let keyNames = BackupArchive.auditKeyNames.filter {
            self.keys != nil && Directory.status(of: "\(keyDirectory)/\($0)") != nil
        }
        let auditKeys = try keyNames.map { try read("\(keyDirectory)/\($0)") }
        let manifest = BackupManifest(
            createdAt: now,
            root: "/" + root.joined(separator: "/"),
            files: zip(paths, files).map { names, bytes in
                BackupManifest.File(path: names.dropFirst(root.count).joined(separator: "/"), size: bytes.count)
            },
            auditKeys: zip(keyNames, auditKeys).map { BackupManifest.File(path: $0, size: $1.count) },
            auditKeyDirectory: self.configuration.audit.keyDirectory?.absolutePath,
            databaseSize: try OpenFile(reading: database).size
        )
        try BackupArchive(manifest: manifest, files: files, auditKeys: auditKeys)
            .write(to: path, database: database, keys: self.keys)
        return StoredBackup(createdAt: now, size: try OpenFile(reading: path).size, owner: self.owner)
    }

    /// Splits an absolute form of the path, and follows no link at its end, because the files refer to each other that way.
    private static func names(in path: String) -> [String] {
        path.absolutePath.split(separator: "/").filter { $0 != "." }.map(String.init)
    }
}
