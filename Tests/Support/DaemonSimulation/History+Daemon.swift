// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import Outbox
import ProblemTracking
import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// The memory of a running daemon.
final class SimulatedProcess {
    var monitor: MonitorMachine
    let startedAt: Instant
    var alarm: Instant?
    var deliveryAlarm: Instant?
    /// The update that is being written.
    var unwritten: (problems: ProblemSnapshot?, changes: OutboxChanges)?
    var unwrittenNodes: StoredNodes?
    var manualRuns: [RunID: RunBinding] = [:]

    init(_ monitor: MonitorMachine, at moment: Instant) {
        self.monitor = monitor
        self.startedAt = moment
    }
}

/// Executes the monitor's effects as the daemon does, with delays, crashes and a failing pager.
extension History {
    private var watched: [WatchedRunbook] {
        self.plans.map {
            WatchedRunbook(plan: $0, parameters: [:], inventory: self.inventory, settings: self.settings)
        }
    }

    mutating func startDaemon() {
        self.note("the daemon starts")
        self.deadlines.daemonStarted(after: self.stoppedAt, at: self.now)
        let stored: ProblemSnapshot? = self.storedProblems.flatMap {
            try? JSONDecoding.decode(from: JSONEncoding.encode($0))
        }
        let nodes: StoredNodes? = self.storedNodes.flatMap { try? JSONDecoding.decode(from: JSONEncoding.encode($0)) }
        var monitor = MonitorMachine(
            settings: self.settings,
            inventory: self.inventory,
            runbooks: self.watched,
            runs: self.runs.map(\.known),
            freeze: self.freeze,
            alerts: self.alerts.filter { !$0.isAnswered }.map(\.accepted),
            watchedUntil: self.stoppedAt,
            problems: self.fault == .forgetsProblemsAtRestart ? nil : stored
        )
        monitor.inherit(self.storedConditions, nodes: nodes, at: self.now)
        self.restoreHolds()
        monitor.inherit(holds: self.holds.holds(at: self.now))
        self.processCount += 1
        self.daemon = SimulatedProcess(monitor, at: self.now)
        self.outbox.restart()
        self.tell(.began(at: self.now))
        self.resumeRuns()
        self.deliver()
    }

    mutating func crash(for span: Milliseconds) {
        guard let daemon = self.daemon else {
            return
        }
        self.note("the daemon crashes")
        (self.storedConditions, self.stoppedAt, self.daemon) = (daemon.monitor.memory, self.now, nil)
        self.schedule(.start, after: span)
    }

    mutating func reload() {
        self.configure()
        self.reconfigure()
    }

    mutating func reconfigure() {
        let plans = self.plans
        self.note("reload: \(plans.map { "\($0.runbook) \($0.autonomy)" })")
        let (inventory, runbooks, now) = (self.inventory, self.watched, self.now)
        let daemon = self.daemon
        let effects = daemon?.monitor.reconfigure(
            settings: self.settings,
            inventory: inventory,
            runbooks: runbooks,
            at: now
        )
        self.perform(effects ?? [])
    }

    mutating func setFreeze(_ freeze: Freeze?) {
        if freeze != self.freeze {
            self.note(freeze == nil ? "unfreeze" : "freeze")
            self.freeze = freeze
            self.tell(freeze.map { .froze($0, at: self.now) } ?? .thawed(by: "ada", at: self.now))
        }
    }

    mutating func sendAlert(for queue: String, since: Instant) {
        let isFiring = self.truth.troubledSince(queue) == since
        guard self.daemon != nil else {
            return self.schedule(.send(queue: queue, since: since), after: .seconds(10))
        }
        let began = CivilDateTime(unixMilliseconds: since.milliseconds).rfc3339
        let (name, label, runbook) =
            Site.queues.contains(queue) ? ("Stuck", "queue", "drain") : ("NodeDown", "node", "revive")
        // The engine finds a recovery under its own silence by asking the sender.
        if self.isSilenced(queue), isFiring || self.fault == .missesSilencedRecoveries {
            return isFiring ? self.schedule(.send(queue: queue, since: since), after: .seconds(30)) : ()
        }
        let alert = Alert(kind: .alert, name: name, labels: [label: queue], isFiring: isFiring, began: began)
        let known = self.alerts.indices.filter {
            self.alerts[$0].accepted.alert.subject == alert.subject && self.alerts[$0].accepted.alert.began == began
        }
        guard isFiring else {
            for index in known {
                self.alerts[index].isAnswered = true
            }
            self.schedule(.awaitAnswer(queue: queue, since: since, process: self.processCount), after: .seconds(3))
            return self.tell(.resolved([alert], at: self.now))
        }
        self.schedule(.send(queue: queue, since: since), after: .minutes(4))
        if !known.isEmpty {
            self.tell(.repeated([alert], at: self.now))
        } else if self.plans.contains(where: { $0.runbook == runbook }) {
            self.accept(alert, for: runbook)
        }
    }

    mutating func sendWebhook() {
        if self.daemon != nil {
            let began = "\(self.now.milliseconds)"
            self.accept(
                Alert(kind: .webhook, name: "promote", labels: [:], isFiring: true, began: began),
                for: "promote"
            )
        }
    }

