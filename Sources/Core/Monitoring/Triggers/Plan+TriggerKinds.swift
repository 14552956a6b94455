// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan

extension Plan {
    package var hasSchedule: Bool { self.alerts?.contains { $0.kind == .cron } == true }

    /// Whether a condition, an alert, or a webhook that is no job starts it.
    package var hasRepairTriggers: Bool { !self.triggers.isEmpty || self.alerts?.contains { !$0.isJob } == true }

    /// Whether an alert starts it as a job.
    package func isJob(for alert: Alert) -> Bool {
        self.alerts?.first(where: alert.fits)?.isJob == true
    }
}
