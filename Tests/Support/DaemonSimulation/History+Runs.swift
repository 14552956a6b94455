// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import Outbox
import ProblemTracking
import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// A run with its journal.
final class SimulatedRun {
    var machine: RunMachine
    var journal: [RunEvent] = []
    var incident: RunIncident
    var remarks = RunRemarks()
    /// The nodes that it has really stopped, until it starts them or they are up anyway.
    var stoppedNodes: Set<NodeName> = []
    /// The start of the outage that its restart has caused on each node that was serving.
    var outages: [NodeName: Instant] = [:]
    /// The nodes that were serving when each of its commands was sent, and that a restart takes down in the truth.
    var servingBefore: [EffectID: [NodeName]] = [:]
    var admission: Admission
    /// The results of its commands, as their receipts have them.
    var receipts: [EffectID: CommandReport] = [:]
    var alarm: Instant?
    let began: Instant
    var ended: Instant?
    let alert: Alert?
    let subject: String?
    /// The nodes or the queue that it was started for.
    var concerns: [String] = []
    /// The time at which an operator closed the problem that it left.
    var closedAt: Instant?

    init(_ binding: RunBinding, alert: Alert?, subject: String?, at moment: Instant) {
        self.machine = RunMachine(binding: binding, digest: "digest")
        self.admission = Admission(binding, isUnattended: binding.requestedBy == "selfheal", panicThreshold: 100)
        self.incident = RunIncident(binding)
        (self.began, self.alert, self.subject) = (moment, alert, subject)
    }

    var id: RunID { self.machine.binding.run }
    var runbook: String { self.machine.binding.plan.runbook }
    var isManual: Bool { self.machine.binding.requestedBy != "selfheal" }

    /// Whether an operator has started it to take nodes down.
    var isMaintenance: Bool {
        ["upgrade", "roll", "reboot", "swap", "deploy"].contains(self.runbook)
    }

    /// Whether it has ended in a way that only an operator can clear.
    var hasLeftWork: Bool {
        self.machine.outcome.map {
            $0 == .succeeded ? self.runbook == "promote" : self.remarks.hasActed || self.isMaintenance
        } ?? false
    }

    /// The run as the next daemon reads it from the store.
    var known: KnownRun {
        let binding = self.machine.binding
        var run = KnownRun(
            run: self.id,
            runbook: self.runbook,
            began: self.began,
            ended: self.ended,
            outcome: self.machine.outcome
        )
        (run.subject, run.alert, run.incident) = (self.subject, self.alert, binding.incident ?? binding.retry?.incident)
        (run.remarks, run.parameters) = (self.remarks, binding.parameters)
        run.person = self.isManual ? binding.requestedBy : nil
        run.isForCondition = !self.isManual && self.alert == nil
        run.isJob = self.alert?.kind == .cron
        run.locks = binding.plan.locks.map(\.name)
        (run.isResumed, run.isWaiting) = (self.ended == nil, !self.machine.openGates.isEmpty)
        run.isAsked = self.machine.awaitsStartApproval
        return run
    }
}

/// Drives runs against the simulated nodes, and lets an operator vote.
extension History {
    func binding(of plan: Plan, _ parameters: [String: Fact], by person: PersonName) -> RunBinding {
        RunBinding(
            run: RunID("run-\(self.now.milliseconds)-\(self.runs.count)"),
            plan: plan,
            parameters: parameters,
            inventory: self.inventory,
            requestedBy: person
        )
    }

    func run(_ id: RunID) -> SimulatedRun? {
        self.runs.last { $0.id == id }
    }

    mutating func start(_ launch: Launch) {
        var binding = self.binding(of: launch.plan, launch.parameters, by: "selfheal")
        binding.incident = self.fault == .resolvesWhenRunSucceeds ? nil : launch.incident
        binding.headline = launch.headline
        binding.isJob = launch.alert?.alert.kind == .cron ? true : nil
        if let accepted = launch.alert {
            self.alerts[Int(accepted.number)].isAnswered = true
        }
        let began = MonitorEvent.runBegan(
            binding.run,
            runbook: launch.plan.runbook,
            subject: launch.subject,
            at: self.now
        )
        self.schedule(work: .monitor(began))
        self.begin(binding, answering: launch.alert?.alert, subject: launch.subject)
    }

