// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import RunPlan
package import RunVocabulary

/// Orders the runbooks when not all waiting ones can start at once.
///
/// Each severity level is worth ten minutes of waiting: a critical runbook goes before a warning that arrived up to ten
/// minutes earlier, and after one that has waited longer. This prevents starvation.
extension MonitorMachine {
    private static let severityStep = Milliseconds.minutes(10)

    /// A start that a guard rail defers.
    package struct Waiting: Hashable, Sendable {
        package let runbook: String
        package let severity: Severity
        package let since: Instant
        /// The reason of the latest decision.
        package let reason: String
    }

    /// The deferred starts, in start order.
    package var queue: [Waiting] {
        let order = self.startOrder ?? Array(self.runbooks.indices)
        return order.compactMap { index in
            let runbook = self.runbooks[index]
            return self.waitsSince(index).map { since in
                Waiting(
                    runbook: runbook.name,
                    severity: runbook.plan.severity,
                    since: since,
                    reason: self.decisions[runbook.name]?.reason ?? ""
                )
            }
        }
    }

    /// The indices of all runbooks in evaluation order, or `nil` in the usual case that at most one is waiting.
    var startOrder: [Int]? {
        guard !self.alerts.isEmpty || self.runbooks.indices.count(where: { !self.runbooks[$0].fired.isEmpty }) > 1
        else {
            return nil
        }
        let never = Instant(milliseconds: .max)
        let claims = self.runbooks.indices.map { index in
            self.waitsSince(index).map { $0 + Self.severityStep * self.runbooks[index].plan.severity.rank } ?? never
        }
        return self.runbooks.indices.sorted { (claims[$0], $0) < (claims[$1], $1) }
    }

    private func waitsSince(_ index: Int) -> Instant? {
        let runbook = self.runbooks[index]
        let moments = [runbook.firings.first?.since, self.alerts.oldestArrival(for: runbook.name)]
        return moments.compactMap { $0 }.min()
    }
}
