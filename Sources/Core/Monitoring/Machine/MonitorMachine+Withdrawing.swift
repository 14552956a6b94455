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
            let message =
                "'\(first.runbook)' was not started: \(text). The alert is accepted again if the sender repeats it."
            let incident = self.problems.open[Problem.Key(of: first.alert, for: first.runbook)]?.incident
            self.problems.notify(
                MonitorNotice(severity: .info, runbook: first.runbook, message: message, incident: incident)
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
                self.notify(.info, of: known, "Run \(run) of '\(known.runbook)' is cancelled: \(reason).")
                continue
            }
            guard !known.isCauseOver else {
                continue
            }
            self.effects.append(.note(.cleared(run, observation)))
            // It is normal for a run to end its own trigger.
            if known.isWaiting {
                self.notify(
                    .info,
                    of: known,
                    "The trigger of run \(run) of '\(known.runbook)' has resolved: \(observation). The run ends if it "
                        + "has changed nothing and depends on its trigger. Otherwise 'selfheal cancel \(run)' stops it."
                )
            }
        }
    }

    /// Sends a notice about an unfinished run, under the incident of its problem.
    mutating func notify(_ severity: Severity, of run: KnownRun, _ message: String) {
        let incident = self.problems.incident(of: run.run) ?? run.run.text
        var notice = MonitorNotice(severity: severity, runbook: run.runbook, message: message, incident: incident)
        notice.run = run.run
        notice.source = run.isScheduled ? .job : run.person == nil ? .outage : .manual
        notice.cluster = self.isPassive ? nil : self.problems.settings.cluster
        notice.title = "run of \(run.runbook)\(severity == .info ? "" : " needs an operator")"
        self.problems.notify(notice)
    }
}
