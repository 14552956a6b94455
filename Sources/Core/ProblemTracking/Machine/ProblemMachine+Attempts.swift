// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import RunPlan
package import RunVocabulary

/// Tracks the attempts of conditions, alerts, webhooks and schedules.
extension ProblemMachine {
    /// The time after a run in which the sender of an alert should notice the recovery.
    private static let alertSettleTime = Milliseconds.minutes(10)

    /// The attempts on outages that are unresolved or still have a run, in a fixed order.
    package var attempting: [Problem] {
        [Problem.Source.trigger, .alert, .webhook].flatMap(self.keys(of:)).compactMap { self.open[$0] }
            .filter { $0.work.resolution == nil || !$0.work.runs.isEmpty }
    }

    /// Opens or updates an attempt on the outages of its symptoms and of these failing `nodes`.
    ///
    /// A new one joins their incident, unless it continues another `incident`.
    package mutating func observe(
        _ attempt: Attempt,
        as key: Problem.Key,
        _ severity: Severity,
        _ summary: String,
        on nodes: [NodeName],
        since: Instant,
        continuing incident: String? = nil
    ) {
        // A condition on a whole role is not about a node that was reported long before it fired.
        let outages = nodes.compactMap { self.open[Problem.Key(node: $0)] }.filter {
            !$0.isReported || since <= $0.since + Self.groupingWindow
                || $0.nodes.contains(where: attempt.targets.contains)
        }
        let latest = outages.max { ($0.since, $0.key.subject) < ($1.since, $1.key.subject) }
        let incidents = [incident, latest?.incident] + attempt.symptoms.map { self.open[$0]?.incident }
        if key.source == .trigger, let known = self.open[key], !known.nodes.isEmpty,
            !Set(known.nodes).isSuperset(of: nodes)
        {
            // Earlier notifications did not name the new nodes.
            self.clearObstacle(of: key)
        }
        self.observe(
            key,
            as: .attempt(attempt, Work()),
            severity,
            summary,
            since: since,
            incident: incidents.compactMap { $0 }.first
        )
        self.open[key]?.nodes = nodes
        if let expiry = attempt.signal?.expiry {
            self.wake(at: expiry)
        }
    }

    /// Records that an alert still fires, and notifies operators if a run should have ended it by now.
    package mutating func observeRepeat(of key: Problem.Key, began: String, lifetime: Milliseconds) {
        guard let problem = self.open[key], problem.attempt?.signal?.began == began else {
            return
        }
        self.open[key]?.attempt?.signal?.lastSeen = self.now
        self.open[key]?.attempt?.signal?.lifetime = lifetime
        if let last = problem.endedRuns.last, let runbook = key.runbook, problem.obstacle?.kind == .unfixed,
            !problem.isReported,
            last.at + Self.alertSettleTime <= self.now
        {
            self.record(
                .unhelped(last, runbook: runbook, state: "\(problem.summary) still fires", troubles: ""),
                of: key
            )
        }
    }

    /// Records that due times of a job get no run; the times of one hour share a notification.
    package mutating func observeDrops(
        _ count: Int,
        of key: Problem.Key,
        _ text: String,
        isCovered: Bool,
        isPlanned: Bool,
        digest: String?
    ) {
        guard let problem = self.open[key] else {
            return
        }
        let earlier = problem.work.drops
        let isLoss = !isCovered || earlier?.isLoss == true
        let areAllPlanned = (isPlanned || isCovered) && earlier?.needsOperator != true
        let recent = earlier.flatMap {
            self.now < $0.reportedAt + Self.reminderInterval && $0.isLoss == isLoss
                && $0.needsOperator == (isLoss && !areAllPlanned) ? $0.reportedAt : nil
        }
        let drops = Work.Drops(
            count: count + (earlier?.count ?? 0),
            lastAt: self.now,
            last: String(text.prefix(500)),
            reportedAt: recent ?? self.now,
            isLoss: isLoss,
            isPlanned: isLoss && areAllPlanned ? true : nil
        )
        self.open[key]?.work.drops = drops
        self.open[key]?.work.digest = digest
        self.usedIncidents.insert(problem.incident)
        self.storing = .now
        if recent == nil {
            let isWarning = !isCovered && problem.severity != .info
            var notice = IncidentNotice(.jobSkipped(job: problem.summary, reason: drops.text, isLoss: isWarning))
            notice.isQuiet = isPlanned
            (notice.runbook, notice.incident, notice.source) = (key.runbook, problem.incident, .job)
            notice.cluster = self.settings.isSpanning ? nil : self.settings.cluster
            // Each job has its own limit, so that none is lost behind the others.
            self.update.notices.append(notice)
        }
    }

    /// Records that an attempt will get no run; it closes after `lifetime` if its end cannot be observed.
    package mutating func abandon(
        _ key: Problem.Key,
        _ kind: Problem.Obstacle.Kind,
        _ reason: String,
        lifetime: Milliseconds
    ) {
        self.obstruct(key, kind, reason)
        self.open[key]?.work.checkAt = nil
        if self.open[key]?.isObservable == false {
            self.open[key]?.attempt?.signal?.lifetime = lifetime
            self.wake(at: self.now + lifetime)
        }
    }

    /// Closes the attempts whose sender has gone silent, and returns those whose ended run should have helped by now.
    package mutating func reviewAttempts() -> [Problem] {
        var unhelped: [Problem] = []
        for key in [Problem.Source.trigger, .alert, .webhook, .schedule].flatMap(self.keys(of:)) {
            guard let problem = self.open[key] else { continue }
            if let due = problem.work.checkAt, due <= self.now {
                self.open[key]?.work.checkAt = nil
                unhelped.append(problem)
            }
            if let signal = problem.attempt?.signal, let lifetime = signal.lifetime,
                signal.lastSeen + lifetime <= self.now
            {
                self.resolve(key, "\(problem.summary) was not repeated for \(lifetime.rounded)", isRecovery: false)
            }
            guard let open = self.open[key], open.work.resolution == nil else { continue }
            for case let moment? in [open.work.checkAt, open.attempt?.signal?.expiry] {
                self.wake(at: moment)
            }
        }
        self.wakeAt = self.wakeAt.map { max($0, self.now + Self.checkPause) }
        return unhelped
    }
}
