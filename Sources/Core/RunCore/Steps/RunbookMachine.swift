// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// Executes one runbook, either the run's own or a called one.
///
/// ```
///     ready ──▶ main ──ends──────────────────────────────────────▶ finally ──▶ reporting ──▶ over
///                 │ fails ──▶ undoing ──▶ on_failure ──ends──────────▲
///                 └ cancel ─────────────────────────────────────────┘
/// ```
///
/// *Undoing* is skipped unless `on_failure` has `undo: true`. A cancel with an undo passes through it, and not through
/// `on_failure`. `finally` runs at every end and cannot be stopped. A caller never undoes these cleanup actions.
/// The undos that must precede a cleanup have already run in *main* (``RollbackCauses``).
/// Before it reports, a run waits for the nodes that it has restarted (``Obligations``).
/// *Reporting* is skipped without `report_to`. It comes last, so that it sends the final outcome.
struct RunbookMachine: Hashable, Sendable {
    enum Move: Hashable, Sendable {
        case enter
        case handle(RunEvent)
        /// Resume.
        ///
        /// `isOverdue` means that the deadline passed while no engine was running.
        case resume(isOverdue: Bool)
        case cancel
    }

    struct Ending: Hashable, Sendable {
        var outcome: RunOutcome
        /// Whether stopping it left an action in doubt.
        var isInDoubt: Bool
    }

    private enum Stage: Hashable, Sendable {
        case ready
        case main(CopyOnWriteBox<SequenceMachine>)
        case undoing(CopyOnWriteBox<UndoMachine>)
        case onFailure(CopyOnWriteBox<SequenceMachine>)
        case finally(CopyOnWriteBox<SequenceMachine>)
        /// The run's own runbook waits for the nodes that it has restarted.
        case awaitingReturns
        indirect case reporting(Notice)
        case over
    }

    private let regions: RunbookRegions
    /// The prefix of its step keys.
    private let prefix: String
    /// The scope around all its steps.
    ///
    /// After the main list, it includes that list's results.
    private(set) var outer: Scope
    /// The start of its deadline, which a pause moves forward.
    private var startedAt: Instant
    private var stage: Stage = .ready
    /// The outcome to report once `on_failure` and `finally` have run.
    private var verdict: RunOutcome = .succeeded
    /// The `finish` step that has set the verdict, if any.
    private var finish: Finish?
    private var isInDoubt = false
    /// The values of `run.step` and `run.reason` when the cleanup lists began.
    ///
    /// Failures inside those lists must not replace them.
    private var failure: [String] = []
    private(set) var isCancelled = false
    private var isDeadlineEnforced = false
    /// Whether one of its lists has started an undo, after which only an operator can prevent the rest of the rollback.
    private var hasBegunRollback = false

    init(_ regions: RunbookRegions, prefix: String = "", frame: Frame? = nil, startedAt: Instant) {
        self.regions = regions
        self.prefix = prefix
        self.outer = Scope(frame: frame)
        self.startedAt = startedAt
    }

    /// Creates the machine that computes the outputs of a called runbook that has ended.
    init(outputs region: RegionID, of ended: Self, at now: Instant) {
        self.init(RunbookRegions(main: region), prefix: ended.prefix, startedAt: now)
        self.outer = ended.outer
    }

    // MARK: Input

    mutating func begin(_ context: inout RunContext) -> Ending? {
        self.stage = .main(CopyOnWriteBox(SequenceMachine(region: self.regions.main, prefix: self.prefix)))
        return self.make(.enter, &context)
    }

    mutating func handle(_ event: RunEvent, _ context: inout RunContext) -> Ending? {
        if case .continued = event {
            self.startedAt = context.excludingPause(from: self.startedAt)
        }
        if case .clockReached = event, self.hasPassedDeadline(context) {
            self.isDeadlineEnforced = true
            self.announceStop(Self.deadlineReason, &context)
            return self.make(.cancel, &context)
        }
        return self.make(.handle(event), &context)
    }

    /// Resumes the runbook.
    ///
    /// A deadline that passed while no engine was running is enforced before any effect is requested.
    mutating func resume(_ context: inout RunContext) -> Ending? {
        let isOverdue = self.hasPassedDeadline(context)
        if isOverdue {
            self.isDeadlineEnforced = true
            self.announceStop(Self.deadlineReason, &context)
        }
        return self.make(.resume(isOverdue: isOverdue), &context)
    }

