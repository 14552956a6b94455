// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProblemTracking
import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// The daemon's monitor in a simulation, and the state of the runs that it starts.
///
/// It is a class because reading a field of a large optional struct copies all of it, which cost more than the probe
/// itself.
final class SimulatedDaemon {
    var machine: MonitorMachine
    /// How long monitoring continues after a run has ended.
    let afterwards: Milliseconds
    /// The current wake-up time.
    ///
    /// Earlier alarms are obsolete.
    var alarm: Instant?
    var hasBegun = false
    var lastDecision: Decision.Kind?
    /// The last facts of each node, by ``MonitoredNodes`` index.
    var seen: [[String: Fact]]
    var runCount = 0
    /// The number of the last alert.
    var lastAlert: Int64 = 0
    /// The load at the last poll, if it was known.
    var load: Int?
    var isAsking = false
    var remarks = RunRemarks()
    var holds = NodeClaims()
    /// The outcome and end time of the last run, until the next one starts.
    var lastEnd: (ending: SimulationResult.Ending, at: Instant)?

    init(machine: MonitorMachine, afterwards: Milliseconds, alarm: Instant, nodes: Int) {
        self.machine = machine
        self.afterwards = afterwards
        self.alarm = alarm
        self.seen = Array(repeating: [:], count: nodes)
    }

    /// Whether a guard rail is suppressing a triggered start.
    var isSuppressed: Bool {
        self.lastDecision == .held || self.lastDecision == .refused
    }
}

/// Simulates the daemon's probes, triggers and guard rails, with one run at a time.
extension Simulation {
    // MARK: Time

    mutating func beginWatch() {
        guard let watch = self.scenario.watch else {
            return
        }
        let settings = self.scenario.watchSettings(watch)
        var inventory = self.clusterState.inventory.withPlaceholderClusters(of: self.plan)
        // The simulated cluster merges a node's monitors itself, so the daemon sees only one.
        inventory.nodes = inventory.nodes.map { node in
            var node = node
            node.monitors = nil
            return node
        }
        let runbook = WatchedRunbook(
            plan: self.plan,
            parameters: self.parameters,
            inventory: inventory,
            settings: settings
        )
        let machine = MonitorMachine(settings: settings, inventory: inventory, runbooks: [runbook])
        self.watch = SimulatedDaemon(
            machine: machine,
            afterwards: watch.afterwards,
            alarm: self.now,
            nodes: self.monitored.names.count
        )
        self.queue.add(.watchWakes(self.now), at: self.now)
        if watch.load != nil {
            self.queue.add(.loadPoll, at: self.now)
        }
        for alert in watch.alerts {
            self.queue.add(.sent(alert), at: self.now + self.generator.length(in: alert.when))
        }
    }

    /// Accepts an external alert, and numbers it as the store would.
    mutating func take(_ sent: Scenario.SentAlert) {
        let number = (self.watch?.lastAlert ?? 0) + 1
        self.watch?.lastAlert = number
        let alert = Alert(kind: sent.kind, name: sent.name, labels: sent.labels, isFiring: true, began: "\(number)")
        self.note(.trigger, "\(alert.text) arrives")
        let accepted = AcceptedAlert(number: number, runbook: self.plan.runbook, alert: alert, at: self.now)
        self.reportToMonitor(.alerted([accepted], at: self.now))
    }

    mutating func wakeWatch(_ alarm: Instant) {
        guard let watch = self.watch, watch.alarm == alarm else {
            return
        }
        let event: MonitorEvent = watch.hasBegun ? .clockReached(at: self.now) : .began(at: self.now)
        watch.alarm = nil
        watch.hasBegun = true
        self.reportToMonitor(event)
    }

    private mutating func reportToMonitor(_ event: MonitorEvent) {
        guard let watch = self.watch else {
            return
        }
        for effect in watch.machine.handle(event) {
            self.perform(effect)
        }
        guard let wake = watch.machine.wakeAt, watch.alarm.map({ wake < $0 }) ?? true else {
            return
        }
        let alarm = max(wake, self.now)
        watch.alarm = alarm
        self.queue.add(.watchWakes(alarm), at: alarm)
    }

    // MARK: Probes

