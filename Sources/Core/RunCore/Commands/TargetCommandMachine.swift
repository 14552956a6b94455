// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// Runs the command on one target, with its precondition, verification and retries.
///
/// ```
///     begin ─▶ queued ─▶ checking ─▶ acting ──ended──▶ proving ──▶ over(succeeded)
///                           │ refused    │ failed          │ not shown
///                           ▼            ▼                 ▼
///                         over        resting ─▶ queued    (retry)
///                                        │ in doubt: proving alone, else over(in_doubt), else asking an operator
/// ```
///
/// A new attempt is sent only after the previous one is settled: it failed, is confirmed to have stopped, or was
/// decided by an operator.
///
/// A mutating command with `require` stays queued while another command of the run is being checked, is in flight, is
/// being verified or is in doubt. A probe might not reflect that command yet, so both could pass on the same facts.
struct TargetCommandMachine: Hashable, Sendable {
    enum Phase: Hashable, Sendable {
        case idle
        /// Waits until no other command is in progress.
        case queued
        /// Waits for the end of the run's pause, with the digest of the command if the pause asks about it.
        case paused(asking: String?)
        /// Waits until the run's obligations are met.
        case awaitingClearance
        /// Waits for the facts that show whether the earlier run's stop still holds.
        case confirmingStop(RequestID)
        /// Waits for the facts that `require` reads.
        case checking(RequestID)
        case acting(CopyOnWriteBox<Action>, hasBegun: Bool)
        /// Waits for the probe of `verify`.
        indirect case verifying(PendingVerification, RequestID)
        indirect case betweenProofs(PendingVerification, until: Instant)
        case resting(until: Instant)
        /// Only an operator can determine what happened.
        case undecided(CopyOnWriteBox<Action>, Doubt)
        case over(Outcome, reason: String?)
        /// Never started, because the step halted first.
        case skippedByHalt
    }

    struct Doubt: Hashable, Sendable {
        let reason: String
        /// Whether the command may be running or may still start.
        ///
        /// If so, seeing no effect proves nothing.
        let mayStillRun: Bool

        func with(_ more: String) -> Doubt {
            Doubt(reason: "\(self.reason); \(more)", mayStillRun: self.mayStillRun)
        }
    }

    struct PendingVerification: Hashable, Sendable {
        let act: CopyOnWriteBox<Action>
        let until: Instant
        /// The reason that the action is in doubt, if it is.
        let doubt: Doubt?
        var last = "it was not looked at"
        /// Whether the last probe gave a definite result.
        var isKnown = false
        /// Whether a passing check would not show that the action happened, because the old process may pass it too.
        var needsFailure = false
        /// Whether the run that this one retries has sent the action.
        var isOfEarlierRun = false
    }

    let target: NodeName?
    private(set) var phase: Phase = .idle
    var attempt = 0
    /// When the first attempt began.
    var firstAt: Instant?
    /// The number of attempts that an engine crash or a freeze kept from being sent.
    ///
    /// They do not count as tries.
    private(set) var unsent = 0
    /// Whether the current command was started before an engine restart.
    var isInquiring = false
    var report: CopyOnWriteBox<CommandReport>?
    private(set) var lastAct: CopyOnWriteBox<Action>?
    private(set) var isStopping = false
    /// Whether its running command may end although the lane is stopping.
    private(set) var isSpared = false
    /// Whether a timeout or a cancellation has stopped an attempt, which may have done a part of its work.
    private(set) var wasCutOff = false
    /// When the running command is reported as slow.
    private(set) var reportAt: Instant?
    /// Whether any attempt completed successfully, even if its effect was not verified.
    var wasDone = false
    /// Whether any attempt may have reached the target.
    private(set) var mayHaveRun = false
    /// The digest of the command that an operator has released from a pause.
    var released: String?
    /// Whether a retry has yet to decide that the command is sent.
    var isUndecidedRetry = false

    /// The number of bytes kept of each stream.
    private let outputLimit: Int

    init(target: NodeName?, outputLimit: Int) {
        self.target = target
        self.outputLimit = outputLimit
    }

