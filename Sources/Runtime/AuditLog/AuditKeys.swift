// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Crypto
import FoundationEssentials
import Glibc
import RunVocabulary
import SystemIO

/// The files with the audit log's keys, which are created when they are first needed.
///
/// Each line of a file is a key in Base64, and the first is the current one.
package struct AuditKeys: Hashable, Sendable {
    package enum Kind: String, Sendable {
        case signing
        case encryption
    }

    private static let keyBytes = 32

    private let directory: String

    package init(directory: String) {
        self.directory = directory
    }

    package var encryptionFile: String { self.file(.encryption) }

    package func file(_ kind: Kind) -> String {
        "\(self.directory)/audit-\(kind.rawValue).key"
    }

    /// Returns a hash of each key in a file, which identifies the key without revealing it.
    package func fingerprints(_ kind: Kind, creating: Bool) throws(AuditFailure) -> [String] {
        if creating {
            try self.createIfMissing(self.file(kind))
        }
        let keys = access(self.file(kind), F_OK) == 0 ? try Self.read(self.file(kind)) : []
        return keys.map { ContentDigest(of: Array("selfheal audit key\n".utf8) + $0.reveal()).hexadecimal }
    }

    package func signer() throws -> CheckpointSigner {
        let path = self.file(.signing)
        try self.createIfMissing(path)
        return try CheckpointSigner(seed: Self.read(path)[0])
    }

    /// Returns the cipher, or `nil` if there is no key and none may be created.
    package func cipher(creating: Bool) throws(AuditFailure) -> AuditCipher? {
        if creating {
            try self.createIfMissing(self.encryptionFile)
        }
        return access(self.encryptionFile, F_OK) == 0 ? AuditCipher(keys: try Self.read(self.encryptionFile)) : nil
    }

    /// Returns the cipher for the secret outputs of runs, or `nil` if there is no key and none may be created.
    ///
    /// Its keys are derived from the signing keys, which all instances of a store already have in common.
    package func outputCipher(creating: Bool) throws(AuditFailure) -> AuditCipher? {
        let path = self.file(.signing)
        if creating {
            try self.createIfMissing(path)
        }
        guard access(path, F_OK) == 0 else {
            return nil
        }
        let keys = try Self.read(path).map { seed in
            let key = HKDF<SHA256>.deriveKey(
                inputKeyMaterial: SymmetricKey(data: seed.reveal()),
                info: Array("selfheal-secret-outputs".utf8),
                outputByteCount: Self.keyBytes
            )
            return Secret(key.withUnsafeBytes { Array($0) })
        }
        return AuditCipher(keys: keys)
    }

    private static func read(_ path: String) throws(AuditFailure) -> [Secret<[UInt8]>] {
        guard let data = FileManager.default.contents(atPath: path) else {
            throw AuditFailure(nil, "cannot read the audit key \(path); check its owner and permissions")
        }
        let lines = String(decoding: data, as: UTF8.self).lines.filter { !$0.isEmpty }
        let keys = lines.compactMap { Base64.exactBytes($0, count: self.keyBytes) }
        guard !keys.isEmpty, keys.count == lines.count else {
            throw AuditFailure(
                nil,
                "each line of \(path) must be \(self.keyBytes) bytes in Base64; restore it from a backup"
            )
        }
        return keys.map { Secret($0) }
    }

    /// Links a complete and flushed file into place, so that neither a crash nor a second process can replace a key that is in use.
    private func createIfMissing(_ path: String) throws(AuditFailure) {
        guard access(path, F_OK) != 0 else {
            return
        }
        let line = Array((Base64.text((0..<Self.keyBytes).map { _ in UInt8.random(in: 0...255) }) + "\n").utf8)
        let draft = "\(path).\(UInt64.random(in: 0...UInt64.max))"
        _ = mkdir(self.directory, 0o700)
        GitIgnore.protect(self.directory)
        let file = open(draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        defer {
            if file >= 0 {
                close(file)
                unlink(draft)
            }
        }
        guard file >= 0, write(file, line, line.count) == line.count, fsync(file) == 0,
            link(draft, path) == 0 || errno == EEXIST
        else {
            let reason = String(cString: strerror(errno))
            throw AuditFailure(
                nil,
                "cannot create the audit key \(path): \(reason); check 'security.audit.key_directory'"
            )
        }
        let parent = open(self.directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        if parent >= 0 {
            _ = fsync(parent)
            close(parent)
        }
    }
}

/// Encrypts stored records with AES-256-GCM under the first key, and decrypts them with any.
package struct AuditCipher: Sendable {
    fileprivate let keys: [Secret<[UInt8]>]

    package func seal(_ bytes: [UInt8]) throws -> String {
        let box = try AES.GCM.seal(bytes, using: SymmetricKey(data: self.keys[0].reveal()))
        return Base64.text(Array(box.nonce) + Array(box.ciphertext) + Array(box.tag))
    }

    package func open(_ text: String) -> [UInt8]? {
        guard let bytes = Base64.bytes(text), let box = try? AES.GCM.SealedBox(combined: bytes) else {
            return nil
        }
        for key in self.keys {
            if let plain = try? AES.GCM.open(box, using: SymmetricKey(data: key.reveal())) {
                return Array(plain)
            }
        }
        return nil
    }
}
