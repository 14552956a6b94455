// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HTTPService
package import Logging
import Monitoring
import RunCore
package import RunPlan
package import RunPorts
import RunStorage
package import RunVocabulary
package import SelfhealConfiguration
package import SelfhealEngine
import SystemIO

/// Executes the monitor's effects: probes nodes, starts and drives runs, and sends notifications.
///
/// One task owns the ``MonitorMachine`` and takes events from one inbox. All other work runs in child tasks that end
/// with an event, so a silent node, a long run or a hung mail server delays nothing else. Runs need no saving at exit:
/// they are in the store, and the next daemon resumes them from their journals.
package struct Daemon: Sendable {
    package struct Dependencies: Sendable {
        package var logger: Logger
        /// Returns the observer for a run.
        package var observer: @Sendable (RunID) -> any RunObserver
        package var nextRun: @Sendable () -> RunID
        package var manager: SystemdNotifier
        /// The source from which the configuration can be reloaded.
        package var source: Source?
        /// A replacement for the engine's probe runner, for benchmarks.
        package var monitors: (any ProbeRunner)?
        /// Exits the process after a store failure, so that the next process reopens the store.
        package var giveUp: @Sendable (_ reason: String) -> Void

        package init(
            logger: Logger,
            observer: @escaping @Sendable (RunID) -> any RunObserver,
            nextRun: @escaping @Sendable () -> RunID,
            manager: SystemdNotifier = SystemdNotifier(environment: [:], process: 0),
            source: Source? = nil,
            monitors: (any ProbeRunner)? = nil,
            giveUp: @escaping @Sendable (_ reason: String) -> Void = { _ in }
        ) {
            self.logger = logger
            self.observer = observer
            self.nextRun = nextRun
            self.manager = manager
            self.source = source
            self.monitors = monitors
            self.giveUp = giveUp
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
        /// If it throws, the errors have been printed to standard error.
        package var load: @Sendable () throws -> (SelfhealConfiguration, [Runbook])
        /// Called when a loaded configuration takes effect.
        ///
        /// It must not block.
        package var adopted: @Sendable (SelfhealConfiguration) -> Void

        package init(
            loaded: String? = nil,
            state: @escaping @Sendable () -> String,
            load: @escaping @Sendable () throws -> (SelfhealConfiguration, [Runbook]),
            adopted: @escaping @Sendable (SelfhealConfiguration) -> Void = { _ in }
        ) {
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
        /// An operator requests this run.
        case hand(ManualRun)
        case reload(SelfhealConfiguration, [Runbook])
        /// A notice for the daemon's channels, except for those that have just failed.
        case report(MonitorNotice, avoiding: [String])
    }

    /// The inbox size, which is far above what the probe and run limits allow in flight.
    private static let inboxLimit = 100_000

    let engine: Engine
    let dependencies: Dependencies
    let inbox: AsyncStream<Input>.Continuation
    private let inputs: AsyncStream<Input>
    let daemonHealth = DaemonHealth()
    let metrics: DaemonMetrics
    let current: CurrentRunbooks
    let times = ProbeTimeouts()
    let throttle = NoticeThrottle()
    let batcher = ProbeResultBatcher()
    let answers = SharedAnswers()
    /// The manual runs that have not started yet.
    let manualRuns = ManualRunQueue()

    package init(engine: Engine, runbooks: [Runbook], dependencies: Dependencies) {
        self.engine = engine
        let inventory = engine.configuration.inventory
        let settings = engine.configuration.watch
        self.metrics = DaemonMetrics(inventory: inventory)
        self.metrics.expect(runbooks.map(\.plan), in: inventory, channels: engine.configuration.channels.map(\.name))
        self.current = CurrentRunbooks(runbooks, inventory, settings)
        self.dependencies = dependencies
        (self.inputs, self.inbox) = AsyncStream.makeStream(bufferingPolicy: .bufferingOldest(Self.inboxLimit))
    }

    /// The time at which the last round of probes completed.
    package var lastRound: Instant? {
        self.daemonHealth.now.lastRound
    }

    /// Monitors the cluster until the task is cancelled.
    package func run() async throws {
        let settings = self.engine.configuration.watch
        try await self.engine.pruneAlerts(olderThan: Self.alertMemory)
        let loss = try await self.engine.compareNodes()
        let waiting = try await self.engine.waitingAlerts()
        let plans = self.current.watched.map(\.plan)
        var machine = MonitorMachine(
            settings: settings,
            inventory: self.engine.configuration.inventory,
            runbooks: self.current.watched,
            runs: try await self.engine.knownRuns(of: plans),
            freeze: try await self.engine.freeze(),
            alerts: waiting,
            answered: try await self.engine.countedAlerts(for: plans, beside: waiting),
            zones: SystemZones.book(for: plans, settings),
            watchedUntil: try await self.engine.watchedUntil()
        )
        machine.inherit(try await self.engine.conditions(), at: self.now)
        machine.history = DecisionHistory(try await self.engine.decisions(on: machine.watchedRunbooks))
        self.listen()
        let unfinished = try await self.engine.unfinished()
        let now = self.now
        let isFrozen = try await self.engine.freeze() != nil
        self.daemonHealth.update { reading in
            reading.handled = now
            reading.healthChecked = now
            reading.isFrozen = isFrozen
        }
        let listener = try await self.openListener(self.httpRoutes)
        await withDiscardingTaskGroup { work in
            if let loss {
                work.addTask { await self.notify(Self.notice(of: loss)) }
            }
            for summary in unfinished where summary.state != RunState.stopped.rawValue {
                self.log(
                    .warning,
                    "run_resumed",
                    "run \(summary.id) of '\(summary.runbook)' resumed",
                    self.about(summary.id)
                )
                work.addTask { await self.drive(RunID(summary.id), of: summary.runbook) }
            }
            work.addTask { await self.beat() }
            work.addTask { await self.daemonHealth.timeOutFirstProbes() }
            work.addTask { await self.pruneOldRuns() }
            work.addTask { await self.readLoad() }
            work.addTask { await self.engine.prepareLocalCommands() }
            if let listener {
                work.addTask { await self.keepListening(listener) }
            }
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
                    let effects = machine.handle(event)
                    for effect in effects {
                        self.follow(effect, probeSources, &work)
                    }
                    if case .alerted(let alerts, _) = event {
                        self.leaveWaiting(alerts, but: effects)
                    }
                    alarm.set(machine.wakeAt)
                    self.note(event, machine)
                case .reload(let configuration, let runbooks):
                    let effects = await self.reconfigure(&machine, configuration, runbooks)
                    probeSources = self.probeSources
                    for effect in effects {
                        self.follow(effect, probeSources, &work)
                    }
                    alarm.set(machine.wakeAt)
                case .report(let notice, let failed): work.addTask { await self.send(notice, avoiding: failed) }
                case .doubted(let run): work.addTask { await self.notifyOfDoubts(of: run) }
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

    private var httpRoutes: HTTPRoutes? {
        self.engine.configuration.http.map { _ in
            HTTPRoutes(
                engine: self.engine,
                current: self.current,
                metrics: self.metrics,
                daemonHealth: self.daemonHealth,
                send: { [inbox = self.inbox] in inbox.yield(.event($0)) },
                log: { self.log(.error, $0, $1, $2) },
                report: { self.report($0, on: $1) },
                nextIdentifier: { [dependencies = self.dependencies] in dependencies.nextRun().text }
            )
        }
    }

    /// Smaller clock adjustments are routine and are ignored.
    private static let minClockJump = Milliseconds.seconds(30)

    /// Gives the monitor an event every second, and pings the service manager's watchdog when it has been handled.
    private func beat() async {
        let manager = self.dependencies.manager
        let daemonHealth = self.daemonHealth
        var isReady = false
        var files = FileState(self.dependencies.source.map { $0.loaded ?? $0.state() } ?? "")
        var mark = MonitorCheckpoint()
        var knownOffset = Milliseconds.zero
        while !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(500), clock: .continuous)
            if let source = self.dependencies.source, files.hasSettled(source.state()) {
                await self.reload()
                files.adopt(source.state())
            }
            let offset = self.engine.clock.offset
            if abs(offset.count - knownOffset.count) > Self.minClockJump.count {
                knownOffset = offset
                self.inbox.yield(.event(.clockWasSet(ahead: offset, at: self.now)))
            }
            self.inbox.yield(.event(.clockReached(at: self.now)))
            guard await !self.exitIfStoreFailed() else {
                return
            }
            await self.leave(&mark)
            let settings = self.engine.configuration.watch
            let nodes = self.engine.configuration.inventory.nodes.count { $0.monitor != nil }
            let staleAfter = settings.lifetime(watching: self.engine.configuration.inventory)
            let healthProblem = daemonHealth.now.healthProblem(at: self.now, nodes: nodes, staleAfter: staleAfter)
            if healthProblem == nil, !isReady {
                isReady = true
                manager.send("READY=1\nSTATUS=watching \(nodes.counted("node"))")
            }
            if healthProblem == nil {
                manager.send("WATCHDOG=1")
            }
        }
    }

    /// Reloads the configuration.
    ///
    /// An invalid one changes nothing, and operators are notified.
    private func reload() async {
        guard let source = self.dependencies.source else {
            return
        }
        do {
            let (configuration, runbooks) = try source.load()
            self.inbox.yield(.reload(configuration, runbooks))
        } catch {
            await self.keep("see standard error, or run 'selfheal config check'")
        }
    }

    private func keep(_ reason: String) async {
        let text = "The changed configuration is invalid, so the previous one stays in use: \(reason)"
        self.log(.error, "configuration_kept", text)
        await self.deliver(MonitorNotice(severity: .critical, runbook: nil, message: text))
    }

    private func reconfigure(
        _ machine: inout MonitorMachine,
        _ configuration: SelfhealConfiguration,
        _ runbooks: [Runbook]
    ) async -> [MonitorEffect] {
        let old = self.engine.configuration.http
        do throws(EngineError) {
            guard old?.address == configuration.http?.address, old?.port == configuration.http?.port else {
                throw EngineError("changing 'http: { listen: … }' needs a restart")
            }
            try self.engine.reconfigure(configuration)
        } catch {
            let reason = error.message
            Task { await self.keep(reason) }
            return []
        }
        self.dependencies.source?.adopted(configuration)
        self.current.change(runbooks, configuration.inventory, configuration.watch)
        self.metrics.watch(configuration.inventory)
        self.metrics.expect(
            runbooks.map(\.plan),
            in: configuration.inventory,
            channels: configuration.channels.map(\.name)
        )
        self.times.keep(configuration.inventory)
        let names = runbooks.map(\.plan.runbook).joined(separator: ", ")
        self.log(.warning, "configuration", "the configuration was reloaded; watched runbooks: \(names)")
        // Check for lost nodes before any trigger is evaluated on the remaining ones.
        let freezing = await self.compareNodes().map { freeze in
            self.daemonHealth.update { $0.isFrozen = true }
            return machine.handle(.froze(freeze, at: self.now)) + [.notify(Self.notice(of: freeze))]
        }
        return (freezing ?? [])
            + machine.reconfigure(
                settings: configuration.watch,
                inventory: configuration.inventory,
                runbooks: self.current.watched,
                zones: SystemZones.book(for: self.current.watched.map(\.plan), configuration.watch),
                at: self.now
            )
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
        if case .healthChecked(let reports, _, _) = event {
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
