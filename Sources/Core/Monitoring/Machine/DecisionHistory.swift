// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// The latest decisions for each triggered runbook, so that an operator can find out why it did or did not start.
package struct DecisionHistory: Hashable, Sendable {
    /// The decisions by runbook, newest last.
    package private(set) var decisions: [String: [Decision]] = [:]

    /// The number of decisions kept for each runbook.
    private static let limit = 3
    /// The maximum length of a reason.
    ///
    /// An operator's freeze reason can be long.
    private static let reasonLimit = 1_000

    package init(_ decisions: [String: [Decision]] = [:]) {
        self.decisions = decisions
    }

    mutating func add(_ decision: Decision) {
        guard !decision.kind.isIdle else {
            return
        }
        var decision = decision
        decision.reason = String(decision.reason.prefix(Self.reasonLimit))
        var known = self.decisions[decision.runbook] ?? []
        // A waiting trigger is reevaluated often, so keep only its latest decision.
        if known.last?.kind == decision.kind, decision.kind == .held {
            known.removeLast()
        }
        self.decisions[decision.runbook] = (known + [decision]).suffix(Self.limit)
    }

    mutating func keep(_ runbooks: Set<String>) {
        self.decisions = self.decisions.filter { runbooks.contains($0.key) }
    }
}
