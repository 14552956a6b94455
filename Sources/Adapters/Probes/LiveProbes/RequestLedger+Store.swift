// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import Foundation
package import Probes
internal import RunVocabulary

extension RequestLedger {
    /// Creates the ledger that the daemon and the commands of one installation share.
    ///
    /// It is kept in the store's directory if this user owns it. Otherwise it is kept in the temporary directory, because a probe
    /// must not create a store or leave another user's files in it.
    package convenience init(storeDirectory: String) {
        var status = stat()
        if stat(storeDirectory, &status) == 0, status.st_uid == geteuid() {
            self.init(directory: "\(storeDirectory)/requests")
        } else {
            let store = ContentDigest(of: Array(storeDirectory.utf8)).short
            self.init(
                directory: "\(FileManager.default.temporaryDirectory.path)/selfheal-requests-\(geteuid())-\(store)"
            )
        }
    }
}