    mutating func requestMaintenance() {
        self.submit(self.binding(of: self.site.maintain, ["node": .string("cache1")], by: "lin"), isAnyway: false)
    }

    mutating func submit(_ binding: RunBinding, isAnyway: Bool) {
        self.daemon?.manualRuns[binding.run] = binding
        self.tell(
            .asked(
                binding.run,
                runbook: binding.plan.runbook,
                by: binding.requestedBy,
                isAnyway: isAnyway,
                parameters: binding.parameters,
                incident: binding.retry?.incident,
                at: self.now
            )
        )
    }

    mutating func begin(_ binding: RunBinding, answering alert: Alert?, subject: String?) {
        let run = SimulatedRun(binding, alert: alert, subject: subject, at: self.now)
        // The trigger of `report` needs a database that is down, which an unreachable one is not.
        run.concerns =
            run.runbook == "report"
            ? Site.databases.filter { self.truth.failedSince($0) != nil && self.truth.failure(of: $0) != .unreachable }
                .map(\.text)
            : binding.parameters.values.map { Site.original(NodeName($0.text)).text }
        run.concerns +=
            (["roll": Site.webServers, "deploy": Site.webServers, "reboot": Site.neighbours][run.runbook] ?? []).map(
                \.text
            )
        self.runs.append(run)
        self.note("\(run.id) of \(run.runbook) begins for \(run.concerns)")
        self.advance(run.id, .started(at: self.now))
    }

    mutating func resumeRuns() {
        for run in self.runs where run.ended == nil {
            run.alarm = nil
            self.advance(run.id, .resumed(at: self.now))
        }
    }

    mutating func advance(_ id: RunID, _ event: RunEvent) {
        guard let run = self.run(id), run.ended == nil, var effects = try? run.machine.handle(event) else {
            return
        }
        run.journal.append(event)
        self.followHolds(event, causing: effects, of: run)
        if self.fault == .hidesLeftovers {
            effects.removeAll { if case .note(.summary) = $0 { true } else { false } }
        }
        var changes = OutboxChanges()
        self.site.routes.add(event, causing: effects, of: &run.incident, daemon: .init(), to: &changes)
        for effect in effects {
            run.remarks.add(effect)
            self.perform(effect, of: run)
        }
        if let outcome = run.machine.outcome {
            self.checkEnding(of: run, as: outcome, changes)
        }
        if !changes.isEmpty {
            self.outbox.apply(changes)
            self.deliver()
        }
        if let due = run.machine.wakeAt, due != run.alarm {
            run.alarm = due
            self.schedule(work: .run(id) { .clockReached(at: $0) }, after: due.elapsed(since: self.now))
        }
    }

