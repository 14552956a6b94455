// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import ControlAPI
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SystemIO

/// Issues, checks and revokes API tokens, sign-in links and sessions.
struct CredentialService: Sendable {
    private static let linkLifetime = Milliseconds.minutes(10)
    /// A sign-in that lasts longer than this is listed with the tokens, so that it can be revoked.
    private static let shortSession = Milliseconds.minutes(12 * 60)
    private static let maxTokenLifetime = Milliseconds.minutes(366 * 24 * 60)
    /// The maximum number of valid credentials of each kind.
    private static let limit = 500
    /// The maximum number of sessions of one person, so that one user cannot displace those of the others.
    private static let ownSessionLimit = 20
    private static let labelLimit = 100

    private let stored: StoredList<Credential>
    let users: StoredList<ProviderUser>
    let people: StoredList<KnownPerson>
    let audit: AuditTrail
    private let accessLog: AccessLog

    init(accessLog: AccessLog) {
        let audit = accessLog.trail
        self.accessLog = accessLog
        self.stored = StoredList(StateKeys.credentials, in: audit.store)
        self.users = StoredList(StateKeys.providerUsers, in: audit.store)
        self.people = StoredList(StateKeys.people, in: audit.store)
        self.audit = audit
    }

    /// Changes the credentials, and records each one that is added or removed; without an actor, its holder acted.
    func change<Result: Sendable>(
        by actor: PersonName?,
        _ body: @Sendable (inout [Credential]) throws -> Result
    ) async throws -> Result {
        try await self.stored.change(body) { old, new in
            let now = self.now
            func event(_ kind: AuditEvent.Kind, _ credential: Credential) -> AuditEvent {
                AuditEvent(
                    kind,
                    at: now,
                    by: credential.expiresAt <= now && kind == .credentialRemoved
                        ? nil : (actor ?? credential.person).text,
                    [
                        "type": credential.kind.rawValue, "id": credential.id, "person": credential.person.text,
                        "label": credential.label.isEmpty ? nil : credential.label,
                        "expires_at": "\(credential.expiresAt.milliseconds)",
                        "issuer": credential.user?.issuer, "subject": credential.user?.subject,
                        "groups": credential.user?.groups.joined(separator: ", "),
                        "certificate": credential.certificate,
                    ]
                )
            }
            let removed = Set(old).subtracting(new).map { event(.credentialRemoved, $0) }
            return try self.audit.rows(removed + Set(new).subtracting(old).map { event(.credentialIssued, $0) })
        }
    }

    var now: Instant {
        SystemWallClock().now
    }

