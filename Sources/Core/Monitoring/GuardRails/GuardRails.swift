// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Decides whether what a trigger asks for may begin; no runbook can switch this off.
struct GuardRails {
    enum Verdict: Hashable {
        case start
        /// People are asked first, and told why.
        case ask(because: String)
        /// Not now; of the subject alone, or of everything that asks for the runbook.
        case hold(because: String, until: Instant?, onlySubject: Bool = false)
        /// Not for this firing.
        case refuse(because: String)
        case observe
    }

    struct Coming: Hashable {
        let runbook: String
        /// What it locks when it begins; nothing while people are asked first.
        let locks: [String]
    }

    /// What asks for a start.
    struct Cause: Hashable {
        /// What it is about, when it gives parameters.
        ///
        /// Of two subjects one does not hold up the other; what gives none is about all of its runbook.
        var subject: String?
        var cooldown: Milliseconds?
        var limit: Int?
        var limitWindow: Milliseconds?
        /// What it gives to its run, which may say which nodes that is about.
        var given: [String: Fact]

        init(_ firing: WatchedRunbook.Firing) {
            let trigger = firing.trigger
            self.subject = firing.subject
            self.given = firing.parameters
            self.cooldown = trigger.cooldown
            self.limit = trigger.limit
            self.limitWindow = trigger.limitWindow
        }

        init(_ waiting: AlertQueue.Waiting) {
            let trigger = waiting.trigger
            self.subject = waiting.concern
            self.given = waiting.values.mapValues(Fact.string)
            self.cooldown = trigger.cooldown
            self.limit = trigger.limit
            self.limitWindow = trigger.limitWindow
        }

        func concerns(_ run: KnownRun) -> Bool {
            self.subject == nil || run.subject == nil || run.subject == self.subject
        }
    }

    let settings: MonitorSettings
    let freeze: Freeze?
    let load: LoadReading?
    /// Every run that began lately, whoever asked for it.
    let runs: [KnownRun]
    /// Starts that were asked for and have not become runs yet.
    let starting: [Coming]
    let health: HealthModel
    let maintenance: Maintenance
    /// How many nodes are watched at all.
    let watched: Int

    /// The places of the runs of which this is so.
    ///
    /// A run is looked at where it lies: there may be a thousand, each alert goes through them several times, and a copy of one costs more than the look.
    private func places(where isSo: (Int) -> Bool) -> [Int] {
        self.runs.indices.filter(isSo)
    }

    /// Whether the trouble may be ours: of two nodes or more, we see less than half.
    static func isBlind(_ health: HealthModel, of watched: Int) -> Bool {
        watched > 1 && health.count(.unknown) * 2 > watched
    }

    /// The same in words, if it is so.
    static func blindness(_ health: HealthModel, of watched: Int) -> String? {
        self.isBlind(health, of: watched)
            ? "\(health.count(.unknown)) of \(watched) nodes are unreachable; Selfheal's own network connection may be the cause"
            : nil
    }

    /// What holds back everything of a runbook, whatever has run.
    private func standstill(of runbook: WatchedRunbook, at moment: Instant, needsSight: Bool = true) -> Verdict? {
        if let text = self.freeze?.text ?? (needsSight ? Self.blindness(self.health, of: self.watched) : nil) {
            return .hold(because: text, until: nil)
        }
        return self.maintenance.hold(runbook.name, at: moment).map { .hold(because: $0, until: $1) }
    }

    /// Why a run that people agree to must not begin now: they may have been asked long ago.
    func obstacle(to run: KnownRun, of runbook: WatchedRunbook, at moment: Instant) -> String? {
        let verdict =
            self.standstill(of: runbook, at: moment, needsSight: !runbook.plan.isForMassFailure)
            ?? self.holdForDoubts(runbook) ?? self.holdForFailures(runbook, at: moment)
            ?? self.verdict(on: runbook, given: run.parameters, after: [])
        switch verdict {
        case .hold(let why, _, _): return why
        case .observe: return "'\(runbook.name)' now has 'autonomy: observe', so it does not start runs"
        case .start, .ask, .refuse: return nil
        }
    }

