// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Crypto
import FoundationEssentials
import RunVocabulary

/// The outer format of a backup, which protects a stream of bytes in chunks, so that memory use is constant.
///
/// ```
///     "SELFHEAL BACKUP\n"  version  encrypted  salt[32]  key check[16]  header checksum[16]
///     chunk[1 MiB] tag   …   chunk[less than 1 MiB] tag
/// ```
///
/// A tag covers the header and the chunk's number. It is that of AES-256-GCM, under a key that HKDF derives from the
/// salt, or else a SHA-256. Only the last chunk is short, so a truncated file is detected.
private struct Seal {
    static let magic = Array("SELFHEAL BACKUP\n".utf8)
    static let version: UInt8 = 1
    static let headerBytes = 82
    static let chunkBytes = 1 << 20

    let header: [UInt8]
    let key: SymmetricKey?
    private var number: UInt64 = 0

    var tagBytes: Int { self.key == nil ? 32 : 16 }

    init(salt: [UInt8], key: Secret<[UInt8]>?) {
        func derive(_ purpose: String, _ count: Int) -> SymmetricKey? {
            key.map {
                HKDF<SHA256>.deriveKey(
                    inputKeyMaterial: SymmetricKey(data: $0.reveal()),
                    salt: salt,
                    info: Array("selfheal backup \(purpose)".utf8),
                    outputByteCount: count
                )
            }
        }
        let check = derive("key check", 16)?.withUnsafeBytes { Array($0) } ?? [UInt8](repeating: 0, count: 16)
        var fields = Self.magic
        fields += [Self.version, key == nil ? 0 : 1]
        fields += salt + check
        self.header = fields + Self.checksum(of: fields)
        self.key = derive("contents", 32)
    }

    static func checksum(of fields: [UInt8]) -> [UInt8] {
        Array(SHA256.hash(data: fields).prefix(16))
    }

    mutating func seal(_ chunk: [UInt8]) throws -> [UInt8] {
        let nonce = self.nextNonce()
        guard let key else {
            return chunk + Array(SHA256.hash(data: self.header + nonce + chunk))
        }
        let box = try AES.GCM.seal(chunk, using: key, nonce: AES.GCM.Nonce(data: nonce), authenticating: self.header)
        return Self.bytes(box.ciphertext) + Self.bytes(box.tag)
    }

    /// Returns the next chunk, or `nil` if it is damaged.
    mutating func open(_ sealed: [UInt8]) -> [UInt8]? {
        let nonce = self.nextNonce()
        guard sealed.count >= self.tagBytes else {
            return nil
        }
        let (body, tag) = (Array(sealed[..<(sealed.count - self.tagBytes)]), Array(sealed.suffix(self.tagBytes)))
        guard let key else {
            return Array(SHA256.hash(data: self.header + nonce + body)) == tag ? body : nil
        }
        let box = try? AES.GCM.SealedBox(combined: nonce + sealed)
        return box.flatMap { try? AES.GCM.open($0, using: key, authenticating: self.header) }.map(Self.bytes)
    }

    private mutating func nextNonce() -> [UInt8] {
        defer { self.number += 1 }
        return [0, 0, 0, 0] + withUnsafeBytes(of: self.number.bigEndian) { Array($0) }
    }

    private static func bytes(_ data: Data) -> [UInt8] {
        data.withUnsafeBytes { (buffer: UnsafeRawBufferPointer) in Array(buffer) }
    }
}

/// Writes a new file in the outer format.
struct SealedWriter {
    private let file: OpenFile
    private var seal: Seal
    private var pending: [UInt8] = []

    init(creating path: String, keys: BackupKeys?) throws {
        self.file = try OpenFile(creating: path)
        self.seal = Seal(salt: (0..<32).map { _ in UInt8.random(in: 0...255) }, key: keys?.keys.first)
        try self.file.write(self.seal.header)
    }

    mutating func write(_ bytes: [UInt8]) throws {
        self.pending += bytes
        while self.pending.count >= Seal.chunkBytes {
            try self.file.write(self.seal.seal(Array(self.pending[..<Seal.chunkBytes])))
            self.pending = Array(self.pending[Seal.chunkBytes...])
        }
    }

    mutating func finish() throws {
        try self.file.write(self.seal.seal(self.pending))
        try self.file.flush()
    }
}

/// Reads a file in the outer format, and returns only bytes that it has verified.
struct SealedReader {
    private let file: OpenFile
    /// The backup's name in messages.
    private let name: String
    private var seal: Seal
    private var pending: ArraySlice<UInt8> = []
    private var offset = Seal.headerBytes
    private var isAtEnd = false

    /// Opens a backup, which must be encrypted exactly if there are keys.
    init(_ path: String, named name: String, keys: BackupKeys?) throws(BackupError) {
        self.file = try OpenFile(reading: path)
        self.name = name
        let header = try self.file.read(Seal.headerBytes)
        guard header.starts(with: Seal.magic) else {
            throw BackupError(.damaged, "\(name) is not a Selfheal backup")
        }
        guard header.count == Seal.headerBytes, Seal.checksum(of: header.dropLast(16)) == header.suffix(16) else {
            throw BackupError(.damaged, "\(name) is damaged in its header; use another backup")
        }
        guard header[16] == Seal.version else {
            throw BackupError(.invalid, "\(name) has format \(header[16]); use a newer version of Selfheal")
        }
        let candidates: [Secret<[UInt8]>?] = keys?.keys ?? [nil]
        let seals = candidates.map { Seal(salt: Array(header[18..<50]), key: $0) }
        guard let seal = seals.first(where: { $0.header == header }) else {
            throw BackupError(.wrongKey, "\(name) \(Self.mismatch(isEncrypted: header[17] != 0, keys))")
        }
        self.seal = seal
    }

    private static func mismatch(isEncrypted: Bool, _ keys: BackupKeys?) -> String {
        guard let keys else {
            return "is encrypted; give its key with --key-file"
        }
        // Anyone who can write to the storage can forge a backup without a key.
        return isEncrypted
            ? "was encrypted with a key that is not in \(keys.path); give the right one with --key-file"
            : "is not encrypted, so \(keys.path) cannot prove its origin; to use it anyway, add --no-encryption"
    }

    mutating func read(_ count: Int) throws(BackupError) -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < count {
            guard try self.fill() else {
                throw self.damage
            }
            let part = self.pending.prefix(count - bytes.count)
            bytes += part
            self.pending = self.pending[part.endIndex...]
        }
        return bytes
    }

    /// Checks that the file ends here.
    mutating func finish() throws(BackupError) {
        guard try !self.fill() else {
            throw self.damage
        }
    }

    var damage: BackupError {
        BackupError(.damaged, "\(self.name) is damaged or incomplete after byte \(self.offset); use another backup")
    }

    /// Returns whether there are more bytes.
    private mutating func fill() throws(BackupError) -> Bool {
        if self.pending.isEmpty, !self.isAtEnd {
            let sealed = try self.file.read(Seal.chunkBytes + self.seal.tagBytes)
            guard let chunk = self.seal.open(sealed) else {
                throw self.damage
            }
            self.offset += sealed.count
            self.pending = chunk[...]
            self.isAtEnd = chunk.count < Seal.chunkBytes
        }
        return !self.pending.isEmpty
    }
}
