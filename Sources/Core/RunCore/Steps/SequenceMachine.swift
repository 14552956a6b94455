// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Executes the states of one region: the main steps, one loop iteration, a branch, `on_failure`, `finally`, an undo or a
/// cleanup.
///
/// ```
///     enter ──▶ step ──outcome──▶ next step … ──▶ ended(completed)
///                 │ finish                        ended(finished)
///                 │ an outcome without a route    ended(failed)
///                 └ cancel                        ended(cancelled)
/// ```
///
/// The cleanups of its steps run before any of these endings is reported.
struct SequenceMachine: Hashable, Sendable {
    enum Ending: Hashable, Sendable {
        case completed
        case finished(Finish)
        case failed(StepKey, Outcome, reason: String)
        case cancelled
    }

    private struct Failure: Hashable, Sendable {
        let key: StepKey
        let outcome: Outcome
        let reason: String
    }

    private let region: RegionID
    /// The prefix of its step keys.
    private let prefix: String
    /// A name to use for its step if the step's own name would be ambiguous.
    private let name: String?
    private var scope: Scope
    private var visits = Visits()
    private var step: StepMachine?
    /// No further step is entered.
    private var isCancelling = false
    /// Set from the first retry that an operator chooses until the step is left for good.
    private var retries: CopyOnWriteBox<AskedRetries>?
    /// Set once a step with a cleanup has taken effect.
    private var cleanup: CopyOnWriteBox<CleanupMachine>?
    /// The failure that a route is handling, if the list has a handler that ends by failing it.
    private var handled: CopyOnWriteBox<Failure>?

    init(
        region: RegionID,
        prefix: String = "",
        name: String? = nil,
        variables: NamedValues = [:],
        width: Int = 1,
        element: NodeName? = nil,
        isForFailedHost: Bool = false,
        toleratesFailure: Bool = false
    ) {
        self.region = region
        self.prefix = prefix
        self.name = name
        self.scope = Scope(variables: variables, width: width)
        (self.scope.element, self.scope.isForFailedHost) = (element, isForFailedHost)
        self.scope.toleratesFailure = toleratesFailure
    }

    /// Its step results, for the scopes of later regions.
    var finalScope: Scope {
        self.scope
    }

    mutating func make(_ move: RunbookMachine.Move, _ context: inout RunContext) -> Ending? {
        switch move {
        case .enter: return self.enter(&context)
        case .handle(let event): return self.handle(event, &context)
        case .cancel: return self.cancel(&context)
        case .resume(let isOverdue):
            if isOverdue {
                self.markCancelling(context)
            }
            return self.resume(&context)
        }
    }

    mutating func enter(_ context: inout RunContext) -> Ending? {
        self.inScope(&context) { machine, context in
            machine.leave(
                machine.go(to: context.isEmpty(machine.region) ? .end : .state(0), from: nil, &context),
                &context
            )
        }
    }

    mutating func handle(_ event: RunEvent, _ context: inout RunContext) -> Ending? {
        self.inScope(&context) { machine, context in
            guard !machine.isCleaning else {
                return machine.cleanup?.value.make(.handle(event), &context)
            }
            return machine.leave(machine.follow(machine.step?.handle(event, &context), &context), &context)
        }
    }

    /// Reissues all requests that were pending when the previous engine exited.
    mutating func resume(_ context: inout RunContext) -> Ending? {
        self.inScope(&context) { machine, context in
            guard !machine.isCleaning else {
                return machine.cleanup?.value.make(.resume(isOverdue: false), &context)
            }
            return machine.leave(machine.follow(machine.step?.resume(&context), &context), &context)
        }
    }

    /// Marks the sequence as cancelling, for ``resume(_:)`` to act on.
    mutating func markCancelling(_ context: RunContext) {
        self.isCancelling = true
        self.step?.markStopping(as: .cancelled, reason: "cancelled", context)
    }

    mutating func cancel(_ context: inout RunContext) -> Ending? {
        self.isCancelling = true
        return self.inScope(&context) { machine, context in
            guard !machine.isCleaning else {
                return machine.cleanup?.value.stopUndoing(&context)
            }
            guard let completion = machine.step?.stop(as: .cancelled, reason: "cancelled", &context) else {
                return machine.leave(machine.step == nil ? .cancelled : nil, &context)
            }
            return machine.leave(machine.follow(completion, &context), &context)
        }
    }

    var wakeAt: Instant? {
        self.step?.wakeAt ?? self.cleanup?.value.wakeAt
    }