    /// Creates a lane that has ended with a result of the run which this one retries.
    init(ended result: EarlierWork.Reading.Result) {
        self.init(target: result.target, outputLimit: CommandReport.outputLimit)
        self.phase = .over(result.hasSucceeded ? .succeeded : .failed, reason: nil)
        self.attempt = 1
        self.report = CopyOnWriteBox(CommandReport(result.output, successStatus: result.hasSucceeded ? 0 : 1))
    }

    var isOver: Bool {
        switch self.phase {
        case .over, .skippedByHalt: true
        case .idle, .queued, .paused, .awaitingClearance, .confirmingStop, .checking, .acting, .verifying,
            .betweenProofs,
            .resting,
            .undecided:
            false
        }
    }

    var isQueued: Bool {
        if case .queued = self.phase { true } else { false }
    }

    /// Whether nothing was sent to the target.
    var isUntouched: Bool {
        if case .paused = self.phase {
            return self.attempt == self.unsent
        }
        return self.attempt == 0 && [.queued, .awaitingClearance, .skippedByHalt, .idle].contains(self.phase)
    }

    var outcome: Outcome? {
        if case .over(let outcome, _) = self.phase { outcome } else { nil }
    }

    var reason: String? {
        if case .over(_, let reason) = self.phase { reason } else { nil }
    }

    /// The reason, prefixed with the target.
    var explanation: String {
        "\(self.target?.text ?? "the engine's machine"): \(self.reason ?? "it did not succeed")"
    }

    var isFailure: Bool {
        switch self.outcome {
        case .failed, .timedOut, .refused, .inDoubt, .cancelled: true
        case .succeeded, .skipped, nil: false
        }
    }

    var doubt: String? {
        if case .undecided(_, let doubt) = self.phase { doubt.reason } else { nil }
    }

    var inFlight: Action? {
        if case .acting(let act, hasBegun: true) = self.phase { act.value } else { nil }
    }

    /// Returns the command that was deferred for this cause, while the lane waits to send it again.
    func action(deferredBy cause: PauseCause) -> Action? {
        if case .paused = self.phase, self.report?.value.deferredBy == cause { self.lastAct?.value } else { nil }
    }

    var wakeAt: Instant? {
        switch self.phase {
        case .resting(let until), .betweenProofs(_, let until): until
        case .idle, .queued, .paused, .awaitingClearance, .confirmingStop, .checking, .acting, .verifying, .undecided,
            .over,
            .skippedByHalt:
            nil
        }
    }

    func name(_ step: StepMachine) -> FactFreshness.Lane {
        FactFreshness.Lane(step: step.key, target: self.target)
    }

    mutating func move(to phase: Phase, _ step: StepMachine, _ context: inout RunContext) {
        (self.phase, self.reportAt) = (phase, nil)
        guard step.planned.isMutating else {
            return
        }
        switch phase {
        case .checking, .confirmingStop, .acting, .verifying, .betweenProofs, .undecided:
            context.place(self.name(step), .inProgress)
        case .queued: context.place(self.name(step), .queued)
        case .idle, .paused, .awaitingClearance, .resting, .over, .skippedByHalt: context.place(self.name(step), nil)
        }
    }

    // MARK: Input

    /// Whether the effect certainly belongs to another lane.
    ///
    /// This is a fast check, because it runs for every lane and every effect.
    func ignores(to effect: EffectID) -> Bool {
        guard let attempt = self.lastAct?.value.attempt else {
            return true
        }
        // The late end of an earlier attempt must still be noted.
        return attempt <= 1 && self.lastAct?.value.effect != effect
    }

    mutating func begin(_ step: StepMachine, _ context: inout RunContext) {
        guard context.progress != nil else {
            return self.check(step, &context)
        }
        self.isUndecidedRetry = true
        self.retry(given: nil, step, &context)
    }

