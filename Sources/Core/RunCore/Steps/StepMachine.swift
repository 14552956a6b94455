// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// Executes one step from its guard to its outcome.
///
/// ```
///     enter ─▶ guarding ─▶ preparing ─▶ working ─▶ completion
///                 │            │           │
///                 └ skipped,   └ refused   └ deadline or cancel: stopping ─▶ completion
///                   refused
/// ```
///
/// *Guarding* and *preparing* wait for the facts that `when`, targets and conditions read. They complete without an
/// event if the facts are fresh. *Working* depends on the verb.
struct StepMachine: Hashable, Sendable {
    enum Phase: Hashable, Sendable {
        /// Waits for the end of the run's pause.
        case paused
        /// Waits for the facts that `when` reads.
        case guarding(RequestID)
        /// Waits for the facts that the verb's own expressions read.
        case preparing(RequestID)
        indirect case probing(RequestID, ProbeRequest)
        case watching(CopyOnWriteBox<WaitMachine>)
        case commanding(CommandMachine)
        indirect case asking(ApprovalGate)
        indirect case notifying(Notice)
        case pausing(until: Instant)
        case looping(CopyOnWriteBox<LoopMachine>)
        case branching(CopyOnWriteBox<ParallelMachine>)
        case calling(CopyOnWriteBox<CallMachine>)
        case over
    }

    /// The outcome and reason with which a step is stopped early.
    private struct Stop: Hashable, Sendable {
        let outcome: Outcome
        let reason: String

        var completion: StepCompletion {
            StepCompletion(self.outcome, reason: self.reason)
        }
    }

    let key: StepKey
    let planned: PlannedStep
    /// The start of its deadline, which a pause moves forward.
    private var enteredAt: Instant
    var phase: Phase = .over
    /// The step's result, while an operator is asked what to do about it.
    var failure: CopyOnWriteBox<StepCompletion>?
    /// The targets of a retry that an operator chose, which replace the step's own.
    var retriedTargets: [NodeName]?
    /// The timeout and pause, if they are computed when the step starts.
    private(set) var timeout: Milliseconds?
    private(set) var pause: Milliseconds?
    /// The reason that the step is stopping, which determines its outcome once nothing is in flight.
    private var stopping: Stop?

    var isStopping: Bool {
        self.stopping != nil
    }

    init(key: StepKey, planned: PlannedStep, enteredAt: Instant) {
        self.key = key
        self.planned = planned
        self.enteredAt = enteredAt
    }

    /// Sets the rollback causes of its nested lists, and returns the previous ones for the caller to restore.
    func enterNestedLists(_ context: inout RunContext) -> RollbackCauses {
        let around = context.rollbackCauses
        if !around.isEmpty {
            context.rollbackCauses = around.inside(self.planned, stoppingAs: self.stopping?.outcome, in: context.plan)
        }
        return around
    }

    var state: StateID {
        self.planned.id
    }

    // MARK: Entry and exit

    mutating func enter(_ context: inout RunContext) -> StepCompletion? {
        // A paused run still reports a failure, and still ends.
        guard !context.isPaused || self.planned.verb == "notify" || self.planned.verb == "finish" else {
            self.phase = .paused
            return nil
        }
        context.recordEntry(of: self)
        context.enterSide(self)
        guard let guardExpression = self.planned.state.when else {
            return self.prepare(&context)
        }
        let stale = context.staleNodes(for: guardExpression)
        guard stale.isEmpty else {
            self.phase = .guarding(self.observe(stale, &context))
            return nil
        }
        return self.passGuard(&context)
    }

