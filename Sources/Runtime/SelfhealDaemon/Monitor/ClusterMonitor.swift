// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import Peers
import RunActions
import RunCore
import RunExecutor
import RunPlan
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SystemIO

/// The monitor of one ``MonitorScope``: it probes nodes, starts and drives runs, and sends notifications.
///
/// One task owns the ``MonitorMachine`` and takes events from one inbox. All other work runs in child tasks that end
/// with an event, so a silent node, a long run or a hung mail server delays nothing else. Runs need no saving at exit:
/// they are in the store, and the next daemon resumes them from their journals.
struct ClusterMonitor: Reporter {
    enum Input: Sendable {
        case event(MonitorEvent)
        case why(String?, CheckedContinuation<String?, Never>)
        case triggers(CheckedContinuation<[TriggerStatus], Never>)
        case answers(toWebhook: Alert, CheckedContinuation<[String], Never>)
        /// A run's start is being approved.
        ///
        /// The reply is the reason that it cannot start, if any.
        case admit(RunID, CheckedContinuation<String?, Never>)
        /// An operator closes a problem; the reply is the reason for a refusal, if any.
        case close(problem: String, by: PersonName, because: String, CheckedContinuation<String?, Never>)
        /// The reply comes once the earlier inputs have been handled.
        case barrier(CheckedContinuation<String?, Never>)
        /// One of the run's commands is in doubt.
        case doubted(RunID)
        /// A trigger has started this run.
        indirect case diagnose(RunBinding)
        /// An operator requests this run.
        /// It may wait this many more times for earlier runs that are only cleaning up.
        case manualRun(ManualRun, waits: Int)
        /// The engine has a new configuration, and the watched runbooks have been replaced.
        case reload
        /// The reason that each runbook's locks are unavailable.
        case lockConflicts([String: String])
        case spanningAttempts([NodeName: String])
    }

    /// The inbox size, which is far above what the probe and run limits allow in flight.
    private static let inboxLimit = 100_000

    let scope: MonitorScope
    /// The cluster in its log entries, notifications and metrics; `nil` if there is only one.
    let label: String?
    let engine: Engine
    let dependencies: Daemon.Dependencies
    let metrics: DaemonMetrics
    let nodeHealthTable: NodeHealthTable
    /// Distributes health checks among the instances, if the store is shared.
    let sharedProbes: SharedProbes?
    let inbox: AsyncStream<Input>.Continuation
    private let inputs: AsyncStream<Input>
    /// The inbox of the monitor of runbooks across clusters, which gets the probe results of all others.
    let spanningInbox: AsyncStream<Input>.Continuation?
    let health = MonitorHealth()
    let current: CurrentRunbooks
    let times = ProbeTimeouts()
    let slowdown = ProbeSlowdown()
    let batcher = ProbeResultBatcher()
    let answers = SharedAnswers()
    let problemWriter = ProblemWriter()
    /// The manual runs that have not started yet.
    let manualRuns = ManualRunQueue()

    init(
        _ scope: MonitorScope,
        engine: Engine,
        runbooks: [Daemon.Runbook],
        dependencies: Daemon.Dependencies,
        metrics: DaemonMetrics,
        nodeHealthTable: NodeHealthTable,
        sharedProbes: SharedProbes?,
        spanningInbox: AsyncStream<Input>.Continuation?
    ) {
        let configuration = engine.configuration.seen(by: scope)
        self.scope = scope
        self.label = engine.configuration.label(of: scope)
        self.engine = engine
        self.dependencies = dependencies
        self.metrics = metrics
        self.nodeHealthTable = nodeHealthTable
        self.sharedProbes = sharedProbes
        self.spanningInbox = spanningInbox
        self.current = CurrentRunbooks(runbooks, configuration, scope)
        (self.inputs, self.inbox) = AsyncStream.makeStream(bufferingPolicy: .bufferingOldest(Self.inboxLimit))
        self.expectMetrics(configuration)
    }

    var logger: Logger { self.dependencies.logger }
    var clusterKey: String? { self.scope.home }

    /// The current configuration with this monitor's nodes.
    var configuration: SelfhealConfiguration {
        self.engine.configuration.seen(by: self.scope)
    }

    /// The reason that this monitor is unhealthy, or `nil`.
    var healthProblem: String? {
        let configuration = self.pacedConfiguration
        return self.health.now.healthProblem(
            at: self.now,
            nodes: configuration.inventory.nodes.count { $0.monitor != nil },
            staleAfter: configuration.watch.lifetime(watching: configuration.inventory)
        ).map(self.labelled)
    }

    /// Replaces the runbooks, and makes the machine read the engine's configuration again.
    func adopt(_ runbooks: [Daemon.Runbook]) {
        self.current.change(runbooks, self.pacedConfiguration, self.scope)
        self.expectMetrics(self.configuration)
        self.inbox.yield(.reload)
    }