    mutating func handle(_ event: RunEvent, _ step: StepMachine, _ context: inout RunContext) {
        guard !self.isQueued else {
            if context.isAlone(self.name(step)) {
                self.check(step, &context)
            } else if case .ended(let effect, _, _) = event {
                self.noteStrayEnd(of: effect, step, &context)
            }
            return
        }
        switch event {
        case .observed(let answered, let reports, _):
            if case .checking(answered) = self.phase {
                context.observe(reports, answering: answered)
                    ? self.checkRequirement(step, &context) : self.check(step, &context)
            } else if case .confirmingStop(answered) = self.phase {
                self.retry(given: .observed(reports), step, &context)
            }
        case .probed(let answered, let reports, _):
            if case .verifying(let proof, answered) = self.phase {
                self.judge(proof, reports, step, &context)
            }
        case .began(let effect, _):
            if case .acting(let act, _) = self.phase, act.value.effect == effect {
                if act.value.effectClass.isMutating {
                    context.invalidateFacts()
                }
                self.move(to: .acting(act, hasBegun: true), step, &context)
                self.reportAt = self.timeOfReport(step, context)
            }
        case .ended(let effect, let report, _):
            switch self.phase {
            // The end of an action in doubt can still arrive, because a restarted engine queries the host again.
            case .acting(let act, _) where act.value.effect == effect,
                .undecided(let act, _) where act.value.effect == effect:
                self.end(act, report.assumingSecrets(of: act.value), step, &context)
            default: self.noteStrayEnd(of: effect, step, &context)
            }
        case .clockReached:
            switch self.phase {
            case .betweenProofs(let proof, let until) where context.now >= until: self.prove(proof, step, &context)
            case .resting(let until) where context.now >= until: self.check(step, &context)
            case .awaitingClearance: self.check(step, &context)
            case .acting(let act, _) where self.reportAt.map({ context.now >= $0 }) == true:
                self.reportAt = nil
                self.reportSlowness(of: act.value, step, &context)
            default: break
            }
        case .settled(let key, let settlement, _):
            if case .undecided(let act, _) = self.phase, key == step.key,
                settlement.target == nil || settlement.target == self.target
            {
                self.settle(act, settlement, step, &context)
            }
        case .continued: self.continueAfterPause(step, &context)
        case .started, .refused, .resumed, .voted, .notified, .cancelRequested, .undoRequested, .pauseRequested,
            .triggerCleared, .abandoned, .forecasted:
            break
        }
    }

    /// Notes the late end of an earlier attempt that is no longer awaited.
    private func noteStrayEnd(of effect: EffectID, _ step: StepMachine, _ context: inout RunContext) {
        guard let last = self.lastAct?.value else {
            return
        }
        // Every lane of a batch sees every end, so compute the ids of earlier attempts only if there were any.
        let attempts = effect == last.effect ? [last.attempt] : Array(1..<max(last.attempt, 1))
        for attempt in attempts
        where effect == EffectID(run: context.binding.run, step: step.key, target: self.target, attempt: attempt) {
            let place = self.target.map { " on \($0)" } ?? ""
            let what = "the result of '\(last.summary)'\(place), attempt \(attempt), arrived after it was settled"
            context.note(.ignored(.notWaitedFor(what)))
        }
    }

    /// Skips the target if nothing was sent to it yet.
    mutating func skipIfNotStarted(_ step: StepMachine, _ context: inout RunContext) {
        if self.isUntouched {
            self.move(to: .skippedByHalt, step, &context)
        }
    }

    /// Marks the lane as stopping, for ``resume(_:_:)`` to act on.
    mutating func markStopping() {
        (self.isStopping, self.isSpared) = (true, false)
    }

    mutating func stop(_ step: StepMachine, _ context: inout RunContext) {
        self.isStopping = true
        switch self.phase {
        case .acting(let act, hasBegun: true):
            self.isSpared = context.sparesChanges && act.value.effectClass.isMutating
            if !self.isSpared {
                context.ask(for: .stop(act.value.effect))
            }
        case .acting(let act, hasBegun: false):
            context.withdraw(.act(act.value))
            self.finish(.cancelled, reason: "stopped before it was sent", step, &context)
        case .verifying(let proof, _), .betweenProofs(let proof, _):
            if let doubt = proof.doubt {
                self.finish(.inDoubt, reason: doubt.reason, step, &context)
            } else {
                self.finish(.cancelled, reason: "stopped before it was verified", step, &context)
            }
        case .undecided(_, let doubt): self.finish(.inDoubt, reason: doubt.reason, step, &context)
        case .idle, .queued, .paused, .awaitingClearance, .confirmingStop, .checking, .resting:
            self.finish(.cancelled, reason: nil, step, &context)
        case .over, .skippedByHalt: break
        }
    }

