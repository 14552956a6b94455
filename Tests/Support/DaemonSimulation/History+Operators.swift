// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import Outbox
import ProblemTracking
import RunActions
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import WatchSettings

/// Lets operators hold nodes, and start, pause, cancel and retry runs that stop nodes.
///
/// 3. No run changes a node that another operator or another run holds.
/// 4. A run that ends with a node stopped says so, and has not succeeded if it meant to start the node. A roll has one
///    node down at a time.
extension History {
    enum Operation {
        case hold(NodeName, for: Milliseconds)
        case release(NodeName)
        case silence(runbook: String = "restart", for: Milliseconds)
        case deploy
        case upgrade(NodeName)
        /// Starts one of the runbooks without `verify`.
        case maintain(NodeName)
        /// Pauses, cancels or undoes one of the unfinished runs.
        case interfere
        case resume(RunID)
        case retry(RunID)
    }

    mutating func planOperations() {
        for _ in 0..<(2 + self.number(below: 5)) {
            let (start, span, node) = (
                self.span(upTo: .minutes(11)), self.span(upTo: .minutes(8)), self.pick(Site.nodes)
            )
            switch self.number(below: 10) {
            case 0...2:
                self.schedule(.operate(.hold(node, for: span)), after: start)
                let work = self.span(upTo: .minutes(1))
                let failure = self.pick(Truth.Failure.usual)
                let event: Event =
                    self.chance(30)
                    ? .operate(.upgrade(node)) : .fail(node, failure, for: self.span(upTo: .minutes(10)))
                self.schedule(event, after: start + work)
                if self.chance(50) {
                    self.schedule(.operate(.release(node)), after: start + work + self.span(upTo: .minutes(8)))
                }
            case 3: self.schedule(.operate(.silence(for: span)), after: start)
            default:
                self.schedule(.operate(.upgrade(node)), after: start)
                self.schedule(.operate(.interfere), after: start + self.span(upTo: .minutes(4)))
            }
            // It begins a little earlier, and so is under way when the hold or the other run comes.
            if self.chance(50) {
                self.schedule(
                    .operate(.maintain(node)),
                    after: Milliseconds(max(start.count - self.span(upTo: .minutes(1)).count, 0))
                )
            }
        }
    }

    mutating func operate(_ operation: Operation) {
        guard self.daemon != nil else {
            return self.schedule(.operate(operation), after: .seconds(10))
        }
        switch operation {
        case .hold(let node, let span):
            self.place(
                Hold(nodes: [self.name(of: node)], by: "ada", reason: "repair", since: self.now, until: self.now + span)
            )
            self.truth.maintenance[node] = self.now..<self.now + span
        case .deploy: self.request(self.binding(of: self.site.deploy, [:], by: "lin"))
        case .silence(let runbook, let span):
            var hold = Hold(nodes: [], by: "ada", reason: "noise", since: self.now, until: self.now + span)
            hold.runbook = runbook
            self.place(hold)
        case .release(let node):
            if (try? self.holds.release([self.name(of: node)], at: self.now)) != nil {
                self.note("ada releases \(node)")
                self.truth.release(node, at: self.now)
                self.announceHolds()
            }
        case .upgrade(let node):
            self.request(
                self.binding(
                    of: self.site.upgrade,
                    ["node": .string(self.name(of: node).text)],
                    by: self.pick(["ada", "lin"])
                )
            )
        case .maintain(let node):
            let plan = self.pick([self.site.roll, self.site.roll, self.site.reboot, self.site.swap])
            let parameters: [String: Fact] = plan.parameters.isEmpty ? [:] : ["node": .string(self.name(of: node).text)]
            self.request(self.binding(of: plan, parameters, by: "lin"))
        case .interfere: self.interfere()
        case .resume(let run):
            self.note("ada resumes \(run)")
            self.advance(run, .continued(Continuation(.resume, by: "ada"), at: self.now))
        case .retry(let id):
            guard let run = self.run(id),
                let plan = try? RetryPlan(after: .stored(run.journal, of: run.machine.binding))
            else {
                self.violation = "\(id) cannot be retried"
                return
            }
            var binding = self.binding(of: self.site.upgrade, run.machine.binding.parameters, by: "lin")
            binding.retry = plan.work(for: binding)
            binding.retry?.incident = plan.journal.binding.incidentKey
            binding.retry?.isUnattended = true
            self.request(binding)
        }
    }

