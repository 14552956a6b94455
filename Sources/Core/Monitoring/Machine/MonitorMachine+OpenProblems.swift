// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import ProblemTracking
import RunCore
import RunPlan
package import RunVocabulary

/// Lists the open problems for operators, and closes them on request.
extension MonitorMachine {
    /// The open problems, the most harmful first; an outage is listed as a part of the problem that attempts it.
    package var openProblems: [ProblemStatus] {
        guard !self.problems.open.isEmpty else {
            return self.drainProblems
        }
        let sightings = self.sightings
        let active = Dictionary(self.runs.lazy.filter { $0.ended == nil }.map { ($0.run, $0) }) { $1 }
        var parts: [Problem.Key: [Problem]] = [:]
        let attempts = self.problems.attempting
        for problem in attempts
        where !problem.work.runs.isEmpty || problem.isReported || problem.obstacle?.kind.isWait != false
            || problem.key.source == .trigger && problem.endedRuns.last?.isDismissed == true
        {
            let outages = problem.outageKeys.compactMap { self.problems.open[$0] }.filter {
                $0.incident == problem.incident
            }
            let unexcused = outages.filter { sightings[$0.key]?.excuse == nil }
            parts[problem.key] = unexcused.isEmpty && problem.work.runs.isEmpty ? outages : unexcused
        }
        let included = Set(parts.values.joined().map(\.key))
        let harmful = self.problems.outages.filter { $0.outage?.harm != nil }.sorted { $0.key.subject < $1.key.subject }
        let headlines = Dictionary(grouping: harmful, by: \.incident).compactMapValues(ProblemMachine.headline)
        let manual = self.problems.problems(of: .run).filter { !$0.work.runs.isEmpty }
        let queued = Dictionary(
            self.alerts.all.map { (Problem.Key(of: $0.accepted.alert, for: $0.accepted.runbook), $0.values) }
        ) { $1 }
        let tracked: [ProblemStatus] = self.problems.open.values.filter { !included.contains($0.key) }.compactMap {
            problem in
            let outages = problem.outage == nil ? parts[problem.key] ?? [] : [problem]
            let harms = outages.compactMap { sightings[$0.key] }.filter { $0.excuse == nil }.compactMap(\.harm)
            let isPaged = !harms.isEmpty && outages.contains { $0.outage?.isPaged == true }
            let isOver = outages.allSatisfy { sightings[$0.key]?.isRecovering == true }
            let isCritical = isPaged || self.hasDownNode(problem) || harms.contains { $0 > .degraded }
            let working = problem.work.runs.last ?? manual.filter { $0.continues(problem) }.flatMap(\.work.runs).max()
            let left = working == nil ? self.nodes(leftBy: problem.endedRuns.last) : LeftNodeStates()
            return self.progress(of: problem, by: working, left, sightings[problem.key], active).map { state, detail in
                var status = ProblemStatus(
                    id: self.problems.id(of: problem.key),
                    key: problem.key,
                    incident: problem.incident,
                    severity: isCritical ? .critical : problem.severity,
                    harm: harms.max(),
                    isEscalated: self.problems.isEscalating(problem.incident),
                    since: problem.key.source == .run ? problem.endedRuns.last?.at ?? problem.since : problem.since,
                    summary: (outages.first { sightings[$0.key]?.harm == .crashLoop }?.summary
                        ?? self.currentSummary(of: problem))
                        + (outages.lazy.filter { $0.key.source == .node }.compactMap { sightings[$0.key]?.lostService }
                            .first.map { "; \($0)" } ?? ""),
                    nodes: problem.nodes,
                    state: isPaged && !isOver || state == .delayed && harms.contains(.lostService)
                        ? .needsOperator : state,
                    detail: detail,
                    run: working ?? problem.endedRuns.last?.run,
                    isClosable: problem.work.runs.isEmpty && !problem.isProbed,
                    pageID: ([problem] + outages).lazy.compactMap(\.pages.id).first
                )
                (status.headline, status.left) = (headlines[problem.incident], left)
                status.waitingStart = queued[problem.key]
                if problem.key.source == .run {
                    status.repeatedIncident = attempts.first(where: problem.repeats)?.incident
                }
                self.describe(problem, in: &status, isAttended: working != nil, isOutage: !harms.isEmpty)
                return status
            }
        }
        return (tracked + self.drainProblems).sorted {
            ($1.harm?.level ?? -1, $0.severity.rank, $0.since, $0.id) < (
                $0.harm?.level ?? -1, $1.severity.rank, $1.since, $1.id
            )
        }
    }

