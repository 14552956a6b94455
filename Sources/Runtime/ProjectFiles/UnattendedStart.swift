// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunbookSource
import RunbookTesting

/// Decides whether a runbook with `autonomy: automatic` may start without approval.
package enum UnattendedStart {
    /// Returns the reason why the runbook needs approval, or `nil` if it passes its tests or, without tests, a trial simulation.
    package static func objection(to plan: Plan, tests path: String?, in inventory: Inventory) -> String? {
        guard let path else {
            return TrialRun.objection(to: plan, in: inventory)
        }
        let loaded = LoadedTests.load(path)
        guard let file = loaded.tests, let tested = loaded.plan else {
            return "its tests cannot be run: \(loaded.diagnostics.first { $0.severity == .error }?.message ?? "")"
        }
        var report = TestReport()
        _ = report.run(file, at: path, of: tested)
        return TrialRun.objection(toTests: report)
    }
}
