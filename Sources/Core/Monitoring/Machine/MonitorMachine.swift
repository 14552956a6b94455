// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import CronCalendar
import RunCore
package import RunPlan
package import RunVocabulary

/// Watches a cluster: says when which node is looked at, what is thought of it, and which runbook starts, waits or does not start, and why.
///
/// ```
///     looks ──▶ health ──▶ triggers ──▶ guard rails ──▶ start, ask first, hold, refuse
/// ```
///
/// It reads no clock, draws no lots and touches nothing; the daemon carries out its effects, and the same events give the same effects. What must
/// survive a restart is not in here: the runs are in the store, and so is a freeze.
package struct MonitorMachine: Hashable, Sendable {
    /// How many runs are remembered; far more than the limits can ask about.
    static let runLimit = 1_000

    private(set) var settings: MonitorSettings
    private(set) var inventory: Inventory
    private(set) var schedule: ProbeScheduler
    private(set) var health: HealthModel
    private var book: MonitorResults
    /// The critical ones first.
    var runbooks: [WatchedRunbook]
    var alerts = AlertQueue()
    /// How often alerts came that must come several times, by runbook.
    var comings: [String: OccurrenceCounter] = [:]
    private var timetable: CronTriggers
    private let watchedUntil: Instant?
    private(set) var flaps = FlapDetector()
    private var rounds: ProbeRoundCounter
    private var heartbeatAt: Instant?
    private var zones: [String: ZoneRules]
    var decisions: [String: Decision] = [:] {
        didSet { self.decided = self.runbooks.map { self.decisions[$0.name]?.kind } }
    }
    /// Their kinds, by the places of the runbooks: each look asks.
    private(set) var decided: [Decision.Kind?]
    package var history = DecisionHistory()
    /// When people were last told of a runbook that it waits, or that nobody can tell whether it must start.
    var tellings = ReminderSchedule()
    /// Since when a held runbook is looked at again.
    var holdUntil: [String: Instant] = [:]
    /// Since when alerts that are held are looked at again.
    var alertHoldUntil: [String: Instant] = [:]
    /// Starts that were asked for and not answered.
    var starting: [Start: Beginning] = [:]
    /// When to look whether a run that ended has helped.
    var afterwards: [Start: Afterwards] = [:]
    var runs: [KnownRun]
    package private(set) var freeze: Freeze?
    private var load: LoadReading?
    private(set) var began = Instant(milliseconds: 0)
    /// When conditions last went on with what was known of them before: at the beginning, or with other nodes.
    private(set) var inheritedAt = Instant(milliseconds: 0)
    private var clockOffset = Milliseconds.zero
    /// Alerts that no runbook asks for since the configuration was changed, and until when they wait for one.
    var strays: [Stray] = []
    /// When people were last told what a runbook that only observes could do.
    var plannedAt: [String: Instant] = [:]
    var wasBlind = false
    var voice = NotificationRateLimiter()
    package private(set) var now = Instant(milliseconds: 0)
    /// When `clockReached` is due; nothing before the first event.
    package private(set) var wakeAt: Instant?
    var effects: [MonitorEffect] = []

    struct Start: Hashable, Sendable {
        let runbook: String
        let subject: String?
    }

    /// What is known of a run before there is one.
    struct Beginning: Hashable, Sendable {
        /// The alert that it answers; nothing when a condition asked for it.
        let alert: Alert?
        /// The name of the condition that asked for it otherwise.
        let condition: String?
        let parameters: [String: Fact]
        let locks: [String]
        let isAsked: Bool
        /// These two are passed on to the ``KnownRun``.
        var twins: [String: String] = [:]
        var resolvedAlert: String?
    }

    struct Stray: Hashable, Sendable {
        let accepted: AcceptedAlert
        let until: Instant
    }

    struct Afterwards: Hashable, Sendable {
        let run: RunID
        let outcome: RunOutcome
        let ended: Instant
        let at: Instant
    }

    /// Takes over from an earlier life.
    ///
    /// The triggered runs go as far back as any limit asks, in any order; the zones are those that the runbooks' times and the maintenance
    /// windows go by; it handled every time that came before `watchedUntil`. Alerts that have an answer are counted where they must come several times.
    package init(
        settings: MonitorSettings,
        inventory: Inventory,
        runbooks: [WatchedRunbook],
        runs: [KnownRun] = [],
        freeze: Freeze? = nil,
        alerts: [AcceptedAlert] = [],
        answered: [AcceptedAlert] = [],
        zones: [String: ZoneRules] = [:],
        watchedUntil: Instant? = nil
    ) {
        self.settings = settings
        self.inventory = inventory
        self.schedule = ProbeScheduler(inventory, settings)
        self.book = MonitorResults(inventory, settings)
        self.health = HealthModel(downAfter: settings.downAfter, upAfter: settings.upAfter)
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

    /// Goes on with other settings, nodes and runbooks.
    ///
    /// What is known of nodes that stay, of runs and of alerts is kept, and so is what a runbook has seen that is the same as before. The
    /// condition of another one, or over other nodes, has to hold from the beginning.
    package mutating func reconfigure(
        settings: MonitorSettings,
        inventory: Inventory,
        runbooks: [WatchedRunbook],
        zones: [String: ZoneRules] = [:],
        at moment: Instant
    ) -> [MonitorEffect] {
        self.now = max(self.now, moment)
        // What was refused for want of anybody to ask is judged again when there is somebody.
        let isSameView =
            inventory == self.inventory && settings.staleAfter == self.settings.staleAfter
            && settings.askFrom.isEmpty == self.settings.askFrom.isEmpty
        let nodes = self.schedule.nodes
        self.schedule = self.schedule.adjusted(to: inventory, settings, at: self.now)
        let members = Set(self.schedule.nodes)
        self.book.adjust(to: inventory, settings)
        self.health.adjust(downAfter: settings.downAfter, upAfter: settings.upAfter, to: members)
        let (old, end) = (self.runbooks, self.now + settings.staleAfter)
        self.inheritedAt = isSameView ? self.inheritedAt : self.now
        self.runbooks = Self.inOrder(
            runbooks.map { runbook in
                var same = old.first { $0.plan == runbook.plan && $0.parameters == runbook.parameters }
                same?.objection = runbook.objection
                if isSameView, let same {
                    return same
                }
                // Its nodes have to be seen anew; the failure is the same.
                var heir = runbook
                let memory = old.first { $0.name == runbook.name }?.memory ?? [:]
                heir.inherit(memory, until: same?.scope == runbook.scope ? end : nil)
                heir.inheritEpisodes(memory, watchedUntil: moment)
                return heir
            }
        )
        self.timetable = self.timetable.adjusted(to: self.runbooks, zones: zones, at: self.now)
        self.zones = zones
        self.flaps.adjust(to: members)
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
        self.take((self.strays.map(\.accepted) + self.alerts.takeAll()).sorted { $0.number < $1.number })
        return self.handle(.clockReached(at: self.now))
    }

    /// Worked out once after each event: whoever asked for it from outside would copy the machine first.
    private mutating func setAlarm() {
        var soonest = Soonest()
        soonest.add(self.schedule.wakeAt)
        soonest.add(self.timetable.wakeAt)
        soonest.add(self.heartbeatAt)
        for index in self.runbooks.indices {
            soonest.add(self.runbooks[index].wakeAt())
        }
        // Nearly always there is none of these.
        if !self.flaps.flapping.isEmpty {
            soonest.add(self.flaps.wakeAt(self.settings))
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
        if !self.afterwards.isEmpty {
            soonest.add(self.afterwards.values.lazy.map(\.at).min())
        }
        self.wakeAt = soonest.moment
    }

    /// What is known of conditions, for the next watch: a failure does not begin anew because we do.
    package var memory: [String: ConditionSnapshot] {
        self.runbooks.reduce(into: self.flaps.memory) { $0.merge($1.memory) { first, _ in first } }
    }

    /// Goes on with what an earlier watch left; what it saw hold has held ever since only if it ended a moment ago.
    package mutating func inherit(_ memory: [String: ConditionSnapshot], at moment: Instant) {
        self.flaps.inherit(memory, of: self.schedule.nodes)
        let isRecent = self.watchedUntil.map { moment.elapsed(since: $0) <= self.settings.staleAfter + Self.markPause }
        let end = isRecent ?? false ? moment + self.settings.staleAfter : nil
        for index in self.runbooks.indices {
            self.runbooks[index].inherit(memory, until: end)
            self.runbooks[index].inheritEpisodes(memory, watchedUntil: self.watchedUntil ?? self.now)
        }
    }

    /// How old the word may be until when somebody watched, while somebody does.
    private static let markPause = Milliseconds.seconds(30)

    /// The last decision on each runbook, by name.
    package func decision(on runbook: String) -> Decision? {
        guard let last = self.decisions[runbook], last.kind.isIdle,
            let watched = self.runbooks.first(where: { $0.name == runbook }), watched.idleKind == last.kind
        else {
            return self.decisions[runbook]
        }
        // While nothing happens its words go on changing, and are put together when somebody asks.
        return watched.idleDecision(at: self.now)
    }

    package var watchedRunbooks: [String] {
        self.runbooks.map(\.name)
    }

    /// Alerts that nobody has acted upon.
    package var waitingAlerts: Int {
        self.alerts.count
    }

    /// Whether every node has been looked at.
    package var hasSeenAll: Bool {
        self.health.seen == self.schedule.nodes.count
    }

    package func health(of node: NodeName) -> HealthModel.Health? {
        self.health.health(of: node)
    }

    package mutating func handle(_ event: MonitorEvent) -> [MonitorEffect] {
        self.now = max(self.now, event.moment)
        switch event {
        case .began:
            (self.began, self.inheritedAt) = (self.now, self.now)
            self.schedule.begin(at: self.now)
            self.timetable.begin(at: self.now, watchedUntil: self.watchedUntil)
            self.heartbeatAt = self.settings.heartbeat.map { self.now + $0 }
            self.keepTime()
            if self.runs.contains(where: \.isTakenUp) {
                // They act only when it is known whether we can see.
                self.schedule.hurry(self.health)
            }
        case .clockReached: self.clockReached()
        case .clockWasSet(let offset, _): self.clockWasSet(ahead: offset)
        case .looked(let reports, let monitor, _): self.looked(reports, by: monitor)
        case .alerted(let alerts, _): self.take(alerts, areNew: true)
        case .repeated(let alerts, _):
            self.alerts.refresh(alerts, at: self.now, expiringAfter: self.settings.alertExpiry)
        case .resolved(let alerts, _): self.resolve(alerts)
        case .runBegan(let run, let runbook, let subject, _):
            self.runBegan(run, Start(runbook: runbook, subject: subject))
        case .startFailed(let runbook, let subject, let reason, _):
            self.startFailed(Start(runbook: runbook, subject: subject), reason)
        case .runWaits(let run, let isWaiting, _):
            self.update(run) { known in
                known.isWaiting = isWaiting
                known.placeKeptUntil = nil
                known.isAsked = known.isAsked && isWaiting
                known.isDoubtTold = known.isDoubtTold && isWaiting
            }
            self.withdrawResolvedRuns()
            self.offerPlace()
        case .runDoubts(let run, let message, _): self.tellOfDoubt(run, message)
        case .runEnded(let run, let outcome, let hasActed, let hasLeftDoubt, _):
            self.update(run) { ($0.hasActed, $0.hasLeftDoubt) = (hasActed, hasLeftDoubt) }
            self.runEnded(run, outcome)
        case .runSettled(let run, _): self.update(run) { $0.isSettled = true }
        case .asked(let run, let runbook, let person, let isAnyway, let locks, _):
            self.asked(for: run, of: runbook, by: person, isAnyway: isAnyway, locking: locks)
        case .loadRead(let reading): self.load = reading
        case .froze(let freeze, _):
            self.freeze = freeze
            self.effects.append(.note(.frozen(freeze)))
        case .thawed(let person, _):
            self.freeze = nil
            self.effects.append(.note(.thawed(by: person)))
        }
        self.expireAlerts()
        self.judge()
        self.tellWhatCannotBeTold()
        self.schedule.addDueLooks(to: &self.effects, at: self.now)
        self.setAlarm()
        defer { self.effects = [] }
        return self.effects
    }

    // MARK: Looking

    private mutating func clockReached() {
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
        if !self.flaps.flapping.isEmpty {
            for node in self.flaps.settled(at: self.now, self.settings) {
                self.effects.append(.note(.steady(node)))
            }
        }
        self.giveUpStrays()
        self.seeWhetherItHelped()
        self.sayThatWeLive()
    }

    /// Until when every time of a `cron:` was handled, by the machine's clock.
    package var timesHandled: Instant {
        self.now + self.clockOffset
    }

    private mutating func clockWasSet(ahead offset: Milliseconds) {
        let jump = offset.count - self.clockOffset.count
        self.clockOffset = offset
        self.timetable.clockWasSet(ahead: offset, at: self.now)
        self.keepTime()
        self.tell(
            .warning,
            nil,
            "The system clock was set \(jump < 0 ? "back" : "forward") by "
                + "\(Milliseconds(abs(jump)).rounded). Maintenance windows, 'cron' and signatures use the new "
                + "time. The log and the journal use the old time until the daemon is restarted."
        )
    }

    /// Whoever does not hear this any more knows that nobody watches.
    private mutating func sayThatWeLive() {
        guard let due = self.heartbeatAt, due <= self.now, let pause = self.settings.heartbeat else {
            return
        }
        self.heartbeatAt = self.now + pause
        let counts = HealthModel.Health.allCases.map { "\(self.health.count($0)) \($0.rawValue)" }.joined(
            separator: ", "
        )
        let began = self.runs.count { $0.person == nil && self.now.elapsed(since: $0.began) <= pause }
        self.tell(
            .info,
            nil,
            "Heartbeat: monitoring \(self.schedule.nodes.count.counted("node")) (\(counts)). Triggered runs "
                + "since the last heartbeat: \(began). Next heartbeat in \(pause)."
        )
    }

    /// When the last round of looks was completed.
    package var lastRound: Instant? {
        self.rounds.last
    }

    private mutating func keepTime() {
        guard let next = self.timetable.wakeAt, next <= self.now else {
            return
        }
        let due = self.timetable.due(at: self.now)
        self.effects += due.missed.map { .note(.missed(runbook: $0.runbook, $0.text)) }
        if !due.wishes.isEmpty {
            self.effects.append(.accept(due.wishes))
        }
    }

    /// When the times of a runbook come next, what was missed, which of its nodes flap, and how often its alerts came; nothing when there is none of that.
    package func outlook(of runbook: String) -> String? {
        let scope = self.runbooks.first { $0.name == runbook }?.scope ?? []
        let flaps = self.flaps.flapping.intersection(scope).sorted { $0.text < $1.text }.prefix(Self.namesShown)
            .compactMap { self.flaps.text($0, self.settings) }
        let texts =
            [self.timetable.outlook(of: runbook, at: self.now)].compactMap { $0 } + flaps
            + self.alertCounts(of: runbook)
        return texts.isEmpty ? nil : texts.joined(separator: "; ")
    }

    /// Of the nodes that flap.
    private static let namesShown = 5

    /// The nodes that change too often to be believed.
    package var flappingNodes: Set<NodeName> {
        self.flaps.flapping
    }

    private mutating func looked(_ reports: [ProbeReport], by monitor: String) {
        for report in reports {
            // A node that was taken out meanwhile is none of ours any more.
            guard let node = report.target, let place = self.schedule.answered(node, by: monitor) else {
                continue
            }
            self.rounds.answered(place, at: self.now)
            let monitors = self.book.monitors(of: node)
            // Asked for before the configuration was changed, by a monitor that is gone.
            guard monitors.isEmpty || monitors.contains(where: { $0.name == monitor }) else {
                continue
            }
            let facts = self.book.take(report.facts, about: node, by: monitor, at: self.now)
            let (health, news) = self.health.see(node, report.facts, by: monitor, among: monitors)
            if let news {
                self.isNews(news, of: node, facts)
            }
            var seen = NodeObservation(node: node, facts: facts, health: health?.fact)
            if self.flaps.flapping.contains(node), let text = self.flaps.text(node, self.settings) {
                seen = NodeObservation(node: node, facts: ["problem": .string(text)], health: nil)
            }
            for index in self.runbooks.indices {
                self.runbooks[index].observe(seen, at: self.now)
            }
        }
        self.sayWhetherWeSee()
        for index in self.runbooks.indices where self.runbooks[index].isBehind {
            self.runbooks[index].clockReached(at: self.now)
        }
        self.tellWhatIsOver()
    }

    private mutating func isNews(_ news: HealthModel.Health, of node: NodeName, _ facts: [String: Fact]) {
        self.effects.append(.note(.health(node, news, problem: HealthModel.reason(in: facts))))
        if self.flaps.changed(node, at: self.now, self.settings), let text = self.flaps.text(node, self.settings) {
            self.effects.append(.note(.flapping(node, text)))
            self.tell(
                .warning,
                nil,
                "\(text). Its health counts as unknown until it is stable, so it triggers no runs."
            )
        }
    }

    /// A run whose condition does not hold any more is told so, once; it goes on, since its own looks say whether it must.
    private mutating func tellWhatIsOver() {
        for index in self.runs.indices
        where self.runs[index].ended == nil && self.runs[index].isForCondition && !self.runs[index].wasTold {
            let run = self.runs[index]
            guard let runbook = self.runbooks.first(where: { $0.name == run.runbook }),
                let over = runbook.end(of: run.subject)
            else {
                continue
            }
            self.runs[index].wasTold = true
            self.effects.append(.note(.cleared(run.run, over)))
        }
    }

    var guardRails: GuardRails {
        GuardRails(
            settings: self.settings,
            freeze: self.freeze,
            load: self.load,
            runs: self.runs,
            starting: self.starting.map { start, beginning in
                GuardRails.Coming(runbook: start.runbook, locks: beginning.isAsked ? [] : beginning.locks)
            },
            health: self.health,
            maintenance: Maintenance(windows: self.settings.maintenance, zones: self.zones, offset: self.clockOffset),
            watched: self.schedule.nodes.count
        )
    }

    /// Whether the guard rails have what they go by, which they have not right after a start; what they lack is asked for at once.
    mutating func getsAcquainted() -> Bool {
        guard self.hasSeenAll else {
            self.schedule.hurry(self.health)
            return false
        }
        return self.settings.load == nil || self.load != nil || self.began + self.settings.staleAfter <= self.now
    }
}
