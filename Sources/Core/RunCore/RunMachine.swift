// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
package import RunPlan
package import RunVocabulary

/// The state machine that makes every decision for one run.
///
/// ```
///     ready ──started──▶ running the runbook ──▶ over
///       └ refused ────────────────────────────────▲
/// ```
///
/// The daemon, foreground runs, the simulator, recovery and replay all drive this value. It reads no clock and uses no
/// randomness, because both arrive in events. After each event, the driver reads ``wakeAt`` to schedule `clockReached`.
package struct RunMachine: Hashable, Sendable {
    private enum Stage: Hashable, Sendable {
        case ready
        case running(RunbookMachine)
        case over(RunOutcome)
    }

    private var context: RunContext
    private var stage: Stage = .ready
    /// The latest forecast of each gate.
    private var forecasts: [StepKey: String] = [:]

    /// Creates a machine.
    ///
    /// Pass `digest` if it is known or irrelevant. Otherwise it is computed when the first gate opens.
    /// Without ``Obligations`` it shows what the runbook would do unguarded.
    package init(binding: RunBinding, digest: String? = nil, hasObligations: Bool = true) {
        self.context = RunContext(binding: binding, digest: digest)
        self.context.obligations = hasObligations ? CopyOnWriteBox(Obligations()) : nil
    }

    /// Creates the machine of a proof, which shows what the runbook's own steps guarantee and so has no ``Obligations``.
    ///
    /// A terse machine does not explain its conditions and its ending, which saves a quarter of a search's time.
    package init(proving binding: RunBinding, isTerse: Bool = false) {
        self.context = RunContext(binding: binding, digest: "verified", isTerse: isTerse)
        self.context.logsChanges = binding.plan.undoesAnywhere
    }

    /// Creates the machine of a live run, which records the work that a retry continues.
    package init(recording binding: RunBinding, digest: String? = nil) {
        self.init(binding: binding, digest: digest)
        self.context.work = CopyOnWriteBox(WorkLog(of: binding, isRecording: true))
    }

    /// Creates the machine of a run that has ended, which only takes the settlements of its doubts.
    init(of binding: RunBinding, endedAs outcome: RunOutcome, _ reason: String, leaving doubts: [Doubt]) {
        self.init(binding: binding, hasObligations: false)
        (self.stage, self.context.reason) = (.over(outcome), reason)
        for doubt in doubts {
            self.context.leave(doubt.step, on: doubt.target, inDoubt: doubt.reason)
        }
    }

    /// Creates the machine of a dry run, which is driven with ``handleDryRun(_:)``.
    package init(dryRunOf binding: RunBinding) {
        self.context = RunContext(binding: binding)
        self.context.dryRun = CopyOnWriteBox(DryRunState())
    }

    mutating func updateDryRun(_ change: (inout RunContext) -> Void) {
        change(&self.context)
    }

    package var binding: RunBinding {
        self.context.binding
    }

    /// The run's outcome, once it has ended.
    package var outcome: RunOutcome? {
        if case .over(let outcome) = self.stage { outcome } else { nil }
    }

    package var reason: String {
        self.context.reason
    }

    /// When the driver must send `clockReached`, at the latest.
    package var wakeAt: Instant? {
        guard case .running(let runbook) = self.stage else {
            return nil
        }
        var moments = [runbook.wakeAt, self.context.obligations?.value.wakeAt(self.context)].compactMap { $0 }
        if let pause = self.context.pause {
            // No deadline passes during a pause.
            return moments.reduce(pause.value.wakeAt) { min($0, $1) }
        }
        if let deadline = runbook.openDeadline {
            moments.append(deadline)
        }
        runbook.visit { step in
            if let deadline = step.pendingDeadline {
                moments.append(deadline)
            }
            if let deadline = step.calledDeadline {
                moments.append(deadline)
            }
        }
        return moments.min()
    }

    /// Handles one event and returns the effects to execute.
    ///
    /// - Throws: ``ReplayError`` if the event contradicts the run's history. This stops the run but not the daemon.
    package mutating func handle(_ event: RunEvent) throws(ReplayError) -> [RunEffect] {
        if case .forecasted(let step, let text, _, _) = event {
            self.forecasts[step] = text
            return []
        }
        // If the wall clock is set back, the run's time stands still until the clock catches up.
        self.context.now = max(self.context.now, event.moment)
        if self.context.obligations != nil, self.outcome == nil {
            self.context.track(.received(event))
        }
        switch (self.stage, event) {
        // These precede the start of a triggered run that has waited for a lock.
        case (.ready, .resumed) where self.binding.triggerFacts != nil: break
        case (.ready, .triggerCleared):
            self.context.isTriggerResolved = true
        case (.ready, _) where self.context.isTriggerResolved && self.context.dependsOnTrigger:
            self.endUnstarted(as: .cancelled, reason: "its trigger resolved before it could start")
        case (.ready, .started):
            self.start()
        case (.ready, .refused(let reason, _)):
            self.endUnstarted(as: .failed, reason: reason)
        case (.ready, _):
            throw ReplayError("the first event of a run must be 'started'")
        case (.over, .settled(let key, let settlement, _)):
            self.settleAfterEnd(key, settlement)
        case (.over, _):
            self.context.note(.ignored(.alreadyEnded))
        case (.running, .abandoned):
            throw ReplayError("the run was abandoned")
        case (.running, .started), (.running, .refused):
            throw ReplayError("the run was started twice")
        case (.running, .cancelRequested(let person, let because, _)):
            self.cancel(by: person, because: because, undoing: false)
        case (.running, .undoRequested(let person, let because, _)):
            self.cancel(by: person, because: because, undoing: true)
        case (.running, .pauseRequested(let pause, _)):
            self.context.add(pause)
        case (.running, .continued): break
        case (.running, .triggerCleared):
            // A run that has begun its work decides itself whether this matters. Only a `pause` step reacts at once.
            self.context.isTriggerResolved = true
            if self.isDelayed, self.context.dependsOnTrigger {
                let reason = "its trigger resolved while it waited, and it has changed nothing"
                self.cancel(by: self.binding.requestedBy, because: reason, undoing: false)
            }
            if self.context.plan.states.contains(where: { $0.state.triggerGuardOfPause != nil }) {
                self.move { $0.handle(.clockReached(at: $1.now), &$1) }
            }
        case (.running, .resumed):
            self.move { runbook, context in runbook.resume(&context) }
        case (.running, _):
            self.noteUnexpectedInput(event)
            self.move { runbook, context in runbook.handle(event, &context) }
        }
        if self.context.isPaused {
            self.advancePause(after: event)
        }
        while self.context.hasFreeTurn() || self.context.consult({ $0.takeNews(&$1) }) == true {
            // A lane that waited for a command to end or a node to return may have missed the event.
            self.move { $0.handle(.clockReached(at: $1.now), &$1) }
        }
        if let obsolete = self.context.pause?.value.pauses.first(where: { $0.cause == .obsolete }) {
            let person = self.binding.isRequest ? RunBinding.daemonName : self.binding.requestedBy
            self.cancel(by: person, because: obsolete.reason, undoing: false)
        }
        if self.context.obligations != nil, self.outcome == nil {
            self.context.track(.handledEvent(awaitsOperator: self.isDelayed))
        }
        return self.context.takeEffects()
    }

    /// Handles an event of a model that lacks some data, and lets `guesser` decide the conditions over that data.
    package mutating func handle(_ event: RunEvent, guessing guesser: Guesser?) throws(ReplayError) -> [RunEffect] {
        guesser?.forget(event.opaqueSources + [.elapsed])
        self.context.guesser = guesser
        defer { self.context.guesser = nil }
        return try self.handle(event)
    }

    /// Calls `body` with every running step, outer steps first.
    private func visit(_ body: (StepMachine) -> Void) {
        if case .running(let runbook) = self.stage {
            runbook.visit(body)
        }
    }

    private mutating func start() {
        self.context.startedAt = self.context.now
        self.context.resolveSelections()
        self.context.track(.started)
        let runbook = RunbookMachine(self.context.plan.runbookRegions, startedAt: self.context.now)
        self.stage = .running(runbook)
        self.move { runbook, context in runbook.begin(&context) }
    }

    private mutating func endUnstarted(as outcome: RunOutcome, reason: String) {
        self.context.startedAt = self.context.now
        self.context.reason = reason
        self.stage = .over(outcome)
        self.context.ask(for: .finish(outcome, reason: reason))
    }

    private mutating func move(_ body: (inout RunbookMachine, inout RunContext) -> RunbookMachine.Ending?) {
        guard case .running(var runbook) = self.stage else {
            return
        }
        // Release the reference, so that the machine is mutated in place.
        self.stage = .ready
        self.context.reserveScopeCapacity()
        let ending = body(&runbook, &self.context)
        self.stage = .running(runbook)
        if let ending {
            self.endPause()
            let outcome = ending.outcome
            self.context.noteSummary(after: outcome)
            self.stage = .over(outcome)
            if !outcome.isEarly {
                self.context.clearDoubts()
            }
            self.context.ask(for: .finish(outcome, reason: self.context.reason))
        }
    }

    /// Passes an event to the pause, and continues the steps if that ends it.
    private mutating func advancePause(after event: RunEvent) {
        guard var pause = self.context.pause?.value else {
            return
        }
        if let ending = pause.handle(event, &self.context),
            !pause.renewApprovals(before: self.runningSteps, &self.context)
        {
            self.continueSteps(after: ending)
        } else {
            self.context.pause = CopyOnWriteBox(pause)
        }
    }

    /// Ends the pause of a run that is being cancelled or has ended, without renewing its approvals.
    @discardableResult
    private mutating func endPause() -> PauseMachine.Ending? {
        var pause = self.context.pause.take()?.value
        return pause?.abandon(&self.context)
    }

    private mutating func continueSteps(after ending: PauseMachine.Ending) {
        self.context.pause = nil
        self.context.note(.unpaused)
        self.context.changes.consent.close(with: ending.answer)
        self.context.work?.value.progress?.questions.close(with: ending.answer)
        // The cluster may have been changed manually during the pause.
        self.context.invalidateFacts()
        self.context.endedPause = CopyOnWriteBox(ending)
        defer { self.context.endedPause = nil }
        let event = RunEvent.continued(Continuation(.resume, by: self.binding.requestedBy), at: self.context.now)
        self.move { $0.handle(event, &$1) }
    }

    private mutating func cancel(by person: PersonName, because: String, undoing: Bool) {
        guard case .running(let runbook) = self.stage else {
            return
        }
        // The pause ends even if there is nothing left to cancel, so that the run can finish.
        self.context.wasCancelled = true
        defer {
            if let ending = self.endPause() {
                self.continueSteps(after: ending)
            }
        }
        guard !runbook.awaitsReturns else {
            return self.context.track(.lastWaitCancelled(by: person))
        }
        let stopsRollback = self.context.isRollingBack && !undoing
        guard !runbook.isCancelled || stopsRollback else {
            self.context.note(.ignored(.notWaitedFor("the run is already being cancelled")))
            return
        }
        guard !runbook.isFinalizing else {
            self.context.note(.ignored(.notWaitedFor("the run is finishing: only 'finally' is left")))
            return
        }
        self.context.isRollingBack = undoing && (runbook.isInMain || runbook.isUndoing)

        var reason =
            "cancelled \(self.context.isRollingBack ? "with an undo " : "")by \(person)"
            + (because.isEmpty ? "" : ": \(because)")
        if runbook.isFailing || runbook.isCancelled {
            reason = "\(self.context.reason); \(reason)"
        }
        self.context.isCancelling = true
        self.move { runbook, context in runbook.cancel(because: reason, &context) }
        self.context.isCancelling = false
    }

    /// Records the resolution of a doubt after the run has ended.
    ///
    /// It has no further effect.
    private mutating func settleAfterEnd(_ key: StepKey, _ settlement: Settlement) {
        let left = self.context.leftInDoubt.filter { doubt in
            doubt.step == key && (settlement.target == nil || doubt.target == settlement.target)
        }
        guard !left.isEmpty else {
            self.context.note(.ignored(.settlement(key, reason: "that step has no command in doubt")))
            return
        }
        for doubt in left {
            self.context.leave(key, on: doubt.target, inDoubt: nil)
        }
    }

    /// Notes why a vote or resolution had no step waiting for it.
    private mutating func noteUnexpectedInput(_ event: RunEvent) {
        switch event {
        case .voted(let key, let vote, _):
            if !self.openGates.contains(where: { $0.gate.step == key }) {
                self.context.note(.ignored(.vote(key, vote.person, .gateNotOpen)))
            }
        case .settled(let key, let settlement, _):
            let isInDoubt = self.doubts.contains { doubt in
                doubt.step == key && (settlement.target == nil || doubt.target == settlement.target)
            }
            if !isInDoubt {
                self.context.note(.ignored(.settlement(key, reason: "that step has no command in doubt")))
            }
        default: break
        }
    }
}

