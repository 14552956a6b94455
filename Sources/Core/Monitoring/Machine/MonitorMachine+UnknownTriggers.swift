// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import ProblemTracking
import RunPlan
import RunVocabulary

extension MonitorMachine {
    /// The maximum number of runbooks whose reasons are listed individually.
    private static let maxUnknownListed = 5

    /// Reports the conditions that have been unknown for longer than their hold time.
    ///
    /// An unknown condition starts no run, but may be caused by the outage that it should detect. One cause often
    /// affects several runbooks, so they share one notice.
    mutating func reportUnknownTriggers() {
        var isDue = false
        for index in self.runbooks.indices {
            guard let due = self.runbooks[index].silences.dueAt, due <= self.now else { continue }
            if self.isExplained(self.runbooks[index]) {
                self.runbooks[index].silences.restart(at: self.now)
            } else {
                isDue = true
            }
        }
        guard isDue else {
            return
        }
        var (texts, keys, severity) = ([String](), [Problem.Key](), Severity.info)
        var incident: String?
        var nodes: Set<NodeName> = []
        for index in self.runbooks.indices {
            let runbook = self.runbooks[index]
            guard let silence = runbook.silence, !self.isExplained(runbook) else {
                continue
            }
            self.runbooks[index].silences.notify()
            let key = Problem.Key(.trigger, runbook: runbook.name, Self.unknownSubject)
            let unknown = runbook.scope.subtracting(runbook.excused).filter { self.health(of: $0) == .unknown }.sorted()
            // An unreachable node blocks only its own part of such a trigger, and has its own report.
            let isPerNode =
                !unknown.isEmpty
                && runbook.plan.triggers.allSatisfy {
                    $0.forEach != nil || $0.readsSymptoms && !runbook.plan.isForMassFailure
                }
            guard self.problems.open[key] == nil, !isPerNode else {
                continue
            }
            let summary = "the trigger cannot be evaluated: \(silence.reason.prefix(300))"
            self.problems.observe(
                Attempt(.unknownCondition),
                as: key,
                runbook.plan.severity,
                summary,
                on: unknown,
                since: silence.since,
                continuing: incident
            )
            self.problems.obstruct(key, .unhandled, "the runbook cannot start while its trigger is unknown")
            incident = self.problems.open[key]?.incident
            let span = self.now.elapsed(since: silence.since).rounded
            texts.append("'\(runbook.name)' (unknown for \(span): \(silence.reason))")
            severity = runbook.plan.severity.rank < severity.rank ? runbook.plan.severity : severity
            keys.append(key)
            nodes.formUnion(unknown)
        }
        guard !keys.isEmpty else {
            return
        }
        let more = texts.count > Self.maxUnknownListed ? " and \(texts.count - Self.maxUnknownListed) more" : ""
        let list = texts.prefix(Self.maxUnknownListed).joined(separator: ", ")
        let troubles = self.nodes.troubles(among: nodes)
        self.problems.record(.triggersUnknown(list: list + more, troubles: troubles, severity), ofAll: keys)
    }

    /// Whether the reason that a runbook's conditions are unknown has its own problem, or needs none.
    private func isExplained(_ runbook: WatchedRunbook) -> Bool {
        let unknown = runbook.scope.filter { self.health(of: $0) == .unknown || self.nodes[$0].hasBlindMonitor }
            .subtracting(runbook.excused)
        return self.suspectSince != nil || self.overload != nil
            || !self.nodes.all(.flapping).isDisjoint(with: runbook.scope)
            || !unknown.isEmpty && unknown.isSubset(of: self.nodes.all(.underWork))
            || self.survey.explainsUnknownTriggers(of: runbook)
    }
}
