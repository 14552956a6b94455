// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import Glibc
import RunPlan
package import RunVocabulary
package import SelfhealConfiguration
import SelfhealEngine

extension SelfhealConfiguration {
    /// Identifies a user of this machine; `uid` is `nil` if only the name is known.
    package func principal(unixUser: String?, uid: UInt32? = nil) -> Principal {
        self.principal(
            unixUser: unixUser,
            // A user id that a container platform has assigned may have no name.
            isEngineUser: unixUser == nil ? uid == geteuid() : unixUser == UnixUser.current,
            isPrivileged: uid == geteuid() || uid == 0
        )
    }

    /// Identifies a user of any instance's machine.
    package func principal(unixUser: String?, isEngineUser: Bool, isPrivileged: Bool) -> Principal {
        let person = self.people.first { $0.unixUser != nil && $0.unixUser == unixUser }
        let account = unixUser ?? "unknown"
        // The engine's own user has no roles unless it is listed, and could change the permissions anyway.
        let granted = person == nil && isEngineUser ? nil : self.permissions(of: person?.roles ?? [])
        return Principal(
            name: person?.name ?? PersonName(account),
            roles: person?.roles ?? [],
            authentication: .unixUser(account),
            isListed: person != nil,
            isEngineUser: isEngineUser,
            isPrivileged: isPrivileged,
            permissions: granted ?? [Permission(nil)]
        )
    }

    /// Identifies a person on another machine, or returns `nil` if they are not listed.
    ///
    /// Without `security.rbac` they may read, and vote where a gate names them or their role.
    package func principal(remote name: PersonName, by authentication: Principal.Authentication) -> Principal? {
        self.people.first { $0.name == name }.map { person in
            Principal(
                name: name,
                roles: person.roles,
                authentication: authentication,
                isListed: true,
                isEngineUser: false,
                isPrivileged: false,
                permissions: self.permissions(of: person.roles) ?? [Permission(.read), Permission(.approve)]
            )
        }
    }

    /// Identifies a caller again, or returns `nil` if that needs a stored credential or their access has ended.
    func current(_ principal: Principal) -> Principal? {
        switch principal.authentication {
        case .unixUser(let account):
            self.principal(
                unixUser: account,
                isEngineUser: principal.isEngineUser,
                isPrivileged: principal.isPrivileged
            )
        case .certificate(let name)
        where self.people.contains(where: { $0.name == principal.name && $0.certificate == name }):
            self.principal(remote: principal.name, by: principal.authentication)
        case .certificate, .token, .session, .slack, .anonymous: nil
        }
    }

    /// Returns `nil` without `security.rbac`.
    func permissions(of roles: [String]) -> [Permission]? {
        self.permissions.map { granted in roles.flatMap { granted[$0] ?? [] } }
    }

    /// The user that this process runs as.
    package var localPrincipal: Principal {
        self.principal(unixUser: UnixUser.current, uid: geteuid())
    }
}

extension Principal {
    /// Returns a remote caller who is not listed, and may only read.
    static func reader(_ name: PersonName, by authentication: Authentication) -> Principal {
        Principal(
            name: name,
            roles: [],
            authentication: authentication,
            isListed: false,
            isEngineUser: false,
            isPrivileged: false,
            permissions: [Permission(.read)]
        )
    }

    /// Refuses a caller who is not listed under `people:`.
    func requireListed() throws(ControlFailure) {
        guard !self.isListed else {
            return
        }
        let subject = self.name.text.trimmingPrefix("oidc:")
        let account = subject == self.name.text ? "unix_user: \(self.name)" : "oidc_subject: \"\(subject)\""
        let entry = "- { name: …, \(account) }"
        throw ControlFailure(
            .forbidden,
            "the user '\(self.name)' is not listed in the configuration; add '\(entry)' under 'people:'"
        )
    }

    /// Refuses a caller who is neither listed nor the engine's own user.
    func requireOperator() throws(ControlFailure) {
        if !self.isEngineUser {
            try self.requireListed()
        }
    }

    /// Refuses a caller who may not answer a run's manual steps and its questions after failures.
    ///
    /// The requester needs only the permission to start the runbook.
    func requirePermission(toAnswer binding: RunBinding, inEach clusters: [String]) throws(ControlFailure) {
        if self.name != binding.requestedBy || !self.may(.start, on: binding.plan.runbook, inEach: clusters) {
            try self.require(.approve, on: binding.plan.runbook, inEach: clusters)
        }
    }

    /// Refuses a caller who may not freeze or unfreeze what a request names.
    func requireFreezePermission(
        for request: DaemonRequest,
        in configuration: SelfhealConfiguration
    ) throws(ControlFailure) {
        try self.requireOperator()
        switch request {
        case .freeze(_, let name?), .unfreezeCluster(let name):
            try self.require(.freeze, on: (try? configuration.cluster(named: name))?.inventory.clusterName ?? name)
        case .freeze, .unfreeze: try self.require(.freeze, on: Permission.everything)
        case .why, .status, .closeProblem, .maintenance, .debug: break
        }
    }
}