    mutating func handle(_ event: RunEvent, _ context: inout RunContext) -> StepCompletion? {
        if case .continued = event {
            self.enteredAt = context.excludingPause(from: self.enteredAt)
        }
        if case .clockReached = event, self.hasPassedDeadline(context) {
            return self.stop(as: .timedOut, reason: "its deadline passed", &context)
        }
        switch self.phase {
        case .watching, .commanding, .looping, .branching, .calling: return self.moveNested(.handle(event), &context)
        case .over: return nil
        case .paused: return context.isPaused ? nil : self.enter(&context)
        case .guarding(let request):
            guard case .observed(request, let reports, _) = event else {
                return nil
            }
            return context.observe(reports, answering: request) ? self.passGuard(&context) : self.enter(&context)
        case .preparing(let request):
            guard case .observed(request, let reports, _) = event else {
                return nil
            }
            return context.observe(reports, answering: request) ? self.work(&context) : self.prepare(&context)
        case .probing(let request, let order):
            guard case .probed(request, let reports, _) = event else {
                return nil
            }
            return self.finishProbe(order, context.applyingBaselines(to: reports, of: self.key), context)
        case .notifying(let notice):
            guard case .notified(notice.id, let deliveries, _) = event else {
                return nil
            }
            return self.finishNotify(deliveries)
        case .pausing(let until):
            guard case .clockReached = event, context.now >= until || self.isPauseObsolete(context) else {
                return nil
            }
            return StepCompletion(.succeeded)
        case .asking(let gate):
            switch event {
            case .voted(self.key, let vote, _): return self.count(vote, &context)
            case .clockReached: return context.now >= gate.gate.deadline ? self.closeGate(.silence, &context) : nil
            default: return nil
            }
        }
    }

    /// Whether the trigger has resolved and the pause would therefore be skipped if it began now.
    private func isPauseObsolete(_ context: RunContext) -> Bool {
        context.isTriggerResolved && self.planned.state.triggerGuardOfPause.map { context.verdict(on: $0) } == .fails
    }

    /// Replaces a stopping step's outcome and reason with those of the stop, unless it is in doubt.
    func adjusted(_ completion: StepCompletion?) -> StepCompletion? {
        guard var completion, let stopping, completion.outcome != .inDoubt else {
            return completion
        }
        completion.outcome = stopping.outcome
        // Keep the reason of a called runbook that escalated.
        let left = completion.runOutcome == .escalated ? completion.reason : nil
        completion.reason = left.map { "\(stopping.reason); \($0)" } ?? stopping.reason
        completion.finish = nil
        return completion
    }

    /// Ends the step early.
    ///
    /// Returns `nil` if commands must be stopped first.
    mutating func stop(as outcome: Outcome, reason: String, _ context: inout RunContext) -> StepCompletion? {
        let stop = Stop(outcome: outcome, reason: reason)
        guard self.stopping == nil else {
            // A cancel overrides a deadline that is being enforced.
            self.stopping = outcome == .cancelled ? stop : self.stopping
            if !context.sparesChanges, self.hasSparedCommand {
                return self.moveNested(.stop, &context)
            }
            switch self.phase {
            case .looping, .branching, .calling: return context.isCancelling ? self.moveNested(.stop, &context) : nil
            case .paused, .guarding, .preparing, .probing, .watching, .commanding, .asking, .notifying, .pausing, .over:
                return nil
            }
        }
        self.stopping = stop
        switch self.phase {
        case .asking(let gate):
            if !context.withdraw(.openGate(gate.gate)) {
                context.ask(for: .closeGate(self.key))
            }
            return stop.completion
        case .notifying(let notice):
            context.withdraw(.notify(notice))
            return stop.completion
        case .commanding, .looping, .branching, .calling:
            return self.moveNested(.stop, &context)
        case .paused, .guarding, .preparing, .probing, .watching, .pausing, .over:
            return stop.completion
        }
    }

    /// Whether a command inside it was left to end when it was stopped.
    private var hasSparedCommand: Bool {
        var isSpared = false
        self.visit { step in
            if case .commanding(let command) = step.phase, command.hasSparedCommand {
                isSpared = true
            }
        }
        return isSpared
    }

