// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc

/// Keeps git from staging the journal and the audit log's keys.
package enum GitIgnore {
    /// The store's files, for a directory that also holds the user's own.
    private static let storeFiles = [
        "/selfheal.db*", "/engine.lock", "/audit-*.key*", "/discovered.json*", "/effects/", "/requests/",
    ]

    /// Writes a `.gitignore` into a directory that has none.
    ///
    /// A failure is tolerated, because the store works without the file.
    package static func protect(_ directory: String) {
        let file = unsafe open("\(directory)/.gitignore", O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o644)
        guard file >= 0 else {
            return
        }
        defer { close(file) }
        let isProject = [".git", "selfheal.yaml"].contains { unsafe access("\(directory)/\($0)", F_OK) == 0 }
        let text = (["# Created by Selfheal."] + (isProject ? self.storeFiles : ["*"])).joined(separator: "\n") + "\n"
        _ = unsafe write(file, text, text.utf8.count)
    }
}
