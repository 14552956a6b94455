// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Crypto
import CryptoExtras
import FoundationEssentials

/// Verifies SSH signatures, which libssh has no public function for.
enum SignatureCheck {
    /// RSA keys must have at least 2,048 bits.
    private static let minRSAKeyBytes = 256

    /// Whether `signature`, in SSH's wire format, was made over `message` by `key`.
    static func isValid(_ signature: [UInt8], of message: [UInt8], by key: SSHPublicKey) -> Bool {
        var outer = WireReader(signature)
        var fields = WireReader(key.blob)
        guard let algorithm = outer.text(), let raw = outer.string().map(Array.init), outer.isAtEnd,
            fields.string() != nil, let first = fields.string().map(Array.init)
        else { return false }
        let second = fields.string().map(Array.init) ?? []
        do {
            switch (key.type, algorithm) {
            case ("ssh-ed25519", key.type):
                return try Curve25519.Signing.PublicKey(rawRepresentation: first).isValidSignature(raw, for: message)
            // The SHA-1 algorithm `ssh-rsa` is not accepted.
            case ("ssh-rsa", "rsa-sha2-256"):
                return try self.isValidRSA(raw, of: SHA256.hash(data: message), modulus: second, exponent: first)
            case ("ssh-rsa", "rsa-sha2-512"):
                return try self.isValidRSA(raw, of: SHA512.hash(data: message), modulus: second, exponent: first)
            case ("ecdsa-sha2-nistp256", key.type):
                return try P256.Signing.PublicKey(x963Representation: second)
                    .isValidSignature(.init(rawRepresentation: self.pair(raw, width: 32)), for: message)
            case ("ecdsa-sha2-nistp384", key.type):
                return try P384.Signing.PublicKey(x963Representation: second)
                    .isValidSignature(.init(rawRepresentation: self.pair(raw, width: 48)), for: message)
            case ("ecdsa-sha2-nistp521", key.type):
                return try P521.Signing.PublicKey(x963Representation: second)
                    .isValidSignature(.init(rawRepresentation: self.pair(raw, width: 66)), for: message)
            default:
                return false
            }
        } catch {
            return false
        }
    }

    private static func isValidRSA(
        _ signature: [UInt8],
        of digest: some Digest,
        modulus: [UInt8],
        exponent: [UInt8]
    ) throws -> Bool {
        let size = modulus.drop { $0 == 0 }.count
        guard size >= self.minRSAKeyBytes else { return false }
        return try _RSA.Signing.PublicKey(n: modulus, e: exponent).isValidSignature(
            _RSA.Signing.RSASignature(rawRepresentation: self.padded(signature[...], to: size)),
            for: digest,
            padding: .insecurePKCS1v1_5
        )
    }

    /// Converts the two integers of an ECDSA signature from SSH's format to a fixed width.
    private static func pair(_ signature: [UInt8], width: Int) throws -> [UInt8] {
        var reader = WireReader(signature)
        guard let left = reader.string(), let right = reader.string(), reader.isAtEnd else {
            throw CryptoKitError.incorrectParameterSize
        }
        return try self.padded(left, to: width) + self.padded(right, to: width)
    }

    private static func padded(_ integer: ArraySlice<UInt8>, to width: Int) throws -> [UInt8] {
        let digits = integer.drop { $0 == 0 }
        guard digits.count <= width else { throw CryptoKitError.incorrectParameterSize }
        return [UInt8](repeating: 0, count: width - digits.count) + digits
    }
}
