// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
package import RunVocabulary

/// Lists the open problems for operators, and closes them on request.
extension MonitorMachine {
    /// The open problems, without the nodes that another problem accounts for.
    package var openProblems: [ProblemStatus] {
        guard !self.problems.open.isEmpty else {
            return []
        }
        let coverage = self.coverage
        let active = Dictionary(self.runs.lazy.filter { $0.ended == nil }.map { ($0.run, $0) }) { $1 }
        return self.problems.open.values.compactMap { problem in
            self.progress(of: problem, coverage, active).map { state, detail in
                ProblemStatus(
                    id: self.problems.id(of: problem.key),
                    key: problem.key,
                    incident: problem.incident,
                    severity: self.hasDownNode(problem) ? .critical : problem.severity,
                    since: problem.since,
                    summary: self.currentSummary(of: problem),
                    nodes: problem.nodes,
                    state: state,
                    detail: detail,
                    run: problem.runs.last ?? problem.endedRuns.last?.run,
                    isClosable: problem.runs.isEmpty && problem.key.source != .node && problem.key.source != .trigger
                )
            }
        }
        .sorted { ($0.severity.rank, $0.since, $0.id) < ($1.severity.rank, $1.since, $1.id) }
    }

    /// Returns what is being done about a problem, or `nil` if it is not listed.
    private func progress(
        of problem: Problem,
        _ coverage: Coverage,
        _ active: [RunID: KnownRun]
    ) -> (ProblemStatus.State, String)? {
        if problem.key.source == .freeze || problem.key.source == .run && problem.obstacle == nil {
            return nil
        }
        if let run = problem.runs.last {
            // A schedule that runs on time is not a problem.
            return problem.key.source == .schedule ? nil : self.progress(of: run, for: problem, among: active)
        }
        if problem.key.source == .node, problem.obstacle?.kind != .flapping {
            switch self.cover(of: NodeName(problem.key.subject), coverage) {
            case .problem: return nil
            case .run(let run): return (.running, "run \(run) has changed the node and is in progress")
            case .hold(let text), .maintenance(let text): return (.delayed, text)
            case .pendingTrigger(let runbook, let until):
                return (.pending, "the trigger of '\(runbook)' fires in \(until.elapsed(since: self.now).rounded)")
            case nil: break
            }
        }
        // The sender of an alert takes minutes to notice a recovery.
        let awaitsSender = problem.key.source == .alert && problem.obstacle?.kind == .unfixed && !problem.isReported
        if let last = problem.endedRuns.last, awaitsSender || problem.obstacle == nil && problem.checkAt != nil {
            let ending = "run \(last.run) ended as \(last.outcome.rawValue)"
            return last.isUnremarkable
                ? (.pending, "\(ending); waiting to see the recovery")
                : (.needsOperator, "\(ending); see 'selfheal show \(last.run)'")
        }
        if let obstacle = problem.obstacle {
            return (obstacle.kind == .delayed ? .delayed : .needsOperator, obstacle.text)
        }
        let left = problem.checkAt?.elapsed(since: self.now).rounded
        return (.pending, left.map { "it is reported in \($0) unless it recovers" } ?? "a run is starting")
    }

    private func progress(
        of run: RunID,
        for problem: Problem,
        among active: [RunID: KnownRun]
    ) -> (ProblemStatus.State, String) {
        let remark = problem.resolution == nil ? "" : ", although the cause is over"
        guard let known = active[run], known.isWaiting else {
            return (.running, "run \(run) is in progress\(remark)")
        }
        guard !known.isAsked else {
            return (.needsOperator, "the start waits for approval: selfheal approve \(run)")
        }
        let isLockedOut = active.values.contains { other in
            (other.began, other.run) < (known.began, run) && !other.isAsked
                && other.locks.contains(where: known.locks.contains)
        }
        return isLockedOut
            ? (.delayed, "run \(run) waits for a lock\(remark)")
            : (.needsOperator, "the run waits for an answer\(remark): selfheal show \(run)")
    }

    /// Closes a problem for an operator, or returns the reason that it stays open.
    ///
    /// An alert that waits for its run is dropped with its problem.
    package mutating func close(
        problem id: String,
        by person: PersonName,
        because reason: String,
        at moment: Instant
    ) -> (refusal: String?, effects: [MonitorEffect]) {
        guard let key = self.problems.open.keys.first(where: { self.problems.id(of: $0) == id }) else {
            return ("it is already closed", [])
        }
        self.problems.now = max(self.now, moment)
        let refusal = self.problems.close(key, by: person, because: reason)
        if refusal == nil, let runbook = key.runbook {
            let dropped = self.alerts.remove(for: runbook) { Problem.Key(of: $0.accepted.alert, for: runbook) == key }
            self.effects += dropped.isEmpty ? [] : [.answer(dropped.map(\.accepted.number), "closed by \(person)")]
        }
        return (refusal, self.handle(.clockReached(at: moment)))
    }
}