    // MARK: Action

    mutating func act(_ step: StepMachine, _ context: inout RunContext) {
        guard !self.waitsForPause(step, &context) else {
            return
        }
        var act: Action
        switch self.nextAction(step, context) {
        case .action(let next): act = next
        case .refused(let reason):
            self.attempt += 1
            return self.finish(.refused, reason: reason, step, &context)
        }
        guard !self.isUndecidedRetry else {
            return self.retry(given: nil, step, &context)
        }
        guard self.mayUndo(step, &context), !self.asksBeforeSending(act, step, &context) else {
            return
        }
        act.hasVerify = step.planned.acting?.verify != nil
        act.affectsMachine = step.planned.state.action.affectsMachine
        act.deletedPaths = step.planned.state.action.guess?.paths ?? []
        act.certainChanges = context.certainChanges(from: step.key)
        (act.acceptedDepartures, act.acceptedRisks) = (context.acceptedDepartures, context.acceptedRisks)
        act.subjects = self.target == nil && step.planned.isMutating ? context.subjects : []
        // A node that the run already has out costs nothing more.
        let removed = act.traffic.drained + (act.effectClass.takesDown ? self.target.map { [$0] } ?? act.subjects : [])
        act.acceptsEarlierDrains =
            context.acceptsEarlierDrains
            || !removed.isEmpty && removed.allSatisfy { !context.certainAbsences(of: $0).isEmpty }
        if case var question?? = context.consult({ $0.question(before: &act, of: step, &$1) }) {
            question.next = self.work(heldBackAt: step, context)
            context.add(question)
            return self.move(to: .paused(asking: nil), step, &context)
        }
        self.attempt += 1
        self.firstAt = self.firstAt ?? context.now
        let held = CopyOnWriteBox(act)
        self.move(to: .acting(held, hasBegun: false), step, &context)
        self.isInquiring = false
        self.lastAct = held
        context.track(.sending(act, step))
        context.beginDrain(by: act)
        context.ask(for: .act(act))
    }

    enum NextAction {
        case action(Action)
        case refused(String)
    }

    /// Returns the next attempt, with the values that are known now.
    func nextAction(_ step: StepMachine, _ context: RunContext) -> NextAction {
        guard context.work != nil, let earlier = context.rendering(step) else {
            return self.render(step, context)
        }
        return self.render(step, earlier)
    }

    private func render(_ step: StepMachine, _ context: RunContext) -> NextAction {
        guard let action = step.planned.acting else {
            preconditionFailure("only commands and requests have lanes")
        }
        switch ActionRendering.render(step.planned.state.action, on: self.target, context) {
        case .refused(let reason): return .refused(reason)
        case .command(let command, let summary):
            let setting: Action.Setting
            switch ActionRendering.setting(of: step.planned.state.action, on: self.target, context) {
            case .refused(let reason): return .refused(reason)
            case .setting(let known): setting = known.withFile(of: step, command, on: self.target, context)
            }
            guard let traffic = context.traffic(of: step.planned.state, on: self.target) else {
                return .refused(context.undetermined("the nodes of 'drains' or 'returns'"))
            }
            let attempt = self.attempt + 1
            var act = Action(
                effect: EffectID(run: context.binding.run, step: step.key, target: self.target, attempt: attempt),
                step: step.key,
                target: self.target,
                attempt: attempt,
                command: command,
                summary: summary,
                effectClass: step.planned.effect(on: self.target, context) ?? action.effect,
                repeating: action.repeating,
                timeout: step.timeout ?? action.timeout,
                setting: setting.withTools(of: step.planned.state, on: self.target, context),
                outputLimit: self.outputLimit,
                expected: action.expected,
                requestedAt: context.now
            )
            act.traffic = traffic
            act.hiddenOutputs = step.planned.state.makesSecret ? step.planned.state.outputs ?? [] : []
            if case .run(let run) = step.planned.state.action, let time = run.checkTime {
                act.checkTime = time
            }
            return .action(act)
        }
    }

