// Selfheal
// SPDX-License-Identifier: Apache-2.0

import SelfhealConfiguration
package import SelfhealEngine

extension StoreUpgrade {
    /// Creates an upgrade whose backup has the store without the configuration, which a migration does not change.
    package init(report: @escaping @Sendable (Stage, _ message: String) -> Void) {
        self.init(backUp: Self.backUp, report: report)
    }

    private static func backUp(_ configuration: SelfhealConfiguration, into directory: String) async throws -> String {
        let location = try BackupLocation(directory, settings: configuration.backup, environment: [:])
        // The backup stays in the store's directory, so a key that cannot be read must not keep the daemon from starting.
        let keys = try? configuration.backup.keys()
        let backup = try await BackupCreation(of: configuration, files: [], keys: keys)
            .write(to: location, isStoreIdle: true)
        // Attempts that fail after their backup must not fill the disk.
        _ = try? await location.prune(before: backup.createdAt)
        return "the \(keys == nil ? "unencrypted" : "encrypted") backup \(location.path(of: backup.name))"
    }
}