    func perform(
        _ request: CredentialRequest,
        as principal: Principal,
        in configuration: SelfhealConfiguration
    ) async throws -> ControlResult {
        guard case .unixUser = principal.authentication else {
            throw ControlFailure(.forbidden, "credentials can be managed only on the daemon's machine")
        }
        try await self.applyRemovals(of: configuration)
        let isOwn: @Sendable (Credential) -> Bool = {
            principal.isPrivileged || principal.isListed && $0.person == principal.name
        }
        switch request {
        case .createToken(let person, let label, let lifetime):
            guard lifetime > .zero, lifetime <= Self.maxTokenLifetime, label.utf8.count <= Self.labelLimit else {
                throw ControlFailure(
                    .invalid,
                    "a token lasts at most 366d, and its label has at most \(Self.labelLimit) bytes"
                )
            }
            let holder = try Self.holder(person, askedBy: principal, in: configuration)
            let (secret, token) = try await self.issue(
                .token,
                to: holder,
                label: label.printable,
                for: lifetime,
                by: principal.name
            )
            return .credential(
                secret,
                note:
                    "created token \(token.id) for \(holder.name), valid for \(lifetime); it is shown only once\(Self.caveat(holder))"
            )
        case .loginLink(let person):
            guard let http = configuration.http else {
                throw ControlFailure(
                    .invalid,
                    "the daemon has no HTTP server; add 'http: { listen: \"127.0.0.1:9480\" }' and restart it"
                )
            }
            let holder = try Self.holder(person, askedBy: principal, in: configuration)
            let code = try await self.issue(.link, to: holder, for: Self.linkLifetime, by: principal.name).secret
            return .credential(
                Secret("\(http.baseURL)/login?code=\(code.reveal())"),
                note: "this link for \(holder.name) works once, within \(Self.linkLifetime)\(Self.caveat(holder))"
            )
        case .listTokens:
            let now = self.now
            let tokens = try await self.stored.elements().filter {
                ($0.kind == .token || $0.kind == .session && $0.createdAt + Self.shortSession < $0.expiresAt)
                    && $0.expiresAt > now && isOwn($0)
            }
            return .tokens(
                tokens.map {
                    TokenEntry(
                        id: $0.id,
                        person: $0.person.text,
                        label: $0.kind == .session ? "console sign-in" : $0.label,
                        createdAt: $0.createdAt.milliseconds,
                        expiresAt: $0.expiresAt.milliseconds
                    )
                }
            )
        case .revokeToken(let id):
            try await self.change(by: principal.name) { all in
                guard let index = all.firstIndex(where: { $0.id == id && isOwn($0) }) else {
                    throw ControlFailure(
                        .notFound,
                        "there is no token '\(id.printable)'; 'selfheal token list' shows their ids"
                    )
                }
                all.remove(at: index)
            }
            return .revoked(id: id)
        }
    }

    private typealias Holder = (name: PersonName, isListed: Bool)

    /// Users get credentials for themselves, and the engine's user and root for anyone.
    private static func holder(
        _ name: String?,
        askedBy principal: Principal,
        in configuration: SelfhealConfiguration
    ) throws(ControlFailure) -> Holder {
        guard let name, name != principal.name.text else {
            if !principal.isPrivileged {
                try principal.requireListed()
            }
            // A person need not have a 'unix_user' for the engine's user or root to name them.
            return (principal.name, principal.isListed || configuration.people.contains { $0.name == principal.name })
        }
        guard principal.isPrivileged else {
            throw ControlFailure(
                .forbidden,
                "only the daemon's user and root can create credentials for another person"
            )
        }
        guard configuration.people.contains(where: { $0.name.text == name }) else {
            throw ControlFailure(.notFound, "'\(name.printable)' is not listed under 'people:' in the configuration")
        }
        return (PersonName(name), true)
    }

    private static func caveat(_ holder: Holder) -> String {
        holder.isListed ? "" : ". \(holder.name) is not listed under 'people:', and so can only read"
    }

    private func issue(
        _ kind: Credential.Kind,
        to holder: Holder,
        label: String = "",
        for lifetime: Milliseconds,
        by actor: PersonName? = nil,
        user: ProviderUser? = nil,
        certificate: String? = nil
    ) async throws -> (secret: Secret<String>, credential: Credential) {
        let (secret, now) = (Credential.newSecret(), self.now)
        let credential = Credential(
            kind: kind,
            digest: Credential.digest(of: secret),
            person: holder.name,
            isListed: holder.isListed,
            label: label,
            createdAt: now,
            expiresAt: now + lifetime,
            user: user,
            certificate: certificate
        )
        try await self.change(by: actor) { all in
            all.removeAll { $0.expiresAt <= now }
            let own = all.indices.filter { all[$0].kind == .session && all[$0].person == holder.name }
            if kind == .session, own.count >= Self.ownSessionLimit {
                all.remove(at: own[0])
            }
            if all.count(where: { $0.kind == kind }) >= Self.limit,
                let oldest = all.firstIndex(where: { $0.kind == kind })
            {
                // A full list must not keep an approver from signing in.
                guard kind != .token else {
                    throw ControlFailure(
                        .conflict,
                        "there are \(Self.limit) tokens, which is the limit; revoke one first"
                    )
                }
                all.remove(at: oldest)
            }
            all.append(credential)
        }
        return (secret, credential)
    }

