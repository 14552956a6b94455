// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import Subprocess

/// The environment of local commands: the engine's own, without its secrets.
package struct LocalEnvironment: Hashable, Sendable {
    /// The variables that are always kept, because programs need them even if the configuration refers to them.
    private static let needed: Set<String> = ["HOME", "LANG", "LOGNAME", "PATH", "SHELL", "TMPDIR", "TZ", "USER"]

    /// The systemd notification variables, which are removed so that no command can report in the engine's name.
    private static let systemdVariables: Set<String> = ["NOTIFY_SOCKET", "WATCHDOG_PID", "WATCHDOG_USEC"]

    /// The entries, each `NAME=value` followed by a NUL.
    let entries: [[UInt8]]

    /// Creates the environment without the variables named in `secrets`.
    package init(without secrets: Set<String> = []) {
        let hidden = secrets.subtracting(Self.needed).union(Self.systemdVariables)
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