    func visit(_ body: (StepMachine) -> Void) {
        self.step?.visit(body)
        self.cleanup?.value.visit(body)
    }

    /// Whether only cleanups are left, with the undos between them.
    private var isCleaning: Bool {
        self.cleanup?.value.hasBegun ?? false
    }

    /// Starts the cleanups if the list has ended, and returns its ending once they are over.
    private mutating func leave(_ ending: Ending?, _ context: inout RunContext) -> Ending? {
        guard let ending, self.cleanup != nil else {
            return ending
        }
        return self.cleanup?.value.begin(after: ending, &context)
    }

    private mutating func inScope(
        _ context: inout RunContext,
        _ body: (inout Self, inout RunContext) -> Ending?
    ) -> Ending? {
        context.scopes.append(Scope())
        swap(&context.scopes[context.scopes.count - 1], &self.scope)
        let ending = body(&self, &context)
        swap(&context.scopes[context.scopes.count - 1], &self.scope)
        context.scopes.removeLast()
        return ending
    }

    private mutating func follow(_ completion: StepCompletion?, _ context: inout RunContext) -> Ending? {
        var completion = completion
        var isAfterFalseGuard = false
        while var done = completion {
            guard let step = self.step else {
                return nil
            }
            self.step = nil
            let planned = step.planned
            if planned.state.asks != nil, self.ask(about: &done, of: step, &context) {
                return nil
            }
            if done.isRetried {
                completion = self.retry(step, after: done, &context)
                continue
            }
            self.record(done, of: planned, in: &context)
            self.remember(done, of: planned, as: self.retries?.value.firstKey ?? step.key, in: &context)
            context.log(done, of: step, isLast: self.isCancelling)
            self.retries = nil
            context.note(.left(step.key, done.outcome, reason: done.reason))
            if context.isDryRun, done.outcome != .cancelled, !self.isCancelling {
                done = context.followSides(after: done, of: step)
            }
            if var finish = done.finish {
                finish.rollsBack = finish.rollsBack || isAfterFalseGuard
                return .finished(finish)
            }
            if done.outcome == .failed, case .choose(let action) = planned.state.action {
                isAfterFalseGuard = action.rollsBack == true
            }
            if done.outcome == .cancelled || self.isCancelling {
                let isInDoubt = done.outcome == .inDoubt
                return isInDoubt ? .failed(step.key, .inDoubt, reason: done.reason ?? "") : .cancelled
            }
            let destination = done.next ?? planned.state.routes.destination(of: done.outcome)
            if done.outcome != .succeeded, done.outcome != .skipped, !self.isHarmless(destination, after: planned) {
                context.failedStep = step.key.text
                context.reason = planned.state.reason(ofFailure: done)
                if destination != .fail, destination != planned.state.routes.succeeded,
                    context.pinned.listsFailedByHandlers.contains(self.region)
                {
                    self.handled = CopyOnWriteBox(Failure(key: step.key, outcome: done.outcome, reason: context.reason))
                }
            } else if destination == .fail, let failure = self.handled?.value {
                (context.failedStep, context.reason) = (failure.key.text, failure.reason)
                return .failed(failure.key, failure.outcome, reason: failure.reason)
            }
            switch self.enterState(destination, from: (step.key, done), &context) {
            case .left(let next): completion = next
            case .right(let ending): return ending
            }
        }
        return nil
    }

    /// Completes a result with those of earlier attempts, and returns whether an operator is now asked about it.
    private mutating func ask(
        about done: inout StepCompletion,
        of step: StepMachine,
        _ context: inout RunContext
    ) -> Bool {
        if let failure = step.failure?.value {
            // The question has ended. If it was cancelled, the commands have still happened.
            (done.results, done.unverified, done.cutOff) = (failure.results, failure.unverified, failure.cutOff)
            return false
        }
        done = self.retries?.value.combined(with: done, of: step.planned) ?? done
        if !self.isCancelling {
            self.step = step.question(about: &done, afterRetries: self.retries?.value.count ?? 0, &context)
        }
        return self.step != nil
    }

    private mutating func retry(
        _ failed: StepMachine,
        after done: StepCompletion,
        _ context: inout RunContext
    ) -> StepCompletion? {
        context.note(.left(failed.key, done.outcome, reason: done.reason))
        var retries = self.retries?.value ?? AskedRetries(of: failed.key)
        let step = retries.next(after: done, of: failed.planned, at: context.now)
        self.retries = CopyOnWriteBox(retries)
        return self.start(step, &context)
    }