// MARK: - Operator queries

extension RunMachine {
    package struct Doubt: Hashable, Sendable {
        package let step: StepKey
        package let target: NodeName?
        package let reason: String

        /// Returns the command with which an operator records the result.
        package func settleCommand(in run: RunID, namingTarget: Bool = true) -> String {
            let target = namingTarget ? self.target.map { " --target \($0)" } ?? "" : ""
            let step = ShellWords.quote(self.step.text)
            return "selfheal settle \(run) \(step)\(target) --happened (or --not-happened) --reason \"…\""
        }
    }

    /// The gates that wait for approval.
    package var openGates: [ApprovalGate] {
        var gates = self.context.pause?.value.renewals ?? []
        self.visit { step in
            if case .asking(var gate) = step.phase {
                gate.gate.forecast = self.forecasts[step.key]
                gates.append(gate)
            }
        }
        return gates
    }

    /// The reasons that the run is paused, or `nil` if it is not.
    package var pause: PauseReport? {
        self.context.pause?.value.report(.repeated, self.context)
    }

    /// The way in which a cancel with an undo stops a run.
    package enum UndoResponse: Hashable, Sendable {
        case rollBack
        /// The run cannot be rolled back.
        case cancel(because: String)
        /// The run cannot be rolled back, and a cancel would leave its work half done.
        case pause(because: String)
        /// No step is left that a cancel could stop.
        case refuse(because: String)
    }

