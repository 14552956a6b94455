// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunCore
import RunPlan
package import RunVocabulary

/// Tracks the requested runs.
extension MonitorMachine {
    mutating func update(_ run: RunID, _ body: (inout KnownRun) -> Void) {
        // Search from the end and without copies, because active runs follow up to a thousand ended ones.
        if let index = self.runs.indices.last(where: { self.runs[$0].run == run }) {
            body(&self.runs[index])
        }
    }

    mutating func runBegan(_ run: RunID, _ start: Start) {
        let beginning = self.starting.removeValue(forKey: start)
        var triggered = KnownRun(run: run, runbook: start.runbook, began: self.now)
        triggered.subject = start.subject
        triggered.isForCondition = beginning?.condition != nil
        triggered.isJob = beginning?.isJob ?? false
        triggered.alert = beginning?.alert?.alert
        triggered.locks = beginning?.locks ?? []
        triggered.isAsked = beginning?.isAsked ?? false
        triggered.question = beginning?.question
        triggered.parameters = triggered.isAsked ? beginning?.parameters ?? [:] : [:]
        if let condition = beginning?.condition,
            let index = self.runbooks.firstIndex(where: { $0.name == start.runbook })
        {
            self.runbooks[index].started(run, for: condition, about: start.subject, at: self.now)
        }
        self.remember(triggered)
        for key in beginning?.problems ?? [] {
            self.problems.attach(run, to: key, digest: beginning?.digest)
        }
        self.problems.release(beginning?.problems ?? [])
        self.problems.checkCause(of: run)
    }

    /// Returns the active runs of a runbook, both manual and triggered.
    package func unended(of runbook: String) -> [KnownRun] {
        self.runs.filter { $0.runbook == runbook && $0.ended == nil }
    }

    mutating func remember(_ run: KnownRun) {
        self.runs.append(run)
        self.problems.account(for: run.run, begunAt: run.began)
        if self.runs.count > Self.runLimit, let oldest = self.runs.firstIndex(where: { $0.ended != nil }) {
            self.runs.remove(at: oldest)
        }
    }

    mutating func asked(
        for run: RunID,
        of runbook: String,
        by person: PersonName,
        isAnyway: Bool,
        isRequest: Bool,
        locking locks: [String],
        with parameters: [String: Fact],
        in incident: String?
    ) {
        var start = RunStart(.manual)
        var others = self.unended(of: runbook)
        // The lock alone decides whether such runs may overlap.
        if let plan = self.runbooks.first(where: { $0.name == runbook })?.plan, plan.yieldsLocks,
            let subject = plan.concern(ofConditionWith: { parameters[$0]?.text })
        {
            others = others.filter { other in
                let own = other.person == nil ? other.subject : plan.concern { other.parameters[$0]?.text }
                return own == nil || own == subject
            }
        }
        if isRequest {
            let values = parameters.mapValues(\.text)
            start.otherRequests = others.count(where: \.isRequest)
            others.removeAll { $0.isRequest && $0.parameters.mapValues(\.text) != values }
        }
        start.others = (runbook, others, self.starting.keys.contains { $0.runbook == runbook })
        if !isAnyway, let refusal = start.obstacle?.reason {
            self.effects.append(.decline(run, refusal))
            return
        }
        var known = KnownRun(run: run, runbook: runbook, began: self.now)
        (known.person, known.isRequest) = (person, isRequest)
        known.locks = locks
        known.parameters = parameters
        self.remember(known)
        self.problems.track(run, of: runbook, incident: incident ?? run.text, digest: Work.digest(runbook, parameters))
        if self.watchedRunbooks.contains(runbook) {
            let reason = "\(person) requested run \(run)"
            self.decide(Decision(runbook: runbook, kind: .started, at: self.now, reason: reason))
        }
        self.effects.append(.execute(run))
    }

