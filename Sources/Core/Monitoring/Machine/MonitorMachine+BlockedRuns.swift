// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunPlan
import RunVocabulary

/// Keeps the trigger of a repair whose run the rules have blocked.
extension MonitorMachine {
    /// The number of runs for one firing or alert that the rules may block before its trigger is used up.
    private static let blockedRunLimit = 3

    /// Lets the trigger of a repair fire again if the rules have kept its run from changing anything, or if the run was
    /// an offer that got no answer or is out of date.
    mutating func restoreTrigger(ofBlocked id: RunID, for attempts: [Problem.Key], lastSeen: Instant? = nil) {
        guard let run = self.runs.last(where: { $0.run == id }),
            run.origin == .repair || run.origin == .job && run.wasOnlyOffered,
            run.outcome == .cancelled
                ? run.wasOnlyOffered && !run.remarks.isDenied && !run.isCauseOver : run.remarks.wasBlocked,
            let index = self.runbooks.firstIndex(where: { $0.name == run.runbook }),
            // A job's problem closes with a run that was only offered.
            run.isJob
                || attempts.first.flatMap({ self.problems.open[$0] }).map({ $0.endedRuns.count < Self.blockedRunLimit })
                    == true
        else {
            return
        }
        if let alert = run.alert {
            var accepted = AcceptedAlert(
                number: AcceptedAlert.unstored,
                runbook: run.runbook,
                alert: alert,
                at: run.last
            )
            accepted.lastSeen = max(run.last, lastSeen ?? run.last)
            self.take([accepted])
            if run.isJob {
                self.alerts.moveToFront(alert, for: run.runbook)
            }
        } else {
            self.runbooks[index].restoreFiring(of: id)
        }
    }

    /// Restores the triggers that were waiting to fire again when the previous daemon stopped.
    mutating func restoreBlockedTriggers(of stored: [Problem]) {
        var restored: Set<RunID> = []
        for known in stored {
            guard let attempt = known.attempt, let problem = self.problems.open[known.key] else { continue }
            self.passOnAlert(along: problem.endedRuns.map(\.run) + problem.work.runs)
            if problem.work.runs.isEmpty, problem.work.resolution == nil, let last = problem.endedRuns.last?.run,
                restored.insert(last).inserted
            {
                self.restoreTrigger(ofBlocked: last, for: [known.key], lastSeen: attempt.signal?.lastSeen)
            }
        }
    }

    /// Gives each run of a problem the alert of the run before it, because the store links an alert only to its first run.
    private mutating func passOnAlert(along runs: [RunID]) {
        for (earlier, later) in zip(runs, runs.dropFirst()) {
            guard let first = self.runs.last(where: { $0.run == earlier }), first.alert != nil else { continue }
            self.update(later) { run in
                if run.isForCondition {
                    (run.alert, run.subject, run.isForCondition) = (first.alert, first.subject, false)
                }
            }
        }
    }
}
