// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc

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