    /// Handles an approval to start a run.
    ///
    /// Returns the reason that it cannot start yet, or reserves a slot and returns `nil`.
    package mutating func admit(_ run: RunID) -> String? {
        guard let known = self.runs.last(where: { $0.run == run }) else {
            return nil
        }
        if let observation = self.problems.resolution(for: run) {
            return observation
        }
        guard self.watchedRunbooks.contains(known.runbook) else {
            return known.person == nil
                ? "'\(known.runbook)' is no longer loaded, so its guard rails cannot be checked" : nil
        }
        guard self.ensureGuardRailInputs() else {
            return "the daemon is still running its first health checks"
        }
        self.update(run) { ($0.isWaiting, $0.slotReservedUntil) = (true, nil) }
        var start = self.start(of: known)
        start?.isApproved = true
        if let obstacle = start?.obstacle() {
            self.update(run) { $0.needsSlot = $0.needsSlot || obstacle.rule is Rules.Concurrency }
            return obstacle.reason
        }
        let end = self.now + Self.slotReservation
        self.update(run) { known in
            (known.slotReservedUntil, known.slotOfferedUntil, known.needsSlot) = (end, nil, false)
            known.question?.isApproved = true
        }
        return nil
    }

    /// How long a slot stays reserved, which is far longer than journaling a vote takes.
    private static let slotReservation = Milliseconds.seconds(5)

    /// The reason that our own connectivity is suspect, or `nil`.
    package var connectivityProblem: String? {
        self.nodes.connectivityProblem
    }

    /// Returns the run that was already started for this failure, possibly by a previous daemon.
    func runAlreadyHealing(_ runbook: String, _ firing: WatchedRunbook.Firing) -> RunID? {
        firing.run
            ?? self.runs.first { run in
                guard run.runbook == runbook, run.isForCondition, !run.isCauseOver, run.isCounted,
                    run.subject == firing.subject
                else {
                    return false
                }
                return run.isResumed
                    ? run.ended.map { firing.since <= $0 } ?? true
                    : firing.since + firing.trigger.holdsFor <= run.began && run.began < self.inheritedAt
            }?.run
    }

    mutating func startFailed(_ start: Start, _ reason: String) {
        let keys = self.starting.removeValue(forKey: start)?.problems ?? []
        let runbook = start.runbook
        for key in keys {
            self.problems.obstruct(key, .refused, "the run could not start: \(reason)")
            self.problems.record(.startFailed(runbook: runbook, reason: reason), of: key)
        }
        self.problems.release(keys)
        self.decide(Decision(runbook: runbook, kind: .refused, at: self.now, reason: reason))
    }

    /// Records that a run is in doubt, once per wait, because many commands of a batch may be in doubt
    /// together.
    mutating func recordDoubt(of run: RunID, _ parts: Briefing) {
        if let known = self.runs.last(where: { $0.run == run }), !known.isDoubtNotified {
            self.update(run) { $0.isDoubtNotified = true }
            self.record(.inDoubt(run, parts), of: known)
        }
    }

    mutating func runEnded(_ run: RunID, _ outcome: RunOutcome?) {
        let now = self.now
        self.update(run) { triggered in
            triggered.ended = now
            triggered.outcome = outcome
        }
        if let known = self.runs.last(where: { $0.run == run }) {
            self.outdateResults(after: known)
        }
        self.offerSlot()
        if let known = self.runs.last(where: { $0.run == run }), let reason = known.remarks.interruption {
            self.record(.interrupted(run, reason: reason, request: known.remarks.request), of: known)
        }
        guard let known = self.runs.last(where: { $0.run == run }), known.remarks.isFailure(outcome) else {
            return
        }
        var next = self.start(of: known)
        // A failed manual run counts against the runbook's repairs, if it has any.
        if known.origin == .manual, next?.runbook.plan.hasRepairTriggers == true {
            next?.cause = TriggeredStart.Cause(.repair, given: [:])
        }
        if let why = next?.obstacle(among: { $0 is Rules.RepeatedFailures })?.reason {
            self.record(
                .startsSuspended(runbook: known.runbook, reason: why, request: known.remarks.request),
                of: known
            )
        }
    }

    /// Offers a free slot to the first approved run that was turned away by the concurrency limit.
    mutating func offerSlot() {
        guard let index = self.runs.indices.first(where: { self.runs[$0].needsSlot && self.runs[$0].ended == nil }),
            self.start(of: self.runs[index])?.obstacle(among: { $0 is Rules.Concurrency }) == nil
        else {
            return
        }
        self.runs[index].needsSlot = false
        self.runs[index].slotOfferedUntil = self.now + Self.placeOffer
        let run = self.runs[index]
        self.record(.slotFree(run.run, reservedFor: Self.placeOffer), of: run)
    }

    private static let placeOffer = Milliseconds.minutes(2)
}
