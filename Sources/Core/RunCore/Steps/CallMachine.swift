// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Runs a called runbook as one step.
///
/// The called runbook sees only its own parameters, settings and selections. Its `on_failure` and `finally` run as in a
/// separate run, and its `finish` ends only the call. Once it has failed, only an operator can stop it, because a
/// partial undo is worse than a late one. If it ends well, one more step computes its outputs from fresh facts.
struct CallMachine: Hashable, Sendable {
    /// The nested machine, which may itself contain call machines.
    private enum Inside: Hashable, Sendable {
        case nothing
        case runbook(CopyOnWriteBox<RunbookMachine>)
    }

    private var inside = Inside.nothing
    private var isStopping = false
    /// The values of `run.reason` and `run.step` inside the call, isolated from the caller and from parallel calls.
    private var reason = ""
    private var failedStep = ""
    /// The result of the runbook, while its outputs are computed.
    private var ended: StepCompletion?

    mutating func begin(_ step: StepMachine, _ context: inout RunContext) -> StepCompletion? {
        guard case .call(let action) = step.planned.state.action else {
            return nil
        }
        if context.work != nil, context.decide(about: Block(call: step)) == .skip {
            context.skip(Block(call: step))
            var completion = StepCompletion(.succeeded)
            completion.runOutcome = .succeeded
            let kept = context.work.flatMap { $0.value.outputs[$0.value.place(of: step.key)] } ?? [:]
            completion.outputs = action.outputs.map { CopyOnWriteBox($0.record(of: kept, step.planned.name, context)) }
            return completion
        }
        let frame = Frame(of: action, in: context) { [context] expression in
            let name = action.arguments.first { $0.value == expression }?.name
            let kind = action.parameters.first { $0.name == name }?.kind
            let isNode = if case .node = kind { true } else { false }
            return context.decideArgument(expression, isNode: isNode)
        }
        if let reason = Self.refusal(of: frame, action, context) ?? context.emptySegment(passedBy: step.planned.state) {
            return StepCompletion(.refused, reason: reason)
        }
        let runbook = RunbookMachine(action.regions, prefix: "\(step.key)/", frame: frame, startedAt: context.now)
        self.inside = .runbook(CopyOnWriteBox(runbook))
        return self.move(step, &context) { $0.begin(&$1) }
    }

    mutating func handle(
        _ event: RunEvent,
        _ step: StepMachine,
        _ context: inout RunContext
    ) -> StepCompletion? {
        self.move(step, &context) { $0.handle(event, &$1) }
    }

    mutating func resume(_ step: StepMachine, _ context: inout RunContext) -> StepCompletion? {
        self.move(step, &context) { $0.resume(&$1) }
    }

    mutating func stop(_ step: StepMachine, _ context: inout RunContext) -> StepCompletion? {
        guard !self.isStopping || context.stopsRollback, context.isCancelling || !self.isFailing else {
            return nil
        }
        self.takeReason(context)
        return self.move(step, &context) { $0.cancel(because: nil, &$1) }
    }

    private var isFailing: Bool {
        if case .runbook(let runbook) = self.inside { runbook.value.isFailing } else { false }
    }

    /// Marks the call as stopping, and adopts the caller's reason.
    private mutating func takeReason(_ context: RunContext) {
        self.isStopping = true
        (self.reason, self.failedStep) = (context.reason, context.failedStep)
    }

    /// Marks the step as stopping, for ``resume(_:_:)`` to act on.
    mutating func markStopping(_ context: RunContext) {
        guard !self.isFailing, case .runbook(var runbook) = self.inside else {
            return
        }
        self.takeReason(context)
        self.inside = .nothing
        runbook.value.markCancelling(context)
        self.inside = .runbook(runbook)
    }

    var wakeAt: Instant? {
        if case .runbook(let runbook) = self.inside { runbook.value.wakeAt } else { nil }
    }

    func visit(_ body: (StepMachine) -> Void) {
        if case .runbook(let runbook) = self.inside {
            runbook.value.visit(body)
        }
    }

