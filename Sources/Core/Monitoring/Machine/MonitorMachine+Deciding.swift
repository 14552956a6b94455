// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Goes through the runbooks after each event.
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
            let hasAlerts = self.judgeAlerts(index)
            let runbook = self.runbooks[index]
            guard !runbook.fired.isEmpty else {
                self.holdUntil[runbook.name] = nil
                if !hasAlerts {
                    self.idle(runbook)
                }
                continue
            }
            if !self.starting.keys.contains(where: { $0.runbook == runbook.name }), self.getsAcquainted() {
                self.judgeFirings(index)
            }
        }
    }

    /// Whether nothing asks for the runbook, which was said before: so it is nearly always, after each of a hundred looks a second.
    private func isIdleAsBefore(_ index: Int) -> Bool {
        self.alerts.isEmpty && self.holdUntil.isEmpty && self.alertHoldUntil.isEmpty
            && self.runbooks[index].fired.isEmpty
            && self.decided[index] == self.runbooks[index].idleKind
    }

    /// A word that a person may still want to read is not written over with 'nothing asks for it'.
    private mutating func idle(_ runbook: WatchedRunbook) {
        // Before the first round there is nothing to say yet.
        guard self.decisions[runbook.name] != nil || self.health.seen == self.schedule.nodes.count else {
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

    /// Takes note of a decision; what is only said with other numbers is no news.
    mutating func decide(_ decision: Decision) {
        let last = self.decisions.updateValue(decision, forKey: decision.runbook)
        self.history.add(decision)
        if last?.kind != decision.kind || decision.kind == .started {
            self.effects.append(.decided(decision))
        }
    }
}
