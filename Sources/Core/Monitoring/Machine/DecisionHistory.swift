// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// What was decided last on each runbook when something asked for it: who asks in the morning why nothing happened at night wants to read that.
package struct DecisionHistory: Hashable, Sendable {
    /// Of each runbook, the newest last.
    package private(set) var decisions: [String: [Decision]] = [:]

    /// So many of each runbook.
    private static let limit = 3
    /// Of a reason; what people wrote into a freeze may be long.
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
        // Who waits is looked at again and again.
        if known.last?.kind == decision.kind, decision.kind == .held {
            known.removeLast()
        }
        self.decisions[decision.runbook] = (known + [decision]).suffix(Self.limit)
    }

    mutating func keep(_ runbooks: Set<String>) {
        self.decisions = self.decisions.filter { runbooks.contains($0.key) }
    }
}
