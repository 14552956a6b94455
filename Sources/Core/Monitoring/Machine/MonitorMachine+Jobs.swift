// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunPlan
import RunVocabulary

/// Applies `catch_up` to the due schedules that could not start in time.
///
/// A schedule never has more than one start waiting. With `skip`, that one is dropped after a minute, unless it only
/// waits for other runs: two jobs that share a lock and a time must both run.
extension MonitorMachine {
    /// Records a wait for a due time, and for those that are queued behind it.
    mutating func note(_ wait: Rules.Wait, ofJobsFrom first: AlertQueue.Waiting) {
        guard self.timetable.runbooks.contains(first.accepted.runbook) else {
            return
        }
        let behind =
            wait.isForSubject ? [] : self.alerts.waiting(for: first.accepted.runbook, after: first.accepted.number)
        for job in [first] + behind where job.trigger.kind == .cron {
            self.jobWaits[job.accepted.number] = wait
        }
    }

    /// Whether it is a due time that is dropped if its present wait lasts.
    func mayDrop(_ job: AlertQueue.Waiting) -> Bool {
        job.trigger.kind == .cron && job.trigger.catchUp != .once && self.jobWaits[job.accepted.number]?.end != .soon
    }

    mutating func dropLateJobs() {
        guard !self.alerts.isEmpty || !self.jobWaits.isEmpty else {
            return
        }
        var waits: [Int64: Rules.Wait] = [:]
        for runbook in self.timetable.runbooks where !self.alerts.isEmpty(for: runbook) {
            let line = self.alerts.waiting(for: runbook, after: -1).filter { $0.trigger.kind == .cron }
            for job in line {
                let (number, wait) = (job.accepted.number, self.jobWaits[job.accepted.number])
                guard let reason = self.reasonToDrop(job, in: line) else {
                    waits[number] = wait
                    continue
                }
                _ = self.alerts.remove(for: runbook) { $0.accepted.number == number }
                let text =
                    "\(job.accepted.alert.text) was skipped: "
                    + [wait?.reason, reason].compactMap { $0 }.joined(separator: "; ")
                self.effects += [.answer([number], text), .note(.missed(runbook: runbook, text))]
                self.decide(Decision(runbook: runbook, kind: .refused, at: self.now, reason: text))
                self.reportDrop(of: job.accepted.alert, for: runbook, count: 1, text, isCovered: !self.mayDrop(job))
            }
        }
        self.jobWaits = waits
    }

    private func reasonToDrop(_ job: AlertQueue.Waiting, in line: [AlertQueue.Waiting]) -> String? {
        func start(_ job: AlertQueue.Waiting) -> Instant { job.inhibitableUntil ?? job.accepted.at }
        let number = job.accepted.number
        if line.contains(where: { $0.trigger == job.trigger && $0.accepted.number > number && start($0) <= self.now }) {
            return "the next one is due, and one run covers both"
        }
        let isLate = self.mayDrop(job) && start(job) + CronTriggers.timeLimit < self.now
        return isLate ? "it could not start within \(CronTriggers.timeLimit), and has 'catch_up: skip'" : nil
    }

    /// Reports the times that were due while no daemon was running.
    mutating func report(_ missed: CronTriggers.Missed) {
        self.effects.append(.note(.missed(runbook: missed.runbook, missed.text)))
        // The previous daemon may have started the run without storing that it had got so far.
        if missed.dropped > 0, !self.runs.contains(where: { $0.runbook == missed.runbook && $0.alert == missed.last }) {
            self.reportDrop(
                of: missed.last,
                for: missed.runbook,
                count: missed.dropped,
                missed.text,
                isCovered: missed.isCovered
            )
        }
    }

    /// Opens the job's problem; it is only information if a later run covers the time, or an operator has silenced the job.
    private mutating func reportDrop(of time: Alert, for name: String, count: Int, _ text: String, isCovered: Bool) {
        guard let runbook = self.runbooks.first(where: { $0.name == name }), runbook.plan.autonomy != .observe else {
            return
        }
        let key = Problem.Key(of: time, for: name)
        let parameters = runbook.trigger(for: time).flatMap { try? runbook.parameters(from: time, $0) }
        self.problems.observe(
            Attempt(time, seenAt: self.now, targets: []),
            as: key,
            runbook.plan.severity,
            time.summary(for: name),
            on: [],
            since: self.now
        )
        self.problems.observeDrops(
            count,
            of: key,
            text,
            isCovered || self.silence(of: name) != nil ? .info : .warning,
            digest: parameters.map { Work.digest(name, $0) }
        )
    }

    /// Closes the problems of the schedules that are gone, unless a run has failed.
    mutating func followSchedules() {
        let keys = self.timetable.problemKeys
        for key in self.problems.keys(of: .schedule) where !keys.contains(key) {
            if let problem = self.problems.open[key], problem.work.runs.isEmpty, problem.endedRuns.isEmpty {
                self.problems.resolve(key, "the schedule has been changed or removed", isRecovery: false)
            }
        }
    }
}