    mutating func reportToMonitor(ofProbeAt place: Int, _ facts: [String: Fact]) {
        self.watch?.seen[place] = facts
        self.reportToMonitor(
            .healthChecked([ProbeReport(target: self.monitored.names[place], facts: facts)], at: self.now)
        )
    }

    /// Reports the load once in each monitoring interval, as the daemon does.
    mutating func pollLoad() {
        let value = self.scenario.watch?.load?.value(at: self.now)
        if let value, value != self.watch?.load {
            self.note(.monitor, "the cluster load is \(value)", isDetail: false)
        }
        self.watch?.load = value
        let answer: LoadReading.Answer = value.map { .number(Double($0)) } ?? .problem("the scenario has no reading")
        self.reportToMonitor(.loadRead(LoadReading([Scenario.Load.query: answer], at: self.now)))
        self.queue.add(.loadPoll, at: self.now + self.scenario.monitors.every)
    }

    // MARK: Decisions

    private mutating func perform(_ effect: MonitorEffect) {
        switch effect {
        case .healthCheck(let node, _):
            if let place = self.monitored.place(of: node) {
                self.queue.add(.monitored(place, silent: false), at: self.now + self.latency())
            }
        case .start(let launch): self.start(launch)
        // Simulations have no manual runs.
        case .execute, .decline: break
        case .inspect(let node, isForRepair: true):
            let facts = self.clusterState.facts(of: node, asking: .generic(ProbeCall(.service, [:])))
            self.reportToMonitor(.inspected(node, facts, at: self.now))
        case .inspect: break
        case .accept(let runRequests): self.accept(runRequests)
        case .answer(_, let text): self.note(.trigger, text)
        case .store: break
        case .record(let update):
            for notice in update.notices {
                self.note(
                    .notice,
                    "\(notice.severity.rawValue) from the daemon: \(notice.message.replacing("\n", with: " "))"
                )
            }
        case .note(let note): self.record(note)
        case .decided(let decision): self.record(decision)
        }
    }

    private static let oneRunAtATime = "a simulation executes one run at a time"

    private mutating func start(_ launch: Launch) {
        let runbook = launch.plan.runbook
        guard self.machine == nil else {
            let reason = Self.oneRunAtATime
            self.reportToMonitor(.startFailed(runbook: runbook, subject: launch.subject, reason: reason, at: self.now))
            return
        }
        let number = (self.watch?.runCount ?? 0) + 1
        let run: RunID = number == 1 ? "rehearsal" : RunID("rehearsal-\(number)")
        self.watch?.runCount = number
        self.watch?.lastEnd = nil
        // The firings of other nodes then wait for this run, as they would for its lock.
        self.watch?.machine.lockConflicts[runbook] = Self.oneRunAtATime
        self.note(.trigger, "fired: \(runbook) starts\(launch.plan == self.plan ? "" : " if approved")")
        self.reportToMonitor(.runBegan(run, runbook: runbook, subject: launch.subject, at: self.now))
        self.start(
            run,
            of: launch.plan,
            launch.parameters,
            onEvidence: launch.onEvidence,
            triggerFacts: launch.triggerFacts
        )
    }

    /// Accepts cron occurrences, and numbers them as the store would.
    private mutating func accept(_ runRequests: [RunRequest]) {
        let first = (self.watch?.lastAlert ?? 0) + 1
        self.watch?.lastAlert += Int64(runRequests.count)
        let alerts = runRequests.enumerated().map { offset, wish in
            AcceptedAlert(number: first + Int64(offset), runbook: wish.runbook, alert: wish.alert, at: self.now)
        }
        self.reportToMonitor(.alerted(alerts, at: self.now))
    }

    private mutating func record(_ note: MonitorLogEvent) {
        switch note {
        case .health(let node, let change, _):
            let facts = self.monitored.place(of: node).flatMap { self.watch?.seen[$0] }
            let isHalfAlive = change == .down && facts?["answered"] == .bool(true)
            self.note(.monitor, target: node, isHalfAlive ? "responds but is not serving" : change.text)
        case .blind(let unseen, let all):
            self.note(.monitor, "\(unseen) of \(all) nodes are unreachable: no run will start")
        case .sighted: self.note(.monitor, "more than half of the nodes are reachable again")
        case .flapping(_, let text): self.note(.monitor, text)
        case .steady(let node): self.note(.monitor, target: node, "has stopped flapping")
        case .cleared(_, let text):
            self.note(.trigger, "\(text); the run continues")
            self.handle(.triggerCleared(what: text, at: self.now))
        case .withdrawn(_, let reason):
            self.note(.trigger, reason)
            self.queue.add(.withdrawn(reason), at: self.now)
        case .missed(_, let text), .expired(_, _, let text): self.note(.trigger, text)
        case .backInService(let nodes): self.note(.monitor, "back in service: \(nodes.abbreviatedList)")
        case .frozen(let freeze): self.note(.trigger, freeze.text)
        case .thawed(let person): self.note(.trigger, "\(person) lifts the freeze")
        case .notificationSuppressed(let notice): self.note(.notice, "suppressed by the rate limit: \(notice.message)")
        }
    }

