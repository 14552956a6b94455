// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// An OpenSSH certificate, as described in OpenSSH's `PROTOCOL.certkeys`.
///
/// Parsing proves nothing; ``HostCertificateCheck`` decides whether a host's certificate is trusted.
struct SSHCertificate: Hashable, Sendable {
    static let typeSuffix = "-cert-v01@openssh.com"
    /// Leaves room for large keys and a few hundred principals.
    static let byteLimit = 32_768

    let blob: [UInt8]
    /// The key that is certified.
    let key: SSHPublicKey
    let isForHost: Bool
    let principals: [String]
    /// The validity period in seconds since 1970; the end is excluded.
    let validAfter: UInt64
    let validBefore: UInt64
    let hasCriticalOptions: Bool
    /// The signer's public key.
    let authority: [UInt8]
    let signature: [UInt8]

    var type: String { self.key.type + Self.typeSuffix }

    /// Everything before the signature.
    var signedBytes: [UInt8] { Array(self.blob.dropLast(self.signature.count + 4)) }

    /// Reads a line of a `-cert.pub` file.
    init?(line: String) {
        let words = line.split(whereSeparator: \.isWhitespace)
        guard words.count >= 2, let blob = Base64.canonicalBytes(words[1], limit: Self.byteLimit) else { return nil }
        self.init(blob: blob)
        guard self.type == words[0] else { return nil }
    }

    init?(blob: [UInt8]) {
        var reader = WireReader(blob)
        guard blob.count <= Self.byteLimit, let key = Self.key(&reader), reader.longNumber() != nil,
            let kind = reader.number(), reader.string() != nil, let principals = reader.string().flatMap(Self.texts),
            let validAfter = reader.longNumber(), let validBefore = reader.longNumber(),
            let options = reader.string(), reader.string() != nil, reader.string() != nil,
            let authority = reader.string(), let signature = reader.string(), reader.isAtEnd
        else { return nil }
        self.blob = blob
        self.key = key
        self.isForHost = kind == 2
        self.principals = principals
        self.validAfter = validAfter
        self.validBefore = validBefore
        self.hasCriticalOptions = !options.isEmpty
        self.authority = Array(authority)
        self.signature = Array(signature)
    }

    /// Explains why the certificate is not valid at `now`; `nil` if it is.
    func validityProblem(at now: UInt64) -> String? {
        if now < self.validAfter {
            return "is not valid for another \(self.validAfter - now)s"
        }
        return now < self.validBefore ? nil : "expired \(now - self.validBefore)s ago"
    }

    /// Reads the type, the nonce and the fields of the certified key.
    private static func key(_ reader: inout WireReader) -> SSHPublicKey? {
        guard let name = reader.text(), name.hasSuffix(Self.typeSuffix), reader.string() != nil else { return nil }
        let type = name.dropLast(Self.typeSuffix.count)
        var blob = WireReader.string(Array(type.utf8))
        for _ in 0..<(type == "ssh-ed25519" ? 1 : 2) {
            guard let field = reader.string() else { return nil }
            blob += WireReader.string(Array(field))
        }
        return try? SSHPublicKey(blob: blob)
    }

    private static func texts(_ bytes: ArraySlice<UInt8>) -> [String]? {
        var reader = WireReader(Array(bytes))
        var texts: [String] = []
        while !reader.isAtEnd {
            guard let text = reader.text() else { return nil }
            texts.append(text)
        }
        return texts
    }
}

extension SSHPublicKey {
    /// Reads a public key, or the key inside a certificate.
    package init(keyOrCertificate line: String) throws(FormatError) {
        if let certificate = SSHCertificate(line: line) {
            self = certificate.key
        } else {
            try self.init(line: line)
        }
    }
}