    private mutating func interfere() {
        let runs = self.runs.filter { $0.ended == nil && ["upgrade", "restart"].contains($0.runbook) }
        guard !runs.isEmpty else {
            return
        }
        let (run, choice) = (self.pick(runs).id, self.number(below: 3))
        self.note("ada \(["pauses", "cancels", "undoes"][choice]) \(run)")
        switch choice {
        case 0:
            self.advance(run, .pauseRequested(Pause(.request, by: "ada", reason: "wait"), at: self.now))
            self.schedule(.operate(.resume(run)), after: self.span(upTo: .minutes(6)))
        case 1: self.advance(run, .cancelRequested(by: "ada", because: "", at: self.now))
        default: self.advance(run, .undoRequested(by: "ada", because: "", at: self.now))
        }
    }

    private mutating func place(_ hold: Hold) {
        self.note(hold.text(at: hold.since))
        if (try? self.holds.place(hold)) == nil {
            self.violation = "the only operator who places holds is refused"
        }
        self.announceHolds()
    }

    private mutating func request(_ binding: RunBinding) {
        let rules = HoldRules(binding, isTriggered: false)
        if let refusal = RunStart(rules, under: self.holds.holds(at: self.now), at: self.now).obstacle?.reason {
            return self.note("an upgrade is refused: \(refusal)")
        }
        self.submit(binding, isAnyway: true)
    }

    // MARK: The engine's part

    mutating func announceHolds() {
        self.deadlines.follow(self.holds.holds(at: self.now), self.truth, at: self.now)
        self.schedule(work: .monitor(.holdsChanged(self.holds.holds(at: self.now), at: self.now)))
        self.continueReleasedRuns()
    }

    mutating func continueReleasedRuns() {
        for run in self.runs where run.machine.pause?.pauses.contains(where: { $0.cause == .hold }) == true {
            let rules = run.admission.holdRules
            if run.machine.actions(deferredBy: .hold).allSatisfy({ rules.isReleased($0, in: self.holds, at: self.now) })
            {
                self.schedule(work: .run(run.id) { .continued(Continuation(.release, by: "selfheal"), at: $0) })
            }
        }
    }

    /// Returns the report of a command that the holds keep from being sent.
    mutating func objection(to action: Action, of run: SimulatedRun) -> CommandReport? {
        guard self.fault != .ignoresHoldsInManualRuns || !run.isManual else {
            return nil
        }
        var ticket = self.holds.announce(action, in: run.machine.binding.inventory, at: self.now)
        var seen = Admission.Observations()
        seen.monitored = run.admission.checks(for: action, records: self.holds).monitored.map {
            ProbeReport(target: $0, facts: self.truth.facts(of: $0))
        }
        let evidence = Admission.Evidence(now: self.now, limits: BlastRadiusLimits(), observations: seen)
        let report =
            run.admission.deferral(of: action, at: self.now, records: &self.holds)
            ?? run.admission.admit(&ticket, given: evidence, records: &self.holds).map { .refused(because: $0.reason) }
        run.admission.finish(ticket, wasSent: report == nil, at: self.now, records: &self.holds)
        return report
    }

    /// Derives the holds of the unfinished runs from their journals, as a new engine does.
    mutating func restoreHolds() {
        var loaded = NodeClaims(stored: self.holds.stored)
        for run in self.runs where run.ended == nil && self.fault != .holdsNothingForRuns {
            var machine = RunMachine(binding: run.machine.binding, digest: "digest")
            for event in run.journal {
                loaded.follow(event, causing: (try? machine.handle(event)) ?? [], of: machine.binding)
            }
        }
        self.holds = NodeClaims()
        self.holds.adopt(self.inventory)
        self.holds.restore(from: loaded)
    }

    mutating func followHolds(_ event: RunEvent, causing effects: [RunEffect], of run: SimulatedRun) {
        if self.fault != .holdsNothingForRuns,
            self.holds.isAffected(by: event, causing: effects, of: run.machine.binding)
        {
            self.holds.follow(event, causing: effects, of: run.machine.binding)
            self.announceHolds()
        }
    }

    // MARK: Restarts

