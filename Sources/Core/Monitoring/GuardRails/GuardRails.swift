// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import WatchSettings

/// Decides whether a triggered run may start.
///
/// Runbooks cannot disable these checks.
struct GuardRails {
    enum Verdict: Hashable {
        case start
        /// Start on the evidence of the trigger, which the run checks again.
        case startOnEvidence(RunBinding.EvidenceStart)
        /// Ask for approval first, with this reason.
        case ask(because: String)
        /// Defer the start, either for this subject only or for every trigger of the runbook.
        case hold(because: String, until: Instant?, onlySubject: Bool = false)
        /// Refuse this firing.
        case refuse(because: String)
        case observe

        var startsRun: Bool {
            if case .ask = self { true } else { self == .start || self.isOnEvidence }
        }

        var isOnEvidence: Bool {
            if case .startOnEvidence = self { true } else { false }
        }
    }

    struct Coming: Hashable {
        let runbook: String
        /// The locks that it takes when it starts.
        ///
        /// Empty while it needs approval first.
        let locks: [String]
        let isScheduled: Bool
    }

    /// The trigger firing that requests a start.
    struct Cause: Hashable {
        /// The subject, if the trigger passes parameters.
        ///
        /// Different subjects do not block each other. A cause without parameters concerns the whole runbook.
        var subject: String?
        var cooldown: Milliseconds?
        var limit: Int?
        var limitWindow: Milliseconds?
        /// The parameters for the run, which may select its nodes.
        var given: [String: Fact]
        /// The texts of the parameters that tell one subject from another, which excludes constants.
        private let identity: [String: String]
        /// Whether its trigger has `for_each`.
        private(set) var isForEachNode = false
        private(set) var isCondition = false
        private(set) var isScheduled = false
        /// `nil` if its trigger has no `objection`.
        var evidence: Evidence?

        init(_ firing: WatchedRunbook.Firing) {
            let trigger = firing.trigger
            self.subject = firing.subject
            self.given = firing.parameters
            let constants = (trigger.parameters ?? []).filter(\.value.cel.freeNames.isEmpty).map(\.name)
            self.identity = firing.parameters.filter { !constants.contains($0.key) }.mapValues(\.text)
            self.isForEachNode = trigger.forEach != nil
            self.isCondition = true
            self.cooldown = trigger.cooldown
            self.limit = trigger.limit
            self.limitWindow = trigger.limitWindow
        }

        init(_ waiting: AlertQueue.Waiting) {
            let trigger = waiting.trigger
            self.subject = waiting.concern
            self.given = waiting.values.mapValues(Fact.string)
            self.identity = waiting.values
            self.isScheduled = trigger.kind == .cron
            self.cooldown = trigger.cooldown
            self.limit = trigger.limit
            self.limitWindow = trigger.limitWindow
        }

        /// Whether a run counts for this cause's cooldown, circuit breaker and check for unfinished runs.
        ///
        /// A manual run has no subject, so its parameters are compared. It may list several values, separated by commas.
        func concerns(_ run: KnownRun) -> Bool {
            guard self.subject != nil, run.person != nil else {
                return self.subject == nil || run.subject == nil || run.subject == self.subject
            }
            return self.identity.allSatisfy { name, value in
                run.parameters[name].map {
                    $0.text == value || $0.text.split(separator: ",").contains { $0.drop { $0 == " " } == value }
                }
                    ?? true
            }
        }
    }

    let settings: MonitorSettings
    let freeze: Freeze?
    let load: LoadReading?
    /// All recent runs, both manual and triggered.
    let runs: [KnownRun]
    /// Requested starts that have not become runs yet.
    let starting: [Coming]
    let nodes: NodeStates
    let maintenance: Maintenance
    let inventory: Inventory
    /// The reason that a runbook's locks are unavailable, by runbook.
    let lockConflicts: [String: String]
    /// The holds that silence runbooks, by their names.
    let silences: [String: Hold]

    /// Returns the indices of the runs that match the predicate.
    ///
    /// Runs are accessed by index to avoid copies: there may be a thousand, and each alert scans them several times.
    private func places(where predicate: (Int) -> Bool) -> [Int] {
        self.runs.indices.filter(predicate)
    }

    /// Whether our own connectivity is suspect: there are at least two nodes, and more than half are unreachable.
    static func isConnectivitySuspect(_ nodes: (unseen: Int, all: Int)) -> Bool {
        nodes.all > 1 && nodes.unseen * 2 > nodes.all
    }

