// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Backups
package import Logging
package import SelfhealEngine

extension StoreUpgrade {
    /// The time that systemd is asked to allow for the backup.
    private static let allowedMicroseconds = 3_600_000_000

    /// Creates the upgrade by a daemon.
    package init(logger: Logger, manager: SystemdNotifier) {
        self.init(defersLongHistory: true) { stage, message in
            switch stage {
            case .began:
                manager.send("EXTEND_TIMEOUT_USEC=\(Self.allowedMicroseconds)\nSTATUS=migrating the store")
                logger.log(.info, event: "migration_started", message, fields: [])
            case .finished: logger.log(.warning, event: "store_migrated", message, fields: [])
            }
        }
    }
}