    /// Stops the running steps and goes to `finally`.
    ///
    /// If only `finally` is left, it continues.
    ///
    /// `reason` is `nil` if an outer machine has already recorded one.
    mutating func cancel(because reason: String?, _ context: inout RunContext) -> Ending? {
        guard !self.isCancelled || context.stopsRollback, !self.isFinalizing else {
            return nil
        }
        if self.isUndoing, context.isCancelling, context.isRollingBack {
            // The rollback that the operator asks for is running, so only `on_failure` is cancelled.
            if let reason, self.verdict != .cancelled {
                self.failure[1] = reason
            }
            self.verdict = .cancelled
            return nil
        }
        self.markStopped(byOperator: context.isCancelling)
        if let reason {
            self.announceStop(reason, &context)
        }
        return self.make(.cancel, &context)
    }

    /// Marks the runbook as cancelling, for ``resume(_:)`` to act on.
    mutating func markCancelling(_ context: RunContext) {
        guard !self.isCancelled, !self.isFinalizing else {
            return
        }
        self.markStopped(byOperator: false)
        switch self.stage {
        case .main(var sequence):
            self.stage = .ready
            sequence.value.markCancelling(context)
            self.stage = .main(sequence)
        case .undoing(var undo):
            self.stage = .ready
            undo.value.markCancelling(context)
            self.stage = .undoing(undo)
        case .onFailure(var sequence):
            self.stage = .ready
            sequence.value.markCancelling(context)
            self.stage = .onFailure(sequence)
        case .ready, .finally, .awaitingReturns, .reporting, .over: break
        }
    }

    private mutating func markStopped(byOperator: Bool) {
        if self.hasBegunRollback, !byOperator {
            // The caller's stop then acts like the runbook's own deadline, which is followed by the rollback.
            self.isDeadlineEnforced = true
        } else {
            self.isCancelled = true
        }
    }

    // MARK: Queries

    var isUndoing: Bool {
        if case .undoing = self.stage { true } else { false }
    }

    var awaitsReturns: Bool {
        if case .awaitingReturns = self.stage { true } else { false }
    }

    /// Whether only `finally` is left.
    var isFinalizing: Bool {
        switch self.stage {
        case .finally, .awaitingReturns, .reporting, .over: true
        case .ready, .main, .undoing, .onFailure: false
        }
    }

    /// Whether it has failed and is running its failure handling.
    var isFailing: Bool {
        switch self.stage {
        case .undoing, .onFailure: true
        case .ready, .main, .finally, .awaitingReturns, .reporting, .over: false
        }
    }

    /// The next timer of its steps, without deadlines.
    var wakeAt: Instant? {
        switch self.stage {
        case .main(let sequence), .onFailure(let sequence), .finally(let sequence): return sequence.value.wakeAt
        case .undoing(let undo): return undo.value.wakeAt
        case .ready, .awaitingReturns, .reporting, .over: return nil
        }
    }

    func visit(_ body: (StepMachine) -> Void) {
        switch self.stage {
        case .main(let sequence), .onFailure(let sequence), .finally(let sequence): sequence.value.visit(body)
        case .undoing(let undo): undo.value.visit(body)
        case .ready, .awaitingReturns, .reporting, .over: break
        }
    }

    // MARK: Stages

    private mutating func make(_ move: Move, _ context: inout RunContext) -> Ending? {
        let (outer, causes) = (self.outer, context.rollbackCauses)
        context.rollbackCauses = self.rollbackCauses(context)
        defer { context.rollbackCauses = causes }
        switch self.stage {
        case .main(var sequence):
            self.stage = .ready
            self.swapRollbackFlags(&context)
            let ending = context.within(outer) { sequence.value.make(move, &$0) }
            self.swapRollbackFlags(&context)
            self.stage = .main(sequence)
            return ending.flatMap { self.endMain($0, sequence.value.finalScope, &context) }
        case .undoing(var undo):
            self.stage = .ready
            let ending = undo.value.make(move, &context)
            self.stage = .undoing(undo)
            return ending.flatMap { self.endUndoing($0, &context) }
        case .onFailure(var sequence):
            self.stage = .ready
            let ending = context.within(outer) { sequence.value.make(move, &$0) }
            self.stage = .onFailure(sequence)
            return ending.flatMap { self.endOnFailure($0, &context) }
        case .finally(var sequence):
            self.stage = .ready
            let ending = context.within(outer) { sequence.value.make(move, &$0) }
            self.stage = .finally(sequence)
            return ending.flatMap { self.endFinally($0, &context) }
        case .awaitingReturns:
            return self.awaitReturns(&context)
        case .reporting(let notice):
            if case .resume = move {
                context.ask(for: .notify(notice))
            }
            guard case .handle(.notified(notice.id, _, _)) = move else {
                return nil
            }
            return self.close()
        case .ready, .over: return nil
        }
    }

