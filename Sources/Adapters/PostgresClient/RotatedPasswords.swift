// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import Synchronization

/// The passwords that replace those with which the process opened its databases.
enum RotatedPasswords {
    /// The passwords by the other settings of a connection.
    private static let passwords = Mutex<[[String: String]: Secret<String>]>([:])

    static subscript(options: PostgresConnection.Options) -> Secret<String>? {
        get { self.passwords.withLock { $0[self.key(of: options)] } }
        set { self.passwords.withLock { $0[self.key(of: options)] = newValue } }
    }

    private static func key(of options: PostgresConnection.Options) -> [String: String] {
        Dictionary(options.settings.map { ($0.keyword, $0.value) }) { first, _ in first }
    }
}

extension PostgresURL {
    /// Makes this process use the URL's password for new connections of every URL that differs only in its password.
    package func adoptPassword() {
        for host in self.hosts {
            RotatedPasswords[host.options] = host.options.password
        }
    }
}