    /// Adds the title, the cause, the last attempt and the repair that an operator can start.
    private func describe(_ problem: Problem, in status: inout ProblemStatus, isAttended: Bool, isOutage: Bool) {
        let plan = self.runbooks.first { $0.name == problem.key.runbook }?.plan
        status.title = plan?.title ?? problem.endedRuns.last?.title
        if isOutage {
            let silent = problem.nodes.first { self.isFailing($0) && !self.nodes[$0].reason.isEmpty }
            status.cause =
                self.nodes.cause(among: problem.nodes)
                ?? silent.map { "Probe of \($0): \(self.nodes[$0].reason.prefix(200).printable)" }
        }
        guard !isAttended, !self.problems.starting.contains(problem.key) else {
            return
        }
        let isStartBlocked = problem.obstacle.map { ![.unfixed, .doubt, .task].contains($0.kind) } == true
        status.ending = isStartBlocked ? nil : problem.endedRuns.last
        let isMassHang = self.nodes.massHang != nil && !self.hasDownNode(problem)
        if let plan, isOutage, !isMassHang, problem.obstacle != nil || problem.endedRuns.last?.outcome.isEarly == true {
            let node = problem.nodes.count == 1 ? self.inventory[problem.nodes[0]] : nil
            status.repair = node.flatMap { node in plan.parameter(taking: node).map { [$0: node.name.text] } } ?? [:]
        }
    }

    private func nodes(leftBy run: Work.EndedRun?) -> LeftNodeStates {
        guard let left = run?.left, !left.isEmpty else {
            return LeftNodeStates()
        }
        return LeftNodeStates(
            left,
            drains: self.planning.drains,
            holds: self.effectiveHolds,
            in: self.inventory,
            isFailing: self.isFailing
        )
    }

    /// The nodes that runs have left drained without declaring it; while such a run has its own problem, that names them.
    private var drainProblems: [ProblemStatus] {
        self.planning.drains.compactMap { drain in
            let nodes = drain.nodes.filter { self.inventory[$0] != nil }.sorted()
            guard let run = drain.run, drain.isIntended != true, !nodes.isEmpty, !self.isPassive,
                case let key = ProblemMachine.key(ofRun: run, of: drain.reason), self.problems.open[key] == nil
            else {
                return nil
            }
            let names = nodes.map(\.text).joined(separator: " ")
            return ProblemStatus(
                id: self.problems.id(of: key),
                key: key,
                incident: run.text,
                severity: .warning,
                harm: nil,
                isEscalated: false,
                since: drain.since,
                summary: drain.text(at: self.now),
                nodes: nodes,
                state: .needsOperator,
                detail:
                    "return \(nodes.abbreviatedList) with a run, or manually and then: selfheal maintenance end \(names)",
                run: run,
                isClosable: false,
                pageID: nil,
                left: LeftNodeStates(drained: nodes)
            )
        }
    }

    private func progress(
        ofOutage problem: Problem,
        _ sighting: Sighting
    ) -> (ProblemStatus.State, String)? {
        if let excuse = sighting.excuse {
            return sighting.isIntended ? nil : (.delayed, excuse)
        }
        if let attempt = sighting.attempt {
            // The problem of our own connectivity stands for the nodes that do not answer.
            let isUnseen =
                self.problems.open[Problem.Key(.daemon, self.ownName(Self.connectivity))] != nil
                && problem.key.source == .node && sighting.harm == .degraded
                && problem.outage?.isPaged != true
            return isUnseen ? nil : (.pending, attempt)
        }
        if let obstacle = problem.obstacle, obstacle.kind == .flapping {
            return (.needsOperator, obstacle.text)
        }
        guard sighting.harm != nil, !sighting.isRecovering else {
            return (.pending, "it seems to be over")
        }
        guard problem.obstacle == nil, sighting.harm != .lostService else {
            return (.needsOperator, self.problems.reasonForNoRun(on: [problem], self.survey.details(of: [problem])))
        }
        let left = self.problems.reportTime(of: problem, sighting).elapsed(since: self.now).rounded
        return (.pending, "it is reported in \(left) unless it recovers")
    }

