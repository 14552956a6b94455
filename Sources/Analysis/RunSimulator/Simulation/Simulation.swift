// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import Monitoring
import ProblemTracking
import RunActions
import RunCore
package import RunPlan
import RunVocabulary
package import RunbookSource

/// Simulates a run of a plan in a scenario, in virtual time.
///
/// It drives the same ``RunMachine`` as the daemon, by the same rules: an event is handled before its effects start, an
/// action is bracketed by `began` and `ended`, and `clockReached` arrives when the machine requested it. Only the
/// cluster is simulated, and time jumps from event to event. The same plan, scenario and seed give byte-identical
/// results.
///
/// If the scenario has a `watch`, the daemon's ``MonitorMachine`` starts the run, subject to its guard rails and
/// approvals. Otherwise the runbook is simulated alone. In both cases every action passes the live engine's
/// ``Admission``. Locks are not simulated.
package struct Simulation {
    /// An event for the driver, other than the cluster's own changes and the machine's timers.
    ///
    /// Nearly all are monitor probes, so the large cases are indirect to keep those small.
    enum DriverEvent: Sendable {
        indirect case fault(Scenario.Fault)
        case start
        case monitorRound
        /// The daemon's alarm.
        ///
        /// It is ignored if the alarm has since been reset.
        case watchWakes(Instant)
        case watchEnds(afterRun: Int)
        case loadPoll
        indirect case sent(Scenario.SentAlert)
        /// A monitor probe of the node at this ``MonitoredNodes`` index.
        case monitored(Int, silent: Bool)
        case healthChecked(RequestID, NodeName)
        case silence(RequestID, NodeName)
        case answered(RequestID)
        /// The answer to a probe or a question of the run's obligations.
        indirect case checked(RunEvent)
        indirect case begins(Action)
        case ends(EffectID)
        indirect case votes(StepKey, Scenario.Person)
        indirect case notified(Notice)
        /// The daemon cancels a run whose cause ended before its start was approved.
        case withdrawn(String)
    }

    /// The maximum number of events, far above what a six-hour wait with one probe per second needs.
    private static let eventLimit = 2_000_000
    /// A rate limit on events: an initial burst, plus `pace` per node and second.
    ///
    /// It reports a busy loop early.
    private static let burst = 100_000
    private static let pace: Int64 = 20
    /// The maximum number of changes while the cluster settles, which exceeds the starts, elections and catch-ups of a
    /// thousand nodes.
    private static let settleLimit = 10_000

    let plan: Plan
    let scenario: Scenario
    let seed: UInt64
    let parameters: [String: Fact]
    var clusterState: SimulatedCluster
    /// The generator for approvers, network delays and monitors.
    ///
    /// It is separate from the cluster's, so that more probes do not change the cluster's behaviour.
    var generator: SplitMix64
    var queue = EventQueue<DriverEvent>()
    var now = Instant(milliseconds: 0)
    var machine: RunMachine?
    /// The run's next wake-up time.
    ///
    /// It is cached after each event, because computing it visits all running steps.
    var runWakesAt: Instant?
    var runs: [SimulationResult.Run] = []
    var watches: [TriggerEvaluator] = []
    /// The last finding of each instance of each trigger.
    var findings: [[TriggerEvaluator.Instance: TriggerEvaluator.Finding]] = []
    var health: [NodeName: HealthModel] = [:]
    var monitored: MonitoredNodes
    /// The simulated daemon, if the scenario has one.
    var watch: SimulatedDaemon?
    /// Whether idle monitoring rounds are skipped.
    var skipsIdleRounds = true
    var quiet = IdleFastForward()
    var admission: Admission?
    var records = NodeClaims()
    var healthChecks: [RequestID: HealthCheck] = [:]
    var probeCounts: [ProbeSite: Int] = [:]
    /// The facts that `probe_results` last gave for each node's monitors.
    var givenObservations: [NodeName: [String: Fact]] = [:]
    var acts: [EffectID: RunningAction] = [:]
    var gates: [StepKey: Gate] = [:]
    /// Lets a test inspect the run and the cluster when a gate opens.
    var onGate: (@Sendable (Gate, Simulation) -> Void)?
    /// The number of questions after failures that each person has answered.
    var answerCounts: [PersonName: Int] = [:]
    private var escalations = SimulatedEscalations()
    var timeline: [TimelineEntry] = []
    var path: [StepKey] = []
    /// By step: the fields of its results that the scenario did not give.
    var assumedFields: [StepName: Set<String>] = [:]
    var stepReads: StepReadsCache?
    var assumptions: [String]
    var advice: [String] = []
    var guesses = Guesses()
    var assumptionLog = AssumptionLog()
    let expressionSites: [String: ExpressionSite]
    /// The time at which each wait for opaque data was first held back.
    var waitingSince: [OpaqueSource: Instant] = [:]
    /// Whether a run has tried to send a command that changes something.
    var hasActed = false
    /// The steps whose conditions were decided by an assumption.
    var assumedSteps: Set<StepName> = []
    private var moments: [SimulationResult.Moment] = []
    /// Whether a vote is being handled, which distinguishes an answered gate from one that timed out.
    private(set) var isHandlingVote = false
    var verbs: [StepKey: (verb: String, since: Instant)] = [:]
    /// The decision of a `choose`, kept until its destination step is entered.
    var narration = Narration()
    var choice: (step: StepKey, because: String)?
    private(set) var ending: SimulationResult.Ending?
    private var isRunaway = false
    /// The client impact.
    ///
    /// It is measured only on request, because it scans every partition after each event.
    private var impact: ClientImpact?

    /// A probe that is waiting for answers.
    struct HealthCheck: Sendable {
        let order: ProbeRequest
        let isObservation: Bool
        let began: Instant
        var reports: [ProbeReport] = []
        var missing: Int
        /// The step of an ssh probe whose output `commands` may give.
        var step: StepName?
        /// The step whose `probe_results` apply.
        var resultStep: StepName?
    }

    struct RunningAction: Sendable {
        let act: Action
        let ticket: NodeClaims.Ticket
        var report: CommandReport
        var happens: Bool
        var isRefused = false
    }

    private init(plan: Plan, scenario: Scenario, seed: UInt64, parameters: [String: Fact]) {
        self.plan = plan
        self.scenario = scenario
        self.assumptions = scenario.choices
        self.expressionSites = scenario.assumesSuccess ? ExpressionSite.all(in: plan) : [:]
        self.seed = seed
        self.parameters = parameters
        self.clusterState = SimulatedCluster(scenario, seed: seed)
        self.clusterState.hasCleanup = plan.hasCleanup
        self.generator = SplitMix64(seed: ~seed)
        self.monitored = MonitoredNodes(self.clusterState.inventory)
    }

    /// Simulates one run.
    ///
    /// `given` holds parameter texts by name, which override the scenario's. The client impact is measured only on
    /// request. Skipping idle monitoring rounds affects only the speed.
    ///
    /// - Returns: The result and any diagnostics. There is no result if the parameters are invalid.
    package static func run(
        _ plan: Plan,
        in scenario: Scenario,
        seed: UInt64,
        given: [String: String] = [:],
        countsToll: Bool = false,
        skipsIdleRounds: Bool = true
    ) -> (result: SimulationResult?, diagnostics: [Diagnostic]) {
        let scenario = scenario.fixingAssumptions(for: plan, given: given)
        var (prepared, diagnostics) = self.prepare(plan, in: scenario, seed: seed, given: given)
        guard var simulation = prepared.take() else {
            return (nil, diagnostics)
        }
        simulation.impact = countsToll ? ClientImpact() : nil
        simulation.skipsIdleRounds = skipsIdleRounds
        simulation.walk()
        simulation.settleCluster()
        if scenario.assumesSuccess, simulation.result.isSuccessful {
            // A generated cluster has only one kind of quorum, which a successful run has evidently handled.
            diagnostics.removeAll(where: simulation.emptySelections().contains)
        }
        diagnostics += simulation.problem.map { [$0] } ?? []
        var result = simulation.result
        simulation.escalations.add(to: &result, endingAt: simulation.now)
        return (result, diagnostics)
    }

    /// Simulates a scenario whose assumptions are fixed, and also returns the alternatives to them.
    static func trial(
        of plan: Plan,
        in scenario: Scenario,
        given: [String: String]
    ) -> (SimulationResult, AssumptionLog)? {
        guard var simulation = self.prepare(plan, in: scenario, seed: 1, given: given).simulation else {
            return nil
        }
        simulation.walk()
        simulation.settleCluster()
        return (simulation.result, simulation.assumptionLog)
    }

    /// Returns the mismatches between a scenario and a plan, without simulating.
    package static func mismatches(of scenario: Scenario, with plan: Plan) -> [Diagnostic] {
        self.prepare(plan, in: scenario, seed: 1, given: [:]).diagnostics
    }

    /// Prepares a simulation and returns it with any diagnostics.
    ///
    /// The simulation is `nil` if it cannot start.
    static func prepare(
        _ plan: Plan,
        in scenario: Scenario,
        seed: UInt64,
        given: [String: String]
    ) -> (simulation: Simulation?, diagnostics: [Diagnostic]) {
        var plan = plan
        let invalidSettings = SimulationParameters.applySettings(of: scenario, to: &plan)
        let (parameters, diagnostics) = SimulationParameters.resolve(plan, scenario, given: given)
        guard let parameters, invalidSettings.isEmpty else {
            return (nil, diagnostics + invalidSettings)
        }
        // Alert and cron triggers need a simulated daemon.
        let hasTrigger = !plan.triggers.isEmpty || scenario.watch != nil && !(plan.alerts ?? []).isEmpty
        if scenario.start == .onTrigger, !hasTrigger {
            return (nil, diagnostics + [.noTrigger(plan.runbook, at: scenario.span)])
        }
        let derived = scenario.derivingServices(of: plan)
        let simulation = Simulation(plan: plan, scenario: derived, seed: seed, parameters: parameters)
        if let problem = plan.problem(withNodesIn: parameters, simulation.clusterState.inventory) {
            let help = "name a node of the scenario's 'cluster'"
            return (nil, diagnostics + [.simulationParameter(problem, at: scenario.span, help: help)])
        }
        let others = simulation.emptySelections() + simulation.unaskedAnswers() + simulation.strayMishaps()
        return (simulation, diagnostics + others)
    }

    // MARK: Advancing time

    mutating func walk() {
        self.prepare()
        let limit = Instant(milliseconds: self.scenario.until.count)
        let pace = Self.pace * Int64(max(1, self.clusterState.inventory.nodes.count))
        var events = 0
        while self.ending == nil, !self.isRunaway, let moment = self.nextMoment(), moment <= limit {
            events += 1
            self.now = max(self.now, moment)
            self.step()
            let allowed = Self.burst + Int(self.now.milliseconds / 1_000 * pace)
            self.isRunaway = events >= min(allowed, Self.eventLimit)
        }
        if self.ending == nil {
            self.now = self.isRunaway ? self.now : limit
            self.giveUp()
        }
    }

    /// Lets the cluster settle after the run, because the run's effects may show only then.
    private mutating func settleCluster() {
        var notes: [SimulatedCluster.Note] = []
        for _ in 0..<Self.settleLimit {
            guard let moment = self.clusterState.nextMoment else {
                break
            }
            self.clusterState.advance(to: moment)
            self.impact?.take(self.clusterState, at: moment)
            notes += self.clusterState.takeNotes()
        }
        // The timeline omits the details of settling, unless they include harm.
        if notes.contains(where: \.isHarm) {
            self.record(notes)
        }
    }

    /// Returns the time of the next event.
    ///
    /// It is `mutating` only to avoid a copy of this large value.
    private mutating func nextMoment() -> Instant? {
        var soonest = Soonest()
        soonest.add(self.queue.nextMoment)
        soonest.add(self.clusterState.queue.nextMoment)
        soonest.add(self.runWakesAt)
        for index in self.watches.indices {
            soonest.add(self.watches[index].wakeAt)
        }
        return soonest.moment
    }

    /// Handles one event.
    ///
    /// The cluster's own changes come first, then the queued events, then the machine's timer.
    private mutating func step() {
        if let moment = self.clusterState.queue.nextMoment, moment <= self.now {
            self.clusterState.advance(to: self.now)
            self.quiet.recordChange()
            self.recordClusterEvent()
        } else if let moment = self.queue.nextMoment, moment <= self.now, let due = self.queue.take() {
            self.clusterState.advance(to: self.now)
            self.happen(due.event)
            self.recordClusterEvent()
        } else if self.machine != nil {
            self.handle(.clockReached(at: self.now))
        } else {
            self.watchClock()
        }
    }

    private mutating func prepare() {
        self.note(.clusterState, self.clusterState.summary, isDetail: false)
        for fault in self.scenario.faults where self.generator.happens(fault.chance) {
            self.queue.add(.fault(fault), at: Instant(milliseconds: self.generator.length(in: fault.when).count))
        }
        switch self.scenario.start {
        case .at(let moment): self.queue.add(.start, at: Instant(milliseconds: moment.count))
        case .onTrigger where self.scenario.watch != nil:
            self.beginWatch()
            return
        case .onTrigger:
            self.findings = self.plan.triggers.map { _ in [:] }
            self.watches = self.plan.triggers.map { trigger in
                TriggerEvaluator(
                    trigger: trigger,
                    of: self.plan,
                    parameters: self.parameters,
                    inventory: self.clusterState.inventory.withPlaceholderClusters(of: self.plan),
                    staleAfter: self.scenario.monitors.staleAfter
                )
            }
        }
        self.queue.add(.monitorRound, at: self.now)
    }

    private mutating func happen(_ happening: DriverEvent) {
        switch happening {
        case .fault(let fault):
            self.note(.fault, fault.text)
            self.clusterState.inject(fault.kind, fault.nodes)
            self.quiet.recordChange()
        case .start: self.startAlone(because: "the scenario starts \(self.plan.runbook)")
        case .monitorRound: self.beginMonitorRound()
        case .watchWakes(let alarm): self.wakeWatch(alarm)
        case .watchEnds(let run): self.endWatch(afterRun: run)
        case .loadPoll: self.pollLoad()
        case .sent(let alert): self.take(alert)
        case .monitored(let place, let isSilent): self.finishMonitoring(place, isSilent: isSilent)
        case .healthChecked(let request, let node): self.healthCheck(request, at: node)
        case .silence(let request, let node): self.report(request, node, SimulatedProcess.silence)
        case .answered(let request): self.finishProbe(request)
        case .checked(let answer): self.handle(answer)
        case .begins(let act): self.begin(act)
        case .ends(let effect): self.end(effect)
        case .votes(let step, let person): self.vote(at: step, person)
        case .withdrawn(let reason): self.handle(.cancelRequested(by: "selfheal", because: reason, at: self.now))
        case .notified(let notice):
            let deliveries = notice.channels.map { Delivery(channel: $0, failure: nil) }
            self.handle(.notified(notice.id, deliveries: deliveries, at: self.now))
        }
    }

    mutating func startAlone(
        because reason: String,
        given: [String: Fact] = [:],
        triggerFacts: [String: [String: Fact]]? = nil
    ) {
        guard self.machine == nil else {
            return
        }
        self.note(.trigger, reason)
        self.watches = []
        let onEvidence: RunBinding.EvidenceStart? =
            self.scenario.watch?.repairsUnattended == true ? .unattendedRepairs : nil
        self.start(
            "rehearsal",
            of: self.plan,
            self.parameters.merging(given) { $1 },
            onEvidence: onEvidence,
            triggerFacts: triggerFacts
        )
    }

    mutating func start(
        _ run: RunID,
        of plan: Plan,
        _ parameters: [String: Fact],
        onEvidence: RunBinding.EvidenceStart? = nil,
        triggerFacts: [String: [String: Fact]]? = nil
    ) {
        self.runs.append(SimulationResult.Run(startedAt: self.now, endedAt: self.now, ending: nil))
        var binding = RunBinding(
            run: run,
            plan: plan,
            parameters: parameters,
            inventory: self.clusterState.inventory.withPlaceholderClusters(of: plan),
            requestedBy: "selfheal"
        )
        binding.onEvidence = onEvidence
        binding.isJob = self.scenario.start == .onTrigger && !plan.hasRepairTriggers ? true : nil
        binding.triggerFacts = triggerFacts
        binding.monitorInterval = self.scenario.monitors.every
        binding.incident = self.scenario.start == .onTrigger ? run.text : nil
        self.machine = RunMachine(
            binding: binding,
            hasObligations: self.scenario.guardRails.areApplied
        )
        self.narration = Narration()
        self.guesses = Guesses()
        self.admission = self.makeAdmission(for: binding)
        let refusal = binding.emptinessRefusals.first?.message
        self.handle(refusal.map { .refused(reason: $0, at: self.now) } ?? .started(at: self.now))
    }

    /// Passes an event to the machine and executes its effects.
    mutating func handle(_ event: RunEvent) {
        // Move the machine out, so that it is uniquely referenced and is not copied.
        guard var machine = self.machine.take() else {
            return
        }
        self.isHandlingVote = if case .voted = event { true } else { false }
        do {
            let guesser = self.makeGuesser()
            let effects = try machine.handle(event, guessing: guesser)
            if let guesser {
                self.recordGuesses(of: guesser)
            }
            self.runWakesAt = machine.wakeAt
            self.machine = machine
            for effect in effects {
                self.watch?.remarks.add(effect)
                self.perform(effect)
                if let rules = self.scenario.escalation {
                    self.escalations.apply(effect, of: machine.binding, at: self.now, rules)
                }
            }
            self.reportHolds(after: event, causing: effects, of: machine.binding)
            self.reportRunToMonitor()
        } catch {
            preconditionFailure("a rehearsal starts a run once and first: \(error.message)")
        }
    }

    mutating func finish(_ ending: SimulationResult.Ending) {
        self.ending = self.ending ?? ending
    }

    // MARK: Record

    mutating func note(
        _ kind: TimelineEntry.Kind,
        step: StepKey? = nil,
        target: NodeName? = nil,
        _ text: String,
        shown: String? = nil,
        isDetail: Bool? = nil
    ) {
        var entry = TimelineEntry(at: self.now, kind, step: step, target: target, text)
        (entry.label, entry.shown) = (step.flatMap(self.narration.label), shown)
        entry.isDetail = isDetail ?? entry.isDetail
        self.timeline.append(entry)
    }

    mutating func trace(_ what: SimulationResult.Moment.What) {
        self.moments.append(SimulationResult.Moment(at: self.now, what: what))
    }

    private mutating func recordClusterEvent() {
        self.impact?.take(self.clusterState, at: self.now)
        self.record(self.clusterState.takeNotes())
    }

    private mutating func record(_ notes: [SimulatedCluster.Note]) {
        for note in notes {
            self.timeline.append(TimelineEntry(at: note.at, note.isHarm ? .harm : .clusterState, note.text))
        }
    }

    private var result: SimulationResult {
        var result = SimulationResult(
            scenario: self.scenario.name,
            runbook: self.plan.runbook,
            seed: self.seed,
            ending: self.ending ?? .unfinished(waitsFor: []),
            timeline: self.timeline,
            path: self.path,
            moments: self.moments,
            startedAt: self.runs.first?.startedAt,
            endedAt: self.watch?.lastEnd?.at ?? self.now,
            runs: self.runs.map { run in
                run.ending == nil ? .init(startedAt: run.startedAt, endedAt: self.now, ending: self.ending) : run
            },
            impact: self.impact,
            assumptions: self.assumptions
        )
        (result.advice, result.hasActed) = (self.advice, self.hasActed)
        result.usedEntries = self.clusterState.usedEntries
        result.assumedSteps = self.assumedSteps
        return result
    }

    // MARK: Unfinished simulations

    private mutating func giveUp() {
        if let last = self.watch?.lastEnd {
            self.finish(last.ending)
        } else if let machine = self.machine {
            self.finish(.unfinished(waitsFor: self.waits(of: machine)))
        } else if case .at = self.scenario.start {
            self.finish(.notStarted(reason: "the scenario ends before it starts the run"))
        } else {
            self.finish(.notStarted(reason: self.quietReason))
        }
    }

    /// The reason that no trigger fired, from the last decision.
    private var quietReason: String {
        if let decision = self.watch?.machine.decision(on: self.plan.runbook), decision.kind != .quiet {
            return decision.reason
        }
        let findings = self.findings.flatMap { $0.sorted { $0.key < $1.key }.map(\.value) }
        return switch findings.first(where: { $0 != .quiet }) {
        case .unknown(let reason): "the trigger's condition is unknown: \(reason)"
        case .holding(let since, let until):
            "the trigger's condition has been true since T+\(since.sinceStart) and would fire at "
                + "T+\(until.sinceStart)"
        case .quiet, .fired, nil: "the trigger's condition is false"
        }
    }

    private func waits(of machine: RunMachine) -> [String] {
        let doubts = machine.doubts.map { doubt in
            "an operator to settle \(doubt.step)\(doubt.target.map { " on \($0)" } ?? "")"
        }
        let gates = machine.openGates.map { "\($0.gate.kind.noun) at \($0.gate.step)" }
        let acts = machine.inFlight.map { "\($0.summary) on \($0.target?.text ?? "this machine")" }
        let questions = machine.pause.map { ["an operator's answer (\($0.text))"] } ?? []
        let returns = machine.awaitedNodes.isEmpty ? [] : ["\(machine.awaitedNodes.abbreviatedList) to be back"]
        let all = Array([doubts, gates, acts, questions, returns].joined())
        return all.isEmpty ? machine.runningSteps.suffix(1).map { "step \($0)" } : all
    }

    private var problem: Diagnostic? {
        let span = self.scenario.span
        switch self.ending {
        case .unfinished(let waits) where self.isRunaway:
            return .simulationRunsAway(
                self.plan.runbook,
                after: self.now.elapsed(since: Instant(milliseconds: 0)),
                waitsFor: waits,
                at: span
            )
        case .unfinished(let waits):
            return .simulationDoesNotEnd(self.plan.runbook, after: self.scenario.until, waitsFor: waits, at: span)
        case .notStarted(let reason) where self.plan.autonomy != .observe && self.watch?.isSuppressed != true:
            return .triggerDidNotFire(self.plan.runbook, within: self.scenario.until, why: reason, at: span)
        case .notStarted, .ended, nil: return nil
        }
    }

    private func unaskedAnswers() -> [Diagnostic] {
        Scenario.Answer.unexpectedOnes(among: self.scenario.answers, to: self.plan).map { answer, asked in
            .answerToNothing(answer.question.text, self.plan.runbook, at: answer.span, asked: asked)
        }
    }
}

extension Scenario.Fault {
    /// `kafka1 and kafka2 are killed`.
    fileprivate var text: String {
        let names = self.nodes.map(\.text).joined(separator: ", ")
        let verb = self.nodes.count == 1 ? "is" : "are"
        return switch self.kind {
        case .kill: "\(names) \(verb) killed"
        case .wipe: "\(names) \(verb) killed and wiped"
        case .cut: "\(names) \(verb) disconnected from the network"
        case .hang: "\(names) \(self.nodes.count == 1 ? "hangs" : "hang")"
        case .heal: "\(names) \(verb) reachable and responsive again"
        case .start: "\(names) \(verb) started outside the run"
        case .isolate: "\(names) \(verb) disconnected from the other controllers"
        case .fillDisk: "the disk of \(names) fills up"
        case .failDirectory: "a log directory of \(names) goes offline"
        }
    }
}