    /// Returns the causes for its current list, given those of its call in `context`.
    private func rollbackCauses(_ context: RunContext) -> RollbackCauses {
        guard self.isInMain else {
            return []
        }
        let ofCall = context.rollbackCauses
        if self.isCancelled {
            return context.isRollingBack ? .all : ofCall
        }
        if self.regions.undoes {
            return self.hasBegunRollback ? .all : ofCall.union([.failure, .stop])
        }
        return !ofCall.isEmpty && self.regions.mayRecover(in: context.plan) ? .escalation : ofCall
    }

    /// Makes the innermost runbook with `undo: true` the one that learns of a begun rollback.
    private mutating func swapRollbackFlags(_ context: inout RunContext) {
        if self.regions.undoes {
            swap(&self.hasBegunRollback, &context.hasBegunRollback)
        }
    }

    private mutating func endMain(
        _ ending: SequenceMachine.Ending,
        _ scope: Scope,
        _ context: inout RunContext
    ) -> Ending? {
        // The cleanup lists can see the main list's results.
        self.outer.takeOver(scope)
        // The list may have reached its end before the cancel, which then arrived during its cleanups.
        let isUndoRequested = self.isCancelled && context.isRollingBack
        switch ending {
        case .completed where isUndoRequested, .finished where isUndoRequested:
            self.verdict = .cancelled
            return self.endCancelled(&context)
        case .finished(let finish) where !self.isCancelled && self.rollsBack(after: finish, context):
            self.verdict = finish.outcome == .escalated && !finish.rollsBack ? .escalated : .failed
            self.finish = finish.rollsBack && finish.outcome == .failed ? finish : self.finish
            context.reason = finish.outcome.isEarly && !finish.reason.isEmpty ? finish.reason : context.reason
            return self.enterUndoing(&context)
        case .completed:
            self.verdict = .succeeded
            // A successful run does not report the reason of an earlier handled failure.
            context.reason = ""
            return self.enterFinally(&context)
        case .finished(let finish):
            (self.verdict, self.finish) = (finish.outcome, finish)
            if !finish.reason.isEmpty || !finish.outcome.isEarly {
                context.reason = finish.reason
            }
            return self.enterFinally(&context)
        case .cancelled where self.isCancelled:
            self.verdict = .cancelled
            return self.endCancelled(&context)
        case .failed(let key, let outcome, let why) where self.isCancelled || self.isDeadlineEnforced:
            // Report the doubt in addition to the reason for stopping.
            context.reason += "; \(context.name(of: key)) is \(outcome.rawValue.spaced): \(why)"
            self.isInDoubt = outcome == .inDoubt
            self.verdict = self.isCancelled ? .cancelled : .failed
            return self.isCancelled ? self.endCancelled(&context) : self.enterUndoing(&context)
        case .failed, .cancelled:
            self.verdict = .failed
            return self.enterUndoing(&context)
        }
    }

    /// A false `ensure` or a failing `finish` that finds nothing to undo is a precondition, after which `on_failure` must not run.
    private func rollsBack(after finish: Finish, _ context: RunContext) -> Bool {
        self.hasBegunRollback || finish.rollsBack && context.undoable.contains { $0.key.isIn(self.prefix) }
    }

    private mutating func endCancelled(_ context: inout RunContext) -> Ending? {
        guard context.isRollingBack else {
            return self.enterFinally(&context)
        }
        // A second cancel may stop the undo.
        self.isCancelled = false
        return self.enterUndoing(&context)
    }

    private mutating func enterUndoing(_ context: inout RunContext) -> Ending? {
        guard self.regions.undoes || self.verdict == .cancelled else {
            return self.enterOnFailure(&context)
        }
        context.changes.hasRolledBack = self.prefix.isEmpty
        let mine = context.undoable.filter { $0.key.isIn(self.prefix) }
        context.removeUndoEntries(under: self.prefix)
        self.keepReason(context)
        self.stage = .undoing(CopyOnWriteBox(UndoMachine(mine, mayAsk: true)))
        return self.make(.enter, &context)
    }

