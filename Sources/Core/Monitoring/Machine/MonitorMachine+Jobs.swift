// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Applies `catch_up` to the due schedules that could not start in time.
///
/// A schedule never has more than one start waiting. With `skip`, that one is dropped after a minute, unless it only
/// waits for other runs: two jobs that share a lock and a time must both run.
extension MonitorMachine {
    /// Records the kind of wait of a runbook's first due schedule, which applies to those behind it too.
    mutating func noteWait(ofJobsOf runbook: String, isForRun: Bool) {
        let numbers = self.alerts.waiting(for: runbook, after: -1).filter { $0.trigger.kind == .cron }.map(
            \.accepted.number
        )
        self.jobsBehindRuns = isForRun ? self.jobsBehindRuns.union(numbers) : self.jobsBehindRuns.subtracting(numbers)
    }

    mutating func skipLateJobs() {
        guard !self.alerts.isEmpty || !self.jobsBehindRuns.isEmpty else {
            return
        }
        var waiting: Set<Int64> = []
        for runbook in self.timetable.runbooks where !self.alerts.isEmpty(for: runbook) {
            let line = self.alerts.waiting(for: runbook, after: -1).filter { $0.trigger.kind == .cron }
            let skipped = line.compactMap { job in self.reasonToSkip(job, in: line).map { (job: job, reason: $0) } }
            let numbers = Set(skipped.map(\.job.accepted.number))
            let kept = line.filter { !numbers.contains($0.accepted.number) }
            waiting.formUnion(kept.map(\.accepted.number))
            _ = self.alerts.remove(for: runbook) { numbers.contains($0.accepted.number) }
            for (job, reason) in skipped {
                let text = "\(job.accepted.alert.text) was skipped: \(reason)"
                self.effects += [.answer([job.accepted.number], text), .note(.missed(runbook: runbook, text))]
                self.decide(Decision(runbook: runbook, kind: .refused, at: self.now, reason: text))
                if !kept.contains(where: { $0.subject == job.subject }) {
                    self.dropProblem(of: job.accepted, text)
                }
            }
        }
        self.jobsBehindRuns.formIntersection(waiting)
    }

    private func reasonToSkip(_ job: AlertQueue.Waiting, in line: [AlertQueue.Waiting]) -> String? {
        func start(_ job: AlertQueue.Waiting) -> Instant { job.inhibitableUntil ?? job.accepted.at }
        let number = job.accepted.number
        if line.contains(where: { $0.trigger == job.trigger && $0.accepted.number > number && start($0) <= self.now }) {
            return "the next one is due, and one run covers both"
        }
        guard job.trigger.catchUp != .once, start(job) + CronTriggers.timeLimit < self.now,
            !self.jobsBehindRuns.contains(number)
        else {
            return nil
        }
        return "it could not start within \(CronTriggers.timeLimit), and has 'catch_up: skip'"
    }
}
