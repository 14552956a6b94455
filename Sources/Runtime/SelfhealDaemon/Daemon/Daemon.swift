// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
package import ControlService
import HTTPService
package import Logging
package import Monitoring
import Peers
package import RootCauses
package import RunExecutor
package import RunPlan
package import RunPorts
import RunStorage
package import RunVocabulary
package import RunbookSource
package import SelfhealConfiguration
package import SelfhealEngine
import SlackApprovals
import SystemIO

/// The process of `selfheal serve`: it runs a ``ClusterMonitor`` for each ``MonitorScope``, and does the work that
/// concerns all of them, such as HTTP, reloads, backups and pruning.
package struct Daemon: Sendable {
    /// Diagnoses the nodes of a run, or returns `nil` if the run names none and all of its nodes are up.
    package typealias Diagnose =
        @Sendable (
            RunBinding,
            SelfhealConfiguration,
            _ isUp: @Sendable (NodeName) -> Bool,
            _ hasBegunChanges: @escaping @Sendable () async -> Bool
        ) async throws -> Diagnosis?

    package struct Dependencies: Sendable {
        package var logger: Logger
        /// Returns the observer for a run.
        package var observer: @Sendable (RunID) -> any RunObserver
        package var nextRun: @Sendable () -> RunID
        /// Without it, triggered runs are not diagnosed.
        package var diagnose: Diagnose?
        package var manager: SystemdNotifier
        /// Without it the configuration never changes.
        package var reloader: Reloader?
        /// Without them the daemon creates no backups.
        package var backups: BackupInputs?
        package var discovery: DiscoveryStatus?
        /// A replacement for the engine's probe runner, for benchmarks.
        package var monitors: (any ProbeRunner)?
        /// Exits the process after a store failure, so that the next process reopens the store.
        package var giveUp: @Sendable (_ reason: String) async -> Void
        /// The instances that share the store, if this daemon is their leader; its term must be the store's.
        package var instances: (@Sendable () -> InstanceView)?
        /// The program's version, for `selfheal debug`.
        package var version: String
        /// Frees the memory of past log entries.
        package var shedLog: @Sendable () -> Void
        /// The time after which a write to the store counts as hung.
        package var writeTimeLimit = Milliseconds.seconds(15)
        /// The clock of the heartbeat and of the checks for a hung write.
        package var healthClock: any WallClock = SystemWallClock()
        /// A replacement for the engine's clock in the daily check of the runbooks' needs.
        package var readinessClock: (any WallClock)?

        package init(
            logger: Logger,
            observer: @escaping @Sendable (RunID) -> any RunObserver,
            nextRun: @escaping @Sendable () -> RunID,
            diagnose: Diagnose? = nil,
            manager: SystemdNotifier = SystemdNotifier(environment: [:], process: 0),
            reloader: Reloader? = nil,
            backups: BackupInputs? = nil,
            discovery: DiscoveryStatus? = nil,
            monitors: (any ProbeRunner)? = nil,
            giveUp: @escaping @Sendable (_ reason: String) async -> Void = { _ in },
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
            self.reloader = reloader
            self.backups = backups
            self.discovery = discovery
            self.monitors = monitors
            self.giveUp = giveUp
            self.instances = instances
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
        /// Whether a manual runbook has the values of the cluster in ``scope``, and starts only there.
        package var isForOneCluster = false
        /// The only clusters in which it may be started, or `nil` for all.
        package var clusters: [String]?
        package var revision: ProjectRevision?
        /// Its own file, its scripts and the runbooks that it calls.
        package var files: [SourceFile] = []

        package init(plan: Plan, parameters: [String: Fact], source: String, objection: String? = nil) {
            self.plan = plan
            self.parameters = parameters
            self.source = source
            self.objection = objection
        }
    }

    let control: ControlService
    let engine: Engine
    let dependencies: Dependencies
    /// The monitors, that of the default cluster first.
    let monitors: [ClusterMonitor]
    let metrics: DaemonMetrics
    let nodeHealthTable: NodeHealthTable
    /// The link to the other instances, if the store is shared.
    let followers: Followers?
    let health = DaemonHealth()
    let problemReports: ProblemReports
    let pages: DirectPages
    let listenerTLS = ListenerTLS()
    let slackInbox = SlackInbox()
    let unmatched = UnmatchedEventLog()

    package init(control: ControlService, runbooks: [Runbook], dependencies: Dependencies) {
        let engine = control.engine
        let configuration = engine.configuration
        let metrics = DaemonMetrics(inventory: configuration.spanningInventory)
        let nodeHealthTable = NodeHealthTable(configuration.spanningInventory)
        let followers = dependencies.instances.map { Followers(of: control, view: $0, logger: dependencies.logger) }
        func monitor(_ scope: MonitorScope, feeding spanning: ClusterMonitor?) -> ClusterMonitor {
            ClusterMonitor(
                scope,
                engine: engine,
                runbooks: runbooks,
                dependencies: dependencies,
                metrics: metrics,
                nodeHealthTable: nodeHealthTable,
                sharedProbes: followers?.probes,
                spanningInbox: spanning?.inbox
            )
        }
        let spanning = configuration.hasSeveralClusters ? monitor(.spanning, feeding: nil) : nil
        let scopes = [.main] + configuration.clusters.dropFirst().map { MonitorScope.cluster($0.home) }
        self.monitors = scopes.map { monitor($0, feeding: spanning) } + [spanning].compactMap { $0 }
        self.problemReports = ProblemReports(to: self.monitors[0])
        self.control = control
        self.engine = engine
        self.dependencies = dependencies
        self.metrics = metrics
        self.nodeHealthTable = nodeHealthTable
        self.followers = followers
        self.pages = DirectPages(of: dependencies.instances?().own, logger: dependencies.logger) {
            engine.configuration
        }
    }

    /// The monitor of the default cluster.
    var mainMonitor: ClusterMonitor {
        self.monitors[0]
    }

    /// The time at which the last round of probes completed.
    package var lastRound: Instant? {
        self.mainMonitor.health.now.lastRound
    }

    /// The reason that the daemon is unhealthy, or `nil`.
    var healthProblem: String? {
        self.health.now.failure ?? self.stallProblem ?? self.monitors.compactMap(\.healthProblem).first
    }

    /// Monitors the clusters until the task is cancelled.
    package func run() async throws {
        try await self.engine.adoptDeployment()
        try await self.engine.pruneAlerts(olderThan: Self.alertMemory)
        await self.engine.recordConfiguration()
        try await self.control.applyRemovals()
        try await self.engine.adoptFormerClusters()
        let loss = try await self.engine.compareNodes()
        var states: [(monitor: ClusterMonitor, machine: MonitorMachine, unfinished: [RunSummary])] = []
        for monitor in self.monitors {
            let unfinished = try await self.engine.runs(self.engine.unfinished(), of: monitor.scope)
            states.append((monitor, try await monitor.restoredMachine(), unfinished))
        }
        self.engine.attach(self)
        for monitor in self.monitors {
            try await monitor.catchUp()
        }
        let routes = HTTPRoutes(daemon: self)
        self.engine.silences.reportRecoveries { try await routes.take(recoveries: $0) }
        try await self.engine.holds.announce()
        self.attachDebugging(routes)
        // The responder holds the engine, which would never be released.
        defer { self.control.attachDebugResponder(nil) }
        let opening = self.listenerOpening(routes)
        let firstAttempt = await opening.attempt()
        self.engine.startDelivery { self.observe($0) }
        await withDiscardingTaskGroup { work in
            if let loss {
                self.logQueued(loss.inventoryLossNotice)
            }
            work.addTask { await self.clearPastProblems() }
            work.addTask { await self.watchStore() }
            work.addTask { await self.resolveEarlierExit() }
            work.addTask { await self.watchInstances() }
            work.addTask { await self.pingHeartbeatURL() }
            work.addTask { await self.tick() }
            work.addTask {
                await self.completeMigrationBackup()
                async let _ = self.pruneAuditLog()
                await self.pruneOldRuns()
            }
            work.addTask { await self.recordNodeHistory() }
            work.addTask { await self.publishAuditCheckpoints() }
            work.addTask { await self.summarizeAnonymousAccesses() }
            work.addTask { await self.createScheduledBackups() }
            work.addTask { await self.reportLostRecords() }
            work.addTask { await self.watchFailoverReadiness() }
            work.addTask { await self.watchReadiness() }
            work.addTask { await self.takeSlackVotes() }
            work.addTask { await self.reportExternalSources() }
            work.addTask { await self.resumeAfterTakeover() }
            work.addTask { await self.followers?.probes.run() }
            work.addTask { await self.engine.prepareLocalCommands() }
            self.engine.startConversion()
            work.addTask {
                if let server = await opening.server(after: firstAttempt) {
                    await self.keepListening(with: server, routes)
                }
            }
            for state in states.dropFirst() {
                work.addTask { await state.monitor.run(state.machine, resuming: state.unfinished) }
            }
            await self.mainMonitor.run(states[0].machine, resuming: states[0].unfinished)
            work.cancelAll()
        }
    }

    /// How long answered alerts are kept for deduplication.
    private static let alertMemory = Milliseconds.minutes(7 * 24 * 60)

    /// Smaller clock adjustments are routine and are ignored.
    private static let minClockJump = Milliseconds.seconds(30)

    /// Gives the monitors an event twice a second, and pings the service manager's watchdog while they handle them.
    private func tick() async {
        let manager = self.dependencies.manager
        let monitors = self.monitors
        var isReady = false
        var marks = monitors.map { _ in ClusterMonitor.Checkpoint() }
        var knownOffset = Milliseconds.zero
        var isDiscoveryFailing = false
        var missingVoters: [String]?
        var memory = MemoryGovernor()
        while !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(500), clock: .continuous)
            await self.reloadIfChanged()
            await self.reportDiscovery(wasFailing: &isDiscoveryFailing)
            await self.reportVanishedNodes(known: &missingVoters)
            await self.checkMemory(&memory)
            self.expireDebugOverride()
            self.reportSilences()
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
                if let spanning = monitors.last, spanning.scope == .spanning, monitor.scope != .spanning {
                    monitor.inbox.yield(.spanningAttempts(spanning.health.now.attempts))
                }
                monitor.inbox.yield(.event(.clockReached(at: self.now)))
            }
            guard await !self.exitIfStoreFailed() else {
                return
            }
            for index in monitors.indices {
                await monitors[index].checkpoint(&marks[index])
            }
            let healthProblem = self.healthProblem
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
}

extension Daemon: Reporter {
    var hasOutage: Bool { self.monitors.contains(where: \.hasOutage) }
    var logger: Logger { self.dependencies.logger }
    var label: String? { nil }
}

extension Daemon: AttachedDaemon {
    package var attachedMonitors: [any AttachedMonitor] { self.monitors }
    package var loadedRunbooks: [LoadedRunbook] { self.mainMonitor.current.loaded }
    package var nodeHealth: [String: HealthModel.Health] { self.nodeHealthTable.all }
    package var observedPeriod: ObservedPeriod? { self.nodeHealthTable.history.period }

    package func readings(of node: NodeName) -> [String: NodeReading] {
        self.nodeHealthTable.readings(of: node)
    }

    package func nextRun() -> RunID {
        self.dependencies.nextRun()
    }

    package func unmatchedEvents(for runbook: String?) -> [String] {
        self.unmatched.lines(for: runbook, at: self.now)
    }

    package func warn(event: String, _ message: String) {
        self.log(.warning, event, message)
    }
}
