// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
package import RunVocabulary

/// Relates runs to their problems.
///
/// Every run has a problem. That of a manual run has no cause, and closes with the run unless the run leaves work.
extension ProblemMachine {
    /// The ended runs that a problem remembers.
    private static let endedRunLimit = 5
    /// The problems that ended runs have left, beyond which the oldest is closed.
    static let leftoverLimit = 200
    /// The alerts that await their recovery after a successful run, beyond which the oldest is closed.
    private static let healedAlertLimit = 50

    package static func key(ofRun run: RunID, of runbook: String?) -> Problem.Key {
        Problem.Key(.run, runbook: runbook, run.text)
    }

    package mutating func attach(_ run: RunID, to key: Problem.Key, digest: String?) {
        guard let problem = self.open[key], !problem.work.runs.contains(run) else {
            return
        }
        self.open[key]?.work.runs.append(run)
        self.open[key]?.work.digest = digest ?? problem.work.digest
        self.open[key]?.work.checkAt = nil
        self.owners[run, default: []].append(key)
        self.clearObstacle(of: key)
        // The notices of a manual run have its id as their incident, and its end resolves them.
        if key.source != .run || problem.incident != run.text {
            self.usedIncidents.insert(problem.incident)
        }
        self.storing = .now
    }

    /// Keeps attempts open for a run that has been requested.
    package mutating func expectRun(for keys: [Problem.Key]) {
        self.starting.formUnion(keys)
        for key in keys {
            self.clearObstacle(of: key)
        }
    }

    /// Records that the stored problems account for a run.
    package mutating func account(for run: RunID, begunAt start: Instant) {
        self.recentRuns.append(RecentRun(run: run, began: start))
    }

    /// Adds a run to ``resolvedRuns`` if its cause is already over.
    package mutating func checkCause(of run: RunID) {
        self.resolvedRuns[run] = self.resolution(for: run)
    }

    /// Removes a run from ``resolvedRuns``.
    package mutating func dismissResolution(of run: RunID) {
        self.resolvedRuns[run] = nil
    }

    /// Ends the wait for a requested run, which has begun or has failed to.
    package mutating func release(_ keys: [Problem.Key]) {
        self.starting.subtract(keys)
        for key in keys {
            self.closeResolved(key)
        }
    }

    /// Tracks a run that belongs to no other problem.
    package mutating func track(_ run: RunID, of runbook: String, incident: String, digest: String?) {
        let key = Self.key(ofRun: run, of: runbook)
        self.observe(
            key,
            as: .run(Work()),
            .critical,
            "run \(run) of '\(runbook)' needs a follow-up",
            since: self.now,
            incident: incident
        )
        self.open[key]?.work.resolution = "the run has ended"
        self.attach(run, to: key, digest: digest)
    }

    /// Returns the observation that ended a run's cause, if all its problems are over.
    package func resolution(for run: RunID) -> String? {
        let problems = self.owners[run, default: []].compactMap { self.open[$0] }.filter { $0.key.source != .run }
        return problems.allSatisfy { $0.work.resolution != nil } ? problems.first?.work.resolution : nil
    }

    package func incident(of run: RunID) -> String? {
        self.owners[run]?.first.flatMap { self.open[$0]?.incident }
    }

    /// Returns the incident that an ended run has left open, unless an earlier run has already paged for less.
    func incident(leftBy run: RunID) -> String? {
        let problems = [Problem.Source.run, .schedule, .webhook, .trigger, .alert].lazy.flatMap(self.problems(of:))
        return problems.first { $0.endedRuns.contains { $0.run == run && !$0.isUnremarkable && $0.isRepeat != true } }?
            .incident
    }

