// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunPlan
import RunVocabulary

/// Applies `catch_up` to the due schedules that could not start in time.
///
/// A schedule never has more than one start waiting. With `skip`, that one is dropped once it has been blocked for a minute.
/// Waiting its turn behind other runs does not count: two jobs that share a lock and a time must both run.
extension MonitorMachine {
    struct JobWait: Hashable, Sendable {
        let reason: String
        /// `nil` while it only waits its turn.
        let blockedSince: Instant?
        let isPlanned: Bool
    }

    /// Records a wait for a due time, and for those that are queued behind it.
    mutating func note(_ obstacle: Rules.Obstacle, toJobsFrom first: AlertQueue.Waiting) {
        guard let wait = obstacle.wait, self.timetable.runbooks.contains(first.accepted.runbook) else {
            return
        }
        let isTurn = wait.end == .soon || obstacle.rule is Rules.BlastRadius
        let behind =
            wait.isForSubject ? [] : self.alerts.waiting(for: first.accepted.runbook, after: first.accepted.number)
        for job in [first] + behind where job.trigger.kind == .cron {
            let since = self.jobWaits[job.accepted.number]?.blockedSince ?? self.now
            self.jobWaits[job.accepted.number] = JobWait(
                reason: wait.reason,
                blockedSince: isTurn ? nil : since,
                isPlanned: obstacle.isPlanned
            )
        }
    }

    /// Returns the time since which a due time with `catch_up: skip` has been blocked, also by a stopped daemon.
    private func blockedSince(_ job: AlertQueue.Waiting) -> Instant? {
        guard job.trigger.catchUp != .once else {
            return nil
        }
        if let wait = self.jobWaits[job.accepted.number] {
            return wait.blockedSince.map { max($0, job.earliestStart) }
        }
        let stop = self.watchedUntil.map { min($0 + Self.livenessInterval, self.began) }
        return [job.earliestStart, stop].compactMap { $0 }.max()
    }

    /// Whether it is a job whose wait needs no notification, because it is routine or its drop will be reported.
    func isQuietJob(_ job: AlertQueue.Waiting, _ wait: Rules.Wait) -> Bool {
        guard job.trigger.kind == .cron else {
            return job.trigger.isJob && wait.end == .soon
        }
        return job.trigger.catchUp != .once || self.jobWaits[job.accepted.number]?.blockedSince == nil
    }

    mutating func dropLateJobs() {
        guard !self.alerts.isEmpty || !self.jobWaits.isEmpty else {
            return
        }
        var waits: [Int64: JobWait] = [:]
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
                self.reportDrop(
                    of: job.accepted.alert,
                    for: runbook,
                    count: 1,
                    text,
                    isCovered: self.blockedSince(job) == nil,
                    isPlanned: wait?.isPlanned == true
                )
            }
        }
        self.jobWaits = waits
    }

    private func reasonToDrop(_ job: AlertQueue.Waiting, in line: [AlertQueue.Waiting]) -> String? {
        let number = job.accepted.number
        if line.contains(where: {
            $0.trigger == job.trigger && $0.accepted.number > number && $0.earliestStart <= self.now
        }) {
            return "the next one is due" + (self.blockedSince(job) == nil ? ", and one run covers both" : "")
        }
        let isLate = self.blockedSince(job).map { $0 + CronTriggers.timeLimit < self.now } == true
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
                isCovered: missed.isCovered,
                isPlanned: false
            )
        }
    }

    /// Opens the job's problem; it is only information if a later run covers the time, or an operator has silenced the job.
    private mutating func reportDrop(
        of time: Alert,
        for name: String,
        count: Int,
        _ text: String,
        isCovered: Bool,
        isPlanned: Bool
    ) {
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
            isCovered: isCovered || self.silence(of: name) != nil,
            isPlanned: (isPlanned || self.freeze != nil) && runbook.plan.severity != .critical,
            digest: parameters.map { Work.digest(name, $0) }
        )
    }

    /// Whether a problem is that of a schedule, or of a webhook that requests work.
    func isJob(_ problem: Problem) -> Bool {
        guard problem.key.source == .webhook, let signal = problem.attempt?.signal else {
            return problem.key.source == .schedule
        }
        let alert = Alert(kind: .webhook, name: signal.name, labels: signal.labels, isFiring: true, began: signal.began)
        return self.runbooks.first { $0.name == problem.key.runbook }?.plan.isJob(for: alert) == true
    }

    /// Whether a schedule with `severity: info` has failed without a warning or a leftover, and will run again.
    func isMinorFailure(_ problem: Problem) -> Bool {
        problem.severity == .info && self.timetable.problemKeys.contains(problem.key)
            && problem.endedRuns.allSatisfy { $0.hasWarned != true && $0.leftBehind == nil }
    }

    /// Returns the digest that the deliveries of one webhook job share, or `nil` for any other alert.
    ///
    /// Deliveries that take the same locks for the same nodes are one job. Without locks, all parameters must be equal.
    func job(of alert: Alert, for name: String) -> String? {
        guard let (runbook, given) = self.delivery(alert, toJob: name) else {
            return nil
        }
        let locks = runbook.locks(given: given, in: self.inventory).map(\.name).sorted()
        let subjects = given.filter { locks.isEmpty || self.inventory[NodeName($0.value.text)] != nil }
        return Work.digest(([name] + locks).joined(separator: " "), subjects)
    }

    /// Returns the name of an alert's problem; a webhook job is named by its parameters, with commits abbreviated.
    func summary(of alert: Alert, for name: String) -> String {
        guard let (_, given) = self.delivery(alert, toJob: name) else {
            return alert.summary(for: name)
        }
        let pairs = given.isEmpty ? alert.labels.map { ($0.name, $0.value) } : given.map { ($0, $1.text) }
        let values = pairs.sorted { $0.0 < $1.0 }.prefix(4).map { name, value in
            "\(name)=\(value.prefix(value.count >= 40 && value.allSatisfy(\.isHexDigit) ? 12 : 60))"
        }
        return ("webhook \(alert.name)" + (values.isEmpty ? "" : " (\(values.joined(separator: ", ")))")).printable
    }

    /// Returns the runbook of a webhook job, and the parameters that a delivery gives it.
    private func delivery(_ alert: Alert, toJob name: String) -> (WatchedRunbook, [String: Fact])? {
        guard alert.kind == .webhook, let runbook = self.runbooks.first(where: { $0.name == name }),
            let trigger = runbook.trigger(for: alert), trigger.isJob
        else {
            return nil
        }
        let parameters = (try? runbook.parameters(from: alert, trigger)) ?? [:]
        return (runbook, parameters.filter { trigger.parameters.map(\.name).contains($0.key) })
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

extension AlertQueue.Waiting {
    fileprivate var earliestStart: Instant { self.inhibitableUntil ?? self.accepted.at }
}