    private mutating func start(_ step: consuming StepMachine, _ context: inout RunContext) -> StepCompletion? {
        let label = StepLabel(step.planned, key: step.key, in: context)
        context.note(.entered(step.key, verb: step.planned.verb, label: label))
        let completion = step.enter(&context)
        self.step = step
        return completion
    }

    /// Records what a step has done, if it has an undo or a cleanup.
    private mutating func remember(
        _ done: StepCompletion,
        of step: PlannedStep,
        as key: StepKey,
        in context: inout RunContext
    ) {
        if let region = step.state.undo {
            let entry = UndoEntry(done, of: key, region, scopes: context.scopes)
            if entry != nil, case .call = step.state.action {
                // The step's own undo replaces the undos of its nested steps.
                context.removeUndoEntries(under: "\(key)/")
            }
            context.addUndo(entry, of: step, as: key, region)
        }
        guard let region = step.state.cleanup else {
            return
        }
        let isIrreversible = [.wipes, .promotes, .movesData, .fences].contains(step.state.action.effect)
        if isIrreversible, !done.cutOff.isEmpty {
            context.withholdCleanup(of: key, cutOffOn: done.cutOff.compactMap { $0 })
        }
        let scopes = Array(context.scopes.suffix(1))
        if let entry = UndoEntry(done, of: key, region, scopes: scopes, also: isIrreversible ? [] : done.cutOff) {
            let role = context.plan[self.region].role
            var cleanup =
                self.cleanup?.value ?? CleanupMachine(of: self.prefix, failsList: role == .loop || role == .branch)
            cleanup.add(entry, context)
            self.cleanup = CopyOnWriteBox(cleanup)
        }
    }

    /// Whether this is a failed `notify` that does not change the route.
    ///
    /// It must not overwrite the run's reason.
    private func isHarmless(_ destination: Destination, after step: PlannedStep) -> Bool {
        if case .notify = step.state.action { destination == step.state.routes.succeeded } else { false }
    }

    private mutating func go(
        to destination: Destination,
        from source: (StepKey, StepCompletion)?,
        _ context: inout RunContext
    ) -> Ending? {
        switch self.enterState(destination, from: source, &context) {
        case .left(let completion): self.follow(completion, &context)
        case .right(let ending): ending
        }
    }

    private enum Entered {
        case left(StepCompletion?)
        case right(Ending)
    }

    private mutating func enterState(
        _ destination: Destination,
        from source: (key: StepKey, completion: StepCompletion)?,
        _ context: inout RunContext
    ) -> Entered {
        switch destination {
        case .end:
            context.logCompletion(ofList: self.prefix)
            return .right(.completed)
        case .fail:
            let key = source?.key ?? StepKey("")
            let completion = source?.completion
            return .right(
                .failed(key, completion?.outcome ?? .failed, reason: completion?.reason ?? "it did not succeed")
            )
        case .state(let index):
            let planned = context.step(StateID(region: self.region, index: index))
            let visit = self.visits.count(index)
            let key = self.key(of: planned, visit)
            guard visit <= planned.state.maxVisits else {
                let times = planned.state.maxVisits == 1 ? "once" : "\(planned.state.maxVisits) times"
                let reason = "it has already run \(times), which is its max_visits"
                context.failedStep = key.text
                context.reason = reason
                return .right(.failed(key, .failed, reason: reason))
            }
            return .left(self.start(StepMachine(key: key, planned: planned, enteredAt: context.now), &context))
        }
    }

    private func key(of step: PlannedStep, _ visit: Int) -> StepKey {
        guard visit > 1 || !self.prefix.isEmpty || self.name != nil else {
            return step.key
        }
        let name = self.prefix + (self.name ?? step.state.step.text)
        return StepKey(visit == 1 ? name : "\(name)#\(visit)")
    }

    private func record(_ completion: StepCompletion, of step: PlannedStep, in context: inout RunContext) {
        let last = context.scopes.count - 1
        let declared =
            step.hasDeclaredFields ? DeclaredFields.fields(of: step.state, after: completion) : []
        let record = StepRecord(
            of: step.state.step,
            shownAs: step.name,
            completion,
            isSingle: step.isRequest,
            declared: declared
        )
        context.scopes[last].keep(record, isFirst: self.visits[step.id.index] == 1)
        if context.pinned.stepsReadByUndos.contains(step.state.step) {
            context.show(record, toUndosIn: self.prefix)
        }
        for entry in completion.values.entries {
            context.scopes[last].variables.set(entry.name, to: entry.value, sealed: entry.sealed)
        }
    }
}