    /// Describes the suspected connectivity problem, or returns `nil` if there is none.
    static func connectivityProblem(_ nodes: (unseen: Int, all: Int)) -> String? {
        self.isConnectivitySuspect(nodes)
            ? "\(nodes.unseen) of \(nodes.all) nodes are unreachable; Selfheal's own network connection may be the cause"
            : nil
    }

    /// Returns the verdict that suppresses all triggers of a runbook regardless of earlier runs, if there is one.
    private func blanketHold(of runbook: WatchedRunbook, at moment: Instant, needsConnectivity: Bool = true) -> Verdict?
    {
        let nodes = self.nodes.reachability
        if let text = self.freeze?.text ?? (needsConnectivity ? Self.connectivityProblem(nodes) : nil)
            ?? self.silences[runbook.name]?.text(at: moment)
        {
            return .hold(because: text, until: nil)
        }
        return self.maintenance.opening(for: runbook.name, at: moment).map {
            .hold(because: $0.text(at: moment), until: $0.until)
        }
    }

    /// Returns the reason that an approved run must not start now.
    ///
    /// The approval may have been requested long ago.
    func obstacle(to run: KnownRun, of runbook: WatchedRunbook, at moment: Instant) -> String? {
        let verdict =
            self.blanketHold(of: runbook, at: moment, needsConnectivity: !runbook.plan.isForMassFailure)
            ?? self.holdForCommandsInDoubt(runbook) ?? self.circuitBreakerHold(runbook, at: moment)
            ?? self.verdict(on: runbook, given: run.parameters, after: [])
        switch verdict {
        case .hold(let why, _, _): return why
        case .observe: return "'\(runbook.name)' now has 'autonomy: observe', so it does not start runs"
        case .start, .startOnEvidence, .ask, .refuse:
            let held = self.obstruction(of: runbook, given: run.parameters, isForCondition: false, at: moment)
            return held?.hasLapsed == false ? held?.text : nil
        }
    }

    typealias Deferral = (firing: WatchedRunbook.Firing, reason: String, until: Instant?)

    /// Returns the first firing that is not deferred or already has a run, or else the oldest one.
    ///
    /// A mass failure causes thousands of firings, so a verdict that defers a whole trigger is computed only once.
    func nextFiring(
        of runbook: WatchedRunbook,
        at moment: Instant,
        deferred: inout [Deferral],
        existingRun: (WatchedRunbook.Firing) -> RunID?
    ) -> (firing: WatchedRunbook.Firing, verdict: Verdict, isFree: Bool)? {
        var oldest: (firing: WatchedRunbook.Firing, verdict: Verdict, isFree: Bool)?
        var deferredTriggers: [Int: (reason: String, until: Instant?)] = [:]
        for firing in runbook.firings {
            if firing.run == nil, let (reason, until) = deferredTriggers[firing.index] {
                deferred.append((firing, reason, until))
                continue
            }
            var cause = Cause(firing)
            cause.evidence = self.evidence(for: firing, of: runbook, at: moment)
            let verdict = self.verdict(on: runbook, cause, at: moment)
            guard case .hold(let reason, let until, let onlySubject) = verdict, existingRun(firing) == nil else {
                return (firing, verdict, true)
            }
            oldest = oldest ?? (firing, verdict, false)
            deferred.append((firing, reason, until))
            if !onlySubject {
                deferredTriggers[firing.index] = (reason, until)
            }
        }
        return oldest
    }

    func verdict(on runbook: WatchedRunbook, _ cause: Cause, at moment: Instant) -> Verdict {
        if let hold = self.blanketHold(of: runbook, at: moment) ?? self.holdForOtherRuns(runbook, cause)
            ?? self.concurrencyHold(forJob: cause.isScheduled, at: moment)
        {
            return hold
        }
        let recentOccurrences = self.recentOccurrences(runbook, cause, at: moment)
        if recentOccurrences.count >= self.settings.startsBeforeRefusing {
            return .refuse(
                because:
                    "the circuit breaker is open: the runbook started \(recentOccurrences.count.counted("time")) within "
                    + "\(self.settings.breakerWindow) (\(Self.list(recentOccurrences))); an operator must find out why the "
                    + "problem keeps returning"
            )
        }
        if let hold = self.circuitBreakerHold(runbook, at: moment) ?? self.holdForPauses(runbook, cause, at: moment) {
            return hold
        }
        let load = self.settings.load?.judge(self.load, staleAfter: self.settings.staleAfter, at: moment) ?? .calm
        if case .busy(let text) = load {
            return .hold(because: text, until: nil)
        }
        let verdict = self.verdict(
            on: runbook,
            given: cause.given,
            after: recentOccurrences,
            evidence: cause.evidence,
            asksIfSeveralDown: cause.isForEachNode && self.settings.asksIfSeveralDown
        )
        // One held node must not keep the others down. The run leaves that node out.
        let held =
            verdict.isOnEvidence && runbook.plan.isForMassFailure
            ? nil : self.obstruction(of: runbook, given: cause.given, isForCondition: cause.isCondition, at: moment)
        if let held, !held.hasLapsed {
            return .hold(because: held.text, until: nil, onlySubject: true)
        }
        if let held, verdict.startsRun {
            return .ask(because: held.text)
        }
        if case .unknown(let text) = load, verdict == .start || verdict.isOnEvidence {
            return .ask(because: text)
        }
        return verdict
    }

