// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import OIDCClient
package import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SystemIO

/// Identifies remote callers by a client certificate or through the identity provider.
extension ControlService {
    package func principal(ofCertificate names: [String]) -> Principal? {
        let configuration = self.configuration
        let people = configuration.people.filter { $0.certificate.map(names.contains) ?? false }
        // A certificate that names two people would give its holder two votes.
        guard people.count == 1, let name = people[0].certificate else {
            return nil
        }
        return configuration.principal(remote: people[0].name, by: .certificate(name: name))
    }

    package func startSession(withCertificate names: [String]) async throws(ControlFailure) -> Session? {
        guard let principal = self.principal(ofCertificate: names),
            case .certificate(let name) = principal.authentication
        else {
            return nil
        }
        return try await ControlFailure.describing {
            try await self.credentials.startSession(
                of: principal.name,
                certificate: name,
                for: self.configuration.sessionLifetime
            )
        }
    }

    package var hasIdentityProvider: Bool {
        self.configuration.oidc != nil
    }

    package func providerURL(
        for attempt: Secret<String>,
        returningTo path: String
    ) async throws(ControlFailure) -> String {
        let registration = try self.configuration.registration(returningTo: path)
        do throws(OIDCFailure) {
            return try await self.oidc.authorizationURL(for: OIDCAttempt(attempt), registration)
        } catch {
            throw ControlFailure(error)
        }
    }

    package func startSession(
        withProviderAnswer query: [String: String],
        to attempt: Secret<String>,
        at path: String
    ) async throws(ControlFailure) -> Session {
        let configuration = self.configuration
        let registration = try configuration.registration(returningTo: path)
        let found: OIDCUser
        do throws(OIDCFailure) {
            let now = self.engine.clock.now + self.engine.clock.offset
            found = try await self.oidc.user(returningWith: query, from: OIDCAttempt(attempt), registration, at: now)
        } catch {
            throw ControlFailure(error)
        }
        let groups = Set(found.groups).filter { configuration.oidc?.groupRoles[$0] != nil }.sorted()
        let user = ProviderUser(issuer: registration.issuer, subject: found.subject, groups: groups)
        if let problem = found.groupsProblem {
            let message = "the user with the subject '\(found.subject.printable)' has no roles from groups: \(problem)"
            self.engine.daemon?.warn(event: "sign_in_claim", message)
        }
        let advice = found.advice(onClaim: registration.groupsClaim)
        return try await ControlFailure.describing {
            try await self.credentials.startSession(of: user, in: configuration, orAdvise: advice)
        }
    }

    /// Returns the configuration by which votes are checked, in which people have the groups of their latest sign-in.
    func configurationWithGroups() async throws -> SelfhealConfiguration {
        try await self.credentials.addingGroups(to: self.configuration)
    }
}

extension SelfhealConfiguration {
    fileprivate func registration(returningTo path: String) throws(ControlFailure) -> OIDCRegistration {
        guard let oidc = self.oidc, let http = self.http else {
            throw ControlFailure(.notFound, "single sign-on is not configured; add 'security.oidc'")
        }
        var registration = OIDCRegistration(
            issuer: oidc.issuer,
            clientID: oidc.clientID,
            redirectURL: http.baseURL + path,
            algorithms: oidc.algorithms
        )
        (registration.clientSecret, registration.scopes) = (oidc.clientSecret, oidc.scopes)
        registration.groupsClaim = oidc.groupRoles.isEmpty ? nil : oidc.groupsClaim
        registration.tls = oidc.tls
        return registration
    }
}

extension OIDCUser {
    /// The number of groups that a refusal lists.
    private static let groupsShown = 10

    /// Says how to give the user access, in case they have none.
    fileprivate func advice(onClaim claim: String?) -> String {
        let listing = "add the subject as 'oidc_subject' under 'people:'"
        if let problem = self.groupsProblem {
            return "\(problem). Otherwise, \(listing)"
        }
        let advice = "\(listing), or map one of the user's groups under 'security.oidc.groups'"
        guard let claim else {
            return advice
        }
        let shown = self.groups.prefix(Self.groupsShown).map { "'\($0.prefix(100).printable)'" }.joined(separator: ", ")
        let more = self.groups.count > Self.groupsShown ? " and \(self.groups.count - Self.groupsShown) more" : ""
        return "the claim '\(claim)' has \(shown.isEmpty ? "no groups" : shown)\(more); \(advice)"
    }
}

extension ControlFailure {
    fileprivate init(_ failure: OIDCFailure) {
        self.init(failure.isUnavailable ? .unavailable : .forbidden, failure.message)
    }
}