extension PlanState {
    /// Returns the run's reason after the step has not succeeded, which for a condition includes its title.
    fileprivate func reason(ofFailure completion: StepCompletion) -> String {
        let reason = completion.reason ?? completion.outcome.rawValue
        guard case .choose(let action) = self.action, action.form != nil, let title = self.title else {
            return reason
        }
        return "the check '\(title)' \(completion.outcome == .failed ? "failed" : "has no result"): \(reason)"
    }
}

/// The visit counts of a list's states.
///
/// Most states are entered once, which a bit set records for the first 64, so copying a machine copies nothing for
/// them.
private struct Visits: Hashable, Sendable {
    private var once: UInt64 = 0
    /// The counts of states that were re-entered or have no bit.
    private var others: [Int: Int] = [:]

    subscript(index: Int) -> Int {
        let isOnce = index < UInt64.bitWidth && self.once & 1 << UInt64(index) != 0
        return (self.others.isEmpty ? nil : self.others[index]) ?? (isOnce ? 1 : 0)
    }

    /// Counts a visit and returns its number.
    mutating func count(_ index: Int) -> Int {
        let visit = self[index] + 1
        if visit == 1, index < UInt64.bitWidth {
            self.once |= 1 << UInt64(index)
        } else {
            self.others[index] = visit
        }
        return visit
    }

    func mix(into fingerprint: inout StateFingerprint) {
        let last = max(UInt64.bitWidth - self.once.leadingZeroBitCount, (self.others.keys.max() ?? -1) + 1)
        for index in 0..<last where self[index] > 0 {
            fingerprint.mix(UInt64(index) << 32 | UInt64(self[index]))
        }
    }
}

/// A step's outcome and the results that later steps can read.
struct StepCompletion: Hashable, Sendable {
    var outcome: Outcome
    var reason: String?
    var results: [CELValue] = []
    /// The indices of the results whose commands completed but whose effect was not verified.
    var unverified: [Int] = []
    /// The targets of a change that a timeout or a cancellation has stopped.
    var cutOff: [NodeName?] = []
    var items: [CELValue] = []
    var branches: [BranchRecord] = []
    var values: NamedValues = [:]
    /// Set if the step is a gate that was approved, or a manual step that was done.
    var approval: CopyOnWriteBox<Approval>?
    var reading: CopyOnWriteBox<ProbeReading>?
    /// The outcome of the called runbook.
    var runOutcome: RunOutcome?
    /// The outputs of the called runbook.
    var outputs: CopyOnWriteBox<CELValue>?
    /// The destination that `choose` selected, which overrides the state's routes.
    var next: Destination?
    var finish: Finish?
    /// Whether a command was sent, and whether a guard rail refused one; set only for a step that can ask an operator.
    var wasAttempted = false
    var isRefusedByGuardRail = false
    /// Whether an operator chose to retry the step.
    var isRetried = false

    init(_ outcome: Outcome, reason: String? = nil) {
        self.outcome = outcome
        self.reason = reason
    }
}

// MARK: - Verifier support

extension SequenceMachine {
    func mix(
        into fingerprint: inout StateFingerprint,
        _ view: PlanRelevance,
        _ context: RunContext,
        isOutermost: Bool
    ) {
        fingerprint.mix(UInt64(self.region.index))
        fingerprint.mix(self.prefix)
        fingerprint.mix(self.isCancelling)
        if view.isReentered(self.region) {
            self.visits.mix(into: &fingerprint)
        }
        let live = self.ahead(view)
        self.scope.mix(into: &fingerprint, live: live)
        self.step?.mix(into: &fingerprint, view, live, context) ?? fingerprint.mix(0)
        self.retries?.value.mix(into: &fingerprint, live)
        if let failure = self.handled?.value {
            fingerprint.mix(failure.outcome.rawValue)
            fingerprint.mix(view.readsReason ? "\(failure.key) \(failure.reason)" : "")
        }
        self.cleanup?.value.mix(into: &fingerprint, view, live, context)
    }

    /// Returns the live set at the position of its current step.
    func ahead(_ view: PlanRelevance) -> PlanRelevance.Live {
        guard let state = self.step?.state, let isWorking = self.step?.isWorking else {
            return view.liveAnywhere
        }
        return view.live(at: state, isWorking: isWorking)
    }
}