    /// Whether ``undoResponse`` is a rollback, provided that the runbook has an `undo`.
    var mayRollBack: Bool {
        guard case .running(let runbook) = self.stage else {
            return false
        }
        return !runbook.isFinalizing && !runbook.isCancelled && !self.context.isRollingBack
            && (runbook.isInMain || runbook.isUndoing)
    }

    package var undoResponse: UndoResponse {
        guard case .running(let runbook) = self.stage else {
            return self.outcome.map { .refuse(because: "it has ended as \($0.rawValue)") }
                ?? .cancel(because: "it has not started")
        }
        guard !runbook.isFinalizing else {
            return .refuse(because: "it is already ending, and only 'finally' is left")
        }
        guard !runbook.isCancelled, !self.context.isRollingBack else {
            let rollback = self.context.isRollingBack ? "with" : "without"
            return .refuse(because: "it is already ending, after a cancel \(rollback) an undo")
        }
        guard self.mayRollBack else {
            return .pause(because: "it has already failed, and a cancel would interrupt its 'on_failure'")
        }
        let plan = self.context.plan
        guard !plan.states.contains(where: { $0.state.undo != nil }) else {
            return .rollBack
        }
        let reason = "no step of its runbook has an 'undo'"
        let down = self.nodesDownAfterCancel
        return down.isEmpty
            ? .cancel(because: reason)
            : .pause(because: "\(reason), and a cancel could leave \(down.abbreviatedList) stopped")
    }