    private mutating func end(
        _ held: CopyOnWriteBox<Action>,
        _ report: CommandReport,
        _ step: StepMachine,
        _ context: inout RunContext
    ) {
        self.report = CopyOnWriteBox(report)
        self.mayHaveRun = self.mayHaveRun || !report.wasNeverSent
        context.remarks.record(report, on: self.target)
        context.guardRailRefusals += report.isRefusedByGuardRail ? 1 : 0
        self.released = report.isDeferred ? self.released : nil
        let act = held.value
        if act.effectClass.isMutating {
            context.invalidateFacts()
            context.changeCount -= report.wasNeverSent ? 1 : 0
        }
        if !report.wasNeverSent {
            if act.effectClass.isMutating {
                context.hasChanged = true
                context.forgetForeseenChanges(of: step.key)
            }
            context.track(.ran(act, report, step))
        }
        switch report.ending {
        case .exited(let status) where act.isDone(with: status):
            self.wasDone = true
            self.proveOrFinish(held, doubt: nil, step, &context)
        case .exited(let status) where act.isLeftInDoubt(by: status):
            let doubt = Doubt(reason: act.words(for: status, report), mayStillRun: true)
            self.doubt(held, doubt, step, &context)
        case .exited(let status): self.fail(.failed, reason: act.words(for: status, report), step, &context)
        case .signalled(let name): self.fail(.failed, reason: "ended by signal \(name)", step, &context)
        case .timedOut:
            self.wasCutOff = true
            let deadlines = [step.planned.state.deadline, context.plan.deadline]
            let key = act.checkTime != act.timeout && deadlines.contains(act.timeout) ? "deadline" : "timeout"
            let advice = "a longer '\(key)' gives it more time"
            self.fail(.timedOut, reason: "not done within \(act.timeout); it was stopped (\(advice))", step, &context)
        case .stopped:
            self.wasCutOff = true
            self.finish(.cancelled, reason: "stopped", step, &context)
        case .notSent(let reason) where report.isDeferred && !self.isStopping:
            self.unsent += 1
            if !self.mayHaveRun {
                context.withdrawDrains(by: step.key, through: self.target)
                context.track(.notSent(to: self.target, step))
            }
            var pause = Pause(report.deferredBy ?? .freeze, reason: reason)
            pause.risks = report.risks
            pause.next = pause.cause == .changed ? self.work(heldBackAt: step, context) : nil
            pause.expiresAt = report.isHeldByRun ? context.endOfJobWait : nil
            context.add(pause)
            self.move(to: .paused(asking: nil), step, &context)
        case .notSent(let reason) where self.isInquiring && !self.isStopping:
            self.resend(reason, step, &context)
        case .notSent(let reason): self.fail(.failed, reason: "not sent: \(reason)", step, &context)
        case .inDoubt(let reason, let mayStillRun):
            self.doubt(held, Doubt(reason: reason, mayStillRun: mayStillRun), step, &context)
        }
    }

    /// Restarts an attempt that an engine crash cut off between its *began* record and its first byte.
    ///
    /// The host guarantees that the old attempt never runs. It does not count as a failure, and the condition is
    /// checked again for a new effect. This happens at most once per crash.
    private mutating func resend(_ reason: String, _ step: StepMachine, _ context: inout RunContext) {
        self.unsent += 1
        let why = "the engine ended before it was sent: \(reason)"
        context.note(.retrying(step.key, self.target, attempt: self.attempt + 1, at: context.now, reason: why))
        self.check(step, &context)
    }

    private mutating func doubt(
        _ act: CopyOnWriteBox<Action>,
        _ doubt: Doubt,
        _ step: StepMachine,
        _ context: inout RunContext
    ) {
        if step.planned.acting?.verify != nil, !self.isStopping {
            self.proveOrFinish(act, doubt: doubt, step, &context)
        } else if act.value.repeating == .safe, !doubt.mayStillRun {
            self.fail(.failed, reason: "in doubt, and safe to repeat: \(doubt.reason)", step, &context)
        } else {
            self.undecided(act, doubt, step, &context)
        }
    }

