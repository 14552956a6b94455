// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import ProblemTracking
import RunPlan
import RunVocabulary
import WatchSettings

/// Keeps runs from starting after their cause is gone.
extension MonitorMachine {
    /// Drops the waiting alerts that their sender no longer repeats.
    ///
    /// Alertmanager sends nothing more for a silenced or inhibited alert, not even `resolved`.
    mutating func expireAlerts() {
        for expired in self.alerts.removeExpired(at: self.now, after: self.settings.alertExpiry) {
            guard let first = expired.first?.accepted else {
                continue
            }
            let more = expired.count > 1 ? " and \(expired.count - 1) more" : ""
            let text =
                "\(first.alert.text)\(more) expired while waiting: the sender last sent it "
                + "\(self.now.elapsed(since: first.lastSeen).rounded) ago"
            self.effects.append(.note(.expired(expired.map(\.accepted.number), runbook: first.runbook, text)))
            self.decide(Decision(runbook: first.runbook, kind: .refused, at: self.now, reason: text))
            let incident = self.problems.open[Problem.Key(of: first.alert, for: first.runbook)]?.incident
            self.problems.record(
                .alertExpired(runbook: first.runbook, reason: text),
                in: incident,
                runbook: first.runbook
            )
            for waiting in expired {
                self.dropProblem(of: waiting.accepted, "\(waiting.accepted.alert.text) is no longer sent")
            }
        }
    }

    /// Withdraws the runs that wait for approval to start although their cause is over, and notifies the others.
    ///
    /// A run that has begun continues, because its own probes decide whether it is still needed.
    mutating func notifyResolvedRuns() {
        for run in self.problems.resolvedRuns.keys.sorted() {
            guard let known = self.runs.last(where: { $0.run == run }), known.ended == nil,
                let observation = self.problems.resolution(for: run)
            else {
                self.problems.dismissResolution(of: run)
                continue
            }
            // A run with a reserved slot has its approval, although the vote may not be journaled yet.
            let awaitsApproval = known.isAsked && (known.slotReservedUntil.map { $0 <= self.now } ?? true)
            // A run can be cancelled only once its gate is open.
            guard !known.isAsked || awaitsApproval && known.isWaiting else {
                continue
            }
            self.problems.dismissResolution(of: run)
            self.update(run) { $0.isCauseOver = true }
            if awaitsApproval {
                let reason = "\(observation), and the run was not approved yet"
                self.effects.append(.note(.withdrawn(run, reason)))
                self.record(.withdrawn(run, runbook: known.runbook, reason: reason), of: known)
                continue
            }
            guard !known.isCauseOver else {
                continue
            }
            self.effects.append(.note(.cleared(run, observation)))
            // It is normal for a run to end its own trigger.
            if known.isWaiting {
                self.record(.causeOver(run, runbook: known.runbook, observation: observation), of: known)
            }
        }
    }

    mutating func record(_ event: IncidentEvent, of run: KnownRun) {
        let source: NoticeSource = run.isScheduled ? .job : run.person == nil ? .outage : .manual
        self.problems.record(event, ofRun: run.run, run.runbook, from: source)
    }
}
