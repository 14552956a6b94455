// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import Subprocess

/// The variables of commands on the engine's own machine: the engine's, without its secrets.
package struct LocalEnvironment: Hashable, Sendable {
    /// What a configuration may well refer to, and programs do not work without.
    private static let needed: Set<String> = ["HOME", "LANG", "LOGNAME", "PATH", "SHELL", "TMPDIR", "TZ", "USER"]

    /// By these systemd is told how the engine is, which no command may say in its place.
    private static let ofServiceManager: Set<String> = ["NOTIFY_SOCKET", "WATCHDOG_PID", "WATCHDOG_USEC"]

    /// Each `NAME=value` and a NUL.
    let entries: [[UInt8]]

    /// `secrets` names variables whose values are none of a command's business.
    package init(without secrets: Set<String> = []) {
        let hidden = secrets.subtracting(Self.needed).union(Self.ofServiceManager)
        var entries: [[UInt8]] = []
        var next = environ
        while let entry = next.pointee {
            let text = UnsafeBufferPointer(start: entry, count: strlen(entry)).map { UInt8(bitPattern: $0) }
            if !hidden.contains(String(decoding: Self.name(of: text), as: UTF8.self)) {
                entries.append(text + [0])
            }
            next += 1
        }
        self.entries = entries
    }

    private static func name(of entry: [UInt8]) -> ArraySlice<UInt8> {
        entry.prefix { $0 != UInt8(ascii: "=") }
    }

    var forSubprocess: Environment {
        .custom(self.entries)
    }
}