    // MARK: Remote callers

    /// Returns the holder of a valid credential, with the roles that the configuration gives them now.
    func principal(
        of secret: Secret<String>,
        _ kind: Credential.Kind,
        in configuration: SelfhealConfiguration
    ) async throws -> Principal? {
        let (digest, now) = (Credential.digest(of: secret), self.now)
        guard
            let found = try await self.stored.elements().first(where: {
                $0.digest == digest && $0.kind == kind && $0.expiresAt > now
            })
        else {
            return nil
        }
        return found.holder(in: found.user == nil ? configuration : try await self.addingGroups(to: configuration))
    }

    /// Identifies the callers of open streams again; a caller whose access has ended is `nil`.
    func current(_ principals: [Principal], in configuration: SelfhealConfiguration) async throws -> [Principal?] {
        let (now, withGroups) = (self.now, try await self.addingGroups(to: configuration))
        let valid = try await self.stored.elements().filter { $0.kind != .link && $0.expiresAt > now }
        let credentials = Dictionary(valid.map { ($0.authentication, $0) }) { first, _ in first }
        return principals.map { principal in
            guard let found = credentials[principal.authentication] else {
                return configuration.current(principal)
            }
            return found.holder(in: found.user == nil ? configuration : withGroups)
        }
    }

    func startSession(withLink code: Secret<String>, for lifetime: Milliseconds) async throws -> Session? {
        guard let link = try await self.remove(code, .link), link.expiresAt > self.now else {
            self.accessLog.count(anonymous: AccessRecord(principal: nil, operation: "sign-in link", refusal: ""))
            return nil
        }
        let secret = try await self.issue(.session, to: (link.person, link.isListed), for: lifetime).secret
        return Session(secret: secret, lifetime: lifetime)
    }

    func startSession(of person: PersonName, certificate: String, for lifetime: Milliseconds) async throws -> Session {
        let issued = try await self.issue(
            .session,
            to: (person, true),
            for: lifetime,
            certificate: certificate
        )
        return Session(secret: issued.secret, lifetime: lifetime)
    }

    /// Signs in a user whom the identity provider has verified, and replaces the groups of their earlier sign-ins.
    func startSession(
        of user: ProviderUser,
        in configuration: SelfhealConfiguration,
        orAdvise advice: String
    ) async throws -> Session {
        let person = configuration.person(of: user)
        try await self.users.change { users in
            users.removeAll { $0.subject == user.subject || configuration.person(of: $0) == nil }
            users += person == nil ? [] : [user]
        }
        try await self.change(by: nil) { all in
            all.removeAll { !$0.isListed && $0.user?.subject == user.subject && $0.user != user }
        }
        guard let lifetime = configuration.oidc?.sessionLifetime, person != nil || !user.groups.isEmpty else {
            let caller = Principal.reader(user.unlistedName, by: .session(id: "none"))
            let reason = "the user with the subject '\(user.subject.printable)' has no access"
            await self.accessLog.record(AccessRecord(principal: caller, operation: "single sign-on", refusal: reason))
            throw ControlFailure(.forbidden, reason, help: advice)
        }
        let holder = (person?.name ?? user.unlistedName, person != nil)
        return Session(
            secret: try await self.issue(.session, to: holder, for: lifetime, user: user).secret,
            lifetime: lifetime
        )
    }

    /// Returns the configuration in which people also have the roles of the groups of their latest sign-in.
    func addingGroups(to configuration: SelfhealConfiguration) async throws -> SelfhealConfiguration {
        configuration.oidc == nil ? configuration : configuration.addingRoles(of: try await self.users.elements())
    }

    @discardableResult
    func remove(_ secret: Secret<String>, _ kind: Credential.Kind) async throws -> Credential? {
        let digest = Credential.digest(of: secret)
        return try await self.change(by: nil) { all in
            all.firstIndex { $0.digest == digest && $0.kind == kind }.map { all.remove(at: $0) }
        }
    }
}