    private mutating func record(_ decision: Decision) {
        let last = self.watch?.lastDecision
        self.watch?.lastDecision = decision.kind
        switch (last, decision.kind) {
        case (_, .holding), (.holding, .unknown): self.note(.trigger, decision.reason)
        case (.holding, .quiet): self.note(.trigger, "the condition is no longer true")
        case (_, .observed):
            self.note(.trigger, "fired; \(decision.reason)")
            self.finish(.notStarted(reason: decision.reason))
        case (_, .held), (_, .refused):
            // The rule's reason comes last, so the text is not shortened.
            let text = "\(decision.kind == .held ? "delayed" : "not started"): \(decision.reason)"
            self.note(.trigger, text, shown: text)
        case (_, .started), (_, .quiet), (_, .unknown): break
        }
    }

    // MARK: Runs

    /// Ends the current run.
    ///
    /// With a simulated daemon, further runs may follow.
    mutating func endRun(_ ending: SimulationResult.Ending) {
        if let start = self.runs.popLast()?.startedAt {
            self.runs.append(SimulationResult.Run(startedAt: start, endedAt: self.now, ending: ending))
        }
        guard let watch = self.watch else {
            self.finish(ending)
            return
        }
        self.watch?.lastEnd = (ending, self.now)
        self.queue.add(.watchEnds(afterRun: watch.runCount), at: self.now + watch.afterwards)
    }

    mutating func endWatch(afterRun run: Int) {
        if let watch = self.watch, watch.runCount == run, let last = watch.lastEnd {
            self.finish(last.ending)
        }
    }

    /// Tells the daemon which nodes the run holds, so that their outage pages no one.
    mutating func reportHolds(after event: RunEvent, causing effects: [RunEffect], of binding: RunBinding) {
        guard let watch = self.watch, watch.holds.isAffected(by: event, causing: effects, of: binding) else {
            return
        }
        watch.holds.follow(event, causing: effects, of: binding)
        self.reportToMonitor(.holdsChanged(watch.holds.holds(at: self.now).filter { $0.until == nil }, at: self.now))
    }

    /// Reports to the daemon whether the run waits for approval or has ended.
    mutating func reportRunToMonitor() {
        guard let isAsking = self.watch?.isAsking, let run = self.machine?.binding.run else {
            return
        }
        if let outcome = self.machine?.outcome {
            let remarks = self.watch?.remarks ?? RunRemarks()
            self.discardRun()
            self.reportToMonitor(.runEnded(run, outcome, remarks, at: self.now))
        } else if self.machine?.openGates.isEmpty == isAsking {
            self.watch?.isAsking = !isAsking
            self.reportToMonitor(.runWaits(run, !isAsking, at: self.now))
        }
    }

    /// Discards the run and its pending events, because the next run reuses the request ids.
    private mutating func discardRun() {
        self.machine = nil
        self.runWakesAt = nil
        self.watch?.isAsking = false
        self.watch?.remarks = RunRemarks()
        self.watch?.machine.lockConflicts = [:]
        self.healthChecks = [:]
        for inProgress in self.acts.values {
            self.release(inProgress.ticket, wasSent: !inProgress.report.wasNeverSent)
        }
        self.acts = [:]
        self.gates = [:]
        self.verbs = [:]
        self.choice = nil
        self.queue.removeAll { happening in
            switch happening {
            case .healthChecked, .silence, .answered, .checked, .begins, .ends, .votes, .notified, .withdrawn: true
            case .fault, .start, .monitorRound, .watchWakes, .watchEnds, .loadPoll, .sent, .monitored: false
            }
        }
    }
}