    private mutating func move(
        _ step: StepMachine,
        _ context: inout RunContext,
        _ body: (inout RunbookMachine, inout RunContext) -> RunbookMachine.Ending?
    ) -> StepCompletion? {
        guard case .runbook(var runbook) = self.inside else {
            return nil
        }
        self.inside = .nothing
        self.swapReasons(&context)
        let ending = body(&runbook.value, &context)
        self.swapReasons(&context)
        self.inside = .runbook(runbook)
        guard let ending else {
            return nil
        }
        let outputs = step.planned.state.action.callOutputs
        if var completion = self.ended, let outputs {
            guard ending.outcome == .succeeded else {
                completion.outcome = .cancelled
                return completion
            }
            let facts = outputs.facts(in: runbook.value.outer, of: step.planned.name)
            if let place = context.work?.value.place(of: step.key) {
                context.work?.value.outputs[place] = facts
                context.recordReading([.init(target: nil, facts: facts)], of: step.key)
            }
            completion.outputs = CopyOnWriteBox(outputs.record(of: facts, step.planned.name, context))
            return completion
        }
        if ending.outcome.isEarly, case .call(let action) = step.planned.state.action {
            context.changes.endEarly(runbookAt: "\(step.key)/", declaring: action.rollback)
        }
        let completion = self.completion(ending, &context)
        guard let outputs, completion.outcome == .succeeded, !step.isStopping else {
            return completion
        }
        self.ended = completion
        self.inside = .runbook(
            CopyOnWriteBox(RunbookMachine(outputs: outputs.region, of: runbook.value, at: context.now))
        )
        return self.move(step, &context) { $0.begin(&$1) }
    }

    /// Swaps the caller's and the callee's reason and failed step.
    private mutating func swapReasons(_ context: inout RunContext) {
        swap(&self.reason, &context.reason)
        swap(&self.failedStep, &context.failedStep)
    }

    private func completion(_ ending: RunbookMachine.Ending, _ context: inout RunContext) -> StepCompletion {
        let reason = self.reason
        var completion: StepCompletion
        switch ending.outcome {
        case .succeeded, .notNeeded: completion = StepCompletion(.succeeded, reason: reason.isEmpty ? nil : reason)
        case .failed: completion = StepCompletion(.failed, reason: reason.isEmpty ? "its runbook ended failed" : reason)
        case .escalated: completion = StepCompletion(.failed, reason: "escalated: \(reason)")
        case .cancelled: completion = StepCompletion(.cancelled, reason: reason)
        }
        if completion.outcome != .succeeded {
            context.reason = self.reason
            context.failedStep = self.failedStep
        }
        if ending.isInDoubt {
            completion.outcome = .inDoubt
        }
        completion.runOutcome = ending.outcome
        return completion
    }

    /// Returns the reason that the call's arguments are unknown or invalid, or `nil`.
    private static func refusal(of frame: Frame, _ action: CallAction, _ context: RunContext) -> String? {
        for parameter in action.parameters where action.arguments.contains(where: { $0.name == parameter.name }) {
            let value = frame.parameters[parameter.name] ?? .null
            if parameter.kind == .secret {
                if frame.secrets[parameter.name] == nil {
                    return "the parameter '\(parameter.name)' is given no secret"
                }
            } else if !parameter.kind.holdsNodes, context.placeholder(for: value) != nil {
                continue
            } else if context.isUndecided(value) {
                continue
            } else if let why = value.uncertainty {
                return context.undetermined("the parameter '\(parameter.name)'") + ": \(why)"
            } else if !parameter.kind.admits(value) {
                return "'\(value.text)' is not a valid value for the parameter '\(parameter.name)'"
            } else if case .string(let text) = value, let problem = parameter.textProblem(with: .string(text)) {
                return problem
            } else if let problem = parameter.kind.fact(of: value).flatMap(parameter.textProblem) {
                return problem
            }
        }
        return frame.refusalToOverride(of: action)
    }
}