    private mutating func perform(_ effect: RunEffect, of run: SimulatedRun) {
        switch effect {
        case .act(let action):
            _ = try? run.machine.handle(.began(action.effect, at: self.now))
            run.journal.append(.began(action.effect, at: self.now))
            if let report = self.objection(to: action, of: run) {
                run.receipts[action.effect] = report
                return self.schedule(work: .run(run.id) { .ended(action.effect, report, at: $0) })
            }
            for node in action.changedNodes(in: run.machine.binding.inventory) {
                self.checkChange(of: Site.original(node.name), by: run)
            }
            run.servingBefore[action.effect] = run.admission.nodesToSeeBack(after: action)
                .filter { self.truth.failure(of: $0) == nil }
            self.schedule(.endCommand(run.id, action), after: self.span(upTo: .seconds(25)))
        case .inquire(let action):
            if let report = run.receipts[action.effect] {
                self.schedule(work: .run(run.id) { .ended(action.effect, report, at: $0) })
            }
        case .openGate(let gate):
            self.schedule(work: .monitor(.runWaits(run.id, true, at: self.now)))
            if self.chance(75) {
                self.schedule(.vote(run.id, gate), after: self.span(upTo: .minutes(4)))
            }
        case .closeGate: self.schedule(work: .monitor(.runWaits(run.id, false, at: self.now)))
        case .notify(let notice):
            let deliveries = notice.channels.map { Delivery(channel: $0, failure: nil) }
            self.schedule(
                work: .run(run.id) { .notified(notice.id, deliveries: deliveries, at: $0) },
                after: .seconds(1)
            )
        case .finish(let outcome, _):
            run.ended = self.now
            self.note("\(run.id) ends as \(outcome)")
            let delay = self.span(upTo: .seconds(1))
            self.schedule(work: .monitor(.runEnded(run.id, outcome, run.remarks, at: self.now + delay)), after: delay)
        case .observe(let request, let nodes):
            let isBlind = self.fault == .trustsExitStatus && run.machine.checksObligations(with: request)
            let reports = nodes.map { ProbeReport(target: $0, facts: isBlind ? [:] : self.truth.facts(of: $0)) }
            self.schedule(work: .run(run.id) { .observed(request, reports: reports, at: $0) })
        case .note(.paused(let report)):
            self.schedule(work: .monitor(.runWaits(run.id, true, at: self.now)))
            if report.occasion == .began, report.pauses.last?.cause != .request {
                self.schedule(.operate(.resume(run.id)), after: self.span(upTo: .minutes(6)))
            }
            self.continueReleasedRuns()
        case .note(.unpaused):
            self.schedule(work: .monitor(.runWaits(run.id, !run.machine.openGates.isEmpty, at: self.now)))
        case .probe, .stop, .note: break
        }
    }

    mutating func endCommand(_ action: Action, of id: RunID) {
        guard let run = self.run(id) else {
            return
        }
        let succeeds = self.freeze == nil && self.chance(85)
        switch (action.step.stepName.text, action.target.map(Site.original)) {
        case ("restart", let node?) where succeeds && self.truth.failure(of: node) == .crashed: self.recover(node)
        case ("stop", let node?) where succeeds && !self.truth.isCalm: _ = self.truth.fail(node, .crashed, at: self.now)
        case ("halt", let node?) where succeeds && action.effectClass == .stops:
            if !self.truth.isCalm, self.truth.fail(node, .crashed, at: self.now) {
                self.note("\(id) stops \(node)")
                self.truth.stoppedBy[node] = id
            }
            if self.truth.failure(of: node) != nil {
                run.stoppedNodes.insert(node)
            }
        case (_, let node?) where succeeds && action.effectClass == .starts:
            run.stoppedNodes.remove(node)
            if self.truth.failure(of: node) == .crashed {
                self.recover(node)
            }
        case ("bounce", _) where succeeds: self.bounce(action, of: run)
        case ("drain", _) where succeeds && self.chance(70): run.concerns.first.map { self.endAlert($0) }
        default: break
        }
        let report = CommandReport(.exited(status: succeeds ? 0 : 1))
        run.receipts[action.effect] = report
        self.schedule(work: .run(id) { .ended(action.effect, report, at: $0) })
    }

    mutating func vote(at gate: Gate, of id: RunID) {
        guard let run = self.run(id), !run.machine.openGates.isEmpty else {
            return
        }
        let decision: Vote.Decision = self.chance(85) ? .granted : .denied
        let needsSlot = decision == .granted && run.machine.awaitsStartApproval
        guard let daemon = self.daemon, !needsSlot || daemon.monitor.admit(id) == nil else {
            return self.schedule(.vote(id, gate), after: .minutes(1))
        }
        self.note("\(id): \(decision)")
        let vote = Vote(person: "ada", roles: ["sre"], decision: decision, digest: gate.digest, comment: "")
        self.advance(id, .voted(gate.step, vote, at: self.now))
    }
}