    /// Handles the inbox until the task is cancelled.
    func run(_ restored: MonitorMachine, resuming unfinished: [RunSummary]) async {
        var machine = restored
        await self.restartOutdatedRequests(except: unfinished)
        await withDiscardingTaskGroup { work in
            for summary in unfinished where summary.state != RunState.stopped.rawValue {
                self.log(
                    .warning,
                    "run_resumed",
                    "run \(summary.id) of '\(summary.runbook)' resumed",
                    self.about(summary.id)
                )
                work.addTask {
                    await self.drive(RunID(summary.id), of: summary.runbook)
                    await self.restartIfOutdated(RunID(summary.id))
                }
            }
            work.addTask { await self.health.timeOutFirstProbes() }
            work.addTask { await self.readLoad() }
            work.addTask { await self.problemWriter.run(for: self) }
            var alarm = Alarm(inbox: self.inbox, clock: self.engine.clock)
            var probeSources = self.probeSources
            var pace = ListingPace(at: self.now)
            func listProblems() {
                let start = self.now
                let problems = machine.openProblems
                self.health.update { $0.problems = problems }
                pace.record(problems: problems.count, from: start, to: self.now)
            }
            func perform(_ effects: [MonitorEffect], _ work: inout DiscardingTaskGroup, isTick: Bool = false) {
                let hasUpdate = effects.contains { if case .record = $0 { true } else { false } }
                if pace.isDue(hasUpdate: hasUpdate, isTick: isTick, at: self.now) {
                    listProblems()
                }
                if isTick, self.scope == .spanning {
                    self.health.update { [attempts = machine.attemptsByNode] in $0.attempts = attempts }
                }
                for effect in effects {
                    self.perform(effect, probeSources, &work)
                }
                alarm.set(machine.wakeAt)
            }
            func handle(_ event: MonitorEvent, _ work: inout DiscardingTaskGroup) {
                let isTick = if case .clockReached = event { true } else { false }
                if isTick {
                    alarm.didFire()
                }
                if case .runEnded = event, self.scope != .spanning {
                    machine.lastChanges = self.engine.lastChanges(in: probeSources.inventory)
                }
                let start = self.engine.debugControls.begin()
                let effects = machine.handle(event)
                if let start {
                    self.noteHandled(event, since: start)
                }
                perform(effects, &work, isTick: isTick)
                if case .alerted(let alerts, _) = event {
                    self.releaseFlush(of: alerts, unlessAnsweredBy: effects)
                }
                self.publishState(after: event, of: machine)
            }
            // This restores the problems, so it comes before the inputs that are already waiting.
            handle(.began(at: self.now), &work)
            for await input in self.inputs {
                switch input {
                case .manualRun(let run, let waits):
                    let others = machine.unended(of: run.binding.plan.runbook).map(\.run)
                    guard others.isEmpty || run.isAnyway || waits == 0 else {
                        work.addTask { await self.resubmit(run, behind: others, waits: waits) }
                        continue
                    }
                    self.manualRuns.add(run)
                    handle(run.event(at: self.now), &work)
                case .event(let event): handle(event, &work)
                case .reload:
                    let effects = await self.reconfigure(&machine)
                    probeSources = self.probeSources
                    perform(effects, &work)
                case .close(let problem, let person, let reason, let asker):
                    let result = machine.close(problem: problem, by: person, because: reason, at: self.now)
                    perform(result.effects, &work)
                    listProblems()
                    asker.resume(returning: result.refusal)
                case .barrier(let asker): asker.resume(returning: nil)
                case .lockConflicts(let conflicts): machine.lockConflicts = conflicts
                case .spanningAttempts(let attempts): machine.spanningAttempts = attempts
                case .doubted(let run): work.addTask { await self.notifyOfDoubts(of: run) }
                case .diagnose(let binding): work.addTask(priority: .utility) { await self.diagnose(binding) }
                case .admit(let run, let asker): asker.resume(returning: machine.admit(run))
                case .triggers(let asker): asker.resume(returning: machine.triggerStatuses)
                case .answers(let webhook, let asker): asker.resume(returning: machine.answers(to: webhook))
                case .why(let runbook, let asker):
                    asker.resume(returning: machine.explanation(of: runbook, at: self.now))
                }
            }
            alarm.silence()
            work.cancelAll()
        }
    }

    /// Copies the machine's state to where other tasks can read it.
    private func publishState(after event: MonitorEvent, of machine: MonitorMachine) {
        let now = self.now
        self.health.update { reading in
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
        switch event {
        case .healthChecked(let reports, let monitor, _) where self.scope != .spanning:
            for report in reports {
                if let node = report.target {
                    let reading = NodeReading(facts: report.facts, at: now)
                    self.nodeHealthTable.set(machine.health(of: node), of: node, reading, by: monitor)
                }
            }
        case .holdsChanged(let holds, let moment) where self.scope == .main:
            self.nodeHealthTable.history.add(holds.filter { $0.isDrain != true }, at: moment)
        case .runChanged(let run, let node, _): self.nodeHealthTable.history.add(.run(run), of: node, at: now)
        case .asked(let run, _, _, _, _, let parameters, _, _, _):
            self.nodeHealthTable.history.add(run, with: parameters, in: self.configuration.inventory, at: now)
        default: break
        }
    }

    private func noteHandled(_ event: MonitorEvent, since start: ContinuousClock.Instant) {
        let controls = self.engine.debugControls
        controls.end(.monitor, since: start)
        switch event {
        case .alerted(let alerts, _):
            for accepted in alerts {
                let text = "'\(accepted.runbook)' received \(accepted.alert.text)"
                controls.log(
                    .debug,
                    "alert",
                    self.labelled(text),
                    ["runbook": accepted.runbook, "cluster": self.label]
                )
            }
        case .resolved(let alerts, _):
            for alert in alerts {
                controls.log(.debug, "alert", self.labelled("\(alert.text) has resolved"), ["cluster": self.label])
            }
        default: break
        }
    }
}
