// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// The two digests that SCRAM is spoken with.
enum DigestKind: Sendable {
    case sha256
    case sha512

    func digest(_ bytes: [UInt8]) -> [UInt8] {
        DigestState(self, bytes).digest(behind: [])
    }
}

/// Bytes that were taken in already, and can be gone on from more than once.
private enum DigestState: Sendable {
    case sha256(ContentHasher)
    case sha512(SHA512)

    init(_ kind: DigestKind, _ bytes: [UInt8]) {
        switch kind {
        case .sha256:
            var hasher = ContentHasher()
            hasher.update(bytes)
            self = .sha256(hasher)
        case .sha512:
            var hasher = SHA512()
            hasher.update(bytes)
            self = .sha512(hasher)
        }
    }

    func digest(behind bytes: [UInt8]) -> [UInt8] {
        switch self {
        case .sha256(var hasher):
            hasher.update(bytes)
            return hasher.finish().bytes
        case .sha512(var hasher):
            hasher.update(bytes)
            return hasher.digest()
        }
    }
}

/// HMAC (RFC 2104) under one key, which is taken in once.
struct KeyedDigester: Sendable {
    private let inner: DigestState
    private let outer: DigestState

    init(_ kind: DigestKind, key: [UInt8]) {
        let blockSize = kind == .sha256 ? 64 : SHA512.blockSize
        var block = key.count > blockSize ? kind.digest(key) : key
        block += [UInt8](repeating: 0, count: blockSize - block.count)
        self.inner = DigestState(kind, block.map { $0 ^ 0x36 })
        self.outer = DigestState(kind, block.map { $0 ^ 0x5c })
    }

    func code(_ message: [UInt8]) -> [UInt8] {
        self.outer.digest(behind: self.inner.digest(behind: message))
    }

    /// PBKDF2 for as many bytes as a digest has, which RFC 5802 calls Hi.
    func stretched(salt: [UInt8], iterations: Int) -> [UInt8] {
        var last = self.code(salt + [0, 0, 0, 1])
        var sum = last
        for _ in 0..<max(0, iterations - 1) {
            last = self.code(last)
            for index in sum.indices { sum[index] ^= last[index] }
        }
        return sum
    }
}
