// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Crypto
import FoundationEssentials
package import RunVocabulary

/// The public key of a log, written as a verifier key of c2sp.org/signed-note.
package struct VerifierKey: Hashable, Sendable {
    /// The signature type of Ed25519.
    private static let type: [UInt8] = [1]

    /// The name of the key, which is also the origin of its checkpoints.
    package let name: String
    fileprivate let bytes: [UInt8]

    init(name: String, bytes: [UInt8]) {
        self.name = name
        self.bytes = bytes
    }

    package init?(text: String) {
        let parts = text.split(separator: "+", maxSplits: 2)
        guard parts.count == 3, let bytes = Base64.exactBytes(parts[2], count: 33) else {
            return nil
        }
        self.init(name: String(parts[0]), bytes: Array(bytes.dropFirst()))
        guard self.text == text else {
            return nil
        }
    }

    fileprivate var id: [UInt8] {
        Array(MerkleTree.hash(Array("\(self.name)\n".utf8) + Self.type + self.bytes).prefix(4))
    }

    package var text: String {
        "\(self.name)+\(self.id.hexadecimal)+\(Base64.text(Self.type + self.bytes))"
    }
}

/// The private key that signs checkpoints.
package struct CheckpointSigner: Sendable {
    private let seed: Secret<[UInt8]>
    package let key: VerifierKey

    package init(seed: Secret<[UInt8]>) throws {
        let bytes = Array(
            try Curve25519.Signing.PrivateKey(rawRepresentation: seed.reveal()).publicKey.rawRepresentation
        )
        self.seed = seed
        self.key = VerifierKey(name: "selfheal/\(Array(MerkleTree.hash(bytes).prefix(8)).hexadecimal)", bytes: bytes)
    }

    /// Returns the signed checkpoint of a tree.
    package func sign(_ tree: MerkleTree) throws -> String {
        let text = "\(self.key.name)\n\(tree.size)\n\(Base64.text(tree.root))\n"
        let signature = try Curve25519.Signing.PrivateKey(rawRepresentation: self.seed.reveal()).signature(
            for: Array(text.utf8)
        )
        return "\(text)\n— \(self.key.name) \(Base64.text(self.key.id + Array(signature)))\n"
    }
}

/// The size and root of the log at one time, from a note in the format of c2sp.org/tlog-checkpoint.
package struct Checkpoint: Hashable, Sendable {
    package let size: Int
    package let root: MerkleTree.Hash

    /// Checks a note's signature; a failure names `record`.
    package init(note: String, keys: [VerifierKey], record: Int?) throws(AuditFailure) {
        let lines = note.lines
        guard lines.count == 6, let size = Int(lines[1]), size >= 0, let root = MerkleTree.hash(base64: lines[2]),
            lines[3].isEmpty, lines[5].isEmpty, lines[4].hasPrefix("— \(lines[0]) "),
            let signature = Base64.exactBytes(lines[4].dropFirst(lines[0].count + 3), count: 68)
        else {
            throw AuditFailure(record, "a checkpoint is malformed")
        }
        guard let key = keys.first(where: { $0.name == lines[0] && signature.starts(with: $0.id) }) else {
            throw AuditFailure(
                record,
                "a checkpoint of '\(lines[0].prefix(100).printable)' is not signed by any of the given keys"
            )
        }
        let text = Array("\(lines[0])\n\(lines[1])\n\(lines[2])\n".utf8)
        guard let publicKey = try? Curve25519.Signing.PublicKey(rawRepresentation: key.bytes),
            publicKey.isValidSignature(Array(signature.dropFirst(4)), for: text)
        else {
            throw AuditFailure(record, "the signature of a checkpoint is invalid")
        }
        self.size = size
        self.root = root
    }

    /// Finds the notes of these keys in text, or in the JSON lines that a file or webhook channel received.
    package static func notes(in text: String, of keys: [VerifierKey]) -> [String] {
        let lines = text.lines.flatMap { line in
            (try? JSON(parsing: line))?["message"]?.stringValue?.lines ?? [line]
        }
        return lines.indices.dropLast(4).filter { index in keys.contains { $0.name == lines[index] } }.map {
            lines[$0...$0 + 4].joined(separator: "\n") + "\n"
        }
    }
}

extension String {
    var lines: [String] {
        self.utf8.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).map {
            String(decoding: $0, as: UTF8.self)
        }
    }
}
