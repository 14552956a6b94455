// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import SelfhealEngine
import Synchronization

/// The metrics of scheduled backups, which are absent without a schedule.
final class BackupMetrics: Sendable {
    let state = Mutex<BackupState?>(nil)

    func write(to page: inout MetricsPage) {
        guard let state = self.state.withLock({ $0 }) else {
            return
        }
        page.one("selfheal_backup_failing", "gauge", "1 if the last scheduled backup failed.", state.isFailing ? 1 : 0)
        page.one(
            "selfheal_backup_last_success_timestamp_seconds",
            "gauge",
            "The time of the last scheduled backup that succeeded, or 0.",
            Double((state.lastSuccess?.milliseconds ?? 0) / 1_000)
        )
    }
}