    /// Whether a start waits only for other runs, which usually end soon.
    func waitsForOtherRuns(_ runbook: WatchedRunbook, _ cause: Cause, at moment: Instant) -> Bool {
        guard self.blanketHold(of: runbook, at: moment) == nil, self.holdForCommandsInDoubt(runbook) == nil else {
            return false
        }
        return (self.holdForOtherRuns(runbook, cause) ?? self.concurrencyHold(forJob: cause.isScheduled, at: moment))
            != nil
            || self.obstruction(of: runbook, given: cause.given, isForCondition: cause.isCondition, at: moment)?.isBrief
                == true
    }

    private func holdForOtherRuns(_ runbook: WatchedRunbook, _ cause: Cause) -> Verdict? {
        let name = runbook.name
        let place = self.runs.indices.first { place in
            self.runs[place].ended == nil && self.runs[place].runbook == name && cause.concerns(self.runs[place])
        }
        if let own = place.map({ self.runs[$0] }) {
            return .hold(
                because: "its run \(own.run) is still in progress",
                until: nil,
                onlySubject: own.subject != nil || own.person != nil && cause.subject != nil
            )
        }
        if cause.subject == nil, self.isStarting(runbook.name) {
            return .hold(because: "one of its runs is about to start", until: nil)
        }
        return self.holdForCommandsInDoubt(runbook) ?? self.holdForLocks(runbook, cause)
    }

    /// Defers the start while an earlier run has a command in doubt, which may still be running.
    ///
    /// The engine would refuse the new run, and its alert would be consumed.
    private func holdForCommandsInDoubt(_ runbook: WatchedRunbook) -> Verdict? {
        let name = runbook.name
        let places = self.places {
            self.runs[$0].hasLeftDoubt && !self.runs[$0].isSettled && self.runs[$0].runbook == name
        }
        return places.first.map { self.runs[$0].run }.map { run in
            .hold(
                because: "run \(run) left a command in doubt; see 'selfheal show \(run)' and settle it",
                until: nil
            )
        }
    }

    /// Applies the circuit breaker, because a runbook that failed repeatedly is likely to fail on the next node too.
    func circuitBreakerHold(_ runbook: WatchedRunbook, at moment: Instant) -> Verdict? {
        let (name, most, window) = (runbook.name, self.settings.failuresBeforeHolding, self.settings.breakerWindow)
        var failed: [KnownRun] = []
        for place in self.runs.indices.reversed()
        where self.runs[place].ended != nil && self.runs[place].runbook == name {
            let run = self.runs[place]
            guard run.outcome != .succeeded, moment < run.last + window, failed.count < most else {
                break
            }
            failed += run.outcome == .cancelled || run.outcome == .notNeeded ? [] : [run]
        }
        guard failed.count == most, let first = failed.map(\.last).min() else {
            return nil
        }
        return .hold(
            because:
                "its last \(most.counted("run")) did not fix the problem (\(Self.list(failed.reversed()))); "
                + "it resumes after a successful manual run, or in "
                + "\((first + window).elapsed(since: moment).rounded)",
            until: first + window
        )
    }

    /// Applies the concurrency limit.
    ///
    /// An approved run may take a slot that was offered to it.
    func concurrencyHold(forJob isJob: Bool, at moment: Instant, isApproved: Bool = false) -> Verdict? {
        let isShared = self.settings.limitsOnJobs.contains(.concurrency)
        // The limits apply only to unattended runs.
        let busy = self.places { place in
            guard self.runs[place].ended == nil, self.runs[place].person == nil,
                isShared || self.runs[place].isScheduled == isJob
            else {
                return false
            }
            let kept = self.runs[place].slotReservedUntil ?? (isApproved ? nil : self.runs[place].slotOfferedUntil)
            return !self.runs[place].isWaiting || kept.map { moment < $0 } ?? false
        }
        let count = busy.count + self.starting.count { isShared || $0.isScheduled == isJob }
        let (limit, kind) =
            isJob && !isShared
            ? (self.settings.concurrentJobs, "scheduled") : (self.settings.concurrentRuns, "triggered")
        guard count >= limit else {
            return nil
        }
        let names = busy.isEmpty ? "" : " (\(Self.list(busy.map { self.runs[$0] })))"
        return .hold(
            because: "the limit of concurrent \(kind) runs is \(limit); in progress: \(count)\(names)",
            until: nil
        )
    }