    /// Marks the step as stopping, for ``resume(_:)`` to act on.
    mutating func markStopping(as outcome: Outcome, reason: String, _ context: RunContext) {
        self.stopping = self.stopping ?? Stop(outcome: outcome, reason: reason)
        self.markNestedStopping(context)
    }

    /// Reissues all pending requests, unless the step's deadline passed while no engine was running.
    mutating func resume(_ context: inout RunContext) -> StepCompletion? {
        if self.hasPassedDeadline(context) {
            self.markStopping(as: .timedOut, reason: "its deadline passed", context)
        }
        switch self.phase {
        case .asking(let gate) where self.stopping == nil && context.now >= gate.gate.deadline:
            return self.closeGate(.silence, &context)
        case .asking where self.stopping != nil:
            context.ask(for: .closeGate(self.key))
            return self.stopping?.completion
        case .paused, .guarding, .preparing, .probing, .notifying, .pausing, .watching:
            if let stopping {
                return stopping.completion
            }
        case .asking, .commanding, .looping, .branching, .calling, .over: break
        }
        switch self.phase {
        case .guarding(let request):
            self.ask(again: request, for: self.planned.state.when.map { [$0] } ?? [], &context)
        case .preparing(let request):
            self.ask(again: request, for: self.planned.preparedExpressions(in: context.plan), &context)
        case .probing(let request, let order): context.ask(for: .probe(request, order))
        case .asking(let gate): context.ask(for: .openGate(gate.gate))
        case .notifying(let notice): context.ask(for: .notify(notice))
        case .paused, .pausing, .over: break
        case .watching, .commanding, .looping, .branching, .calling: return self.moveNested(.resume, &context)
        }
        return nil
    }

    private func ask(again request: RequestID, for expressions: [Expression], _ context: inout RunContext) {
        var nodes: [NodeName] = []
        for node in expressions.flatMap({ context.staleNodes(for: $0) }) where !nodes.contains(node) {
            nodes.append(node)
        }
        context.ask(for: .observe(request, nodes: nodes.sorted()))
    }

    /// The time of the next clock event, if any.
    var wakeAt: Instant? {
        switch self.phase {
        case .paused, .guarding, .preparing, .probing, .notifying, .over: nil
        case .watching(let watch): watch.value.wakeAt
        case .commanding(let command): command.wakeAt
        case .asking(let gate): gate.gate.deadline
        case .pausing(let until): until
        case .looping(let loop): loop.value.wakeAt
        case .branching(let parallel): parallel.value.wakeAt
        case .calling(let call): call.value.wakeAt
        }
    }

    var deadline: Instant? {
        self.failure == nil ? self.planned.state.deadline.map { self.enteredAt + $0 } : nil
    }

    func visit(_ body: (StepMachine) -> Void) {
        body(self)
        switch self.phase {
        case .looping(let loop): loop.value.visit(body)
        case .branching(let parallel): parallel.value.visit(body)
        case .calling(let call): call.value.visit(body)
        case .paused, .guarding, .preparing, .probing, .watching, .commanding, .asking, .notifying, .pausing, .over:
            break
        }
    }

    private func hasPassedDeadline(_ context: RunContext) -> Bool {
        !context.isPaused && self.pendingDeadline.map { context.now >= $0 } ?? false
    }

    /// The step's own deadline, as long as it is still to be enforced.
    var pendingDeadline: Instant? {
        self.isStopping ? nil : self.deadline
    }

    // MARK: Guarding and preparing

    private func observe(_ nodes: [NodeName], _ context: inout RunContext) -> RequestID {
        let request = context.nextRequest()
        context.ask(for: .observe(request, nodes: nodes))
        return request
    }

    private mutating func passGuard(_ context: inout RunContext) -> StepCompletion? {
        self.comparing(.when, &context) { $0.followGuard(&$1) }
    }

