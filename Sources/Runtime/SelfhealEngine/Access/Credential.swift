// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary

/// A stored API token, sign-in link or session, with the digest of its secret.
struct Credential: Hashable, Sendable, Codable {
    enum Kind: String, Hashable, Sendable, Codable {
        case token = "token"
        case link = "link"
        case session = "session"
    }

    /// The prefix of every secret, by which scanners can recognize a leaked one.
    private static let prefix = "shl_"
    private static let idLength = 12

    let kind: Kind
    /// The secret has 256 random bits, so a plain digest cannot be reversed.
    let digest: String
    let person: PersonName
    /// Whether the person was under `people:`; otherwise it is the engine's own user, who can then only read.
    let isListed: Bool
    let label: String
    let createdAt: Instant
    let expiresAt: Instant
    /// The user of the identity provider who started this session.
    var user: ProviderUser?
    /// The name in the client certificate that started this session.
    var certificate: String?

    /// The name of the credential in listings, which reveals nothing about the secret.
    var id: String {
        String(self.digest.suffix(Self.idLength))
    }

    static func newSecret() -> Secret<String> {
        let digits = Array("0123456789abcdef")
        // The standard generator reads the kernel's random source.
        return Secret(self.prefix + String((0..<64).map { _ in digits[Int.random(in: digits.indices)] }))
    }

    static func digest(of secret: Secret<String>) -> String {
        ContentDigest(of: Array(secret.reveal().utf8)).description
    }

    private enum CodingKeys: String, CodingKey {
        case kind = "kind"
        case digest = "digest"
        case person = "person"
        case isListed = "listed"
        case label = "label"
        case createdAt = "created_at"
        case expiresAt = "expires_at"
        case user = "oidc"
        case certificate = "certificate"
    }
}