extension Frame {
    /// Returns the reason why the call is refused if a known argument differs from a fixed parameter, or `nil`.
    func refusalToOverride(of action: CallAction) -> String? {
        action.parameters.first { parameter in
            guard let value = self.parameters[parameter.name] else {
                return false
            }
            guard parameter.isFixed == true else {
                // A secret of the configuration can be replaced by another one, but not by plain text.
                guard parameter.isPlainSecret, case .string(let text) = value else {
                    return false
                }
                return ReferenceText.occurs(in: parameter.defaultValue?.text ?? "") && !ReferenceText.occurs(in: text)
            }
            return value.uncertainty == nil && value != parameter.defaultValue?.value
                && parameter.kind.fact(of: value).map { $0 != parameter.defaultValue } ?? true
        }?.refusalToOverride(in: action.runbook)
    }

    /// Creates the frame of a runbook called from `context`, evaluating its arguments with `value`.
    init(of action: CallAction, in context: RunContext, value: (Expression) -> CELValue) {
        self.init(parameters: [:], settings: action.settings ?? [], fresh: action.fresh)
        for parameter in action.parameters {
            let argument = action.arguments.first { $0.name == parameter.name }?.value
            if let argument, parameter.kind == .secret {
                // A dry run cannot name the output of a step that may or may not run.
                self.secrets[parameter.name] =
                    context.secret(argument.cel)
                    ?? (context.isUndecided(context.evaluate(argument)) ? argument.cel.text : nil)
                self.parameters[parameter.name] = .secret(parameter.name)
            } else {
                let given = argument.map(value) ?? parameter.defaultValue?.value
                self.parameters[parameter.name] = given.map { context.argument($0, for: parameter) }
                guard !parameter.kind.holdsNodes else {
                    continue
                }
                if argument == nil || parameter.isFixed == true {
                    self.sealedParameters[parameter.name] = parameter.defaultValue?.value.sealed
                } else if let argument, let plain = self.parameters[parameter.name] {
                    self.sealedParameters[parameter.name] = context.sealedValue(of: argument.cel, plain: plain)
                }
            }
        }
        (self.leftStopped, self.rollback) = (action.leftStopped ?? [], action.rollback ?? [])
        self.emptyByDefault = action.parameters.emptyByDefault
        var inside = context
        self.selections = inside.within(Scope(frame: self)) { $0.resolve(action.selections) }
    }
}

// MARK: - Verifier support

extension CallMachine {
    /// When the called runbook's deadline would be enforced, if it has one and it still can be.
    var openDeadline: Instant? {
        if case .runbook(let runbook) = self.inside { runbook.value.openDeadline } else { nil }
    }

    func mix(into fingerprint: inout StateFingerprint, _ view: PlanRelevance, _ context: RunContext) {
        fingerprint.mix(self.isStopping)
        if let outcome = self.ended?.runOutcome {
            fingerprint.mix(outcome.rawValue)
        }
        if view.readsReason {
            fingerprint.mix(self.reason)
            fingerprint.mix(self.failedStep)
        }
        switch self.inside {
        case .nothing: fingerprint.mix(0)
        case .runbook(let runbook): runbook.value.mix(into: &fingerprint, view, context, isCalled: true)
        }
    }
}

extension PlanParameter.Kind {
    /// Whether `value` may be given for a parameter of this kind.
    func admits(_ value: CELValue) -> Bool {
        switch (self, value) {
        case (.string, .string), (.int, .int), (.bool, .bool), (.duration, .duration): true
        case (.choice(let values), .string(let text)): values.contains(text)
        case (.list, _), (.node, _), (.nodes, _): self.fact(of: value) != nil
        case (.string, _), (.int, _), (.bool, _), (.duration, _), (.choice, _), (.secret, _): false
        }
    }
}

extension CELValue {
    /// Returns the value that expressions see for a secret, which is unknown so that it cannot leak.
    static func secret(_ name: String) -> CELValue {
        .unknown(CELUnknown("'\(name)' is a secret"))
    }
}