    /// Restarts the nodes of a command that has exited with 0: at once or some seconds later, and perhaps for good.
    mutating func bounce(_ action: Action, of run: SimulatedRun) {
        let delay = self.chance(50) ? .zero : self.span(upTo: .seconds(8))
        for node in run.servingBefore[action.effect] ?? [] {
            let span = self.chance(85) ? self.span(upTo: .seconds(40)) : .minutes(12)
            self.schedule(
                .goDown(Site.original(node), by: run.id, for: span, unlessRecoveredAfter: self.now),
                after: delay
            )
        }
    }

    mutating func takeDown(_ node: NodeName, by id: RunID, for span: Milliseconds, sentAt moment: Instant) {
        guard let run = self.run(id), !self.truth.isCalm, self.truth.endedAt[node.text].map({ $0 < moment }) ?? true,
            self.truth.fail(node, .broken, at: self.now)
        else {
            return
        }
        self.note("\(id) restarts \(node)")
        self.schedule(.recover(node, since: self.now), after: span)
        if run.runbook == "roll", let other = self.nodesKeptDown(by: run).first {
            self.violation = "\(id) takes \(node) down while \(other) is not back"
        } else if run.machine.outcome == .succeeded {
            self.violation = "\(id) has succeeded before its restart of \(node) began"
        }
        run.outages[node] = self.now
    }

    private func nodesKeptDown(by run: SimulatedRun) -> [NodeName] {
        run.outages.filter { self.truth.failedSince($0.key) == $0.value }.keys.sorted()
    }

    // MARK: Checks

    /// Checks a command that the guard rails have let through.
    mutating func checkChange(of node: NodeName, by run: SimulatedRun) {
        let stopper = self.truth.stoppedBy[node].flatMap(self.run).flatMap { $0.id == run.id ? nil : $0 }
        let kind = run.isManual ? "manual" : "triggered"
        if self.truth.maintenance[node]?.contains(self.now) == true, run.machine.binding.requestedBy != "ada" {
            self.violation = "a \(kind) run changes \(node), which an operator holds"
        } else if let stopper, stopper.ended == nil {
            self.violation = "a \(kind) run changes \(node), which \(stopper.id) has stopped"
        } else if let stopper, !run.isManual, !run.machine.binding.plan.hasEntryGate {
            self.violation = "a triggered run changes \(node) without approval, although \(stopper.id) left it down"
        } else if run.runbook == "revive", self.hasLongRecovered(node.text, at: run.began) {
            self.violation = "\(run.id) changes \(node) for an alert that resolved long ago"
        }
    }

    /// Checks the messages of a run's last event, and lets an operator retry it.
    mutating func checkEnding(of run: SimulatedRun, as outcome: RunOutcome, _ changes: OutboxChanges) {
        for node in run.stoppedNodes.sorted() {
            let texts = changes.added.compactMap { row in
                row.message.text.firstRange(of: "Left behind").map { row.message.text[$0.upperBound...] }
            }
            if !texts.contains(where: { $0.contains(node.text) }) {
                self.violation = "\(run.id) ends with \(node) stopped, and does not say so"
            } else if outcome == .succeeded {
                self.violation = "\(run.id) has succeeded, although it did not start \(node) again"
            }
        }
        if outcome == .succeeded, let node = self.nodesKeptDown(by: run).first {
            self.violation = "\(run.id) has succeeded, although \(node) is not back"
        }
        if run.runbook == "upgrade", outcome.isEarly, !self.truth.isCalm, self.chance(60) {
            self.schedule(.operate(.retry(run.id)), after: self.span(upTo: .minutes(4)))
        }
    }

    /// Checks that a page of the daemon is not only about nodes that failed during their maintenance.
    mutating func checkSilence(of message: OutboxMessage) {
        let nodes = Pager.subjects(in: message.text).map { NodeName($0) }
        let areHeld = nodes.allSatisfy { node in
            guard let since = self.truth.failedSince(node) else { return false }
            return [self.truth.maintenance[node], self.truth.window].compactMap { $0 }.contains { work in
                // The monitor may still be reporting an earlier failure.
                let wasCalm = self.truth.endedAt[node.text].map { $0 + .minutes(5) <= work.lowerBound } ?? true
                return work.contains(since) && work.contains(message.at) && since <= message.at && wasCalm
            }
        }
        if message.run == OutboxMessage.noRun, !nodes.isEmpty, areHeld {
            self.violation = "a held node pages: \(message.text)"
        }
    }
}