    private func isStarting(_ runbook: String) -> Bool {
        self.starting.contains { $0.runbook == runbook }
    }

    /// Defers the start while one of the runbook's locks is held.
    ///
    /// A run that started would fail on the lock, and the healing would be lost.
    private func holdForLocks(_ runbook: WatchedRunbook, _ cause: Cause) -> Verdict? {
        // Observe mode starts no run, so it needs no lock.
        guard runbook.plan.autonomy != .observe else {
            return nil
        }
        for lock in runbook.lockNames(given: cause.given, in: self.inventory) {
            // Another subject may compute another name.
            let isOwn = cause.subject != nil && !runbook.plan.locks.contains { $0.template == nil && $0.name == lock }
            if let holder = self.runs.first(where: { $0.ended == nil && !$0.isAsked && $0.locks.contains(lock) }) {
                return .hold(
                    because: "run \(holder.run) of '\(holder.runbook)' holds the lock '\(lock)'; see 'selfheal show "
                        + "\(holder.run)'",
                    until: nil,
                    onlySubject: isOwn
                )
            }
            if let other = self.starting.lazy.filter({ $0.locks.contains(lock) }).map(\.runbook).min() {
                return .hold(
                    because: "a run of '\(other)' is about to start and will take the lock '\(lock)'",
                    until: nil,
                    onlySubject: isOwn
                )
            }
        }
        return self.lockConflicts[runbook.name].map { .hold(because: $0, until: nil) }
    }

    /// Returns the reason that a manual run must not start, or `nil`.
    ///
    /// Operators decide the timing, but two runs of one runbook still must not act on the same hosts.
    func refusal(ofManualRun runbook: String) -> String? {
        let others = self.runs.filter { $0.runbook == runbook && $0.ended == nil }
        guard others.isEmpty else {
            return "'\(runbook)' is still running: \(Self.list(others))"
        }
        return self.isStarting(runbook) ? "a run of '\(runbook)' is about to start" : nil
    }

    private func holdForPauses(_ runbook: WatchedRunbook, _ cause: Cause, at moment: Instant) -> Verdict? {
        let name = runbook.name
        let own = self.places { self.runs[$0].runbook == name }
        let isShared = self.settings.limitsOnJobs.contains(.cooldown)
        let usual = cause.isScheduled && !isShared ? .zero : self.settings.cooldown
        let cooldown = max(cause.cooldown ?? usual, self.settings.minCooldown)
        // Check the time first, so that only recently ended runs have their subjects compared.
        let last = own.lazy.filter {
            moment < self.runs[$0].last + cooldown && cause.concerns(self.runs[$0])
                && (cause.isScheduled || isShared || !self.runs[$0].isScheduled)
        }
        .map { self.runs[$0].last }.max()
        if let last {
            let left = (last + cooldown).elapsed(since: moment)
            return .hold(
                because:
                    "its last run ended \(moment.elapsed(since: last).rounded) ago, and its cooldown of "
                    + "\(cooldown) ends in \(left.rounded)",
                until: last + cooldown,
                onlySubject: true
            )
        }
        if let limit = cause.limit, let window = cause.limitWindow,
            let hold = Self.hold(
                limit,
                in: window,
                of: own.lazy.filter { self.runs[$0].person == nil }.map { self.runs[$0].began },
                and: self.starting.count { $0.runbook == runbook.name },
                at: moment,
                "it has started",
                "its rate limit is"
            )
        {
            return hold
        }
        let countsJobs = self.settings.limitsOnJobs.contains(.rate)
        guard countsJobs || !cause.isScheduled else {
            return nil
        }
        return Self.hold(
            self.settings.limit,
            in: self.settings.limitWindow,
            of: self.runs.indices.lazy.filter {
                self.runs[$0].person == nil && (countsJobs || !self.runs[$0].isScheduled)
            }.map { self.runs[$0].began },
            and: self.starting.count { countsJobs || !$0.isScheduled },
            at: moment,
            "triggered runs have started",
            "the overall rate limit is"
        )
    }

