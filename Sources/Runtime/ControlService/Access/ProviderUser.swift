// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunVocabulary
import SelfhealConfiguration

/// A user of the identity provider, as of one sign-in.
struct ProviderUser: Hashable, Sendable, Codable {
    let issuer: String
    let subject: String
    /// The user's groups that were mapped to roles.
    let groups: [String]

    /// The name of a user who is not listed; the colon keeps it apart from those under `people:`.
    var unlistedName: PersonName {
        PersonName("oidc:\(self.subject.printable)")
    }

    private enum CodingKeys: String, CodingKey {
        case issuer = "issuer"
        case subject = "subject"
        case groups = "groups"
    }
}

extension SelfhealConfiguration {
    func person(of user: ProviderUser) -> Person? {
        user.issuer == self.oidc?.issuer ? self.people.first { $0.oidcSubject == user.subject } : nil
    }

    /// Returns the configuration in which people also have the roles of their groups.
    func addingRoles(of users: [ProviderUser]) -> SelfhealConfiguration {
        guard let oidc = self.oidc else {
            return self
        }
        let groups = Dictionary(users.filter { $0.issuer == oidc.issuer }.map { ($0.subject, $0.groups) }) { $1 }
        var configuration = self
        configuration.people = self.people.map { person in
            person.adding(roles: oidc.roles(of: person.oidcSubject.flatMap { groups[$0] } ?? []))
        }
        return configuration
    }

    /// Identifies a user who is not under `people:`, or returns `nil` if none of their groups has a role.
    ///
    /// They can only read, because the same user could also be listed with another account and would then have two votes.
    func principal(unlisted user: ProviderUser, by authentication: Principal.Authentication) -> Principal? {
        guard let oidc = self.oidc, oidc.issuer == user.issuer, case let roles = oidc.roles(of: user.groups),
            !roles.isEmpty
        else {
            return nil
        }
        let granted = self.permissions(of: roles) ?? [Permission(.read)]
        return Principal(
            name: user.unlistedName,
            roles: roles,
            authentication: authentication,
            isListed: false,
            isEngineUser: false,
            isPrivileged: false,
            permissions: [Permission.Action.read, .audit].flatMap { action in
                granted.filter { $0.allows(action, on: nil) }.map {
                    Permission(action, on: $0.resource, in: $0.cluster)
                }
            }
        )
    }
}