    /// Handles the end of a run; a `nil` outcome means that it was interrupted.
    package mutating func runEnded(_ run: RunID, _ outcome: RunOutcome?, _ remarks: RunRemarks, hasLeftDoubt: Bool) {
        let keys = self.owners.removeValue(forKey: run) ?? []
        self.storing = keys.isEmpty ? self.storing : .now
        for key in keys {
            self.open[key]?.work.runs.removeAll { $0 == run }
            self.remember(run, outcome ?? .failed, at: self.now, remarks, in: key)
        }
        guard let first = keys.first.flatMap({ self.open[$0] }) else {
            return
        }
        if outcome == nil {
            self.leave(.task, "The run was interrupted.", after: run, of: first)
        } else if let outcome, remarks.task(after: outcome) != nil {
            self.leave(.task, remarks.history(after: outcome), after: run, of: first)
        } else if hasLeftDoubt {
            self.leave(.doubt, "The run left a command in doubt.", after: run, of: first)
        } else if let outcome, remarks.isUnremarkable(outcome) {
            self.recordSuccessOfJob(like: first)
            self.closeAttempts(like: first, "Run \(run) has succeeded.", hasSucceeded: true)
            self.closeFailures(coveredBy: run, remarks, like: first)
            // It also finishes the work of a failed repair whose node the monitor has yet to see up.
            for other in self.problems(of: .trigger) + self.problems(of: .alert)
            where first.work.digest != nil && other.work.digest == first.work.digest && other.work.runs.isEmpty
                && other.endedRuns.last?.hasFailedHalfway == true
            {
                self.remember(run, outcome, at: self.now, remarks, in: other.key)
            }
        }
        for key in keys {
            self.review(key, after: run, outcome ?? .failed, remarks)
        }
        // A retry has either done the work that the earlier run left, or left it in a problem of its own.
        if let earlier = remarks.retried.map({ Self.key(ofRun: $0, of: first.key.runbook) }), self.open[earlier] != nil,
            outcome?.isEarly == false || self.open[Self.key(ofRun: run, of: first.key.runbook)]?.obstacle != nil
        {
            self.close(earlier, "Run \(run) has retried it.")
        }
    }

    /// Plans the check of whether an ended run has fixed a problem.
    package mutating func remember(
        _ run: RunID,
        _ outcome: RunOutcome,
        at end: Instant,
        _ remarks: RunRemarks,
        in key: Problem.Key
    ) {
        guard let known = self.open[key]?.endedRuns, !known.contains(where: { $0.run == run }) else {
            return
        }
        let ended = Work.EndedRun(
            run: run,
            outcome: outcome,
            at: end,
            hasActed: remarks.hasActed && !remarks.wasBlocked,
            isUnremarkable: remarks.isUnremarkable(outcome),
            hasAsked: remarks.hasAsked ? true : nil,
            hasWarned: remarks.lastPage != nil ? true : nil,
            leftBehind: remarks.leftBehind.map { String($0.prefix(500)) },
            error: outcome.isEarly
                ? (remarks.isDenied ? remarks.denial : remarks.reason).map {
                    String(Briefing(String($0.prefix(500))).line.droppingFullStop)
                } : nil,
            isDismissed: remarks.isDismissed(outcome) ? true : nil,
            isDiagnosis: outcome == .escalated && !remarks.hasActed && remarks.lastPage != nil ? true : nil,
            isRepeat: known.isEmpty && self.latestFailure(ofJobOf: key)?.incident != self.open[key]?.incident
                ? nil : true,
            rolledBackOn: remarks.isFailure(outcome) && remarks.isRolledBack
                && remarks.changedNodes.count <= LeftNodes.limit ? remarks.changedNodes.sorted() : nil,
            left: remarks.isUnremarkable(outcome) ? nil : LeftNodes(remarks),
            title: remarks.title.map { String($0.prefix(200)) },
            request: remarks.request.map { String($0.prefix(500)) },
            task: outcome.isEarly ? nil : remarks.lastWords(after: outcome).map { String($0.prefix(500)) }
        )
        self.open[key]?.work.ended = known.suffix(Self.endedRunLimit - 1) + [ended]
        self.check(key, at: self.now + self.settings.settleTime)
    }

    private mutating func review(_ key: Problem.Key, after run: RunID, _ outcome: RunOutcome, _ remarks: RunRemarks) {
        guard let problem = self.open[key], problem.work.runs.isEmpty, !self.starting.contains(key) else {
            return
        }
        let hasOwnProblem = self.open[Self.key(ofRun: run, of: key.runbook)]?.obstacle != nil
        let ending = "run \(run) ended as \(outcome.rawValue)"
        if key.source == .run {
            // A reading command such as `grep` often fails, and its requester has seen the result.
            let isQuery = key.runbook == Plan.adHocRunbook && !remarks.hasActed
            if !hasOwnProblem, !isQuery, remarks.needsOperator(outcome) {
                self.leave(.unfixed, remarks.history(after: outcome), after: run, of: problem)
            } else if !hasOwnProblem {
                self.close(key, "Run \(run) ended as \(outcome.rawValue).")
            }
        } else if problem.work.resolution != nil {
            self.closeResolved(key)
        } else if problem.isObservable {
            // The next probes, or the alert's sender, decide.
            self.limitHealedAlerts()
        } else if hasOwnProblem || remarks.isUnremarkable(outcome)
            || problem.endedRuns.allSatisfy({ $0.isDismissed == true })
        {
            self.close(key, "Run \(run) ended as \(outcome.rawValue).")
        } else {
            let text = remarks.lastWords(after: outcome).map {
                Briefing("\(ending): \($0)", action: remarks.summary?.history).line
            }
            self.obstruct(key, .unfixed, text ?? problem.endedRuns.last?.text ?? ending)
            self.open[key]?.work.checkAt = nil
            if outcome != .cancelled {
                self.closeAttempts(like: problem, "Run \(run) replaces it.")
            }
        }
    }

