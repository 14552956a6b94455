// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Evaluates the runbooks after each event.
extension MonitorMachine {
    mutating func judge() {
        guard !self.runbooks.indices.allSatisfy({ self.isIdleAsBefore($0) }) else {
            return
        }
        let order = self.startOrder
        for place in self.runbooks.indices {
            let index = order?[place] ?? place
            guard !self.isIdleAsBefore(index) else {
                continue
            }
            let hasAlerts = self.evaluateAlerts(index)
            let runbook = self.runbooks[index]
            guard !runbook.fired.isEmpty else {
                self.holdUntil[runbook.name] = nil
                if !hasAlerts {
                    self.idle(runbook)
                }
                continue
            }
            if !self.starting.keys.contains(where: { $0.runbook == runbook.name }), self.ensureGuardRailInputs() {
                self.evaluateFirings(index)
            }
        }
    }

    /// Whether the runbook is still idle and was already reported as idle.
    ///
    /// This is the fast path after each probe result.
    private func isIdleAsBefore(_ index: Int) -> Bool {
        self.alerts.isEmpty && self.holdUntil.isEmpty && self.alertHoldUntil.isEmpty
            && self.runbooks[index].fired.isEmpty
            && self.decided[index] == self.runbooks[index].idleKind
    }

    /// Records that a runbook is idle, without overwriting a decision that an operator may still need.
    private mutating func idle(_ runbook: WatchedRunbook) {
        // There is nothing to report before the first round completes.
        guard self.decisions[runbook.name] != nil || self.hasProbedAllNodes else {
            return
        }
        let kind = runbook.idleKind
        let last = self.decisions[runbook.name]?.kind
        guard kind != last else {
            return
        }
        switch last {
        case .started, .refused, .observed:
            guard kind != .quiet, runbook.holding.isEmpty else {
                return
            }
        case .quiet, .unknown, .holding, .held, nil: break
        }
        self.decide(runbook.idleDecision(at: self.now))
    }

    /// Records a decision.
    ///
    /// A decision that differs only in its numbers is not reported again.
    mutating func decide(_ decision: Decision, by obstacle: Rules.Obstacle? = nil) {
        var decision = decision
        decision.rule = obstacle?.name
        let last = self.decisions.updateValue(decision, forKey: decision.runbook)
        self.history.add(decision)
        if last?.kind != decision.kind || decision.kind == .started || decision.kind == .observed {
            self.effects.append(.decided(decision))
        }
    }
}
