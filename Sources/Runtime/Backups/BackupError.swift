// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc

/// The reason that a backup could not be created, read or restored.
package struct BackupError: Error, Hashable, Sendable, CustomStringConvertible {
    package enum Code: Hashable, Sendable {
        /// The file is not a backup, or has changed since it was written.
        case damaged
        /// The key does not fit the backup, or only one of the two is encrypted.
        case wrongKey
        /// Something exists that the operation would have to replace, or an engine is running.
        case conflict
        /// A setting or an argument is missing or invalid.
        case invalid
        /// A disk or a server failed.
        case failed
    }

    package let code: Code
    package let description: String

    package init(_ code: Code, _ description: String) {
        self.code = code
        self.description = description
    }

    /// Describes the failure of the last system call.
    static func system(_ action: @autoclosure () -> String, code: Code = .failed) -> Self {
        let reason = String(cString: strerror(errno)).lowercased()
        return Self(code, "cannot \(action()): \(reason)")
    }
}
