// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The authenticated caller of the ``ControlAPI``.
package struct Principal: Hashable, Sendable {
    package enum Authentication: Hashable, Sendable {
        /// A user of the engine's machine, as reported by the kernel.
        case unixUser(String)
        case token(id: String)
        case session(id: String)
        /// A client certificate with this subject alternative name.
        case certificate(name: String)
        case slack(user: String)
        case anonymous
    }

    /// The caller's name under `people:`, or else the name of the account.
    package let name: PersonName
    package let roles: [String]
    package let authentication: Authentication
    /// Whether the caller is listed under `people:`, which voting and settling require.
    package let isListed: Bool
    /// Whether the caller is the user that the engine runs as, who may cancel, freeze and start runs without being listed.
    package let isEngineUser: Bool
    /// Whether the caller already has all the rights of the engine's user, and so may start runbooks that are not watched.
    package let isPrivileged: Bool
    package let permissions: [Permission]

    package init(
        name: PersonName,
        roles: [String],
        authentication: Authentication,
        isListed: Bool,
        isEngineUser: Bool,
        isPrivileged: Bool,
        permissions: [Permission]
    ) {
        self.name = name
        self.roles = roles
        self.authentication = authentication
        self.isListed = isListed
        self.isEngineUser = isEngineUser
        self.isPrivileged = isPrivileged
        self.permissions = permissions
    }

    /// A caller who has not signed in, and may do nothing.
    package static let anonymous = Principal(
        name: "anonymous",
        roles: [],
        authentication: .anonymous,
        isListed: false,
        isEngineUser: false,
        isPrivileged: false,
        permissions: []
    )

    /// Whether the caller came over the network.
    package var isRemote: Bool {
        if case .unixUser = self.authentication { false } else { true }
    }

    /// Whether the caller may perform the action on this resource, or on some resource in some cluster for `nil`.
    package func may(
        _ action: Permission.Action,
        on resource: String?,
        in scope: Permission.Scope = .allClusters
    ) -> Bool {
        self.permissions.contains { $0.allows(action, on: resource, in: scope) }
    }

    /// Whether the caller may perform the action in each cluster of a run.
    package func may(_ action: Permission.Action, on runbook: String, inEach clusters: [String]) -> Bool {
        self.may(action, on: runbook, in: .anyCluster)
            && clusters.allSatisfy { self.may(action, on: runbook, in: .cluster($0)) }
    }

    /// Refuses a caller who lacks a permission in one of the clusters of a run.
    package func require(
        _ action: Permission.Action,
        on runbook: String,
        inEach clusters: [String]
    ) throws(ControlFailure) {
        try self.require(action, on: runbook, in: .anyCluster)
        for cluster in clusters {
            try self.require(action, on: runbook, in: .cluster(cluster))
        }
    }

    /// Refuses a caller who lacks a permission.
    package func require(
        _ action: Permission.Action,
        on resource: String?,
        in scope: Permission.Scope = .allClusters
    ) throws(ControlFailure) {
        guard !self.may(action, on: resource, in: scope) else {
            return
        }
        let cluster: String? = if case .cluster(let name) = scope { name } else { nil }
        let permission = Permission(action, on: resource ?? Permission.everything, in: cluster).text
        guard self.isListed || !self.isRemote || action == .read || action == .audit else {
            throw ControlFailure(.forbidden, "\(self.name) is not listed under 'people:', and so can only read")
        }
        throw ControlFailure(
            .forbidden,
            "\(self.name) lacks the permission '\(permission)'; grant it to one of their roles under 'security.rbac.permissions'"
        )
    }
}
