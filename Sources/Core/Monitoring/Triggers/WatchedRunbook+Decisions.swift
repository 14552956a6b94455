// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

/// Explains why a runbook has not started.
extension WatchedRunbook {
    /// The kind that ``idleDecision(at:)`` would return.
    var idleKind: Decision.Kind {
        guard self.patient.isEmpty else {
            return .holding
        }
        var kind = Decision.Kind.quiet
        for finding in self.findings {
            switch finding {
            case .holding: return .holding
            case .unknown: kind = .unknown
            case .quiet, .fired, .spent: break
            }
        }
        return kind
    }

    /// Returns the decision to report while nothing has fired.
    func idleDecision(at moment: Instant) -> Decision {
        for (watch, finding) in zip(self.watches, self.findings) {
            if case .holding(let since, let until) = finding {
                let held = moment.elapsed(since: since)
                return self.decision(
                    .holding,
                    at: moment,
                    "'\(watch.trigger.condition.text)' is pending for \(held.rounded) of "
                        + "\(watch.trigger.holdsFor) (\(until.elapsed(since: moment).rounded) left)"
                )
            }
        }
        if let (index, firedAt) = self.patient.min(by: { $0.key < $1.key }),
            let unless = self.watches[index].trigger.unless
        {
            let rest = (firedAt + unless.within).elapsed(since: moment).rounded
            let condition = self.watches[index].trigger.condition.text
            return self.decision(
                .holding,
                at: moment,
                "'\(condition)' is true; the run starts in \(rest) unless \(unless.words)"
            )
        }
        for (watch, finding) in zip(self.watches, self.findings) {
            if case .unknown(let reason) = finding {
                return self.decision(
                    .unknown,
                    at: moment,
                    "'\(watch.trigger.condition.text)' is unknown: \(reason)"
                )
            }
        }
        let conditions = self.watches.indices.map { index in
            let trigger = self.watches[index].trigger
            let counted = self.occurrences.text(index, trigger.times, at: moment)
            return (counted ?? self.idleReason(of: index)).map { "'\(trigger.condition.text)' \($0)" }
                ?? self.watches[index].explanation
        }
        let alerts = (self.plan.alerts ?? []).map {
            $0.kind == .cron ? "'\($0.text)' is not due" : "no '\($0.text)' is waiting"
        }
        return self.decision(.quiet, at: moment, (conditions + alerts).joined(separator: ", "))
    }

    /// Returns the reason that a true condition starts no run, or `nil` if it is not true.
    private func idleReason(of index: Int) -> String? {
        guard let since = self.watches[index].holdsSince else {
            return nil
        }
        let firedAt = since + self.watches[index].trigger.holdsFor
        guard let unless = self.watches[index].trigger.unless, let called = self.inhibitedAt[index], called >= firedAt
        else {
            return "is true, and was already handled"
        }
        return "is true, but was inhibited by '\(unless.text)'"
    }

    func decision(_ kind: Decision.Kind, at moment: Instant, _ reason: String) -> Decision {
        Decision(runbook: self.name, kind: kind, at: moment, reason: reason)
    }
}
