// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
package import RunVocabulary

/// Which runbook comes first when not everything that waits may start at once.
///
/// Each severity is worth ten minutes of waiting: a critical runbook goes before a warning that came up to ten minutes earlier, and after one that has
/// waited longer. So whatever waits comes to the front, however much that is more urgent keeps coming.
extension MonitorMachine {
    private static let severityStep = Milliseconds.minutes(10)

    /// Something that would start if a guard rail let it.
    package struct Waiting: Hashable, Sendable {
        package let runbook: String
        package let severity: Severity
        package let since: Instant
        /// The last decision on it, in words.
        package let reason: String
    }

    /// What waits, the next to start first.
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

    /// The places of all runbooks, in the order in which they are looked at; nothing while no two of them wait, which is nearly always.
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
        let moments = [runbook.firings.first?.since, self.alerts.firstCame(for: runbook.name)]
        return moments.compactMap { $0 }.min()
    }
}

extension Severity {
    var rank: Int {
        switch self {
        case .critical: 0
        case .warning: 1
        case .info: 2
        }
    }
}
