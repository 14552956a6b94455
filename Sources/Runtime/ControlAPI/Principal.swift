// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The authenticated caller of the ``ControlAPI``.
package struct Principal: Hashable, Sendable {
    package enum Authentication: Hashable, Sendable {
        /// A user of the engine's machine, as reported by the kernel.
        case unixUser(String)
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

    package init(
        name: PersonName,
        roles: [String],
        authentication: Authentication,
        isListed: Bool,
        isEngineUser: Bool,
        isPrivileged: Bool
    ) {
        self.name = name
        self.roles = roles
        self.authentication = authentication
        self.isListed = isListed
        self.isEngineUser = isEngineUser
        self.isPrivileged = isPrivileged
    }
}