    /// The nodes that the run has stopped or is stopping, unless a cleanup or `finally` may start them.
    private var nodesDownAfterCancel: [NodeName] {
        let plan = self.context.plan
        let mayStart = plan.regions.filter { $0.role == .finally || $0.role == .cleanup }.flatMap(\.states).contains {
            plan.holds(in: $0) { $0.action.effect == .starts || $0.action.effect == .restarts }
        }
        return mayStart ? [] : Set(self.context.ledger.stops.filter { $0.effect != .fences }.map(\.node)).sorted()
    }

    /// The completed steps that an undo would reverse, the latest first.
    package var stepsToUndo: [StepKey] {
        self.context.undoable.reversed().map(\.key)
    }

    /// The changes that the run has made and not reversed so far.
    package var leftovers: Leftovers {
        self.context.leftovers(after: self.outcome)
    }

    /// The unresolved doubts of an ended run.
    ///
    /// Empty while it is running or if it succeeded.
    package var leftInDoubt: [Doubt] {
        if case .over = self.stage { self.context.leftInDoubt } else { [] }
    }

    /// The doubts that only an operator can resolve.
    package var doubts: [Doubt] {
        var doubts = self.context.doubtsBeforeCleanup
        self.visit { step in
            if case .commanding(let command) = step.phase {
                doubts += command.doubts.map { Doubt(step: step.key, target: $0.target, reason: $0.reason) }
            }
        }
        return doubts
    }

