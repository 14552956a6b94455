// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The table of contents of a backup.
package struct BackupManifest: Hashable, Sendable, Codable {
    package struct File: Hashable, Sendable, Codable {
        /// The path below ``BackupManifest/root``, or the name of an audit key.
        package let path: String
        package let size: Int

        private enum CodingKeys: String, CodingKey {
            case path = "path"
            case size = "size"
        }
    }

    package let createdAt: Instant
    /// The closest directory that contained all the files.
    package let root: String
    /// The configuration and the runbooks.
    package let files: [File]
    package let auditKeys: [File]
    /// The audit keys' directory, if it was not the store's.
    package let auditKeyDirectory: String?
    package let databaseSize: Int

    private enum CodingKeys: String, CodingKey {
        case createdAt = "createdAt"
        case root = "root"
        case files = "files"
        case auditKeys = "auditKeys"
        case auditKeyDirectory = "auditKeyDirectory"
        case databaseSize = "databaseSize"
    }
}

/// The inner format of a backup: the manifest's length and JSON, the files, the audit keys and the database.
struct BackupArchive: Sendable {
    /// The maximum size of the manifest, and of all files together, which are kept in memory.
    static let filesLimit = 256 << 20
    static let auditKeyNames = ["audit-signing.key", "audit-encryption.key"]
    private static let pieceBytes = 1 << 20

    let manifest: BackupManifest
    /// The contents of the manifest's files.
    let files: [[UInt8]]
    let auditKeys: [[UInt8]]

    func write(to path: String, database: String, keys: BackupKeys?) throws {
        var writer = try SealedWriter(creating: path, keys: keys)
        let json = Array(try JSONEncoding.encode(self.manifest).text.utf8)
        try writer.write(withUnsafeBytes(of: UInt32(json.count).bigEndian) { Array($0) } + json)
        for bytes in self.files + self.auditKeys {
            try writer.write(bytes)
        }
        let source = try OpenFile(reading: database)
        while case let piece = try source.read(Self.pieceBytes), !piece.isEmpty {
            try writer.write(piece)
        }
        try writer.finish()
    }

    /// Reads and verifies a whole backup, and writes its database to a new file unless `database` is `nil`.
    static func read(_ path: String, named name: String, keys: BackupKeys?, database: String?) throws -> Self {
        var reader = try SealedReader(path, named: name, keys: keys)
        let length = try reader.read(4).reduce(0) { $0 << 8 | Int($1) }
        guard length <= self.filesLimit, case let json = try reader.read(length),
            let manifest: BackupManifest = try? JSONDecoding.decode(from: JSON(parsing: json)), manifest.isValid
        else {
            throw BackupError(.damaged, "\(name) has an invalid table of contents; use another backup")
        }
        let files = try manifest.files.map { try reader.read($0.size) }
        let auditKeys = try manifest.auditKeys.map { try reader.read($0.size) }
        let target = try database.map { try OpenFile(creating: $0) }
        for start in stride(from: 0, to: manifest.databaseSize, by: self.pieceBytes) {
            let piece = try reader.read(min(self.pieceBytes, manifest.databaseSize - start))
            try target?.write(piece)
        }
        try reader.finish()
        try target?.flush()
        return Self(manifest: manifest, files: files, auditKeys: auditKeys)
    }
}

extension BackupManifest {
    /// Whether the sizes are within the limit, and no path can lead out of the directory that it is restored to.
    fileprivate var isValid: Bool {
        let sizes = (self.files + self.auditKeys).map(\.size)
        let arePathsValid = self.files.allSatisfy { file in
            let names = file.path.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
            return names.allSatisfy { !$0.isEmpty && !$0.contains(0) && !$0.elementsEqual("..".utf8) }
        }
        return arePathsValid && self.auditKeys.allSatisfy { BackupArchive.auditKeyNames.contains($0.path) }
            && sizes.allSatisfy { 0...BackupArchive.filesLimit ~= $0 }
            && sizes.reduce(0, +) <= BackupArchive.filesLimit && self.databaseSize > 0
    }
}
