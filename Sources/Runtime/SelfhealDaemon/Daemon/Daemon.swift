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

/// Carries out what the watch decides: looks at nodes, starts and drives runs, tells people.
///
/// One task owns the ``MonitorMachine`` and takes events from one inbox. Everything else is a child task of its own that ends with an event, so
/// a node that does not answer, a run that takes hours and a mail server that hangs delay nobody. There is nothing to be saved when the process
/// ends: runs are in the store, and the next daemon takes them up where their journals end.
package struct Daemon: Sendable {
    package struct Dependencies: Sendable {
        package var logger: Logger
        /// Who looks on while a run is driven.
        package var observer: @Sendable (RunID) -> any RunObserver
        package var nextRun: @Sendable () -> RunID
        package var manager: SystemdNotifier
        /// Where the configuration comes from, and can come from again.
        package var source: Source?
        /// What looks at nodes in place of the engine's own, for whoever measures what looking costs.
        package var monitors: (any ProbeRunner)?
        /// Ends the process, because the store takes nothing more; the next one opens it anew.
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
        /// How the files were before they were loaded the first time; as they are when the watch begins, if nothing.
        package var loaded: String?
        /// Another text, when a file was changed or somebody asked for a look; must not wait.
        package var state: @Sendable () -> String
        /// Everything anew; whatever is wrong has been said on standard error when it throws.
        package var load: @Sendable () throws -> (SelfhealConfiguration, [Runbook])
        /// Hears that what was loaded is live; must not wait.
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

    /// A runbook as the configuration names it, with a value for every parameter.
    package struct Runbook: Sendable {
        package var plan: Plan
        package var parameters: [String: Fact]
        package var source: String
        /// Why people are asked before it starts, whatever it says itself.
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
        /// People agree that a run begins; the answer is what stands in its way.
        case admit(RunID, CheckedContinuation<String?, Never>)
        /// Something of the run is in doubt.
        case doubted(RunID)
        /// A person wants this run.
        case hand(ManualRun)
        case reload(SelfhealConfiguration, [Runbook])
        /// A notice for the watch's channels, except for those that have just failed.
        case report(MonitorNotice, avoiding: [String])
    }

    /// Far above what can be under way: looks are bounded by the watch, runs by its limits.
    private static let inboxLimit = 100_000

    let engine: Engine
    let surroundings: Dependencies
    let inbox: AsyncStream<Input>.Continuation
    private let inputs: AsyncStream<Input>
    let pulse = DaemonHealth()
    let metrics: DaemonMetrics
    let current: CurrentRunbooks
    let times = ProbeTimeouts()
    let throttle = NoticeThrottle()
    let tray = ProbeResultBatcher()
    let answers = SharedAnswers()
    /// Runs that people asked for and that have not begun.
    let handed = ManualRunQueue()

    package init(engine: Engine, runbooks: [Runbook], surroundings: Dependencies) {
        self.engine = engine
        let inventory = engine.configuration.inventory
        let settings = engine.configuration.watch
        self.metrics = DaemonMetrics(inventory: inventory)
        self.metrics.expect(runbooks.map(\.plan), in: inventory, channels: engine.configuration.channels.map(\.name))
        self.current = CurrentRunbooks(runbooks, inventory, settings)
        self.surroundings = surroundings
        (self.inputs, self.inbox) = AsyncStream.makeStream(bufferingPolicy: .bufferingOldest(Self.inboxLimit))
    }

    /// When every node had been looked at once more.
    package var lastRound: Instant? {
        self.pulse.now.lastRound
    }

    /// Watches until the task is cancelled.
    package func run() async throws {
        let settings = self.engine.configuration.watch
        try await self.engine.forgetAlerts(olderThan: Self.alertMemory)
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
        self.pulse.update { reading in
            reading.handled = now
            reading.looked = now
            reading.isFrozen = isFrozen
        }
        let door = try await self.openDoor(self.desk)
        await withDiscardingTaskGroup { work in
            if let loss {
                work.addTask { await self.tell(Self.notice(of: loss)) }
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
            work.addTask { await self.pulse.boundFirstLooks() }
            work.addTask { await self.tidyUp() }
            work.addTask { await self.readLoad() }
            work.addTask { await self.engine.prepareLocalCommands() }
            if let door {
                work.addTask { await self.attend(door) }
            }
            var alarm = Alarm(inbox: self.inbox, clock: self.engine.clock)
            var eyes = self.eyes
            self.inbox.yield(.event(.began(at: self.now)))
            for await input in self.inputs {
                switch input {
                case .hand(let run):
                    self.handed.add(run)
                    for effect in machine.handle(run.event(at: self.now)) {
                        self.follow(effect, eyes, &work)
                    }
                case .event(let event):
                    if case .clockReached = event {
                        alarm.rang()
                    }
                    let effects = machine.handle(event)
                    for effect in effects {
                        self.follow(effect, eyes, &work)
                    }
                    if case .alerted(let alerts, _) = event {
                        self.leaveWaiting(alerts, but: effects)
                    }
                    alarm.set(machine.wakeAt)
                    self.note(event, machine)
                case .reload(let configuration, let runbooks):
                    let effects = await self.reconfigure(&machine, configuration, runbooks)
                    eyes = self.eyes
                    for effect in effects {
                        self.follow(effect, eyes, &work)
                    }
                    alarm.set(machine.wakeAt)
                case .report(let notice, let failed): work.addTask { await self.send(notice, avoiding: failed) }
                case .doubted(let run): work.addTask { await self.tellOfDoubts(of: run) }
                case .admit(let run, let asker): asker.resume(returning: machine.admit(run))
                case .why(let runbook, let asker): asker.resume(returning: self.explain(machine, runbook))
                }
            }
            alarm.silence()
            work.cancelAll()
        }
    }

    /// How long alerts are known again after they were answered.
    private static let alertMemory = Milliseconds.minutes(7 * 24 * 60)

    // MARK: Outside

    private var desk: HTTPRoutes? {
        self.engine.configuration.http.map { _ in
            HTTPRoutes(
                engine: self.engine,
                current: self.current,
                metrics: self.metrics,
                pulse: self.pulse,
                send: { [inbox = self.inbox] in inbox.yield(.event($0)) },
                log: { self.log(.error, $0, $1, $2) },
                report: { self.report($0, on: $1) },
                nextIdentifier: { [surroundings = self.surroundings] in surroundings.nextRun().text }
            )
        }
    }

    /// By less the machine's clock is set all the time.
    private static let leastJump = Milliseconds.seconds(30)

    /// Sees to it that the watch has something to handle every second, and that who started us hears of it when it did.
    private func beat() async {
        let manager = self.surroundings.manager
        let pulse = self.pulse
        var isReady = false
        var files = FileState(self.surroundings.source.map { $0.loaded ?? $0.state() } ?? "")
        var mark = MonitorCheckpoint()
        var knownOffset = Milliseconds.zero
        while !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(500), clock: .continuous)
            if let source = self.surroundings.source, files.hasSettled(source.state()) {
                await self.reload()
                files.adopt(source.state())
            }
            let offset = self.engine.clock.offset
            if abs(offset.count - knownOffset.count) > Self.leastJump.count {
                knownOffset = offset
                self.inbox.yield(.event(.clockWasSet(ahead: offset, at: self.now)))
            }
            self.inbox.yield(.event(.clockReached(at: self.now)))
            guard await !self.givesUp() else {
                return
            }
            await self.leave(&mark)
            let settings = self.engine.configuration.watch
            let nodes = self.engine.configuration.inventory.nodes.count { $0.monitor != nil }
            let staleAfter = settings.lifetime(watching: self.engine.configuration.inventory)
            let trouble = pulse.now.trouble(at: self.now, nodes: nodes, staleAfter: staleAfter)
            if trouble == nil, !isReady {
                isReady = true
                manager.say("READY=1\nSTATUS=watching \(nodes.counted("node"))")
            }
            if trouble == nil {
                manager.say("WATCHDOG=1")
            }
        }
    }

    /// Reads everything again; what is wrong changes nothing, and people hear of it.
    private func reload() async {
        guard let source = self.surroundings.source else {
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
        self.surroundings.source?.adopted(configuration)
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
        // Before anything is judged by the nodes that are left.
        let freezing = await self.compareNodes().map { freeze in
            self.pulse.update { $0.isFrozen = true }
            return machine.handle(.froze(freeze, at: self.now)) + [.tell(Self.notice(of: freeze))]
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
        self.pulse.update { reading in
            reading.handled = now
            reading.waitingAlerts = machine.waitingAlerts
            reading.crowdedRunbooks = machine.crowdedRunbooks
            reading.blindness = machine.blindness
            reading.hasSeenAll = machine.hasSeenAll
            reading.hadSeenAll = reading.hadSeenAll || machine.hasSeenAll
            reading.timesHandled = machine.timesHandled
            reading.lastRound = machine.lastRound
            switch event {
            case .alerted(let alerts, _): reading.arriving -= alerts.count
            case .looked: reading.looked = now
            case .froze: reading.isFrozen = true
            case .thawed: reading.isFrozen = false
            case .clockReached:
                reading.conditions = machine.memory
                reading.decisions = machine.history.decisions
            default: break
            }
        }
        if case .looked(let reports, _, _) = event {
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

    // MARK: Effects

    private func follow(_ effect: MonitorEffect, _ eyes: ProbeSources, _ work: inout DiscardingTaskGroup) {
        switch effect {
        case .look(let node, let monitor):
            work.addTask(executorPreference: eyes.executor) { await self.look(at: node, by: monitor, eyes) }
        // At once: a run that answers an alert is written down before another thread would have woken.
        case .start(let launch): work.addImmediateTask { await self.start(launch) }
        case .carryOut(let run):
            if let handed = self.handed.take(run) {
                work.addTask { await self.carryOut(handed) }
            }
        case .decline(let run, let reason): self.handed.take(run)?.decline(reason)
        case .accept(let wishes):
            // Before anything else is handled: what is on its way must not count as handled.
            self.pulse.update { reading in
                reading.timesArriving += 1
                reading.arriving += wishes.count
            }
            work.addTask { await self.accept(wishes) }
        case .answer(let alerts, let text): work.addTask { await self.answer { try await $0.answer(alerts, text) } }
        case .tell(let notice): work.addTask { await self.tell(notice) }
        case .note(let note):
            self.log(note)
            self.metrics.noted(note)
            switch note {
            case .cleared(let run, let what): work.addTask { _ = await self.engine.tellCleared(run, what: what) }
            case .withdrawn(let run, let reason): work.addTask { await self.withdraw(run, because: reason) }
            case .expired(let alerts, _, _): work.addTask { await self.answer { try await $0.expire(alerts) } }
            default: break
            }
        case .decided(let decision):
            let level: Logger.Level = decision.kind == .quiet || decision.kind == .holding ? .info : .warning
            self.log(
                level,
                "decision",
                "\(decision.runbook): \(decision.kind.rawValue): \(decision.reason)",
                [JSONMember("runbook", .string(decision.runbook)), JSONMember("kind", .string(decision.kind.rawValue))]
            )
        }
    }

    /// Alerts that have just come hold up their flush only where a run or an answer is about to be written down for them.
    private func leaveWaiting(_ alerts: [AcceptedAlert], but effects: [MonitorEffect]) {
        let answered = effects.flatMap { effect -> [Int64] in
            switch effect {
            case .start(let launch): launch.alert.map { [$0.number] } ?? []
            case .answer(let alerts, _): alerts
            default: []
            }
        }
        self.engine.leaveWaiting(alerts.filter { !answered.contains($0.number) })
    }

    /// What is not written down is looked at again by the next daemon, which comes to the same answer.
    private func answer(by write: (Engine) async throws -> Void) async {
        do {
            try await write(self.engine)
        } catch {
            self.log(
                .error,
                "store",
                "cannot store the result of an alert: \(EngineError(describing: error))"
            )
        }
    }

    /// If the cancellation fails, the watch still refuses every approval of the run.
    private func withdraw(_ run: RunID, because reason: String) async {
        do {
            try await self.engine.withdraw(run, because: reason)
        } catch {
            self.log(
                .error,
                "store",
                "run \(run) was not cancelled: \(EngineError(describing: error))",
                self.about(run.text)
            )
        }
    }

    func log(_ notice: MonitorNotice) {
        self.log(.warning, "notice", notice.message, notice.runbook.map { [JSONMember("runbook", .string($0))] } ?? [])
    }

    func tell(_ notice: MonitorNotice) async {
        self.log(notice)
        await self.deliver(notice)
    }

    /// Tells people what the log has already.
    private func deliver(_ notice: MonitorNotice) async {
        self.metrics.told()
        let channels = self.engine.configuration.watch.channels
        let failures = await self.engine.announce(notice, on: channels)
        self.record(failures)
        self.report(failures, of: "A notification from the daemon", on: "daemon", runbook: notice.runbook)
    }
}
