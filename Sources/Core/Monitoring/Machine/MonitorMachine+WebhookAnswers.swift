// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunPlan
import RunVocabulary

/// Tells the sender of a webhook what has become of it.
extension MonitorMachine {
    /// Returns one line for each runbook that a webhook triggers, directly after the machine has taken it.
    package func answers(to webhook: Alert) -> [String] {
        self.runbooks.filter { $0.trigger(for: webhook) != nil }.map {
            "\($0.name): \(self.answer(to: webhook, in: $0))".printable
        }
    }

    private func answer(to webhook: Alert, in watched: WatchedRunbook) -> String {
        let runbook = watched.name
        func isSame(_ alert: Alert?) -> Bool { alert?.subject == webhook.subject && alert?.began == webhook.began }
        let approval = "waits: it needs an approval"
        if let run = self.runs.last(where: { $0.runbook == runbook && isSame($0.alert) }) {
            return run.isAsked ? approval : "started"
        }
        if let beginning = self.starting.first(where: { $0.key.runbook == runbook && isSame($0.value.alert?.alert) }) {
            return beginning.value.isAsked ? approval : "started"
        }
        let obstacle = self.problems.open[Problem.Key(of: webhook, for: runbook)]?.obstacle
        guard let waiting = self.alerts.waiting(for: runbook, after: -1).last(where: { isSame($0.accepted.alert) })
        else {
            return obstacle?.kind == .refused
                ? "refused: \(obstacle?.text ?? "")" : "not started: see 'selfheal why \(runbook)'"
        }
        // Such a delivery leaves the queue when its turn comes.
        do throws(WatchedRunbook.MissingLabel) {
            _ = try watched.parameters(from: webhook, waiting.trigger)
        } catch {
            return "refused: \(error.text)"
        }
        guard self.hasProbedAllNodes else {
            return "waits: the daemon is still running its first health checks"
        }
        let reason = waiting.trigger.unless.map { "it starts after \($0.within) unless \($0.words)" }
        return "waits: \(obstacle?.text ?? reason ?? "an earlier run or delivery of the runbook comes first")"
    }
}
