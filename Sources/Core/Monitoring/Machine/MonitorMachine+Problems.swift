// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

/// Connects the problem machine: its restored state, the checks that are due, and the daemon's own problems.
extension MonitorMachine {
    /// The incidents under which the engine pages when it freezes everything.
    private static let freezeIncidents = ["history-loss", "inventory-loss", "takeover"]

    /// Continues the problems of a previous daemon, and gives one to each run that it could not store.
    mutating func beginProblems() {
        let stored = self.storedProblems.take()
        self.problems.restore(stored?.problems ?? [])
        self.problems.recentRuns = self.runs.filter { self.now <= $0.began + ProblemSnapshot.margin }
            .map { ProblemMachine.RecentRun(run: $0.run, began: $0.began) }
        // A first snapshot tells the next daemon from when on it must look for runs.
        self.problems.storing = .now
        for run in self.runs
        where self.problems.owners[run.run] == nil
            && (run.ended == nil || stored?.lacks(run, watchedUntil: self.watchedUntil) == true)
        {
            let key =
                run.alert.map { Problem.Key(of: $0, for: run.runbook) }
                ?? Problem.Key(.trigger, runbook: run.runbook, run.subject ?? "")
            let incident = run.incident ?? run.run.text
            let severity = self.runbooks.first { $0.name == run.runbook }?.plan.severity ?? .warning
            if run.person != nil || self.problems.open[key].map({ $0.incident != incident }) ?? false {
                self.problems.track(run.run, of: run.runbook, incident: incident, attempt: nil)
                continue
            }
            if let alert = run.alert {
                self.observe(alert, as: key, severity, since: run.began, incident: incident)
            } else {
                self.problems.observe(key, severity, "its condition was true", since: run.began, incident: incident)
                // The stored nodes are older than the run.
                self.problems.open[key]?.firingSince = nil
            }
            self.problems.attach(run.run, to: key, attempt: nil)
            self.problems.usedIncidents.insert(incident)
        }
        for run in self.runs where run.ended == nil {
            self.problems.resolvedRuns[run.run] = self.problems.resolution(for: run.run)
        }
        // These ended, or were settled, before the previous daemon could store that.
        for run in self.problems.owners.keys.sorted()
        where !self.runs.contains(where: { $0.run == run && $0.ended == nil }) {
            let known = self.runs.last { $0.run == run }
            let remarks = known?.remarks ?? RunRemarks()
            self.problems.runEnded(run, known?.outcome, remarks, hasLeftDoubt: known?.hasLeftDoubt ?? false)
        }
        for run in self.runs where run.ended != nil && !run.hasLeftDoubt {
            if self.problems.open[ProblemMachine.key(ofRun: run.run, of: run.runbook)] != nil {
                self.problems.runSettled(run.run)
            }
        }
        // The previous daemon may have dropped the start of a removed schedule without storing the end of its wait.
        for key in self.problems.keys(of: .schedule) where !self.runbooks.contains(where: { $0.name == key.runbook }) {
            if let problem = self.problems.open[key], problem.runs.isEmpty, problem.obstacle?.kind.isWait == true {
                self.problems.resolve(key, "the schedule has been changed or removed", isRecovery: false)
            }
        }
        self.observeFreeze(liftedBy: nil)
        self.followInventory()
        for problem in stored?.problems ?? [] where problem.outage?.harm == .crashLoop {
            self.services.inheritLoop(of: NodeName(problem.key.subject), at: self.now)
        }
        self.clear(Self.clockProblem, "The daemon has restarted.")
    }

    /// Runs the checks that are due, sends the notices, and returns what must be stored.
    mutating func advanceProblems(isTick: Bool) {
        // A notice about a trigger names its outages by their present harm.
        if self.problems.wakeAt.map({ $0 <= self.now }) ?? false || self.problems.hasNewNotices {
            self.checkProblems()
        }
        if !self.problems.resolvedRuns.isEmpty {
            self.notifyResolvedRuns()
        }
        for notice in self.problems.sendUnsentNotices() {
            self.effects.append(.note(.notificationSuppressed(notice)))
        }
        if let update = self.problems.takeUpdate(isTick: isTick) {
            self.effects += update.suppressed.map { .note(.notificationSuppressed($0)) }
            self.effects.append(.record(update))
        }
    }