    private mutating func followGuard(_ context: inout RunContext) -> StepCompletion? {
        guard let guardExpression = self.planned.state.when else {
            return self.prepare(&context)
        }
        switch context.verdict(on: guardExpression) {
        case .holds: return self.prepare(&context)
        case .fails:
            let reason = context.values(of: guardExpression) ?? context.explanation(ofFalse: guardExpression)
            return StepCompletion(.skipped, reason: reason)
        case .unknown(let reason) where context.assumeGuard(guardExpression, of: self, unknown: reason):
            return self.prepare(&context)
        case .unknown(let reason):
            return StepCompletion(.refused, reason: context.explanation(ofUnknown: guardExpression, because: reason))
        }
    }

    private mutating func prepare(_ context: inout RunContext) -> StepCompletion? {
        var stale: [NodeName] = []
        for expression in self.planned.preparedExpressions(in: context.plan) {
            for node in context.staleNodes(for: expression) where !stale.contains(node) {
                stale.append(node)
            }
        }
        guard stale.isEmpty else {
            self.phase = .preparing(self.observe(stale.sorted(), &context))
            return nil
        }
        return self.work(&context)
    }

    private mutating func work(_ context: inout RunContext) -> StepCompletion? {
        self.comparing(.verb, &context) { $0.beginVerb(&$1) }
    }

    private mutating func beginVerb(_ context: inout RunContext) -> StepCompletion? {
        if let expression = self.planned.state.timeout, context.decidedValue(of: expression) != nil {
            guard let length = self.length(expression, context) else {
                return StepCompletion(
                    .refused,
                    reason: "'\(expression.text)' is unknown or not greater than zero"
                )
            }
            self.timeout = length
        }
        if let expression = self.planned.state.pause, context.decidedValue(of: expression) != nil {
            guard let length = self.length(expression, context) else {
                return StepCompletion(
                    .refused,
                    reason: "'\(expression.text)' is unknown or not greater than zero"
                )
            }
            self.pause = length
        }
        let around = self.enterNestedLists(&context)
        defer { context.rollbackCauses = around }
        switch self.planned.state.action {
        case .probe(let action): return self.begin(action, &context)
        case .wait(let action): return self.begin(action, &context)
        case .run(let action): return self.begin(action, &context)
        case .request: return self.beginRequest(&context)
        case .approve(let action): return self.begin(action, self.planned.state, &context)
        case .confirm(let action): return self.begin(manualStep: action, &context)
        case .notify(let action): return self.begin(action, &context)
        case .choose(let action):
            return context.assumeChoice(action, of: self)
                ?? (action.form == nil ? self.choose(action, &context) : self.check(action, &context))
        case .forEach(let action): return self.begin(action, &context)
        case .parallel(let action): return self.begin(action, &context)
        case .call(let action): return self.begin(action, &context)
        case .set(let values): return self.set(values, context)
        case .pause(let length): return context.assumePause(length, of: self) ?? self.begin(pause: length, &context)
        case .finish(let outcome, let message):
            var completion = StepCompletion(.succeeded, reason: message.map { context.text(of: $0) })
            completion.finish = Finish(
                outcome: outcome,
                reason: completion.reason ?? "",
                severity: self.planned.state.severity,
                rollsBack: self.planned.state.rollsBack == true
            )
            return completion
        }
    }

    private func length(_ expression: Expression, _ context: RunContext) -> Milliseconds? {
        guard case .duration(let length) = context.decideDuration(expression), length.nanoseconds > 0 else {
            return nil
        }
        return Milliseconds(nanoseconds: length.nanoseconds)
    }
}

extension PlanState {
    /// The `when` of a pause, if it reads `run.trigger_resolved`.
    var triggerGuardOfPause: Expression? {
        guard case .pause = self.action, let when = self.when else {
            return nil
        }
        return when.cel.referencedPaths.contains { $0.path == ["run", "trigger_resolved"] } ? when : nil
    }
}
