// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Glibc
import RunStorage
import RunVocabulary
package import SelfhealConfiguration

/// Refuses a store whose directory git-sync would delete at the next commit.
package enum StorePlace {
    package static let remedy =
        "set 'store: { folder: … }' to a directory outside, or accept the loss with 'store: { ephemeral: true }'"

    package static func refusal(in configuration: SelfhealConfiguration) -> String? {
        guard !configuration.isStoreEphemeral, let checkout = self.checkout(around: configuration.storeDirectory) else {
            return nil
        }
        return
            "the store \(configuration.storeDirectory) is inside \(checkout), which git-sync deletes at the next commit"
            .printable
    }

    static func requireLasting(_ configuration: SelfhealConfiguration) throws(StoreError) {
        if let refusal = self.refusal(in: configuration) {
            throw StoreError(.unsafeDirectory, "\(refusal); \(self.remedy)")
        }
    }

    /// Returns the linked working tree around a directory, if it is named after a commit, as those of git-sync are.
    private static func checkout(around directory: String) -> String? {
        var names = directory.absolutePath.split(separator: "/")
        var path: String { "/" + names.joined(separator: "/") }
        // The store may not exist yet, so the links are resolved in the part that does.
        while !names.isEmpty, access(path, F_OK) != 0 {
            names.removeLast()
        }
        if let real = realpath(path, nil) {
            names = String(cString: real).split(separator: "/")
            free(real)
        }
        while let name = names.last?.trimmingPrefix("rev-") {
            var status = stat()
            if [40, 64].contains(name.count), name.allSatisfy(\.isHexDigit), stat("\(path)/.git", &status) == 0,
                status.st_mode & S_IFMT == S_IFREG
            {
                return path
            }
            names.removeLast()
        }
        return nil
    }
}
