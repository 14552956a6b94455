// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import Synchronization

/// A SCRAM exchange, in which client and broker each prove that they know the password without revealing it (RFC 5802,
/// RFC 7677).
///
/// ```
///     n,,n=user,r=OURS ──▶        ──▶ r=OURS+THEIRS,s=salt,i=4096
///     c=biws,r=…,p=proof ──▶      ──▶ v=signature, which is compared
/// ```
struct ScramExchange: Sendable {
    struct ParseError: Error, Hashable, Sendable {
        var message: String
    }

    /// The accepted iteration counts.
    ///
    /// Fewer would let an eavesdropper brute-force the password, and more would waste our time.
    private static let iterations = 4_096...200_000

    private let kind: DigestKind
    private let user: String
    private let password: Secret<String>
    private let nonce: String
    private let keys: KafkaKeys
    /// The expected server signature.
    private var expected: [UInt8] = []

    /// Starts an exchange.
    ///
    /// The nonce must be unique and unpredictable.
    init(_ kind: DigestKind, user: String, password: Secret<String>, nonce: String, keys: KafkaKeys) {
        self.kind = kind
        self.user = user.replacing("=", with: "=3D").replacing(",", with: "=2C")
        self.password = password
        self.nonce = nonce
        self.keys = keys
    }

    private var bareBeginning: String { "n=\(self.user),r=\(self.nonce)" }

    var beginning: [UInt8] { Array("n,,\(self.bareBeginning)".utf8) }

    /// Computes the client proof for the broker's salt and iteration count.
    mutating func proof(for challenge: [UInt8]) throws(ParseError) -> [UInt8] {
        let text = String(decoding: challenge, as: UTF8.self)
        let parts = Self.parts(text)
        guard let nonce = parts["r"], nonce.hasPrefix(self.nonce), nonce.count > self.nonce.count else {
            throw ParseError(message: "the broker's SCRAM nonce does not match")
        }
        guard let salt = parts["s"].flatMap({ Base64.bytes($0) }), !salt.isEmpty,
            let count = parts["i"].flatMap({ Int($0) }), Self.iterations.contains(count), parts["m"] == nil
        else {
            throw ParseError(message: "the broker's SCRAM parameters are invalid or unsafe")
        }
        guard let pair = self.keys.pair(self.kind, self.password, salt: salt, iterations: count) else {
            throw ParseError(message: "cannot derive a SCRAM key from the password")
        }
        let end = "c=biws,r=\(nonce)"
        let all = Array("\(self.bareBeginning),\(text),\(end)".utf8)
        let signature = self.kind.hmac(all, key: self.kind.digest(pair.client))
        self.expected = self.kind.hmac(all, key: pair.server)
        let proof = zip(pair.client, signature).map { $0 ^ $1 }
        return Array("\(end),p=\(Base64.text(proof))".utf8)
    }

    /// Verifies the server signature, which proves that the broker knows the password.
    func check(_ end: [UInt8]) throws(ParseError) {
        let parts = Self.parts(String(decoding: end, as: UTF8.self))
        guard !self.expected.isEmpty, parts["v"].flatMap({ Base64.bytes($0) }) == self.expected else {
            throw ParseError(message: "the broker's SCRAM signature is invalid")
        }
    }

    /// Parses attributes such as `r=…,s=…,i=…`.
    ///
    /// The first of any duplicates wins.
    private static func parts(_ text: String) -> [String: String] {
        var parts: [String: String] = [:]
        for part in text.split(separator: ",") {
            let pair = part.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            if pair.count == 2, parts[String(pair[0])] == nil { parts[String(pair[0])] = String(pair[1]) }
        }
        return parts
    }
}

/// Caches the keys derived from passwords, which take thousands of hash operations.
///
/// A salt stays the same until the password changes.
package final class KafkaKeys: Sendable {
    struct Pair: Hashable, Sendable {
        var client: [UInt8]
        var server: [UInt8]
    }

    private struct Origin: Hashable {
        var kind: DigestKind
        var password: Secret<String>
        var salt: [UInt8]
        var iterations: Int
    }

    /// The cache size, which allows a separate salt for far more brokers than any cluster has.
    private static let limit = 1_000

    private let pairs = Mutex<[Origin: Pair]>([:])

    package init() {}

    func pair(_ kind: DigestKind, _ password: Secret<String>, salt: [UInt8], iterations: Int) -> Pair? {
        let origin = Origin(kind: kind, password: password, salt: salt, iterations: iterations)
        if let known = self.pairs.withLock({ $0[origin] }) { return known }
        guard let salted = kind.saltedPassword(Array(password.reveal().utf8), salt: salt, iterations: iterations) else {
            return nil
        }
        let pair = Pair(
            client: kind.hmac(Array("Client Key".utf8), key: salted),
            server: kind.hmac(Array("Server Key".utf8), key: salted)
        )
        self.pairs.withLock { pairs in
            if pairs.count >= Self.limit { pairs = [:] }
            pairs[origin] = pair
        }
        return pair
    }
}