    private mutating func endUndoing(_ ending: UndoMachine.Ending, _ context: inout RunContext) -> Ending? {
        if !self.isCancelled {
            self.restoreReason(&context)
        }
        context.removeUndoEntries(under: "undo/\(self.prefix)")
        if case .stopped(let stop) = ending, !self.prefix.isEmpty, stop.isLimited {
            context.undoable += stop.left
        } else if case .stopped(let stop) = ending, !self.prefix.isEmpty {
            let call = StepKey(around: self.prefix)
            context.addUndo(UndoEntry(halfUndone: call, self.regions.main, because: stop.reason(context)))
        }
        let isFailure = self.verdict != .cancelled
        switch ending {
        case .completed: return isFailure ? self.enterOnFailure(&context) : self.enterFinally(&context)
        case .stopped(let stop) where self.isCancelled:
            context.reason += "; \(stop.reason(context))"
            self.verdict = .cancelled
            return self.enterFinally(&context)
        case .stopped(let stop):
            context.reason += "; \(stop.reason(context))"
            // A partial undo needs an operator.
            self.verdict = .escalated
            return self.enterOnFailure(&context)
        }
    }

    private mutating func enterOnFailure(_ context: inout RunContext) -> Ending? {
        guard let region = self.regions.onFailure else {
            return self.enterFinally(&context)
        }
        self.keepReason(context)
        self.stage = .onFailure(CopyOnWriteBox(SequenceMachine(region: region, prefix: "\(self.prefix)on_failure/")))
        return self.make(.enter, &context)
    }

    private mutating func endOnFailure(_ ending: SequenceMachine.Ending, _ context: inout RunContext) -> Ending? {
        if !self.isCancelled {
            self.restoreReason(&context)
        }
        context.removeUndoEntries(under: "\(self.prefix)on_failure/")
        switch ending {
        case .finished(let finish) where self.verdict == .escalated:
            let reason = finish.reason
            // The undo has stopped, and no `finish` can override that.
            let isNotified = reason.firstRange(of: context.reason) != nil
            let both = "\(context.reason); \(reason)"
            context.reason = isNotified ? reason : reason.isEmpty ? context.reason : both
        case .finished(let finish):
            (self.verdict, self.finish) = (finish.outcome, finish)
            if !finish.reason.isEmpty {
                context.reason = finish.reason
            }
        case .failed(_, .inDoubt, _) where self.isCancelled: self.isInDoubt = true
        // No step of the runbook can report this, so its report does.
        case .failed(let key, _, let why) where self.regions.reportTo != nil:
            context.reason += "; on_failure stopped at \(context.name(of: key)): \(why)"
        case .completed, .failed, .cancelled: break
        }
        return self.enterFinally(&context)
    }

    private mutating func enterFinally(_ context: inout RunContext) -> Ending? {
        guard let region = self.regions.finally else {
            return self.end(&context)
        }
        self.keepReason(context)
        self.stage = .finally(CopyOnWriteBox(SequenceMachine(region: region, prefix: "\(self.prefix)finally/")))
        return self.make(.enter, &context)
    }

    private mutating func endFinally(_ ending: SequenceMachine.Ending, _ context: inout RunContext) -> Ending? {
        self.restoreReason(&context)
        context.removeUndoEntries(under: "\(self.prefix)finally/")
        let wasFine = self.verdict == .succeeded || self.verdict == .notNeeded
        switch ending {
        case .failed(let key, _, let why):
            guard let stop = StoppedCleanup(at: key, because: why, of: self.regions, in: context) else {
                break
            }
            self.verdict = .escalated
            context.failedStep = wasFine ? key.text : context.failedStep
            let first = context.reason.dropLast(context.reason.hasSuffix(".") ? 1 : 0)
            context.reason = first.isEmpty ? stop.reason : "\(first); \(stop.reason)"
            context.note(.cleanupStopped(key, reason: wasFine ? stop.reason : context.reason, channels: stop.channels))
        case .finished(let finish) where wasFine && (finish.outcome == .failed || finish.outcome == .escalated):
            (self.verdict, self.finish, context.reason) = (finish.outcome, finish, finish.reason)
        case .completed, .finished, .cancelled: break
        }
        return self.end(&context)
    }

    private mutating func keepReason(_ context: RunContext) {
        self.failure = [context.failedStep, context.reason]
    }

    private func restoreReason(_ context: inout RunContext) {
        if self.failure.count == 2 {
            (context.failedStep, context.reason) = (self.failure[0], self.failure[1])
        }
    }

    private mutating func end(_ context: inout RunContext) -> Ending? {
        if context.reportUndoneCleanup(under: self.prefix) {
            self.verdict = .escalated
        }
        return self.prefix.isEmpty ? self.awaitReturns(&context) : self.report(&context)
    }

