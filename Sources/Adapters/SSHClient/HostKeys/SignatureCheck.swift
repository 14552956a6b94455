// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CLibcrypto

/// Verifies an SSH signature with OpenSSL; libssh does not export this.
enum SignatureCheck {
    private struct Curve {
        let name: String
        let identifier: [UInt8]
        let digest: String
    }

    private static let curves = [
        Curve(name: "nistp256", identifier: [0x2A, 0x86, 0x48, 0xCE, 0x3D, 0x03, 0x01, 0x07], digest: "SHA256"),
        Curve(name: "nistp384", identifier: [0x2B, 0x81, 0x04, 0x00, 0x22], digest: "SHA384"),
        Curve(name: "nistp521", identifier: [0x2B, 0x81, 0x04, 0x00, 0x23], digest: "SHA512"),
    ]
    private static let ed25519: [UInt8] = [0x2B, 0x65, 0x70]
    private static let ellipticCurve: [UInt8] = [0x2A, 0x86, 0x48, 0xCE, 0x3D, 0x02, 0x01]
    private static let rsa: [UInt8] = [0x2A, 0x86, 0x48, 0x86, 0xF7, 0x0D, 0x01, 0x01, 0x01]
    /// SHA-1 (`ssh-rsa`) is not accepted.
    private static let rsaDigests = ["rsa-sha2-256": "SHA256", "rsa-sha2-512": "SHA512"]
    private static let smallestRSABytes = 256

    /// Whether `signature`, in SSH's wire format, was made over `message` by `key`.
    static func isValid(_ signature: [UInt8], of message: [UInt8], by key: SSHPublicKey) -> Bool {
        var outer = WireReader(signature)
        var fields = WireReader(key.blob)
        guard let algorithm = outer.text(), let raw = outer.string().map(Array.init), outer.isAtEnd,
            fields.string() != nil, let first = fields.string().map(Array.init)
        else { return false }
        if key.type == "ssh-ed25519" {
            let info = DER.publicKey(algorithm: DER.identifier(Self.ed25519), key: first)
            return algorithm == key.type && Self.verify(raw, of: message, key: info, digest: nil)
        }
        guard let second = fields.string().map(Array.init) else { return false }
        if key.type == "ssh-rsa" {
            let size = second.drop { $0 == 0 }.count
            guard let digest = Self.rsaDigests[algorithm], size >= Self.smallestRSABytes, raw.count <= size else {
                return false
            }
            let numbers = DER.sequence(DER.integer(second) + DER.integer(first))
            let info = DER.publicKey(algorithm: DER.identifier(Self.rsa) + DER.null, key: numbers)
            let padded = [UInt8](repeating: 0, count: size - raw.count) + raw
            return Self.verify(padded, of: message, key: info, digest: digest)
        }
        var pair = WireReader(raw)
        guard algorithm == key.type, let curve = Self.curves.first(where: { key.type.hasSuffix($0.name) }),
            let left = pair.string(), let right = pair.string(), pair.isAtEnd
        else { return false }
        let info = DER.publicKey(
            algorithm: DER.identifier(Self.ellipticCurve) + DER.identifier(curve.identifier),
            key: second
        )
        let encoded = DER.sequence(DER.integer(Array(left)) + DER.integer(Array(right)))
        return Self.verify(encoded, of: message, key: info, digest: curve.digest)
    }

    /// `key` is a SubjectPublicKeyInfo in DER.
    private static func verify(_ signature: [UInt8], of message: [UInt8], key: [UInt8], digest name: String?) -> Bool {
        let parsed = unsafe key.withUnsafeBufferPointer { bytes in
            var start = bytes.baseAddress
            return unsafe d2i_PUBKEY(nil, &start, bytes.count)
        }
        let context = unsafe EVP_MD_CTX_new()
        defer {
            unsafe EVP_MD_CTX_free(context)
            unsafe EVP_PKEY_free(parsed)
            ERR_clear_error()
        }
        guard unsafe parsed != nil, unsafe context != nil else { return false }
        var digest: OpaquePointer?
        if let name {
            unsafe digest = EVP_get_digestbyname(name)
            guard unsafe digest != nil else { return false }
        }
        guard unsafe EVP_DigestVerifyInit(context, nil, digest, nil, parsed) == 1 else { return false }
        return unsafe EVP_DigestVerify(context, signature, signature.count, message, message.count) == 1
    }
}

/// The few DER encodings that OpenSSL needs for keys and signatures.
private enum DER {
    static let null: [UInt8] = [0x05, 0x00]

    static func sequence(_ content: [UInt8]) -> [UInt8] { self.element(0x30, content) }
    static func identifier(_ content: [UInt8]) -> [UInt8] { self.element(0x06, content) }
    /// SSH's `mpint` has the same content bytes as DER's integer.
    static func integer(_ content: [UInt8]) -> [UInt8] { self.element(0x02, content) }

    static func publicKey(algorithm: [UInt8], key: [UInt8]) -> [UInt8] {
        self.sequence(self.sequence(algorithm) + self.element(0x03, [0] + key))
    }

    private static func element(_ tag: UInt8, _ content: [UInt8]) -> [UInt8] {
        guard content.count >= 0x80 else { return [tag, UInt8(content.count)] + content }
        let length = Array(WireReader.number(content.count).drop { $0 == 0 })
        return [tag, 0x80 | UInt8(length.count)] + length + content
    }
}
