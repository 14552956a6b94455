// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc
import RunVocabulary
package import SelfhealConfiguration

/// A directory, or a prefix in an S3 bucket, that holds backups.
package struct BackupLocation: Sendable, CustomStringConvertible {
    enum Kind {
        case directory(String)
        case bucket(S3Bucket)
    }

    private static let scheme = "s3://"

    let kind: Kind

    /// Reads `DIRECTORY` or `s3://BUCKET/PREFIX`, or else uses the configured storage.
    ///
    /// The S3 settings that the configuration lacks come from AWS's usual environment variables.
    package init(_ text: String?, settings: BackupSettings, environment: [String: String]) throws(BackupError) {
        guard let text = text ?? settings.location, !text.isEmpty else {
            throw BackupError(
                .invalid,
                "no place for backups is given; name a directory or s3://BUCKET/PREFIX, or set "
                    + "'disaster_recovery.backup.storage'"
            )
        }
        guard text.hasPrefix(Self.scheme) else {
            guard !text.contains("://") else {
                throw BackupError(.invalid, "'\(text.printable)' is neither a directory nor s3://BUCKET/PREFIX")
            }
            self.kind = .directory(text.count > 1 && text.hasSuffix("/") ? String(text.dropLast()) : text)
            return
        }
        let path = text.dropFirst(Self.scheme.count)
        self.kind = .bucket(try S3Bucket(path: path, settings: settings, environment: environment))
    }

    /// Finds one backup by its path or its `s3://` address, or by its name in the configured storage.
    package static func find(
        _ text: String,
        settings: BackupSettings,
        environment: [String: String]
    ) throws(BackupError) -> (location: BackupLocation, name: String) {
        guard let slash = text.lastIndex(of: "/") else {
            let isConfigured = Directory.status(of: text) == nil && settings.location != nil
            return (try Self(isConfigured ? nil : ".", settings: settings, environment: environment), text)
        }
        let (place, name) = (String(text[...slash]), String(text[slash...].dropFirst()))
        guard !name.isEmpty, place != self.scheme else {
            throw BackupError(.invalid, "'\(text)' names no file; to see the backups: selfheal backup list \(text)")
        }
        return (try Self(place, settings: settings, environment: environment), name)
    }

    package var description: String {
        switch self.kind {
        case .directory(let path): path
        case .bucket(let bucket): "\(Self.scheme)\(bucket.path)"
        }
    }

    package func path(of name: String) -> String {
        "\(self)/\(name)"
    }

    /// Returns the backups, oldest first.
    package func list() async throws -> [StoredBackup] {
        let backups: [StoredBackup]
        switch self.kind {
        case .bucket(let bucket): backups = try await bucket.list()
        case .directory(let path):
            backups = try await onOwnThread {
                try Directory.names(in: path).compactMap { name in
                    Directory.status(of: "\(path)/\(name)").flatMap { StoredBackup(name: name, size: $0.st_size) }
                }
            }
        }
        return backups.sorted { $0.createdAt < $1.createdAt }
    }

    /// Tries the requests that scheduled backups send to a bucket, without leaving an object there.
    package func checkBucket(timeout: Duration) async throws(BackupError) {
        if case .bucket(let bucket) = self.kind {
            try await bucket.checkAccess(timeout: timeout)
        }
    }

    /// Deletes the scheduled backups of one deployment from before a time, except for its newest one, and returns them.
    func prune(of owner: String, before cutoff: Instant) async throws -> [StoredBackup] {
        let expired = try await self.list().filter { $0.owner == owner }.dropLast().filter { $0.createdAt < cutoff }
        for backup in expired {
            try await self.delete(backup.name)
        }
        return expired
    }

    package func delete(_ name: String) async throws {
        switch self.kind {
        case .bucket(let bucket): try await bucket.delete(name)
        case .directory:
            try await onOwnThread {
                guard unlink(self.path(of: name)) == 0 || errno == ENOENT else {
                    throw BackupError.system("delete \(self.path(of: name))")
                }
            }
        }
    }

    /// Passes a local path of a backup to `body`, with a directory for temporary files.
    func withFile<Value>(_ name: String, _ body: (String, WorkDirectory) async throws -> Value) async throws -> Value {
        let work = try WorkDirectory(in: WorkDirectory.temporary)
        defer { work.remove() }
        guard case .bucket(let bucket) = self.kind else {
            return try await body(self.path(of: name), work)
        }
        try await bucket.download(name, to: "\(work.path)/download")
        return try await body("\(work.path)/download", work)
    }
}

extension BackupSettings {
    /// The configured storage as a directory or an `s3://` address.
    fileprivate var location: String? {
        switch self.storage {
        case .directory(let path): path
        case .bucket(let bucket): "s3://\(bucket.name)/\(bucket.prefix)"
        case nil: nil
        }
    }

    /// Returns the settings for backups in the store's directory, which are encrypted if the key can be read.
    package func keptLocally(in storeDirectory: String) -> BackupSettings {
        var local = self
        local.storage = .directory("\(storeDirectory)/local-backups")
        local.keyFile = (try? self.keys()) == nil ? nil : self.keyFile
        return local
    }

    /// The clause of a notice about the result of ``keptLocally(in:)``.
    package var localDescription: String {
        "backups are kept on this machine\(self.keyFile == nil ? ", unencrypted," : "") in \(self.location ?? "")"
    }

    /// Reads the keys from `file` or from the configured file, or returns `nil` if backups are not encrypted.
    package func keys(file: String? = nil) throws(BackupError) -> BackupKeys? {
        guard let path = file ?? self.keyFile else {
            return nil
        }
        return try BackupKeys(file: path)
    }
}