    private mutating func checkProblems() {
        self.problems.wakeAt = nil
        self.reviewOutages()
        for source in [Problem.Source.trigger, .alert, .webhook, .schedule] {
            for key in self.problems.keys(of: source) {
                guard let problem = self.problems.open[key] else {
                    continue
                }
                if let due = problem.checkAt, due <= self.now {
                    self.problems.open[key]?.checkAt = nil
                    self.checkEffect(on: problem)
                }
                if let signal = problem.signal, let lifetime = signal.lifetime, signal.lastSeen + lifetime <= self.now {
                    self.problems.resolve(
                        key,
                        "\(problem.summary) was not repeated for \(lifetime.rounded)",
                        isRecovery: false
                    )
                }
            }
        }
        var soonest = Soonest()
        soonest.add(self.problems.wakeAt)
        for problem in self.problems.open.values where problem.resolution == nil && problem.outage == nil {
            soonest.add(problem.checkAt)
            soonest.add(problem.signal.flatMap { signal in signal.lifetime.map { signal.lastSeen + $0 } })
        }
        self.problems.wakeAt = soonest.moment.map { max($0, self.now + ProblemMachine.checkPause) }
    }

    // MARK: The daemon's own problems

    mutating func raise(_ name: String, _ severity: Severity, _ message: String, avoiding channels: [String] = []) {
        let key = Problem.Key(.daemon, name)
        guard self.problems.open[key].map({ $0.summary != message || $0.severity != severity }) ?? true else {
            return
        }
        self.problems.observe(key, severity, message, incident: name)
        self.problems.obstruct(key, .unhandled, "")
        self.problems.report(key, severity, message, avoiding: channels)
    }

    mutating func clear(_ name: String, _ message: String) {
        self.problems.close(Problem.Key(.daemon, name), message)
    }

    /// Resolves the engine's pages about a freeze of all clusters when it ends.
    mutating func observeFreeze(liftedBy person: PersonName?) {
        for incident in Self.freezeIncidents {
            let key = Problem.Key(.freeze, incident)
            guard let freeze = self.freeze, freeze.cluster == nil else {
                self.problems.close(key, person.map { "\($0) lifted the freeze." } ?? "The freeze was lifted.")
                continue
            }
            self.problems.observe(key, .warning, freeze.text, since: freeze.since, incident: incident)
            self.problems.usedIncidents.insert(incident)
            self.problems.storing = .now
        }
    }

    mutating func observeConnectivity() {
        let isSuspect = GuardRails.isConnectivitySuspect(self.reachability)
        let hasChanged = isSuspect != self.wasConnectivitySuspect
        self.wasConnectivitySuspect = isSuspect
        guard !self.isPassive, hasChanged || self.problems.keys[.daemon]?.isEmpty == false else {
            return
        }
        let name = self.label.map { "connectivity-\($0)" } ?? "connectivity"
        let isOpen = self.problems.open[Problem.Key(.daemon, name)] != nil
        let (unseen, all) = self.reachability
        if hasChanged {
            self.effects.append(.note(isSuspect ? .blind(unseen: unseen, of: all) : .sighted))
        }
        if isSuspect, !isOpen {
            self.raise(
                name,
                .critical,
                "\(unseen) of \(all) nodes are unreachable. Selfheal's own network connection may be the cause, so "
                    + (self.label == nil
                        ? "no run starts until more nodes respond."
                        : "no run of this cluster alone starts until more nodes respond. A watched failover can still start.")
            )
        } else if !isSuspect, isOpen, self.hasProbedAllNodes {
            let message = "More than half of the nodes are reachable again."
            self.problems.notify(MonitorNotice(severity: .info, runbook: nil, message: message, incident: name))
            self.clear(name, message)
        }
    }
}