    func verdict(on runbook: WatchedRunbook, _ cause: Cause, at moment: Instant) -> Verdict {
        if let hold = self.standstill(of: runbook, at: moment) ?? self.holdForOtherRuns(runbook, cause)
            ?? self.holdForPlace(at: moment)
        {
            return hold
        }
        let lately = self.lately(runbook, cause, at: moment)
        if lately.count >= self.settings.startsBeforeRefusing {
            return .refuse(
                because:
                    "the circuit breaker is open: the runbook started \(lately.count.counted("time")) within "
                    + "\(self.settings.brakeWindow) (\(Self.list(lately))); an operator must find out why the "
                    + "problem keeps returning"
            )
        }
        if let hold = self.holdForFailures(runbook, at: moment) ?? self.holdForPauses(runbook, cause, at: moment) {
            return hold
        }
        let load = self.settings.load?.judge(self.load, staleAfter: self.settings.staleAfter, at: moment) ?? .calm
        if case .busy(let text) = load {
            return .hold(because: text, until: nil)
        }
        let verdict = self.verdict(on: runbook, given: cause.given, after: lately)
        if case .unknown(let text) = load, verdict == .start {
            return .ask(because: text)
        }
        return verdict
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
                onlySubject: own.subject != nil
            )
        }
        if cause.subject == nil, self.isStarting(runbook.name) {
            return .hold(because: "one of its runs is about to start", until: nil)
        }
        return self.holdForDoubts(runbook) ?? self.holdForLocks(runbook)
    }

    /// What an earlier run has left in doubt may still be going on; the engine would refuse the next one, and its alert would be used up.
    private func holdForDoubts(_ runbook: WatchedRunbook) -> Verdict? {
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

    /// The breaker: what has failed again and again will fail on the next node, too.
    func holdForFailures(_ runbook: WatchedRunbook, at moment: Instant) -> Verdict? {
        let (name, most, window) = (runbook.name, self.settings.failuresBeforeHolding, self.settings.brakeWindow)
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

    /// What people have approved may take a place that was offered to them.
    func holdForPlace(at moment: Instant, isApproved: Bool = false) -> Verdict? {
        // Those that nobody asked for, which the limits are about.
        let busy = self.places { place in
            guard self.runs[place].ended == nil, self.runs[place].person == nil else {
                return false
            }
            let kept = self.runs[place].placeKeptUntil ?? (isApproved ? nil : self.runs[place].placeOfferedUntil)
            return !self.runs[place].isWaiting || kept.map { moment < $0 } ?? false
        }
        let count = busy.count + self.starting.count
        guard count >= self.settings.concurrentRuns else {
            return nil
        }
        let names = busy.isEmpty ? "" : " (\(Self.list(busy.map { self.runs[$0] })))"
        let limit = self.settings.concurrentRuns
        return .hold(
            because: "the limit of concurrent triggered runs is \(limit); in progress: \(count)\(names)",
            until: nil
        )
    }

    private func isStarting(_ runbook: String) -> Bool {
        self.starting.contains { $0.runbook == runbook }
    }

    /// A run that began and found its lock held would fail, and the heal with it: so it is waited for here, where nothing is lost.
    private func holdForLocks(_ runbook: WatchedRunbook) -> Verdict? {
        // Who starts nothing needs no lock.
        guard runbook.plan.autonomy != .observe else {
            return nil
        }
        for lock in runbook.plan.locks.map(\.name) {
            if let holder = self.runs.first(where: { $0.ended == nil && !$0.isAsked && $0.locks.contains(lock) }) {
                return .hold(
                    because: "run \(holder.run) of '\(holder.runbook)' holds the lock '\(lock)'; see 'selfheal show "
                        + "\(holder.run)'",
                    until: nil
                )
            }
            if let other = self.starting.lazy.filter({ $0.locks.contains(lock) }).map(\.runbook).min() {
                return .hold(
                    because: "a run of '\(other)' is about to start and will take the lock '\(lock)'",
                    until: nil
                )
            }
        }
        return nil
    }

    /// Why a run that a person asks for must not begin, if it must not.
    ///
    /// When it is time people decide themselves; that two runs of one runbook do not act on the same hosts holds for them, too.
    func refusal(ofRunByHand runbook: String) -> String? {
        let others = self.runs.filter { $0.runbook == runbook && $0.ended == nil }
        guard others.isEmpty else {
            return "'\(runbook)' is still running: \(Self.list(others))"
        }
        return self.isStarting(runbook) ? "a run of '\(runbook)' is about to start" : nil
    }

    private func holdForPauses(_ runbook: WatchedRunbook, _ cause: Cause, at moment: Instant) -> Verdict? {
        let name = runbook.name
        let own = self.places { self.runs[$0].runbook == name }
        let cooldown = max(cause.cooldown ?? self.settings.cooldown, self.settings.leastCooldown)
        // Only what ended a moment ago is asked whether it concerns the same.
        let last = own.lazy.filter { moment < self.runs[$0].last + cooldown && cause.concerns(self.runs[$0]) }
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
        return Self.hold(
            self.settings.limit,
            in: self.settings.limitWindow,
            of: self.runs.indices.lazy.filter { self.runs[$0].person == nil }.map { self.runs[$0].began },
            and: self.starting.count,
            at: moment,
            "triggered runs have started",
            "the overall rate limit is"
        )
    }

    /// What must wait because as many have begun within the window as may, and until when.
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
        // What begins at this moment has no end of its window yet; it is looked at again when it has begun.
        let first = within.sorted().dropLast(limit - 1).last
        return .hold(
            because: "\(what) \(count.counted("time")) within \(window), and \(rule) \(limit)",
            until: first.map { $0 + window }
        )
    }

    private func verdict(on runbook: WatchedRunbook, given: [String: Fact], after lately: [KnownRun]) -> Verdict {
        let scope = runbook.company(given: given)
        let down = scope.count { self.health.health(of: $0) == .down }
        // One failure is no mass failure, however few there are.
        let isPanic = down > 1 && down * 100 > scope.count * self.settings.panicThreshold
        let share =
            "\(down) of its \(scope.count.counted("node")) are down, above the panic threshold of \(self.settings.panicThreshold) %"
        if isPanic, !runbook.plan.isForMassFailure {
            return .hold(because: "\(share), and the runbook does not set 'mass_failure: true'", until: nil)
        }
        switch runbook.plan.autonomy {
        case .observe: return .observe
        case .approve: return .ask(because: "the runbook has 'autonomy: approve'")
        case .automatic:
            if isPanic {
                return .ask(because: share)
            }
            if let objection = runbook.objection {
                return .ask(because: objection)
            }
            if lately.count >= self.settings.startsBeforeAsking {
                return .ask(
                    because:
                        "it has already started within the last \(self.settings.brakeWindow) (\(Self.list(lately)))"
                )
            }
            return .start
        }
    }

    private func lately(_ runbook: WatchedRunbook, _ cause: Cause, at moment: Instant) -> [KnownRun] {
        let name = runbook.name
        let window = self.settings.brakeWindow
        return self.places { place in
            moment.elapsed(since: self.runs[place].began) < window && self.runs[place].person == nil
                && (self.runs[place].hasActed
                    || self.runs[place].outcome != .notNeeded && self.runs[place].outcome != .cancelled)
                && self.runs[place].runbook == name && cause.concerns(self.runs[place])
        }.map { self.runs[$0] }
    }

    private static func list(_ runs: [KnownRun]) -> String {
        runs.map(\.run.text).joined(separator: ", ")
    }
}
