// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Keeps alerts from starting runs after their cause is gone.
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
            self.notify(
                .warning,
                first.runbook,
                "'\(first.runbook)' was not started: \(text). The alert is accepted again if the sender repeats it.",
                .decision,
                on: "\(first.runbook) expires"
            )
        }
    }

    /// Applies resolved alerts, given by their subjects, to the runs that they started.
    mutating func resolveRuns(by resolved: [String: Alert]) {
        let firing = { (duplicateAlerts: [String: String]) in
            duplicateAlerts.filter { resolved[$0.key]?.ends(incidentStart: $0.value) != true }
        }
        for (start, beginning) in self.starting {
            self.starting[start]?.duplicateAlerts = firing(beginning.duplicateAlerts)
            if let alert = beginning.alert, resolved[alert.subject]?.ends(incidentStart: alert.began) ?? false {
                self.starting[start]?.resolvedAlert = alert.text
            }
        }
        for index in self.runs.indices where self.runs[index].ended == nil {
            let run = self.runs[index]
            self.runs[index].duplicateAlerts = firing(run.duplicateAlerts)
            guard let alert = run.alert.flatMap({ resolved[$0] }), alert.ends(incidentStart: run.alertBegan) else {
                continue
            }
            self.runs[index].resolvedAlert = alert.text
            guard run.resolvedAlert == nil, !self.awaitsApproval(run) else {
                continue
            }
            self.effects.append(.note(.cleared(run.run, alert.text)))
            self.notify(
                .info,
                run.runbook,
                "The trigger of run \(run.run) of '\(run.runbook)' has resolved: \(alert.text). The run "
                    + "continues; use 'selfheal cancel' to stop it."
            )
        }
        self.withdrawResolvedRuns()
    }

    /// Cancels the runs that wait for approval to start although all their alerts have resolved.
    mutating func withdrawResolvedRuns() {
        for index in self.runs.indices where self.runs[index].resolvedAlert != nil && self.runs[index].ended == nil {
            let run = self.runs[index]
            // A run can be cancelled only once its gate is open.
            guard let alert = run.obsoleteAlert, run.isWaiting, !run.isWithdrawn, self.awaitsApproval(run) else {
                continue
            }
            self.runs[index].isWithdrawn = true
            let reason = "\(alert) resolved before the run was approved"
            self.effects.append(.note(.withdrawn(run.run, reason)))
            self.notify(.info, run.runbook, "Run \(run.run) of '\(run.runbook)' is cancelled: \(reason).")
        }
    }

    /// A run with a kept place has its approval, although the vote may not be journaled yet.
    private func awaitsApproval(_ run: KnownRun) -> Bool {
        run.isAsked && (run.slotReservedUntil.map { $0 <= self.now } ?? true)
    }
}

extension KnownRun {
    /// The text of its alert, if that and every other alert that it answers have resolved.
    var obsoleteAlert: String? {
        self.duplicateAlerts.isEmpty ? self.resolvedAlert : nil
    }
}
