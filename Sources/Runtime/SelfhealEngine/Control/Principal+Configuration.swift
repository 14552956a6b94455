// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import Glibc
import RunVocabulary
package import SelfhealConfiguration

extension SelfhealConfiguration {
    /// Identifies a user of this machine; `uid` is `nil` if only the name is known.
    package func principal(unixUser: String?, uid: UInt32? = nil) -> Principal {
        let person = self.people.first { $0.unixUser != nil && $0.unixUser == unixUser }
        let account = unixUser ?? "unknown"
        return Principal(
            name: person?.name ?? PersonName(account),
            roles: person?.roles ?? [],
            authentication: .unixUser(account),
            isListed: person != nil,
            isEngineUser: unixUser != nil && unixUser == UnixUser.current,
            isPrivileged: uid == geteuid() || uid == 0
        )
    }

    /// The user that this process runs as.
    package var localPrincipal: Principal {
        self.principal(unixUser: UnixUser.current, uid: geteuid())
    }
}

extension Principal {
    /// Refuses a caller who is not listed under `people:`.
    func requireListed() throws(ControlFailure) {
        guard !self.isListed else {
            return
        }
        switch self.authentication {
        case .unixUser(let user):
            let entry = "- { name: …, unix_user: \(user) }"
            throw ControlFailure(
                .forbidden,
                "the user '\(user)' is not listed in the configuration; add '\(entry)' under 'people:'"
            )
        }
    }

    /// Refuses a caller who is neither listed nor the engine's own user.
    func requireOperator() throws(ControlFailure) {
        if !self.isEngineUser {
            try self.requireListed()
        }
    }
}

/// The local user that this process runs as.
package enum UnixUser {
    package static var current: String? {
        var entry = passwd()
        var buffer = [CChar](repeating: 0, count: 16_384)
        var found: UnsafeMutablePointer<passwd>?
        guard getpwuid_r(geteuid(), &entry, &buffer, buffer.count, &found) == 0, found != nil else {
            return nil
        }
        return String(cString: entry.pw_name)
    }
}
