// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// A request about API tokens and sign-in links, which only callers on the engine's machine can make.
package enum CredentialRequest: Hashable, Sendable, Codable {
    /// Without a person, the token is for the caller.
    case createToken(person: String?, label: String, lifetime: Milliseconds)
    case listTokens
    case revokeToken(id: String)
    case loginLink(person: String?)
}

/// An API token without its secret; times are Unix milliseconds.
package struct TokenEntry: Hashable, Sendable, Codable {
    package var id: String
    package var person: String
    package var label: String
    package var createdAt: Int64
    package var expiresAt: Int64

    package init(id: String, person: String, label: String, createdAt: Int64, expiresAt: Int64) {
        self.id = id
        self.person = person
        self.label = label
        self.createdAt = createdAt
        self.expiresAt = expiresAt
    }

    private enum CodingKeys: String, CodingKey {
        case id = "id"
        case person = "person"
        case label = "label"
        case createdAt = "created_at"
        case expiresAt = "expires_at"
    }
}

/// A browser's session.
package struct Session: Sendable {
    /// The value of the session's cookie.
    package let secret: Secret<String>
    package let lifetime: Milliseconds

    package init(secret: Secret<String>, lifetime: Milliseconds) {
        self.secret = secret
        self.lifetime = lifetime
    }
}
