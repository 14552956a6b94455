// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc

/// Lets the members of a unix group connect to the engine.
///
/// They may only traverse the store's directory to reach the socket. The journal stays readable only by the engine's
/// user.
package enum OperatorGroup {
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
    }

    package static func admit(_ name: String, to directory: String, socket: String) throws(Failure) {
        var entry = group()
        var buffer = [CChar](repeating: 0, count: 65_536)
        var found: UnsafeMutablePointer<group>?
        guard getgrnam_r(name, &entry, &buffer, buffer.count, &found) == 0, found != nil else {
            throw Failure(
                description:
                    "the unix group '\(name)' in 'store.group' does not exist"
            )
        }
        for (path, mode) in [(directory, mode_t(0o710)), ("\(directory)/\(socket)", mode_t(0o660))] {
            guard chown(path, uid_t.max, entry.gr_gid) == 0, chmod(path, mode) == 0 else {
                let reason = String(cString: strerror(errno)).lowercased()
                throw Failure(
                    description:
                        "cannot give the group '\(name)' access to '\(path)': \(reason); check that the engine's "
                        + "user is a member of it"
                )
            }
        }
    }
}
