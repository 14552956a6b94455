// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Crypto
import CryptoExtras
import FoundationEssentials

/// The hash function of a SCRAM mechanism.
enum DigestKind: Sendable {
    case sha256
    case sha512

    func digest(_ bytes: [UInt8]) -> [UInt8] {
        self == .sha256 ? Array(SHA256.hash(data: bytes)) : Array(SHA512.hash(data: bytes))
    }

    func hmac(_ message: [UInt8], key: [UInt8]) -> [UInt8] {
        let key = SymmetricKey(data: key)
        return self == .sha256
            ? Array(HMAC<SHA256>.authenticationCode(for: message, using: key))
            : Array(HMAC<SHA512>.authenticationCode(for: message, using: key))
    }

    /// Derives a key of the digest's length with PBKDF2, which RFC 5802 calls `Hi`; `nil` if the library fails.
    func saltedPassword(_ password: [UInt8], salt: [UInt8], iterations: Int) -> [UInt8]? {
        // The broker chooses the number of iterations, and Kafka's default is below the library's minimum.
        try? KDF.Insecure.PBKDF2.deriveKey(
            from: password,
            salt: salt,
            using: self == .sha256 ? .sha256 : .sha512,
            outputByteCount: self == .sha256 ? SHA256Digest.byteCount : SHA512Digest.byteCount,
            unsafeUncheckedRounds: iterations
        ).withUnsafeBytes { Array($0) }
    }
}
