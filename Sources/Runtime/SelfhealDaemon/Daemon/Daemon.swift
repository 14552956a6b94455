// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import HTTPService
package import Logging
import Monitoring
import Peers
package import RootCauses
import RunCore
package import RunPlan
package import RunPorts
import RunStorage
package import RunVocabulary
package import SelfhealConfiguration
package import SelfhealEngine
import SlackApprovals
import SystemIO

/// Executes the monitor's effects: probes nodes, starts and drives runs, and sends notifications.
///
/// One task owns the ``MonitorMachine`` and takes events from one inbox. All other work runs in child tasks that end
/// with an event, so a silent node, a long run or a hung mail server delays nothing else. Runs need no saving at exit:
/// they are in the store, and the next daemon resumes them from their journals.
///
/// With several clusters there is one such value and task for each ``MonitorScope``. That of the default cluster starts
/// the others, and does the work that concerns the whole daemon.
package struct Daemon: Sendable {
    /// Diagnoses the nodes of a run, or returns `nil` if the run names none and all of its nodes are up.
    package typealias Diagnose =
        @Sendable (RunBinding, SelfhealConfiguration, _ isUp: @Sendable (NodeName) -> Bool) async throws -> Diagnosis?

    package struct Dependencies: Sendable {
        package var logger: Logger
        /// Returns the observer for a run.
        package var observer: @Sendable (RunID) -> any RunObserver
        package var nextRun: @Sendable () -> RunID
        /// Without it, triggered runs are not diagnosed.
        package var diagnose: Diagnose?
        package var manager: SystemdNotifier
        /// The source from which the configuration can be reloaded.
        package var source: Source?
        /// A replacement for the engine's probe runner, for benchmarks.
        package var monitors: (any ProbeRunner)?
        /// Exits the process after a store failure, so that the next process reopens the store.
        package var giveUp: @Sendable (_ reason: String) -> Void
        /// The instances that share the store, if this daemon is their leader; its term must be the store's.
        package var instances: (@Sendable () -> InstanceView)?
        /// The program's version, for `selfheal debug`.
        package var version: String
        /// Frees the memory of past log entries.
        package var shedLog: @Sendable () -> Void
        /// The link to those instances, which all monitors share.
        var followers: Followers?

        package init(
            logger: Logger,
            observer: @escaping @Sendable (RunID) -> any RunObserver,
            nextRun: @escaping @Sendable () -> RunID,
            diagnose: Diagnose? = nil,
            manager: SystemdNotifier = SystemdNotifier(environment: [:], process: 0),
            source: Source? = nil,
            monitors: (any ProbeRunner)? = nil,
            giveUp: @escaping @Sendable (_ reason: String) -> Void = { _ in },
            instances: (@Sendable () -> InstanceView)? = nil,
            version: String = "unknown",
            shedLog: @escaping @Sendable () -> Void = {}
        ) {
            self.version = version
            self.shedLog = shedLog
            self.logger = logger
            self.observer = observer
            self.nextRun = nextRun
            self.diagnose = diagnose
            self.manager = manager
            self.source = source
            self.monitors = monitors
            self.giveUp = giveUp
            self.instances = instances
        }
    }

    package struct Source: Sendable {
        /// The state of the files before the first load, or `nil` to use their state at startup.
        package var loaded: String?
        /// Returns a text that changes when a file changes or a reload is requested.
        ///
        /// It must not block.
        package var state: @Sendable () -> String
        /// Reloads everything.
        ///
        /// If it throws, the errors have been printed to standard error, unless the load is only postponed.
        package var load: @Sendable () throws -> (SelfhealConfiguration, [Runbook])
        /// Called when a loaded configuration takes effect.
        ///
        /// It must not block.
        package var adopted: @Sendable (SelfhealConfiguration) -> Void
        /// Without them the daemon creates no backups.
        package var backups: BackupInputs?
        package var discovery: DiscoveryStatus?
        /// Returns the access that the last load found, even if it failed, or `nil` if that is unknown.
        package var access: @Sendable () -> AccessRules?

        package init(
            loaded: String? = nil,
            state: @escaping @Sendable () -> String,
            load: @escaping @Sendable () throws -> (SelfhealConfiguration, [Runbook]),
            adopted: @escaping @Sendable (SelfhealConfiguration) -> Void = { _ in },
            backups: BackupInputs? = nil,
            discovery: DiscoveryStatus? = nil,
            access: @escaping @Sendable () -> AccessRules? = { nil }
        ) {
            self.discovery = discovery
            self.access = access
            self.backups = backups
            self.loaded = loaded
            self.state = state
            self.load = load
            self.adopted = adopted
        }
    }

    /// A configured runbook, with a value for every parameter.
    package struct Runbook: Sendable {
        package var plan: Plan
        package var parameters: [String: Fact]
        package var source: String
        /// The reason that it needs approval to start, regardless of its own autonomy.
        package var objection: String?
        /// The monitor that watches it; a runbook that serves several clusters is listed once for each.
        package var scope = MonitorScope.main
        /// Whether only operators start it, so that no monitor watches it.
        package var isManual = false

        package init(plan: Plan, parameters: [String: Fact], source: String, objection: String? = nil) {
            self.plan = plan
            self.parameters = parameters
            self.source = source
            self.objection = objection
        }
    }

    enum Input: Sendable {
        case event(MonitorEvent)
        case why(String?, CheckedContinuation<String?, Never>)
        /// A run's start is being approved.
        ///
        /// The reply is the reason that it cannot start, if any.
        case admit(RunID, CheckedContinuation<String?, Never>)
        /// One of the run's commands is in doubt.
        case doubted(RunID)
        /// A trigger has started this run.
        indirect case diagnose(RunBinding)
        /// An operator requests this run.
        case hand(ManualRun)
        /// The engine has a new configuration, and the watched runbooks have been replaced.
        case reload
        /// The reason that each runbook's locks are unavailable.
        case lockConflicts([String: String])
        /// A notice for the daemon's channels, except for those that have just failed.
        case report(MonitorNotice, avoiding: [String])
    }

    /// The inbox size, which is far above what the probe and run limits allow in flight.
    private static let inboxLimit = 100_000

    let engine: Engine
    let dependencies: Dependencies
    /// The monitor that this value runs.
    let scope: MonitorScope
    /// The cluster in its log entries, notifications and metrics; `nil` if there is only one.
    var label: String?
    /// The other monitors, which only the value of the default cluster has.
    private(set) var others: [Daemon] = []
    let inbox: AsyncStream<Input>.Continuation
    private let inputs: AsyncStream<Input>
    /// The inbox of the monitor of runbooks across clusters, which gets the probe results of all others.
    let spanningInbox: AsyncStream<Input>.Continuation?
    let daemonHealth = DaemonHealth()
    let metrics: DaemonMetrics
    let current: CurrentRunbooks
    let times = ProbeTimeouts()
    let slowdown = ProbeSlowdown()
    let throttle = NoticeThrottle()
    let batcher = ProbeResultBatcher()
    let answers = SharedAnswers()
    let listenerTLS = ListenerTLS()
    let slackInbox = SlackInbox()
    /// The manual runs that have not started yet.
    let manualRuns = ManualRunQueue()

    package init(engine: Engine, runbooks: [Runbook], dependencies: Dependencies) {
        var dependencies = dependencies
        dependencies.followers = dependencies.instances.map { [logger = dependencies.logger] in
            Followers(of: engine, view: $0, logger: logger)
        }
        let configuration = engine.configuration
        let metrics = DaemonMetrics(inventory: configuration.spanningInventory)
        let spanning =
            configuration.hasSeveralClusters ? Daemon(.spanning, engine, runbooks, dependencies, metrics, nil) : nil
        self.init(.main, engine, runbooks, dependencies, metrics, spanning?.inbox)
        self.others =
            configuration.clusters.dropFirst().map {
                Daemon(.cluster($0.home), engine, runbooks, dependencies, metrics, spanning?.inbox)
            } + [spanning].compactMap { $0 }
    }

    private init(
        _ scope: MonitorScope,
        _ engine: Engine,
        _ runbooks: [Runbook],
        _ dependencies: Dependencies,
        _ metrics: DaemonMetrics,
        _ spanningInbox: AsyncStream<Input>.Continuation?
    ) {
        let configuration = engine.configuration.seen(by: scope)
        self.engine = engine
        self.scope = scope
        self.label = engine.configuration.label(of: scope)
        self.metrics = metrics
        self.current = CurrentRunbooks(runbooks, configuration, scope)
        self.dependencies = dependencies
        self.spanningInbox = spanningInbox
        (self.inputs, self.inbox) = AsyncStream.makeStream(bufferingPolicy: .bufferingOldest(Self.inboxLimit))
        self.expectMetrics(configuration)
    }

    /// The time at which the last round of probes completed.
    package var lastRound: Instant? {
        self.daemonHealth.now.lastRound
    }

    /// Monitors the clusters until the task is cancelled.
    package func run() async throws {
        try await self.engine.pruneAlerts(olderThan: Self.alertMemory)
        await self.engine.recordConfiguration()
        try await self.engine.applyRemovals()
        let loss = try await self.engine.compareNodes()
        var states: [(monitor: Daemon, machine: MonitorMachine, unfinished: [RunSummary])] = []
        for monitor in self.monitors {
            let unfinished = try await self.engine.runs(self.engine.unfinished(), of: monitor.scope)
            states.append((monitor, try await monitor.restoredMachine(), unfinished))
        }
        // The engine accepts runs once the default cluster's monitor is attached, so that one comes last.
        for monitor in self.monitors.reversed() {
            try await monitor.attach()
        }
        let whole = self.unlabelled
        whole.attachDebugging(self.httpRoutes)
        // The responder holds the engine, which would never be released.
        defer { self.engine.attachDebugResponder(nil) }
        let listener = try await whole.openListener(self.httpRoutes)
        self.engine.startDelivery { whole.observe($0) }
        await withDiscardingTaskGroup { work in
            if let loss {
                whole.logQueued(loss.inventoryLossNotice)
            }
            work.addTask { await whole.resolveAtStart() }
            work.addTask { await whole.beat() }
            work.addTask { await whole.pruneOldRuns() }
            work.addTask { await whole.publishAuditCheckpoints() }
            work.addTask { await whole.summarizeAnonymousAccesses() }
            work.addTask { await whole.pruneAuditLog() }
            work.addTask { await whole.createScheduledBackups() }
            work.addTask { await whole.takeSlackVotes() }
            work.addTask { await whole.reportExternalSources() }
            work.addTask { await self.resumeAfterTakeover() }
            work.addTask { await self.dependencies.followers?.probes.run() }
            work.addTask { await self.engine.prepareLocalCommands() }
            if let listener {
                work.addTask { await whole.keepListening(listener) }
            }
            for state in states.dropFirst() {
                work.addTask { await state.monitor.monitor(state.machine, resuming: state.unfinished) }
            }
            await self.monitor(states[0].machine, resuming: states[0].unfinished)
            work.cancelAll()
        }
    }

    /// Runs one monitor until the task is cancelled.
    private func monitor(_ restored: MonitorMachine, resuming unfinished: [RunSummary]) async {
        var machine = restored
        await withDiscardingTaskGroup { work in
            for summary in unfinished where summary.state != RunState.stopped.rawValue {
                self.log(
                    .warning,
                    "run_resumed",
                    "run \(summary.id) of '\(summary.runbook)' resumed",
                    self.about(summary.id)
                )
                work.addTask { await self.drive(RunID(summary.id), of: summary.runbook) }
            }
            work.addTask { await self.daemonHealth.timeOutFirstProbes() }
            work.addTask { await self.readLoad() }
            var alarm = Alarm(inbox: self.inbox, clock: self.engine.clock)
            var probeSources = self.probeSources
            self.inbox.yield(.event(.began(at: self.now)))
            for await input in self.inputs {
                switch input {
                case .hand(let run):
                    self.manualRuns.add(run)
                    for effect in machine.handle(run.event(at: self.now)) {
                        self.follow(effect, probeSources, &work)
                    }
                case .event(let event):
                    if case .clockReached = event {
                        alarm.didFire()
                    }
                    let start = self.engine.debugControls.begin()
                    let effects = machine.handle(event)
                    if let start {
                        self.noteHandled(event, since: start)
                    }
                    for effect in effects {
                        self.follow(effect, probeSources, &work)
                    }
                    if case .alerted(let alerts, _) = event {
                        self.leaveWaiting(alerts, but: effects)
                    }
                    alarm.set(machine.wakeAt)
                    self.note(event, machine)
                case .reload:
                    let effects = await self.reconfigure(&machine)
                    probeSources = self.probeSources
                    for effect in effects {
                        self.follow(effect, probeSources, &work)
                    }
                    alarm.set(machine.wakeAt)
                case .lockConflicts(let conflicts): machine.lockConflicts = conflicts
                case .report(let notice, let failed): work.addTask { await self.send(notice, avoiding: failed) }
                case .doubted(let run): work.addTask { await self.notifyOfDoubts(of: run) }
                case .diagnose(let binding): work.addTask(priority: .utility) { await self.diagnose(binding) }
                case .admit(let run, let asker): asker.resume(returning: machine.admit(run))
                case .why(let runbook, let asker): asker.resume(returning: self.explain(machine, runbook))
                }
            }
            alarm.silence()
            work.cancelAll()
        }
    }

    /// How long answered alerts are kept for deduplication.
    private static let alertMemory = Milliseconds.minutes(7 * 24 * 60)

    // MARK: External interfaces

    private var httpRoutes: HTTPRoutes {
        HTTPRoutes(
            engine: self.engine,
            monitors: self.monitors,
            metrics: self.metrics,
            log: { self.unlabelled.log(.error, $0, $1, $2) },
            report: { self.report($0, on: $1) },
            nextIdentifier: { [dependencies = self.dependencies] in dependencies.nextRun().text }
        )
    }

    /// Smaller clock adjustments are routine and are ignored.
    private static let minClockJump = Milliseconds.seconds(30)

    /// Gives the monitor an event every second, and pings the service manager's watchdog when it has been handled.
    private func beat() async {
        let manager = self.dependencies.manager
        let monitors = self.monitors
        var isReady = false
        var files = FileState(self.dependencies.source.map { $0.loaded ?? $0.state() } ?? "")
        var marks = monitors.map { _ in MonitorCheckpoint() }
        var knownOffset = Milliseconds.zero
        var isDiscoveryFailing = false
        var missingVoters: [String] = []
        var memory = MemoryGovernor()
        while !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(500), clock: .continuous)
            if let source = self.dependencies.source, files.hasSettled(source.state()) {
                await self.reload()
                files.adopt(source.state())
            }
            await self.reportDiscovery(wasFailing: &isDiscoveryFailing)
            await self.reportVanishedNodes(known: &missingVoters)
            await self.checkMemory(&memory)
            self.expireDebugOverride()
            let offset = self.engine.clock.offset
            let wasSet = abs(offset.count - knownOffset.count) > Self.minClockJump.count
            knownOffset = wasSet ? offset : knownOffset
            for monitor in monitors {
                if wasSet {
                    monitor.inbox.yield(.event(.clockWasSet(ahead: offset, at: self.now)))
                }
                if monitors.count > 1 {
                    monitor.inbox.yield(.lockConflicts(await monitor.lockConflicts()))
                }
                monitor.inbox.yield(.event(.clockReached(at: self.now)))
            }
            guard await !self.exitIfStoreFailed() else {
                return
            }
            for index in monitors.indices {
                await monitors[index].leave(&marks[index])
            }
            let healthProblem = monitors.lazy.compactMap(\.healthProblem).first
            if healthProblem == nil, !isReady {
                let nodes = self.engine.configuration.spanningInventory.nodes.count { $0.monitor != nil }
                isReady = true
                manager.send("READY=1\nSTATUS=watching \(nodes.counted("node"))")
            }
            if healthProblem == nil {
                manager.send("WATCHDOG=1")
            }
        }
    }

    private func note(_ event: MonitorEvent, _ machine: MonitorMachine) {
        let now = self.now
        self.daemonHealth.update { reading in
            reading.handled = now
            reading.waitingAlerts = machine.waitingAlerts
            reading.crowdedRunbooks = machine.crowdedRunbooks
            reading.connectivityProblem = machine.connectivityProblem
            reading.hasProbedAllNodes = machine.hasProbedAllNodes
            reading.hasProbedAllSinceStart = reading.hasProbedAllSinceStart || machine.hasProbedAllNodes
            reading.timesHandled = machine.timesHandled
            reading.lastRound = machine.lastRound
            switch event {
            case .alerted(let alerts, _): reading.arriving -= alerts.count
            case .healthChecked: reading.healthChecked = now
            case .froze: reading.isFrozen = true
            case .thawed: reading.isFrozen = false
            case .clockReached:
                reading.conditions = machine.memory
                reading.decisions = machine.history.decisions
            default: break
            }
        }
        if case .healthChecked(let reports, _, _) = event, self.scope != .spanning {
            for report in reports {
                if let node = report.target, let health = machine.health(of: node) {
                    self.metrics.isNow(node, health)
                }
            }
        }
    }

    var now: Instant {
        self.engine.clock.now
    }
}