    private mutating func awaitReturns(_ context: inout RunContext) -> Ending? {
        let (outcome, isNew) = (self.verdict, !self.awaitsReturns)
        switch context.consult({ $0.clearance(toEndAs: outcome, isNew: isNew, &$1) }) {
        case nil, .clear, .refuse: return self.report(&context)
        case .ask(let question): context.add(question)
        case .wait: break
        }
        self.stage = .awaitingReturns
        return nil
    }

    private mutating func report(_ context: inout RunContext) -> Ending? {
        if self.prefix.isEmpty {
            self.verdict = context.conclude(self.verdict)
        }
        context.reportEmptyLoops(after: self.verdict, under: self.prefix)
        if self.prefix.isEmpty, !self.verdict.isEarly {
            context.reportOmissions()
            context.reportToleratedFailures()
        }
        guard let channels = self.regions.reportTo, self.wasAllowedToStart(context),
            let notice = context.report(self.verdict, after: self.finish, to: channels, prefix: self.prefix)
        else {
            return self.close()
        }
        self.stage = .reporting(notice)
        context.ask(for: .notify(notice))
        return nil
    }

    /// Whether the run has passed its approval to start, if it has one; otherwise the daemon reports its end.
    private func wasAllowedToStart(_ context: RunContext) -> Bool {
        guard self.prefix.isEmpty, context.plan.hasEntryGate, let gate = context.plan[Plan.main].states.first else {
            return true
        }
        return self.outer.record(of: gate.step)?.outcome == .succeeded
    }

    private mutating func close() -> Ending {
        self.stage = .over
        return Ending(outcome: self.verdict, isInDoubt: self.isInDoubt)
    }

    // MARK: Stopping

    private var deadline: Instant? {
        self.regions.deadline.map { self.startedAt + $0 }
    }

    private func hasPassedDeadline(_ context: RunContext) -> Bool {
        guard case .main = self.stage, !self.isCancelled, !self.isDeadlineEnforced, !context.isPaused else {
            return false
        }
        return self.deadline.map { context.now >= $0 } ?? false
    }

    private static let deadlineReason = "the run's deadline passed"

    private func announceStop(_ reason: String, _ context: inout RunContext) {
        var place = context.failedStep
        self.visit { place = $0.key.text }
        context.failedStep = place
        context.reason = reason
        context.note(.stopping(reason: reason))
    }
}

// MARK: - Verifier support

extension RunbookMachine {
    func mix(
        into fingerprint: inout StateFingerprint,
        _ view: PlanRelevance,
        _ context: RunContext,
        isCalled: Bool = false
    ) {
        switch self.stage {
        case .ready: fingerprint.mix(0)
        case .main(let sequence):
            fingerprint.mix(1)
            sequence.value.mix(into: &fingerprint, view, context, isOutermost: true)
        case .undoing(let undo):
            fingerprint.mix(4)
            undo.value.mix(into: &fingerprint, view, context)
        case .onFailure(let sequence):
            fingerprint.mix(2)
            sequence.value.mix(into: &fingerprint, view, context, isOutermost: true)
        case .finally(let sequence):
            fingerprint.mix(3)
            sequence.value.mix(into: &fingerprint, view, context, isOutermost: true)
        case .over: fingerprint.mix(5)
        case .reporting: fingerprint.mix(6)
        case .awaitingReturns: fingerprint.mix(7)
        }
        fingerprint.mix(self.verdict.rawValue)
        fingerprint.mix(self.isInDoubt)
        fingerprint.mix(self.isCancelled)
        fingerprint.mix(self.isDeadlineEnforced)
        fingerprint.mix(self.hasBegunRollback)
        if view.readsReason {
            for text in self.failure {
                fingerprint.mix(text)
            }
        }
        // The analysis does not separate the reads of a called runbook's cleanup lists from other reads.
        let seesAll = self.isInMain || isCalled
        self.outer.mix(into: &fingerprint, live: seesAll ? view.liveAnywhere : view.liveInCleanup)
    }

    /// Returns the live set at the position of its outermost step.
    func ahead(_ view: PlanRelevance) -> PlanRelevance.Live {
        switch self.stage {
        case .main(let sequence), .onFailure(let sequence), .finally(let sequence): sequence.value.ahead(view)
        case .undoing, .awaitingReturns, .reporting: view.liveInCleanup
        case .ready, .over: view.liveAnywhere
        }
    }

    var isInMain: Bool {
        if case .main = self.stage { true } else { false }
    }

    /// When its deadline would be enforced, if it still can be.
    var openDeadline: Instant? {
        guard self.isInMain, !self.isCancelled, !self.isDeadlineEnforced else {
            return nil
        }
        return self.deadline
    }
}
