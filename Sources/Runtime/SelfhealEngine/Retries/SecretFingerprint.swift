// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Crypto
import Glibc
import RunVocabulary

/// Computes the fingerprints by which a retry notices that a secret has changed.
///
/// A fingerprint is an HMAC under a random key that the engine's user keeps in shared memory. The key is in no store or
/// backup, so those give no means to test a guess. Without the key, as after a reboot, every secret counts as changed.
enum SecretFingerprint {
    private static let keySize = 32

    private static let key: [UInt8] = {
        let fresh = (0..<Self.keySize).map { _ in UInt8.random(in: .min ... .max) }
        return Self.sharedKey(proposing: fresh) ?? fresh
    }()

    static func of(_ text: String) -> String {
        ContentDigest(of: HMAC<SHA256>.authenticationCode(for: Array(text.utf8), using: SymmetricKey(data: self.key)))
            .short
    }

    /// Returns `nil` if there is no shared memory, or if another user could know its key.
    private static func sharedKey(proposing fresh: [UInt8]) -> [UInt8]? {
        let file = open(
            "/dev/shm/selfheal-\(geteuid()).key",
            O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK,
            0o600
        )
        guard file >= 0 else {
            return nil
        }
        defer { close(file) }
        var status = stat()
        guard fstat(file, &status) == 0, status.st_uid == geteuid(), status.st_mode == S_IFREG | 0o600,
            status.st_nlink == 1,
            lockf(file, F_LOCK, 0) == 0
        else {
            return nil
        }
        var key = fresh
        guard pread(file, &key, Self.keySize, 0) != Self.keySize else {
            return key
        }
        return pwrite(file, fresh, Self.keySize, 0) == Self.keySize ? fresh : nil
    }
}
