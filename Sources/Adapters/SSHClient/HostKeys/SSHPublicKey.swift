// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// A host's public key, as in the second and third column of a known-hosts file.
package struct SSHPublicKey: Hashable, Sendable, CustomStringConvertible {
    /// The key types that a host may be pinned with: no DSA, no certificates.
    package static let acceptedTypes = [
        "ssh-ed25519", "ecdsa-sha2-nistp256", "ecdsa-sha2-nistp384", "ecdsa-sha2-nistp521", "ssh-rsa",
    ]

    /// The maximum key size.
    ///
    /// A 16,384-bit RSA key has about 2,100 bytes.
    package static let byteLimit = 4_096

    /// The key type that is encoded in its bytes.
    package let type: String
    package let blob: [UInt8]

    /// The reason that a line is not a host key.
    package struct FormatError: Error, Hashable, Sendable, CustomStringConvertible {
        package let message: String

        package var description: String { self.message }
    }

    /// Reads `ssh-ed25519 AAAA…`, with or without a comment after it.
    package init(line: String) throws(FormatError) {
        let words = line.split(whereSeparator: { $0 == " " || $0 == "\t" })
        guard words.count >= 2 else {
            throw FormatError(message: "a host key is written as type and base64, as in 'ssh-ed25519 AAAA…'")
        }
        guard Self.acceptedTypes.contains(String(words[0])) else {
            let types = Self.acceptedTypes.joined(separator: ", ")
            throw FormatError(message: "'\(SSHHost.printable(String(words[0])))' is not one of the key types \(types)")
        }
        guard let blob = Base64.canonicalBytes(words[1], limit: Self.byteLimit) else {
            throw FormatError(message: "the second word of the \(words[0]) host key is not base64")
        }
        try self.init(blob: blob)
        guard self.type == words[0] else {
            throw FormatError(message: "the host key is labelled \(words[0]), but its content is \(self.type)")
        }
    }

    /// Reads the key's bytes, which begin with its type.
    init(blob: [UInt8]) throws(FormatError) {
        guard blob.count > 4, blob.count <= Self.byteLimit else {
            throw FormatError(message: "a host key cannot have \(blob.count) bytes")
        }
        let length = blob[..<4].reduce(0) { $0 << 8 | Int($1) }
        guard length > 0, length < blob.count - 4 else {
            throw FormatError(message: "the host key is corrupt: it does not begin with its type")
        }
        let type = String(decoding: blob[4..<(4 + length)], as: UTF8.self)
        guard Self.acceptedTypes.contains(type) else {
            throw FormatError(message: "'\(SSHHost.printable(type))' is not an accepted host key type")
        }
        self.type = type
        self.blob = blob
    }

    /// The key as a line, so that it can be pinned by copying it.
    package var description: String { "\(self.type) \(Base64.text(self.blob))" }
}
