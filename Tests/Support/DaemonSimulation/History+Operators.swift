// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import Outbox
import RunCore
import RunPlan
import RunVocabulary

/// Lets operators hold nodes, and start, pause, cancel and retry runs that stop nodes.
///
/// 3. No triggered run changes a node that an operator or another run holds.
/// 4. A run that ends with a node stopped says so, and has not succeeded if it meant to start the node.
extension History {
    enum Operation {
        case hold(NodeName, for: Milliseconds)
        case release(NodeName)
        case silence(for: Milliseconds)
        case upgrade(NodeName)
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
                let failure = self.pick(Truth.Failure.allCases)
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
        }
    }

    mutating func operate(_ operation: Operation) {
        guard self.daemon != nil else {
            return self.schedule(.operate(operation), after: .seconds(10))
        }
        switch operation {
        case .hold(let node, let span):
            self.place(Hold(nodes: [node], by: "ada", reason: "repair", since: self.now, until: self.now + span))
            self.truth.maintenance[node] = self.now..<self.now + span
        case .silence(let span):
            var hold = Hold(nodes: [], by: "ada", reason: "noise", since: self.now, until: self.now + span)
            hold.runbook = "restart"
            self.place(hold)
        case .release(let node):
            if (try? self.holds.release([node], at: self.now)) != nil {
                self.note("ada releases \(node)")
                self.truth.release(node, at: self.now)
                self.announceHolds()
            }
        case .upgrade(let node):
            self.request(
                self.binding(of: self.site.upgrade, ["node": .string(node.text)], by: self.pick(["ada", "lin"]))
            )
        case .interfere: self.interfere()
        case .resume(let run):
            self.note("ada resumes \(run)")
            self.advance(run, .continued(Continuation(.resume, by: "ada"), at: self.now))
        case .retry(let id):
            guard let run = self.run(id), let plan = try? RetryPlan(after: run.journal, of: run.machine.binding) else {
                self.violation = "\(id) cannot be retried"
                return
            }
            var binding = self.binding(of: self.site.upgrade, run.machine.binding.parameters, by: "lin")
            binding.retry = plan.work(for: binding)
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
        if let refusal = rules.refusalToStart(under: self.holds.holds(at: self.now), at: self.now) {
            return self.note("an upgrade is refused: \(refusal)")
        }
        self.submit(binding, isAnyway: true)
    }

    // MARK: The engine's part

    mutating func announceHolds() {
        self.schedule(work: .monitor(.holdsChanged(self.holds.holds(at: self.now), at: self.now)))
    }

    /// Derives the holds of the unfinished runs from their journals, as a new engine does.
    mutating func restoreHolds() {
        self.holds = HoldLedger(stored: self.holds.stored)
        for run in self.runs where run.ended == nil && self.fault != .holdsNothingForRuns {
            var machine = RunMachine(binding: run.machine.binding, digest: "digest")
            for event in run.journal {
                self.holds.follow(event, causing: (try? machine.handle(event)) ?? [], of: machine.binding)
            }
        }
    }

    mutating func followHolds(_ event: RunEvent, causing effects: [RunEffect], of run: SimulatedRun) {
        if self.fault != .holdsNothingForRuns,
            self.holds.isAffected(by: event, causing: effects, of: run.machine.binding)
        {
            self.holds.follow(event, causing: effects, of: run.machine.binding)
            self.announceHolds()
        }
    }

    // MARK: Checks

    /// Checks a command that the guard rails have let through.
    mutating func checkChange(of node: NodeName, by run: SimulatedRun) {
        guard !run.isManual else {
            return
        }
        let stopper = self.truth.stoppedBy[node].flatMap(self.run)
        if self.truth.maintenance[node]?.contains(self.now) == true {
            self.violation = "a triggered run changes \(node), which an operator holds"
        } else if let stopper, stopper.ended == nil {
            self.violation = "a triggered run changes \(node), which \(stopper.id) has stopped"
        } else if let stopper, !run.machine.binding.plan.hasEntryGate {
            self.violation = "a triggered run changes \(node) without approval, although \(stopper.id) left it down"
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
        if run.runbook == "upgrade", outcome.isEarly, !self.truth.isCalm, self.chance(60) {
            self.schedule(.operate(.retry(run.id)), after: self.span(upTo: .minutes(4)))
        }
    }

    /// Checks that a page of the daemon is not only about nodes that failed during their maintenance.
    mutating func checkSilence(of message: OutboxMessage) {
        let nodes = Pager.subjects(in: message.text).map { NodeName($0) }
        let areHeld = nodes.allSatisfy { node in
            guard let hold = self.truth.maintenance[node], let since = self.truth.failedSince(node) else {
                return false
            }
            // The monitor may still be reporting an earlier failure.
            let wasCalm = self.truth.endedAt[node.text].map { $0 + .minutes(5) <= hold.lowerBound } ?? true
            return hold.contains(since) && hold.contains(message.at) && since <= message.at && wasCalm
        }
        if message.run == OutboxMessage.noRun, !nodes.isEmpty, areHeld {
            self.violation = "a held node pages: \(message.text)"
        }
    }
}
