// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import Synchronization

/// Proves that we know a password without showing it, and has the broker prove that it knows it, too (RFC 5802, RFC 7677).
///
/// ```
///     n,,n=user,r=OURS ──▶        ──▶ r=OURS+THEIRS,s=salt,i=4096
///     c=biws,r=…,p=proof ──▶      ──▶ v=signature, which is compared
/// ```
struct ScramExchange: Sendable {
    struct ParseError: Error, Hashable, Sendable {
        var message: String
    }

    /// With fewer rounds whoever listens could find the password by trying; more would only cost us time.
    private static let iterations = 4_096...200_000

    private let kind: DigestKind
    private let user: String
    private let password: Secret<String>
    private let nonce: String
    private let keys: KafkaKeys
    /// What the broker must say in the end.
    private var expected: [UInt8] = []

    /// The nonce must not have been used before, nor be foreseen.
    init(_ kind: DigestKind, user: String, password: Secret<String>, nonce: String, keys: KafkaKeys) {
        self.kind = kind
        self.user = user.replacing("=", with: "=3D").replacing(",", with: "=2C")
        self.password = password
        self.nonce = nonce
        self.keys = keys
    }

    private var bareBeginning: String { "n=\(self.user),r=\(self.nonce)" }

    var beginning: [UInt8] { Array("n,,\(self.bareBeginning)".utf8) }

    /// The proof, for the salt and the number of rounds that the broker wants.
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

    /// Whoever does not know the password either is not the broker that was meant.
    func check(_ end: [UInt8]) throws(ParseError) {
        let parts = Self.parts(String(decoding: end, as: UTF8.self))
        guard !self.expected.isEmpty, parts["v"].flatMap({ Base64.bytes($0) }) == self.expected else {
            throw ParseError(message: "the broker's SCRAM signature is invalid")
        }
    }

    /// `r=…,s=…,i=…` by the letter; what stands twice counts the first time.
    private static func parts(_ text: String) -> [String: String] {
        var parts: [String: String] = [:]
        for part in text.split(separator: ",") {
            let pair = part.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            if pair.count == 2, parts[String(pair[0])] == nil { parts[String(pair[0])] = String(pair[1]) }
        }
        return parts
    }
}

/// The keys that follow from passwords, which take thousands of digests to work out; a salt stays the same until the password changes.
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

    /// One for each broker that has a salt of its own, and far more than there are.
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