    /// The commands that began and whose end is not known.
    package var inFlight: [Action] {
        var acts: [Action] = []
        self.visit { step in
            if case .commanding(let command) = step.phase {
                acts += command.inFlight
            }
        }
        return acts
    }

    /// The nodes that the run has restarted and must still see back.
    package var awaitedNodes: [NodeName] {
        self.context.nodes(that: .awaited)
    }

    /// Whether a pending probe is one by which the run checks its obligations, and not one of a step.
    package func checksObligations(with request: RequestID) -> Bool {
        self.context.obligations?.value.rounds.request == request
    }

    /// Whether the steps are over, and the run waits only for its nodes to be back.
    var awaitsReturns: Bool {
        if case .running(let runbook) = self.stage { runbook.awaitsReturns } else { false }
    }

    /// The targets that each running step has still to begin, in order.
    package var laterTargets: [StepKey: [NodeName]] {
        var targets: [StepKey: [NodeName]] = [:]
        self.visit { step in
            if case .commanding(let command) = step.phase {
                targets[step.key] = command.laterTargets
            }
        }
        return targets
    }

    /// Returns the commands that the engine has deferred for this cause.
    package func actions(deferredBy cause: PauseCause) -> [Action] {
        var acts: [Action] = []
        self.visit { step in
            if case .commanding(let command) = step.phase {
                acts += command.lanes.compactMap { $0.action(deferredBy: cause) }
            }
        }
        return acts
    }

    /// The running steps, innermost last.
    package var runningSteps: [StepKey] {
        var keys: [StepKey] = []
        self.visit { keys.append($0.key) }
        return keys
    }
}

/// The journal contradicts the plan.
///
/// The run stops, and the replaying caller names the record.
package struct ReplayError: Error, Hashable, Sendable {
    package let message: String

    package init(_ message: String) {
        self.message = message
    }
}

// MARK: - Verifier support

extension RunMachine {
    func mixState(into fingerprint: inout StateFingerprint, _ view: PlanRelevance) {
        switch self.stage {
        case .ready: fingerprint.mix(0)
        case .running(let runbook): runbook.mix(into: &fingerprint, view, self.context)
        case .over(let outcome):
            fingerprint.mix(4)
            fingerprint.mix(outcome.rawValue)
            return
        }
        self.context.mix(into: &fingerprint, view, self.ahead(view))
    }

    /// Whether the main list is running.
    ///
    /// The run's deadline applies only there.
    package var isInMain: Bool {
        if case .running(let runbook) = self.stage { runbook.isInMain } else { false }
    }

    /// Calls `body` with every running step.
    ///
    /// Use it only for inspection, never for decisions.
    func eachStep(_ body: (StepMachine) -> Void) {
        self.visit(body)
    }

    /// The moment at which the run's deadline would be enforced, if it still can be.
    var openRunDeadline: Instant? {
        if case .running(let runbook) = self.stage { runbook.openDeadline } else { nil }
    }

    /// Returns the run's live state and reachable steps.
    package func ahead(_ view: PlanRelevance) -> PlanRelevance.Live {
        if case .running(let runbook) = self.stage { runbook.ahead(view) } else { view.liveAnywhere }
    }

    var knowledge: RunContext {
        self.context
    }
}
