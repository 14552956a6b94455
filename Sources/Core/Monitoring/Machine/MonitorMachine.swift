// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CronCalendar
import Escalations
package import ProblemTracking
import RunCore
package import RunPlan
package import RunVocabulary
package import WatchSettings

/// Monitors a cluster by scheduling probes, tracking node health, and deciding whether each runbook starts, waits or is
/// refused.
///
/// ```
///     probes ──▶ node records ──▶ triggers ──▶ guard rails ──▶ start, ask first, hold, refuse
///                     └──▶ problems ──▶ notifications
/// ```
///
/// The machine is deterministic. It reads no clock, uses no randomness and performs no I/O, and the daemon executes its
/// effects. Runs and freezes must survive a restart, so they are kept in the store.
package struct MonitorMachine: Hashable, Sendable {
    /// The maximum number of runs to remember, which is far more than any limit needs.
    package static let runLimit = 1_000

    private(set) var settings: MonitorSettings
    private(set) var inventory: Inventory
    var schedule: ProbeScheduler
    var nodes: NodeStates
    var book: MonitorResults
    /// The runbooks, critical ones first.
    var runbooks: [WatchedRunbook]
    var alerts = AlertQueue()
    /// The occurrence counts of alerts that must occur several times, by runbook and subject.
    var occurrences: [Start: OccurrenceCounter] = [:]
    private(set) var timetable: CronTriggers
    let watchedUntil: Instant?
    /// The latest wait of each due time, by its number.
    var jobWaits: [Int64: JobWait] = [:]
    var rounds: ProbeRoundCounter
    private var heartbeatAt: Instant?
    /// The ``attemptsByNode`` of the monitor that has the runbooks across clusters.
    package var spanningAttempts: [NodeName: String] = [:]
    private(set) var zones: [String: ZoneRules]
    var decisions: [String: Decision] = [:] {
        didSet { self.decided = self.runbooks.map { self.decisions[$0.name]?.kind } }
    }
    /// The kinds of the decisions by runbook index, for fast access after each probe result.
    private(set) var decided: [Decision.Kind?]
    package var history = DecisionHistory()
    var problems = ProblemMachine()
    var planning = Planning()
    /// The earliest time at which the problems of conditions are reviewed again.
    var triggerReviewAt = Instant(milliseconds: 0)
    /// The problems of the previous daemon, until the first event.
    var storedProblems: ProblemSnapshot?
    /// The name of its cluster, if the daemon has several.
    package var label: String?
    /// The time at which each deferred runbook is reevaluated.
    var holdUntil: [String: Instant] = [:]
    /// The time at which each runbook's deferred alerts are reevaluated.
    var alertHoldUntil: [String: Instant] = [:]
    /// The number of each runbook's latest alert that was reported to wait behind others.
    var lastQueuedAlert: [String: Int64] = [:]
    /// The requested starts that have no reply yet.
    var starting: [Start: Beginning] = [:]
    var runs: [KnownRun]
    package private(set) var freeze: Freeze?
    private(set) var load: LoadReading?
    private(set) var began = Instant(milliseconds: 0)
    /// The last time that conditions inherited earlier state, at startup or after an inventory change.
    private(set) var inheritedAt = Instant(milliseconds: 0)
    private(set) var clockOffset = Milliseconds.zero
    /// Alerts that match no runbook since a configuration change, with the end of their grace period.
    var unmatchedAlerts: [Stray] = []
    /// The time of the last planned-run notification for each runbook in observe mode.
    var plannedAt: [String: Instant] = [:]
    /// The time since which our own connectivity has been suspect.
    var suspectSince: Instant?
    var reconnection = Reconnection()
    var overload: Overload?
    /// The earliest time at which the open questions about starts are compared with the rules again.
    var questionReviewAt = Instant(milliseconds: 0)
    /// Whether other monitors probe its nodes and report on their health, and it only evaluates triggers.
    package var isPassive = false
    /// The reason that a runbook's locks are unavailable, by runbook, which covers the runs of other monitors.
    package var lockConflicts: [String: String] = [:]
    /// The engine's last change of each target in this monitor's cluster.
    package var lastChanges: [NodeName: LastChange] = [:]
    package private(set) var now = Instant(milliseconds: 0)
    /// The time at which `clockReached` is due, or `nil` before the first event.
    package private(set) var wakeAt: Instant?
    var effects: [MonitorEffect] = []

    struct Start: Hashable, Sendable {
        let runbook: String
        let subject: String?
    }

    /// The data of a run that was requested but has not started.
    struct Beginning: Hashable, Sendable {
        /// The problems that it works on; there are several if it answers duplicate alerts.
        var problems: [Problem.Key]
        let digest: String
        /// The name of the condition that requested it, if any.
        let condition: String?
        let parameters: [String: Fact]
        let locks: [String]
        let question: OpenQuestion?
        let alert: AcceptedAlert?
        let isJob: Bool

        var isAsked: Bool { self.question != nil }
    }

    struct Stray: Hashable, Sendable {
        let accepted: AcceptedAlert
        let until: Instant
    }

    /// Creates a machine that continues from a previous daemon's state.
    ///
    /// The triggered runs may be in any order, and must go back as far as any limit needs. The zones are those of the
    /// runbooks' schedules and the maintenance windows. The previous daemon handled every cron occurrence before
    /// `watchedUntil`. Answered alerts count towards occurrence thresholds.
    package init(
        settings: MonitorSettings,
        inventory: Inventory,
        runbooks: [WatchedRunbook],
        runs: [KnownRun] = [],
        freeze: Freeze? = nil,
        alerts: [AcceptedAlert] = [],
        answered: [AcceptedAlert] = [],
        zones: [String: ZoneRules] = [:],
        watchedUntil: Instant? = nil,
        problems: ProblemSnapshot? = nil
    ) {
        self.storedProblems = problems
        self.settings = settings
        self.inventory = inventory
        self.schedule = ProbeScheduler(inventory, settings)
        self.book = MonitorResults(inventory, settings)
        self.nodes = NodeStates(inventory, settings)
        self.runbooks = Self.inOrder(runbooks)
        self.decided = runbooks.map { _ in nil }
        self.timetable = CronTriggers(self.runbooks, zones: zones)
        self.watchedUntil = watchedUntil
        self.zones = zones
        self.rounds = ProbeRoundCounter(self.schedule.nodes.count)
        self.runs = runs.sorted { $0.began < $1.began }.suffix(Self.runLimit)
        self.freeze = freeze
        self.recall(answered, beside: alerts)
    }

    private static func inOrder(_ runbooks: [WatchedRunbook]) -> [WatchedRunbook] {
        runbooks.enumerated().sorted { left, right in
            (left.element.plan.severity.rank, left.offset) < (right.element.plan.severity.rank, right.offset)
        }.map(\.element)
    }

    /// Applies new settings, nodes and runbooks.
    ///
    /// The state of remaining nodes, runs, alerts and unchanged runbooks is kept. If a runbook or its nodes changed,
    /// its conditions' hold times start again.
    package mutating func reconfigure(
        settings: MonitorSettings,
        inventory: Inventory,
        runbooks: [WatchedRunbook],
        zones: [String: ZoneRules] = [:],
        at moment: Instant
    ) -> [MonitorEffect] {
        self.now = max(self.now, moment)
        // A start that was refused for lack of approvers is reevaluated once there are some.
        let isSameView =
            inventory == self.inventory && settings.staleAfter == self.settings.staleAfter
            && settings.entryApprovers.isEmpty == self.settings.entryApprovers.isEmpty
        let nodes = self.schedule.nodes
        self.schedule = self.schedule.adjusted(to: inventory, settings, at: self.now)
        self.book.adjust(to: inventory, settings)
        self.nodes.adjust(to: inventory, settings)
        let (old, end) = (self.runbooks, self.now + settings.staleAfter)
        self.inheritedAt = isSameView ? self.inheritedAt : self.now
        var hasNewConditions = false
        self.runbooks = Self.inOrder(
            runbooks.map { runbook in
                var same = old.first { $0.plan == runbook.plan && $0.parameters == runbook.parameters }
                same?.objection = runbook.objection
                if isSameView, let same {
                    return same
                }
                // Its nodes must be probed again, but the failure episode continues.
                hasNewConditions = hasNewConditions || !runbook.plan.triggers.isEmpty
                var successor = runbook
                let memory = old.first { $0.name == runbook.name }?.memory ?? [:]
                successor.inherit(memory, until: same?.scope == runbook.scope ? end : nil)
                successor.inheritEpisodes(memory, watchedUntil: moment)
                return successor
            }
        )
        if hasNewConditions {
            self.schedule.restartSlowMonitors(at: self.now)
        }
        self.timetable = self.timetable.adjusted(to: self.runbooks, zones: zones, at: self.now)
        self.zones = zones
        self.rounds.adjust(from: nodes, to: self.schedule.nodes)
        if settings.heartbeat != self.settings.heartbeat {
            self.heartbeatAt = settings.heartbeat.map { self.now + $0 }
        }
        self.settings = settings
        self.inventory = inventory
        let names = Set(self.runbooks.map(\.name))
        self.decisions = self.decisions.filter { names.contains($0.key) }
        self.history.keep(names)
        self.holdUntil = self.holdUntil.filter { names.contains($0.key) }
        self.alertHoldUntil = [:]
        self.prepareProblems()
        self.followConfiguration()
        self.applyPlannedWork()
        self.take((self.unmatchedAlerts.map(\.accepted) + self.alerts.takeAll()).sorted { $0.number < $1.number })
        self.reviewTriggerProblems()
        return self.handle(.clockReached(at: self.now))
    }

    private mutating func prepareProblems() {
        let settings = self.settings
        self.problems.now = self.now
        self.problems.settings.cluster = self.label ?? self.inventory.clusterName
        self.problems.settings.delay = settings.reportAfter
        self.problems.settings.deadline = max(settings.deadline, settings.reportAfter)
        self.problems.settings.isSpanning = self.isPassive
        self.problems.settings.interval = settings.every
        self.problems.settings.settleTime = settings.settleTime(every: settings.every)
    }

    /// Computes the next wake-up once per event, because a computed property would make callers copy the machine.
    private mutating func updateWakeTime() {
        var soonest = Soonest()
        soonest.add(self.isPassive ? nil : self.schedule.wakeAt)
        soonest.add(self.timetable.wakeAt)
        soonest.add(self.heartbeatAt)
        soonest.add(self.planning.wakeAt)
        for index in self.runbooks.indices {
            soonest.add(self.runbooks[index].wakeAt())
        }
        // These are almost always empty.
        if !self.nodes.all(.flapping).isEmpty {
            soonest.add(self.nodes.nextStable)
        }
        if !self.holdUntil.isEmpty {
            soonest.add(self.holdUntil.values.min())
        }
        if !self.alertHoldUntil.isEmpty {
            soonest.add(self.alertHoldUntil.values.min())
        }
        if !self.alerts.isEmpty {
            soonest.add(self.alerts.nextExpiry)
        }
        soonest.add(self.problems.nextWake)
        self.wakeAt = soonest.moment
    }

    /// The condition state to persist, so that a daemon restart does not start a new failure.
    package var memory: [String: ConditionSnapshot] {
        self.runbooks.reduce(into: [:]) { $0.merge($1.memory) { first, _ in first } }
    }

    /// Restores a previous daemon's state.
    ///
    /// A condition counts as continuously true only if that daemon stopped very recently.
    package mutating func inherit(_ memory: [String: ConditionSnapshot], nodes: StoredNodes?, at moment: Instant) {
        if let nodes {
            self.nodes.restore(nodes)
        }
        let isRecent = self.watchedUntil.map {
            moment.elapsed(since: $0) <= self.settings.staleAfter + Self.livenessInterval
        }
        let end = isRecent ?? false ? moment + self.settings.staleAfter : nil
        for index in self.runbooks.indices {
            self.runbooks[index].inherit(memory, until: end)
            self.runbooks[index].inheritEpisodes(memory, watchedUntil: self.watchedUntil ?? self.now)
        }
    }

    /// The maximum age of the persisted liveness timestamp while the daemon is running.
    static let livenessInterval = Milliseconds.seconds(30)

    /// The last decision on each runbook, by name.
    package func decision(on runbook: String) -> Decision? {
        guard let last = self.decisions[runbook], last.kind.isIdle,
            let watched = self.runbooks.first(where: { $0.name == runbook }), watched.idleKind == last.kind
        else {
            return self.decisions[runbook]
        }
        // An idle decision's text changes constantly, so it is built on demand.
        return watched.idleDecision(at: self.now)
    }

    package var watchedRunbooks: [String] {
        self.runbooks.map(\.name)
    }

    /// The number of unhandled alerts.
    package var waitingAlerts: Int {
        self.alerts.count
    }

    /// Whether every node has been probed.
    package var hasProbedAllNodes: Bool {
        self.nodes.count(.unprobed) == 0
    }

    package func health(of node: NodeName) -> HealthModel.Health? {
        self.nodes.state(of: node).health
    }

    package mutating func handle(_ event: MonitorEvent) -> [MonitorEffect] {
        self.now = max(self.now, event.moment)
        self.problems.now = self.now
        var isTick = false
        switch event {
        case .began:
            (self.began, self.inheritedAt) = (self.now, self.now)
            self.schedule.begin(at: self.now)
            self.timetable.begin(at: self.now, watchedUntil: self.watchedUntil)
            self.heartbeatAt = self.settings.heartbeat.map { self.now + $0 }
            self.prepareProblems()
            self.beginProblems()
            self.applyPlannedWork()
            self.keepTime()
            if self.runs.contains(where: \.isResumed) {
                // Alerts cannot start runs until our connectivity is known.
                self.schedule.expedite(self.nodes)
            }
        case .clockReached:
            isTick = true
            self.clockReached()
        case .clockWasSet(let offset, _): self.clockWasSet(ahead: offset)
        case .healthChecked(let reports, let monitor, _): self.healthChecked(reports, by: monitor)
        case .alerted(let alerts, _): self.take(alerts, areNew: true)
        case .repeated(let alerts, _):
            self.alerts.refresh(alerts, at: self.now, expiringAfter: self.settings.alertExpiry)
            self.observeRepeats(of: alerts)
        case .resolved(let alerts, _): self.resolve(alerts)
        case .runBegan(let run, let runbook, let subject, _):
            self.runBegan(run, Start(runbook: runbook, subject: subject))
        case .startFailed(let runbook, let subject, let reason, _):
            self.startFailed(Start(runbook: runbook, subject: subject), reason)
        case .runWaits(let run, let isWaiting, _):
            self.update(run) { known in
                known.isWaiting = isWaiting
                known.slotReservedUntil = nil
                known.isAsked = known.isAsked && isWaiting
                known.isDoubtNotified = known.isDoubtNotified && isWaiting
            }
            self.offerSlot()
        case .runYields(let run, let locks, _): self.update(run) { $0.yielded = locks }
        case .runInDoubt(let run, let parts, _): self.recordDoubt(of: run, parts)
        case .runEnded(let run, let outcome, let remarks, let hasLeftDoubt, _):
            self.update(run) { ($0.remarks, $0.hasLeftDoubt) = (remarks, hasLeftDoubt) }
            self.runEnded(run, outcome)
            let attempts = self.problems.owners[run, default: []]
            self.problems.runEnded(run, outcome, remarks, hasLeftDoubt: hasLeftDoubt)
            self.restoreTrigger(ofBlocked: run, for: attempts)
        case .runChanged(let run, let node, _): self.update(run) { $0.changedNodes.insert(node) }
        case .inspected(let node, let facts, _):
            self.nodes.see(service: facts, of: node, at: self.now)
            self.observeNode(node)
        case .holdsChanged(let holds, _):
            self.planning.take(holds)
            self.applyPlannedWork()
        case .runSettled(let run, _):
            self.update(run) { $0.isSettled = true }
            self.problems.runSettled(run)
        case .asked(
            let run,
            let runbook,
            let person,
            let isAnyway,
            let locks,
            let parameters,
            let incident,
            let isRequest,
            _
        ):
            self.asked(
                for: run,
                of: runbook,
                by: person,
                isAnyway: isAnyway,
                isRequest: isRequest,
                locking: locks,
                with: parameters,
                in: incident
            )
        case .loadRead(let reading): self.load = reading
        case .froze(let freeze, _):
            self.freeze = freeze
            self.effects.append(.note(.frozen(freeze)))
            self.observeFreeze(liftedBy: nil)
        case .thawed(let person, _):
            self.freeze = nil
            self.effects.append(.note(.thawed(by: person)))
            self.observeFreeze(liftedBy: person)
        case .raised(let name, let severity, let message, let channels, _):
            self.problems.raise(name, severity, message, avoiding: channels)
        case .cleared(let name, let message, _): self.problems.clear(name, message)
        }
        self.expireAlerts()
        self.dropLateJobs()
        self.judge()
        self.reportUnknownTriggers()
        self.observeUnmatchedAlerts()
        if let snapshot = self.nodes.takeSnapshot(at: self.now) {
            self.effects.append(.store(snapshot))
        }
        self.advanceProblems(isTick: isTick)
        if !self.isPassive {
            self.schedule.addDueProbes(to: &self.effects, at: self.now)
        }
        self.updateWakeTime()
        defer { self.effects = [] }
        return self.effects
    }

    // MARK: The clock

    private mutating func clockReached() {
        self.advancePlannedWork()
        for index in self.runbooks.indices {
            self.runbooks[index].clockReached(at: self.now)
        }
        if !self.holdUntil.isEmpty {
            self.holdUntil = self.holdUntil.filter { $0.value > self.now }
        }
        if !self.alertHoldUntil.isEmpty {
            self.alertHoldUntil = self.alertHoldUntil.filter { $0.value > self.now }
        }
        self.keepTime()
        if !self.nodes.all(.flapping).isEmpty {
            for node in self.nodes.endFlapping(at: self.now) {
                for index in self.runbooks.indices where self.runbooks[index].scope.contains(node) {
                    self.runbooks[index].silences.restart(at: self.now)
                }
                guard !self.isPassive else {
                    continue
                }
                self.effects.append(.note(.steady(node)))
                self.observeNode(node)
            }
        }
        self.giveUpStrays()
        self.reviewQuestions()
        self.reviewTriggerProblems()
        self.sendHeartbeat()
    }

    /// The wall-clock time up to which all cron occurrences have been handled.
    package var timesHandled: Instant {
        self.now + self.clockOffset
    }

    /// The problem of a clock that was set, which ends with the next start.
    static let clockProblem = "clock"

    private mutating func clockWasSet(ahead offset: Milliseconds) {
        let jump = offset.count - self.clockOffset.count
        self.clockOffset = offset
        self.timetable.clockWasSet(ahead: offset, at: self.now)
        self.keepTime()
        guard !self.isPassive else {
            return
        }
        let message =
            "The system clock was set \(jump < 0 ? "back" : "forward") by "
            + "\(Milliseconds(abs(jump)).rounded). Maintenance windows, 'cron' and signatures use the new "
            + "time. The log and the journal use the old time until the daemon is restarted."
        self.problems.raise(Self.clockProblem, .warning, message)
    }

    /// Sends the heartbeat notification if it is due.
    ///
    /// A missing heartbeat shows that the daemon is down.
    private mutating func sendHeartbeat() {
        guard let due = self.heartbeatAt, due <= self.now, let pause = self.settings.heartbeat else {
            return
        }
        self.heartbeatAt = self.now + pause
        guard !self.isPassive else {
            return
        }
        let unknown = self.nodes.count(.unreachable) + self.nodes.count(.unreadable)
        let counts = "\(self.nodes.count(.up)) up, \(self.nodes.count(.down)) down, \(unknown) unknown"
        let began = self.runs.count { $0.person == nil && self.now.elapsed(since: $0.began) <= pause }
        let message =
            "monitoring \(self.schedule.nodes.count.counted("node")) (\(counts)). Triggered runs "
            + "since the last heartbeat: \(began). Next heartbeat in \(pause)."
        self.problems.record(.heartbeat(message))
    }

    /// The time at which the last round of probes completed.
    package var lastRound: Instant? {
        self.rounds.last
    }

    private mutating func keepTime() {
        guard let next = self.timetable.wakeAt, next <= self.now else {
            return
        }
        let due = self.timetable.due(at: self.now)
        for missed in due.missed {
            self.report(missed)
        }
        if !due.runRequests.isEmpty {
            self.effects.append(.accept(due.runRequests))
        }
    }
}