    /// Leaves the decision to an operator, unless the runbook has a route for it.
    mutating func undecided(
        _ act: CopyOnWriteBox<Action>,
        _ doubt: Doubt,
        _ step: StepMachine,
        _ context: inout RunContext
    ) {
        context.note(.inDoubt(step.key, self.target, reason: doubt.reason))
        if step.planned.state.routes.inDoubt != nil || self.isStopping {
            self.finish(.inDoubt, reason: doubt.reason, step, &context)
        } else {
            self.move(to: .undecided(act, doubt), step, &context)
            self.noteWait(for: doubt, step, &context)
        }
    }

    func noteWait(for doubt: Doubt, _ step: StepMachine, _ context: inout RunContext) {
        let open = RunMachine.Doubt(step: step.key, target: self.target, reason: doubt.reason)
        let reason = "an operator must check whether the command took effect. To record that: "
        context.note(.waiting(step.key, self.target, reason: reason + open.settleCommand(in: context.binding.run)))
    }

    private mutating func settle(
        _ act: CopyOnWriteBox<Action>,
        _ settlement: Settlement,
        _ step: StepMachine,
        _ context: inout RunContext
    ) {
        if act.value.effectClass.isMutating {
            context.invalidateFacts()
        }
        let said = "\(settlement.by) confirmed that the command \(settlement.happened ? "happened" : "did not happen")"
        let reason = "\(said): \(settlement.because)"
        if settlement.happened {
            self.finish(.succeeded, reason: reason, step, &context)
        } else {
            self.fail(.failed, reason: reason, step, &context)
        }
    }

    // MARK: Retry and end

    mutating func fail(
        _ outcome: Outcome,
        reason: String,
        _ step: StepMachine,
        _ context: inout RunContext
    ) {
        guard let repeating = step.planned.acting?.repeating else {
            return
        }
        if !self.isStopping, self.mayHaveMadeUnseenSecret(step) {
            let warning = "It may have made its secret already, and repeating it makes another one"
            return self.finish(outcome, reason: "\(reason). \(warning)", step, &context)
        }
        guard
            !self.isStopping, repeating != .never,
            let retry = step.planned.state.retry, self.attempt - self.unsent < retry.attempts
        else {
            self.finish(self.isStopping ? .cancelled : outcome, reason: reason, step, &context)
            return
        }
        let longest = retry.wait(before: self.attempt - self.unsent + 1)
        let wait =
            retry.jitter
            ? Jitter.shorten(longest, by: "\(step.key).\(self.target?.text ?? "").\(self.attempt)") : longest
        let moment = context.now + wait
        if let within = retry.within, let first = self.firstAt, moment > first + within {
            self.finish(outcome, reason: "\(reason); no further attempt fits within \(within)", step, &context)
            return
        }
        context.note(.retrying(step.key, self.target, attempt: self.attempt + 1, at: moment, reason: reason))
        self.move(to: .resting(until: moment), step, &context)
    }

    mutating func finish(
        _ outcome: Outcome,
        reason: String?,
        _ step: StepMachine,
        _ context: inout RunContext
    ) {
        if outcome == .succeeded, let lack = self.lackOfSecret(step) {
            // The command counts as done, so that neither `retry` nor a later run makes a second secret unasked.
            self.wasDone = true
            return self.finish(.failed, reason: lack, step, &context)
        }
        self.move(to: .over(outcome, reason: reason), step, &context)
        if outcome == .inDoubt || outcome == .succeeded, step.planned.isMutating {
            context.leave(step.key, on: self.target, inDoubt: outcome == .inDoubt ? reason ?? "" : nil)
        }
        if !self.mayHaveRun, !self.wasDone {
            context.withdrawDrains(by: step.key, through: self.target)
            context.track(.notSent(to: self.target, step))
        }
        if outcome == .succeeded, let act = self.lastAct?.value {
            context.completeTraffic(of: act)
        }
        context.track(.ended(self, step, outcome))
        self.recordWork(step, &context)
        context.log(self, of: step)
        context.note(.targetEnded(step.key, self.target, outcome, reason: reason ?? self.report?.value.remark))
    }
}
