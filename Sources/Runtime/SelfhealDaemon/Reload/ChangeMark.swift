// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProjectFiles

/// Texts that change when an input of the daemon does: a file, a directory of runbooks, or the state of a checkout.
enum ChangeMark {
    /// No path has this byte, so these keys cannot be files.
    private static let directoryPrefix = "\0directory "
    private static let checkoutPrefix = "\0checkout "

    static func directory(_ path: String) -> String {
        self.directoryPrefix + path
    }

    static func checkout(containing directory: String) -> String {
        self.checkoutPrefix + directory
    }

    /// Returns the mark of a path, or of a key from one of the other functions.
    static func of(_ key: String) -> String {
        if key.hasPrefix(self.directoryPrefix) {
            return ProjectDirectory.changeMark(of: String(key.trimmingPrefix(self.directoryPrefix)))
        }
        guard key.hasPrefix(self.checkoutPrefix) else {
            return TextFile.changeMark(of: key)
        }
        return self.checkout(of: key).map { "\($0.root) \($0.commit ?? "") \($0.busyMark ?? "")" } ?? "-"
    }

    /// Returns the checkout that a key stands for now, or `nil`.
    static func checkout(of key: String) -> Checkout? {
        key.hasPrefix(self.checkoutPrefix) ? Checkout(containing: String(key.trimmingPrefix(self.checkoutPrefix))) : nil
    }
}
