// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

/// Explains why a runbook has not started.
extension WatchedRunbook {
    /// The maximum number of nodes whose states are described.
    private static let nodesShown = 5

    /// Returns the decision to report while nothing has fired.
    func idleDecision(at moment: Instant) -> Decision {
        let keys = self.states.keys.sorted()
        let pending = keys.first { if case .holding? = self.states[$0]?.finding { true } else { false } }
        let unknown = keys.first { if case .unknown? = self.states[$0]?.finding { true } else { false } }
        if let key = pending ?? self.patient.keys.min() ?? unknown, let text = self.text(of: key, at: moment) {
            return self.decision(self.idleKind, at: moment, text)
        }
        let notable = Set(keys).union(self.occurrences.counts.keys).sorted()
        let conditions = self.conditions.evaluators.indices.flatMap { index -> [String] in
            let own = notable.filter { self.conditions.index(of: $0) == index }
            let texts = own.lazy.compactMap { self.text(of: $0, at: moment) }.prefix(Self.nodesShown)
            return texts.isEmpty ? [self.conditions.evaluators[index].explanation] : Array(texts)
        }
        let alerts = (self.plan.alerts ?? []).map {
            $0.kind == .cron ? "no schedule is due" : "no '\($0.text)' is waiting"
        }
        var seen: Set<String> = []
        let reasons = (conditions + alerts).filter { seen.insert($0).inserted }
        return self.decision(.quiet, at: moment, reasons.joined(separator: ", "))
    }

    /// Describes the nodes for which a trigger with `for_each` is true or unknown, if there are several.
    ///
    /// A decision describes only one of them.
    func nodeStates(at moment: Instant) -> [String] {
        let keys = self.states.keys.filter { self.conditions.instance(of: $0) != TriggerEvaluator.whole }.sorted()
        guard keys.count > 1 else {
            return []
        }
        let more = keys.count > Self.nodesShown ? ["and \(keys.count - Self.nodesShown) more"] : []
        return keys.prefix(Self.nodesShown).compactMap { self.text(of: $0, at: moment) } + more
    }

    /// Describes one condition, or returns `nil` if it is false and has no recent occurrences.
    private func text(of key: ConditionSet.Key, at moment: Instant) -> String? {
        let node = self.conditions.node(of: key).map { "for \($0), " } ?? ""
        return self.state(of: key, at: moment).map {
            "\(node)the trigger \($0)\(self.conditions.valuesText(of: key))"
        }
    }

    private func state(of key: ConditionSet.Key, at moment: Instant) -> String? {
        let trigger = self.conditions.trigger(of: key)
        let counted = self.occurrences.text(key, trigger.times, at: moment)
        switch self.states[key]?.finding {
        case .quiet, nil: return counted
        case .unknown(let reason): return "is unknown: \(reason)"
        case .holding(let since, let until):
            return "is pending for \(moment.elapsed(since: since).rounded) of \(trigger.holdsFor) "
                + "(\(until.elapsed(since: moment).rounded) left)"
        case .fired(let since):
            if let firedAt = self.patient[key], let unless = trigger.unless {
                let rest = (firedAt + unless.within).elapsed(since: moment).rounded
                return "is true; the run starts in \(rest) unless \(unless.words)"
            }
            if self.fired.contains(key) {
                return "is true, and its run waits to start"
            }
            guard let unless = trigger.unless, let last = self.lastInhibition(of: key), last >= since + trigger.holdsFor
            else {
                return counted ?? "is true, and was already handled"
            }
            return counted ?? "is true, but was inhibited by '\(unless.text)'"
        }
    }

    func decision(_ kind: Decision.Kind, at moment: Instant, _ reason: String) -> Decision {
        Decision(runbook: self.name, kind: kind, at: moment, reason: reason)
    }
}
