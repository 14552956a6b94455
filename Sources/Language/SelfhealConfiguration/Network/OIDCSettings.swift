// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The settings under `security.oidc`.
package struct OIDCSettings: Hashable, Sendable {
    /// The signature algorithms that can be allowed; those with a shared key, and `none`, cannot.
    static let knownAlgorithms = [
        "RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA",
    ]

    package var issuer = ""
    package var clientID = ""
    /// The secret, or `nil` for a public client.
    package var clientSecret: Secret<String>?
    /// The scopes besides `openid`.
    package var scopes: [String] = []
    package var groupsClaim = "groups"
    /// The roles of each group.
    package var groupRoles: [String: [String]] = [:]
    package var algorithms = ["RS256", "ES256"]
    package var tls = TLSOptions()
    package var sessionLifetime = Milliseconds.minutes(12 * 60)

    package func roles(of groups: [String]) -> [String] {
        Set(groups.flatMap { self.groupRoles[$0] ?? [] }).sorted()
    }
}

extension SelfhealConfiguration {
    /// The people with every role that the identity provider could give them, for checking that a gate can be approved.
    package var possibleApprovers: [Person] {
        let roles = self.oidc.map { $0.roles(of: Array($0.groupRoles.keys)) } ?? []
        return self.people.map { $0.oidcSubject == nil ? $0 : $0.adding(roles: roles) }
    }
}

extension Person {
    package func adding(roles: [String]) -> Person {
        var person = self
        person.roles += roles.filter { !self.roles.contains($0) }
        return person
    }
}