    /// Applies a rate limit: if `limit` runs started within the window, returns a verdict that defers the start until
    /// one leaves it.
    private static func hold(
        _ limit: Int,
        in window: Milliseconds,
        of beginnings: some Sequence<Instant>,
        and starting: Int,
        at moment: Instant,
        _ what: String,
        _ rule: String
    ) -> Verdict? {
        let within = beginnings.filter { moment.elapsed(since: $0) < window }
        let count = within.count + starting
        guard count >= limit else {
            return nil
        }
        // A pending start has no start time yet. The limit is reevaluated once it has started.
        let first = within.sorted().dropLast(limit - 1).last
        return .hold(
            because: "\(what) \(count.counted("time")) within \(window), and \(rule) \(limit)",
            until: first.map { $0 + window }
        )
    }

    private func verdict(
        on runbook: WatchedRunbook,
        given: [String: Fact],
        after recentOccurrences: [KnownRun],
        evidence: Evidence? = nil,
        asksIfSeveralDown: Bool = false
    ) -> Verdict {
        let company = runbook.company(given: given)
        let (down, size) = self.worstCluster(among: company)
        // A single failure is never a mass failure, however small the group.
        let isPanic = down > 1 && down * 100 > size * self.settings.panicThreshold
        let share =
            "\(down) of its \(size.counted("node")) are down, above the panic threshold of \(self.settings.panicThreshold) %"
        if isPanic, !runbook.plan.isForMassFailure {
            return .hold(because: "\(share), and the runbook does not set 'mass_failure: true'", until: nil)
        }
        guard runbook.plan.autonomy != .observe else {
            return .observe
        }
        if case .objection(let reason) = evidence {
            return .ask(because: reason)
        }
        let isTrusted = evidence == .complete && self.trustsEvidence(for: runbook)
        if !isTrusted {
            if runbook.plan.autonomy == .approve {
                return .ask(because: "the runbook has 'autonomy: approve'")
            }
            if isPanic {
                return .ask(because: share)
            }
            // The cause of a held node's failure is known.
            if asksIfSeveralDown, down > 1,
                self.worstCluster(among: company.subtracting(self.nodes.all(.held))).down > 1
            {
                return .ask(because: "\(down) of its \(size.counted("node")) are down, which may have a common cause")
            }
        }
        if let objection = runbook.objection {
            return .ask(because: objection)
        }
        if recentOccurrences.count >= self.settings.startsBeforeAsking {
            return .ask(
                because:
                    "it has already started within the last \(self.settings.breakerWindow) (\(Self.list(recentOccurrences)))"
            )
        }
        if isTrusted {
            return .startOnEvidence(.unattendedRepairs)
        }
        return evidence == .complete && self.inventory.isAssessed ? .startOnEvidence(.automatic) : .start
    }

    /// Returns the part of a peer group, by cluster, with the largest share of nodes down.
    private func worstCluster(among group: Set<NodeName>) -> (down: Int, size: Int) {
        let parts =
            self.inventory.members == nil
            ? [Array(group)] : Array(Dictionary(grouping: group) { self.inventory[$0]?.cluster }.values)
        let counts = parts.map { part in (down: part.count { self.nodes.state(of: $0) == .down }, size: part.count) }
        return counts.filter { $0.down > 1 }.max { ($0.down * $1.size, $0.down) < ($1.down * $0.size, $1.down) }
            ?? (0, group.count)
    }

    private func recentOccurrences(_ runbook: WatchedRunbook, _ cause: Cause, at moment: Instant) -> [KnownRun] {
        let name = runbook.name
        let window = self.settings.breakerWindow
        return self.places { place in
            moment.elapsed(since: self.runs[place].began) < window && self.runs[place].person == nil
                && (self.runs[place].hasActed
                    || self.runs[place].outcome != .notNeeded && self.runs[place].outcome != .cancelled)
                && self.runs[place].runbook == name && cause.concerns(self.runs[place])
        }.map { self.runs[$0] }.filter { cause.isScheduled ? !$0.isSuccessfulScheduledRun : !$0.isScheduled }
    }

    private static func list(_ runs: [KnownRun]) -> String {
        runs.map(\.run.text).joined(separator: ", ")
    }
}

extension KnownRun {
    /// A schedule is meant to repeat, so such a run is no sign of a problem that keeps returning.
    fileprivate var isSuccessfulScheduledRun: Bool {
        self.isScheduled && (self.outcome == .succeeded || self.outcome == .notNeeded)
    }
}
