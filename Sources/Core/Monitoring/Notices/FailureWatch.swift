// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ProblemTracking
package import RunCore
import RunPlan
package import RunVocabulary

/// Finds the failures of an unattended run that none of its own steps has reported.
package struct FailureWatch: Sendable {
    private let run: RunID
    private let runbook: String
    /// Whether a `notify` step has delivered a notice since the last step that did any work.
    private var hasNotified = false

    package init(run: RunID, runbook: String) {
        self.run = run
        self.runbook = runbook
    }

    /// Returns the notice of a run that is refused, or that fails or escalates other than after a delivered `notify`.
    package mutating func notice(after event: RunEvent, causing effects: [RunEffect]) -> MonitorNotice? {
        self.failure(after: event, causing: effects).map {
            MonitorNotice(
                severity: .critical,
                runbook: self.runbook,
                message: "Run \(self.run) of '\(self.runbook)' \($0)"
            )
        }
    }

    private mutating func failure(after event: RunEvent, causing effects: [RunEffect]) -> String? {
        if case .refused(let reason, _) = event {
            return "did not start, and no action was taken: \(reason)"
        }
        if case .notified(let notice, let deliveries, _) = event, !notice.isApprovalRequest {
            self.hasNotified = deliveries.contains { $0.failure == nil && $0.warning == nil }
        }
        for effect in effects {
            switch effect {
            case .note(.entered(_, let verb, _)) where verb != "finish": self.hasNotified = false
            case .note(.left(_, let outcome, _)) where outcome == .timedOut: self.hasNotified = false
            case .note(.cleanupStopped): self.hasNotified = true
            case .finish(let outcome, let reason) where !self.hasNotified && [.failed, .escalated].contains(outcome):
                let why = reason.isEmpty ? "" : ": \(reason)"
                let left = effects.summaryText(of: self.run, outcome)
                return "\(outcome.rawValue)\(why)\(left). For details: selfheal show \(self.run)"
            default: break
            }
        }
        return nil
    }
}