    private mutating func accept(_ alert: Alert, for runbook: String) {
        self.note("\(alert.text) arrives")
        let accepted = AcceptedAlert(number: Int64(self.alerts.count), runbook: runbook, alert: alert, at: self.now)
        self.alerts.append((accepted, false))
        self.tell(.alerted([accepted], at: self.now))
    }

    mutating func tell(_ event: MonitorEvent) {
        if let daemon = self.daemon {
            self.perform(daemon.monitor.handle(event))
        }
    }

    mutating func perform(_ effects: [MonitorEffect]) {
        guard let daemon = self.daemon else {
            return
        }
        for effect in effects {
            switch effect {
            case .accept(let requests): self.schedule(work: .accept(requests))
            case .healthCheck(let node, let monitor):
                let report = ProbeReport(target: node, facts: self.truth.facts(of: node, by: monitor, at: self.now))
                self.schedule(work: .monitor(.healthChecked([report], by: monitor, at: self.now)))
            case .start(let launch):
                self.checkStart(launch, by: daemon.monitor)
                self.checkMassTimeout(at: launch)
                self.schedule(work: .launch(launch), after: self.span(upTo: .seconds(1)))
            case .execute(let run): daemon.manualRuns[run].map { self.begin($0, answering: nil, subject: nil) }
            case .answer(let numbers, _):
                for number in numbers {
                    self.alerts[Int(number)].isAnswered = true
                }
            case .store(let nodes):
                daemon.unwrittenNodes = nodes
                self.schedule(work: .write, after: .seconds(1))
            case .record(let update): self.record(update, in: daemon)
            case .note(.withdrawn(let run, let reason)) where self.fault != .keepsObsoleteRequests:
                self.schedule(work: .run(run) { .cancelRequested(by: "selfheal", because: reason, at: $0) })
            case .note(.notificationSuppressed(let notice)): self.pager.rateLimit(notice.message, at: self.now)
            case .note(.backInService(let nodes)):
                self.holds.forgetLapsedHolds(on: Set(nodes), at: self.now)
                self.announceHolds()
            case .decided(let decision): self.note("\(decision.runbook): \(decision.kind): \(decision.reason)")
            case .note, .decline, .inspect: break
            }
        }
        if let due = daemon.monitor.wakeAt, daemon.alarm.map({ due < $0 }) ?? true {
            daemon.alarm = due
            self.schedule(work: .wake(due), after: max(due.elapsed(since: self.now), Milliseconds(1)))
        }
    }

    private mutating func record(_ update: ProblemUpdate, in daemon: SimulatedProcess) {
        var update = update
        if self.fault == .ignoresUnhandledNodes {
            update.notices.removeAll { $0.runbook == nil }
        } else if self.fault == .ignoresBlindness {
            update.notices.removeAll { $0.message.contains("cannot read") }
        }
        if daemon.unwritten == nil {
            self.schedule(work: .write, after: self.span(upTo: .seconds(2)))
        }
        var changes = daemon.unwritten?.changes ?? OutboxChanges()
        self.site.routes.add(update, at: self.now, to: &changes)
        daemon.unwritten = (update.snapshot ?? daemon.unwritten?.problems, changes)
        // A crash is most telling between a decision and its write.
        if !self.truth.isCalm, self.chance(1) {
            self.schedule(.crash(for: .seconds(5)), after: self.span(upTo: .seconds(2)))
        }
    }

    mutating func perform(_ work: Work) {
        guard let daemon = self.daemon else {
            return
        }
        switch work {
        case .monitor(let event): self.tell(event)
        case .wake(let alarm):
            if daemon.alarm == alarm {
                daemon.alarm = nil
                self.tell(.clockReached(at: self.now))
            }
        case .launch(let launch): self.start(launch)
        case .accept(let requests):
            for request in requests where !self.alerts.contains(where: { $0.accepted.alert == request.alert }) {
                self.accept(request.alert, for: request.runbook)
            }
        case .write:
            if let nodes = daemon.unwrittenNodes.take(), self.fault != .forgetsNodesAtRestart {
                self.storedNodes = nodes
            }
            if let (problems, changes) = daemon.unwritten.take() {
                self.storedProblems = problems ?? self.storedProblems
                self.outbox.apply(changes)
                self.deliver()
            }
        case .deliver(let alarm):
            if daemon.deliveryAlarm == alarm {
                daemon.deliveryAlarm = nil
                self.deliver()
            }
        case .attempt(let row):
            let outcome: DeliveryAttempt.Outcome =
                self.outbox.skips(row) ? .skipped : self.chance(10) ? .failed("503") : .accepted
            if outcome == .accepted {
                self.receive(row)
            }
            self.outbox.finish(row, outcome, at: self.now)
            self.deliver()
        case .run(let run, let event): self.advance(run, event(self.now))
        }
    }

    mutating func deliver() {
        for row in self.outbox.advance(to: self.now) {
            self.schedule(work: .attempt(row))
        }
        if let due = self.outbox.wakeAt, let daemon = self.daemon, daemon.deliveryAlarm.map({ due < $0 }) ?? true {
            daemon.deliveryAlarm = due
            self.schedule(work: .deliver(due), after: max(due.elapsed(since: self.now), Milliseconds(1)))
        }
    }
}
