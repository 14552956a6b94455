// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunCore
import RunPlan
import RunVocabulary
import WatchSettings

/// Connects the problem machine: its restored state, the checks that are due, and the daemon's own problems.
extension MonitorMachine {
    /// Continues the problems of a previous daemon, and gives one to each run that it could not store.
    mutating func beginProblems() {
        let stored = self.storedProblems.take()
        self.problems.restore(stored?.problems ?? [])
        for run in self.runs {
            self.problems.account(for: run.run, begunAt: run.began)
        }
        for run in self.runs
        where self.problems.owners[run.run] == nil
            && (run.ended == nil || stored?.lacks(run.run, begunAt: run.began, watchedUntil: self.watchedUntil) == true)
        {
            let key =
                run.alert.map { Problem.Key(of: $0, for: run.runbook) }
                ?? Problem.Key(.trigger, runbook: run.runbook, run.subject ?? "")
            let incident = run.incident ?? run.run.text
            let severity = self.runbooks.first { $0.name == run.runbook }?.plan.severity ?? .warning
            if run.person != nil || self.problems.open[key].map({ $0.incident != incident }) ?? false {
                self.problems.track(run.run, of: run.runbook, incident: incident, digest: nil)
                continue
            }
            let nodes = self.problems.open[key]?.nodes ?? []
            if let alert = run.alert {
                self.problems.observe(
                    Attempt(alert, seenAt: self.now, targets: nodes, job: self.job(of: alert, for: run.runbook)),
                    as: key,
                    severity,
                    self.summary(of: alert, for: run.runbook),
                    on: nodes,
                    since: run.began,
                    continuing: incident
                )
            } else {
                self.problems.observe(
                    Attempt(.unknownCondition),
                    as: key,
                    severity,
                    "its condition was true",
                    on: nodes,
                    since: run.began,
                    continuing: incident
                )
            }
            self.problems.attach(run.run, to: key, digest: nil)
        }
        for run in self.runs where run.ended == nil {
            self.problems.checkCause(of: run.run)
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
        if self.problems.open[Problem.Key(.daemon, self.ownName(Self.overloadProblem))] != nil {
            self.overload = Overload(since: self.now, latest: self.now)
        }
        self.restoreBlockedTriggers(of: stored?.problems ?? [])
        self.observeFreeze(liftedBy: nil)
        self.followConfiguration()
        self.problems.clear(Self.clockProblem, "The daemon has restarted.")
        for key in self.problems.keys(of: .daemon)
        where [Self.connectivity, Self.unmatched, Self.overloadProblem].contains(where: {
            key.subject.hasPrefix($0) && key.subject != self.ownName($0)
        }) {
            self.problems.clear(key.subject, "Its cluster has been renamed or removed.")
        }
    }

    mutating func followConfiguration() {
        self.followSchedules()
        self.problems.follow(self.inventory, faults: Set(self.settings.faults + self.settings.lostService))
    }

    /// Runs the checks that are due, sends the notices, and returns what must be stored.
    mutating func advanceProblems(isTick: Bool) {
        if self.problems.needsReview {
            self.reviewOutages()
            for problem in self.problems.reviewAttempts() {
                self.checkEffect(on: problem)
            }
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

    // MARK: The daemon's own problems

    static let connectivity = "connectivity"
    static let unmatched = "unmatched-alerts"

    /// Returns the name of a problem that each cluster can have.
    func ownName(_ name: String) -> String {
        [name, self.label].compactMap { $0 }.joined(separator: "-")
    }

    mutating func observeFreeze(liftedBy person: PersonName?) {
        if let freeze = self.freeze, freeze.cluster == nil {
            self.problems.observeFreeze(freeze.text, since: freeze.since)
        } else {
            self.problems.observeEndOfFreeze(person.map { "\($0) lifted the freeze." } ?? "The freeze was lifted.")
        }
    }

    /// Describes the present doubt about our own connectivity.
    var connectivityText: String {
        let (unseen, all) = self.nodes.reachability
        let situation =
            self.nodes.massHang.map { "\($0). A service that they share" }
            ?? "\(unseen) of \(all) nodes are unreachable. Selfheal's own network connection"
        let failover = self.spanningAttempts.filter { self.inventory[$0.key] != nil }.values.min()
        return "\(situation) may be the cause, so "
            + (self.label == nil
                ? "no run starts until more nodes respond."
                : "no run of this cluster alone starts until more nodes respond. "
                    + (failover.map { "Now: \($0)." } ?? "A watched failover can still start."))
    }

    /// Pages if our own connectivity stays suspect for `report_after`; the guard rails do not wait for that.
    ///
    /// A mass hang is the outage of its nodes, and pages as that.
    mutating func observeConnectivity() {
        let (unseen, all) = self.nodes.reachability
        let isSuspect = Rules.Connectivity.isSuspect((unseen, all))
        if isSuspect != (self.suspectSince != nil) {
            self.suspectSince = isSuspect ? self.now : nil
            let nodes = isSuspect ? [] : self.schedule.nodes.filter { self.nodes.state(of: $0) == .unreachable }
            self.reconnection = Reconnection(pending: Set(nodes), graceEnd: self.now + self.settings.timeout)
            self.effects += self.isPassive ? [] : [.note(isSuspect ? .blind(unseen: unseen, of: all) : .sighted)]
        }
        guard !self.isPassive, isSuspect || self.problems.count(of: .daemon) > 0 else {
            return
        }
        let name = self.ownName(Self.connectivity)
        let isOpen = self.problems.open[Problem.Key(.daemon, name)] != nil
        if let since = self.suspectSince, since + self.settings.reportAfter <= self.now, !isOpen,
            self.nodes.massHang == nil
        {
            let message = "\(self.connectivityText) For details: selfheal status"
            self.problems.raise(name, .critical, message, explainsOutages: true)
        } else if !isSuspect, isOpen, self.hasProbedAllNodes {
            let observation = "More than half of the nodes are reachable again"
            self.problems.record(.recovered(observation), in: self.problems.open[Problem.Key(.daemon, name)]?.incident)
            self.problems.clear(name, "\(observation).")
        }
    }
}