    /// Returns what is being done about a problem, or `nil` if it is not listed.
    private func progress(
        of problem: Problem,
        by working: RunID?,
        _ left: LeftNodeStates,
        _ sighting: Sighting?,
        _ active: [RunID: KnownRun]
    ) -> (ProblemStatus.State, String)? {
        if problem.key.source == .freeze || problem.key.source == .run && problem.obstacle == nil {
            return nil
        }
        let isNewDelivery = problem.key.source == .webhook && problem.endedRuns.isEmpty && self.isJob(problem)
        if isNewDelivery, working != nil || problem.obstacle == nil {
            return nil
        }
        if isNewDelivery, let obstacle = problem.obstacle, obstacle.kind.isWait {
            let warning = "Closing the problem drops this delivery"
            guard obstacle.kind == .delayed || obstacle.isPlanned == true || self.freeze != nil else {
                return (.needsOperator, "\(obstacle.text). \(warning)")
            }
            // One that only waits its turn is not reported, and is no problem.
            return problem.isReported || self.isSilenced(problem.key)
                ? (.delayed, "it starts by itself after this wait: \(obstacle.text). \(warning)") : nil
        }
        if let run = working {
            let (state, detail) = self.progress(of: run, for: problem, among: active)
            // A schedule that runs on time is not a problem.
            return problem.key.source == .schedule
                ? problem.jobTrouble.map { (state, "\(detail); \($0)") } : (state, detail)
        }
        if let trouble = problem.jobTrouble, problem.obstacle?.kind != .refused {
            if !problem.endedRuns.isEmpty, self.isMinorFailure(problem) {
                return (.delayed, "\(trouble); the job runs again at its next time")
            }
            let isHarmless = problem.endedRuns.isEmpty && problem.work.drops?.needsOperator != true
            return (isHarmless ? .delayed : .needsOperator, (left.text.map { "\($0); " } ?? "") + trouble)
        }
        if let history = problem.history {
            let unfinished = problem.endedRuns.last.flatMap {
                $0.outcome.isEarly && $0.leftBehind != nil ? $0.run : nil
            }
            let isAllBack = unfinished != nil && left.down.isEmpty && left.drained.isEmpty
            let parts = [
                left.text.map { "\($0)\(isAllBack ? ", but the run's work is unfinished" : "")." }, history,
                unfinished.map { "To continue: selfheal retry \($0)" },
            ]
            return (.needsOperator, parts.compactMap { $0 }.joined(separator: " "))
        }
        if let sighting {
            return self.progress(ofOutage: problem, sighting)
        }
        // The sender of an alert takes minutes to notice a recovery.
        let awaitsSender = problem.key.source == .alert && problem.obstacle?.kind == .unfixed && !problem.isReported
        if let last = problem.endedRuns.last, awaitsSender || problem.obstacle == nil && problem.work.checkAt != nil {
            let ending = last.text
            return last.isUnremarkable
                ? (.pending, "\(ending); waiting to see the recovery")
                : (.needsOperator, "\(ending); see 'selfheal show \(last.run)'")
        }
        if let obstacle = problem.obstacle {
            let isDelayed = obstacle.kind == .delayed || obstacle.kind.isWait && problem.key.source == .schedule
            let retry = obstacle.kind == .unfixed ? self.problems.runToRetry(for: problem) : nil
            let text = retry.map { Briefing(obstacle.text, command: "To try again: selfheal retry \($0)").line }
            return (isDelayed ? .delayed : .needsOperator, text ?? obstacle.text)
        }
        return (.pending, problem.outage == nil ? "a run is starting" : "it has not been probed yet")
    }

    private func progress(
        of run: RunID,
        for problem: Problem,
        among active: [RunID: KnownRun]
    ) -> (ProblemStatus.State, String) {
        let remark = problem.work.resolution == nil || self.hasDownNode(problem) ? "" : ", although the cause is over"
        guard let known = active[run], known.isWaiting || known.isAsked else {
            return (.running, "run \(run) is in progress\(remark)")
        }
        guard !known.isAsked else {
            return (.needsOperator, "the start waits for approval: selfheal approve \(run)")
        }
        let isLockedOut = active.values.contains { other in
            (other.began, other.run) < (known.began, run) && !other.isAsked
                && other.locks.contains(where: known.locks.contains)
                && self.start(of: known)?.borrows(from: other) != true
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
            return (self.drainProblems.first { $0.id == id }?.detail ?? "it is already closed", [])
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
