// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import WatchSettings

extension Plan {
    /// Returns the reason that the plan cannot be started automatically, or `nil`.
    package func monitoringObstacle(_ settings: MonitorSettings) -> String? {
        let alerts = self.alerts ?? []
        guard !self.triggers.isEmpty || !alerts.isEmpty else {
            return "it has no 'triggers:', so nothing would ever start it"
        }
        if let parameter = self.firstUnsuppliedParameter {
            let what = parameter.kind == .secret ? "is a secret" : "has no default"
            return "the parameter '\(parameter.name)' \(what), and no trigger provides it"
        }
        guard self.autonomy != .approve || !settings.entryApprovers.isEmpty else {
            return "'autonomy: approve' needs approvers; add 'watch: { ask: { from: [role:on_call] } }' to the "
                + "configuration"
        }
        return nil
    }
}