    /// Keeps a sender that reports no recoveries from filling the memory and the store.
    private mutating func limitHealedAlerts() {
        guard let keys = self.keys[.alert], keys.count > Self.healedAlertLimit else {
            return
        }
        let healed = keys.compactMap { self.open[$0] }.filter {
            $0.work.runs.isEmpty && !$0.isReported && !self.starting.contains($0.key)
                && $0.endedRuns.last?.isUnremarkable == true
        }
        if healed.count > Self.healedAlertLimit,
            let oldest = healed.min(by: { ($0.since, $0.key.subject) < ($1.since, $1.key.subject) })
        {
            self.close(oldest.key, "Its run has succeeded, and \(Self.healedAlertLimit) later alerts await a recovery.")
        }
    }

    /// Opens the problem that a run has left for an operator, under the incident of its cause.
    mutating func leave(_ kind: Problem.Obstacle.Kind, _ text: String, after run: RunID, of cause: Problem) {
        let key = Self.key(ofRun: run, of: cause.key.runbook)
        guard self.open[key]?.obstacle == nil else {
            return
        }
        self.observe(
            key,
            as: .run(Work()),
            .critical,
            "run \(run) of '\(cause.key.runbook ?? "")' needs a follow-up",
            since: self.now,
            incident: cause.incident
        )
        self.obstruct(key, kind, text)
        self.open[key]?.work.digest = cause.work.digest
        self.open[key]?.work.ended = cause.endedRuns.filter { $0.run == run }
        self.open[key]?.work.checkAt = nil
        self.usedIncidents.insert(cause.incident)
        self.storing = .now
        if let problem = self.open[key], kind == .unfixed, problem.endedRuns.last?.outcome != .cancelled {
            self.closeAttempts(like: problem, "Run \(run) replaces it.")
        }
        let leftovers = self.keys[.run, default: []].compactMap { self.open[$0] }.filter(\.work.runs.isEmpty)
        if leftovers.count > Self.leftoverLimit,
            let oldest = leftovers.min(by: { ($0.since, $0.key.subject) < ($1.since, $1.key.subject) })
        {
            self.close(oldest.key, "Closed, because \(Self.leftoverLimit) later runs need an operator.")
        }
    }

    /// Closes the other problems that only record an unsuccessful run of the same runbook with the same parameters.
    private mutating func closeAttempts(like problem: Problem, _ text: String, hasSucceeded: Bool = false) {
        guard let digest = problem.work.digest else {
            return
        }
        let keys: [Problem.Key] = [Problem.Source.run, .webhook, .schedule].flatMap { self.keys[$0] ?? [] }
        let earlier = keys.filter { key in
            guard key != problem.key, !self.starting.contains(key), let other = self.open[key] else {
                return false
            }
            return other.work.digest == digest && other.work.runs.isEmpty
                && (other.obstacle?.kind == .unfixed || hasSucceeded && other.jobTrouble != nil)
        }
        for key in earlier.sorted(by: { $0.text < $1.text }) {
            // Another failure does not settle what the earlier run has left behind.
            let left = self.open[key]?.endedRuns.last?.leftBehind
            if hasSucceeded || left == nil || left == self.open[problem.key]?.endedRuns.last?.leftBehind {
                self.close(key, text)
            }
        }
    }

    /// Closes the failures that were rolled back or left nodes out of service, once their runbook has succeeded on their nodes.
    private mutating func closeFailures(coveredBy run: RunID, _ remarks: RunRemarks, like problem: Problem) {
        for other in [Problem.Source.run, .webhook].flatMap(self.problems(of:))
        where other.key != problem.key && other.key.runbook == problem.key.runbook && other.work.runs.isEmpty
            && other.obstacle?.kind == .unfixed && !self.starting.contains(other.key)
        {
            // Without nodes, only equal parameters show that it is the same work.
            let undone = other.endedRuns.last?.rolledBackOn ?? []
            if !undone.isEmpty && remarks.changedNodes.isSuperset(of: undone)
                || other.endedRuns.last?.left?.areCovered(by: remarks) == true
            {
                self.close(other.key, "Run \(run) has succeeded on its nodes.")
            }
        }
    }

    package mutating func runSettled(_ run: RunID) {
        for key in self.keys(of: .run) where key.subject == run.text && self.open[key]?.obstacle?.kind == .doubt {
            self.close(key, "The commands of run \(run) are settled.")
        }
    }
}

extension String {
    var droppingFullStop: Substring { self.dropLast(self.last == "." ? 1 : 0) }
}
