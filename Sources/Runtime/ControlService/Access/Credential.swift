// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary
import SelfhealConfiguration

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
    var expiresAt: Instant
    /// The user of the identity provider who started this session.
    var user: ProviderUser?
    /// The name in the client certificate that started this session.
    var certificate: String?

    /// The name of the credential in listings, which reveals nothing about the secret.
    var id: String {
        String(self.digest.suffix(Self.idLength))
    }

    var authentication: Principal.Authentication {
        self.kind == .token ? .token(id: self.id) : .session(id: self.id)
    }

    /// Returns its holder with their present roles, or `nil` if the configuration has ended their access.
    func holder(in configuration: SelfhealConfiguration) -> Principal? {
        if let user = self.user {
            guard let person = configuration.person(of: user) else {
                return self.isListed ? nil : configuration.principal(unlisted: user, by: self.authentication)
            }
            return configuration.principal(remote: person.name, by: self.authentication)
        }
        if let name = self.certificate,
            !configuration.people.contains(where: { $0.name == self.person && $0.certificate == name })
        {
            return nil
        }
        return self.isListed
            ? configuration.principal(remote: self.person, by: self.authentication)
            : .reader(self.person, by: self.authentication)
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
