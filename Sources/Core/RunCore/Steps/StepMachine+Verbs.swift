// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// Implements the verbs that need no machine of their own, and starts those that do.
extension StepMachine {
    mutating func begin(
        _ action: ProbeAction,
        _ context: inout RunContext
    ) -> StepCompletion? {
        switch Targeting.resolve(action.targets, context) {
        case .refused(let reason): return StepCompletion(.refused, reason: reason)
        case .nodes(let nodes):
            guard
                let order = ProbeRequest(
                    action.probe,
                    targets: nodes,
                    timeout: self.timeout ?? action.timeout,
                    maxOutput: self.planned.state.maxOutput,
                    tools: context.tools(of: self.planned.state),
                    context
                )
            else {
                return StepCompletion(.refused, reason: context.refusal(of: action.probe, on: nodes))
            }
            if let assumed = context.assumeProbe(order, of: self) {
                return assumed
            }
            let request = context.nextRequest()
            self.phase = .probing(request, order)
            context.ask(for: .probe(request, order))
            return nil
        }
    }

    /// Completes a `probe` step, which succeeds if every target answered, whatever the answer.
    ///
    /// Targets without an answer still get a result.
    func finishProbe(
        _ order: ProbeRequest,
        _ reports: [ProbeReport],
        _ context: RunContext
    ) -> StepCompletion? {
        guard case .probe(let action) = self.planned.state.action else {
            return nil
        }
        var completion = StepCompletion(.succeeded)
        completion.results = self.planned.addingOutputs(
            to: action.probe.results(from: reports, for: order.targets, context)
        )
        if context.obligations != nil {
            completion.reading = CopyOnWriteBox(ProbeReading(of: self.planned, order: order, reports: reports, context))
        }
        return completion
    }

    mutating func begin(
        _ action: WaitAction,
        _ context: inout RunContext
    ) -> StepCompletion? {
        switch Targeting.resolve(action.targets, context) {
        case .refused(let reason): return StepCompletion(.refused, reason: reason)
        case .nodes(let targets):
            let (nodes, early) = context.remaining(of: targets, at: self)
            if let early {
                return early
            }
            guard
                let order = ProbeRequest(
                    action.probe,
                    targets: nodes,
                    timeout: action.probeTimeout,
                    maxOutput: self.planned.state.maxOutput,
                    tools: context.tools(of: self.planned.state),
                    context
                )
            else {
                return StepCompletion(.refused, reason: context.refusal(of: action.probe, on: nodes))
            }
            if let assumed = context.assumeProbe(order, of: self) {
                return assumed
            }
            var watch = WaitMachine(order: order, until: context.now + (self.timeout ?? action.timeout))
            watch.subjects = WaitSubjects(of: action, targets: nodes, context)
            watch.sendProbes(&context)
            self.phase = .watching(CopyOnWriteBox(watch))
            return nil
        }
    }

    mutating func begin(
        _ action: RunAction,
        _ context: inout RunContext
    ) -> StepCompletion? {
        switch self.retriedTargets.map(Targeting.nodes) ?? Targeting.resolve(action.targets, context) {
        case .refused(let reason): return StepCompletion(.refused, reason: reason)
        case .nodes(let targets):
            let (included, early) = context.remaining(of: targets, at: self)
            if let early {
                return early
            }
            let (unfailed, passed) = context.remaining(of: included, from: action.targets, changedBy: self)
            if let passed {
                return passed
            }
            let (nodes, skip) = context.targetsWithWork(among: unfailed, of: action, at: self)
            if let skip {
                return skip
            }
            if let reason = context.refusal(of: nodes, at: self.state) {
                guard context.mayAskAgain(insteadOfRefusing: self) else {
                    return StepCompletion(.refused, reason: reason)
                }
                var pause = Pause(.obsolete, reason: reason)
                pause.needsNewApproval = true
                context.add(pause)
                self.phase = .paused
                return nil
            }
            var batch: Batch?
            do throws(ComputedKeyProblem) {
                batch = action.batch.isComputed ? try action.batch.resolved { context.decidedValue(of: $0) } : nil
            } catch {
                return StepCompletion(.refused, reason: error.plainReason)
            }
            context.foreseeChanges(from: self, on: nodes)
            // An undo halts at its first failure, so the nodes that were down come last.
            let down = context.changes.undoing == nil ? [] : nodes.filter(context.wasDown)
            var command = CommandMachine(
                targets: action.targets == nil ? [nil] : nodes.filter { !down.contains($0) } + down,
                outputLimit: context.outputShare(of: nodes.count, in: self.planned.state),
                computedBatch: batch
            )
            let completion = command.begin(self, &context)
            self.phase = .commanding(command)
            return completion
        }
    }

    /// Starts a request, which the engine itself sends like a command.
    mutating func beginRequest(_ context: inout RunContext) -> StepCompletion? {
        if let passed = context.remaining(of: [], from: nil, changedBy: self).completion {
            return passed
        }
        context.foreseeChanges(from: self)
        let limit = self.planned.state.maxOutput.map { _ in context.outputShare(of: 1, in: self.planned.state) }
        var command = CommandMachine(targets: [nil], outputLimit: limit ?? CommandReport.outputLimit)
        let completion = command.begin(self, &context)
        self.phase = .commanding(command)
        return completion
    }

    mutating func begin(_ action: NotifyAction, _ context: inout RunContext) -> StepCompletion? {
        let notice = Notice(
            id: context.nextNotice(),
            step: self.key,
            channels: action.channels,
            severity: action.severity,
            message: context.text(of: action.message)
        )
        self.phase = .notifying(notice)
        context.ask(for: .notify(notice))
        return nil
    }

    /// Completes a `notify` step, which succeeds if at least one channel accepted the message.
    ///
    /// Failed deliveries are recorded with their reasons.
    func finishNotify(_ deliveries: [Delivery]) -> StepCompletion {
        let problems = deliveries.compactMap { delivery in
            delivery.problem.map { "\(delivery.channel): \($0)" }
        }
        let reason = problems.isEmpty ? nil : problems.joined(separator: "; ")
        return StepCompletion(deliveries.contains { $0.failure == nil } ? .succeeded : .failed, reason: reason)
    }

    func choose(_ action: ChooseAction, _ context: inout RunContext) -> StepCompletion {
        var completion = StepCompletion(.succeeded)
        for (index, branch) in action.branches.enumerated() {
            switch context.verdict(on: branch.when) {
            case .holds:
                completion.next = branch.next
                completion.reason = context.values(of: branch.when)
                context.note(.chose(self.key, branch: self.planned.choices[index]))
            case .fails: continue
            case .unknown(let reason):
                // Stop here, because a later true branch might not be the first true one.
                completion.next = action.ifUnknown
                completion.reason = context.explanation(ofUnknown: branch.when, because: reason)
                context.reason = completion.reason ?? ""
                context.failedStep = self.key.text
                context.note(.chose(self.key, branch: context.reason))
                if action.ifUnknown == nil {
                    completion.finish = Finish(outcome: .escalated, reason: context.reason, severity: nil)
                }
            }
            return completion
        }
        completion.next = action.otherwise
        completion.reason = "no condition holds"
        context.reason = "no condition of \(context.name(of: self.key)) holds"
        context.failedStep = self.key.text
        context.note(.chose(self.key, branch: ChooseAction.otherwiseReason))
        return completion
    }

    /// Evaluates an `if` or an `ensure`.
    ///
    /// An unknown condition refuses the step, and a false `ensure` fails it.
    func check(_ action: ChooseAction, _ context: inout RunContext) -> StepCompletion {
        guard let branch = action.branches.first else {
            return self.choose(action, &context)
        }
        var completion = StepCompletion(.succeeded)
        switch context.verdict(on: branch.when) {
        case .holds:
            completion.next = branch.next
            completion.reason = context.values(of: branch.when)
            context.note(.chose(self.key, branch: self.planned.choices[0]))
            if action.form == .ensure {
                context.track(.passedGuard(branch.when, self))
            }
        case .fails:
            if action.form == .ensure {
                completion = StepCompletion(.failed, reason: context.explanation(ofFalse: branch.when))
            } else {
                completion.reason = context.values(of: branch.when)
            }
            completion.next = action.otherwise
            context.note(.chose(self.key, branch: ChooseAction.otherwiseReason))
        case .unknown(let why):
            let reason = context.explanation(ofUnknown: branch.when, because: why)
            completion = StepCompletion(.refused, reason: reason)
            completion.next = action.ifUnknown ?? .fail
            context.note(.chose(self.key, branch: reason))
        }
        return completion
    }

    func set(_ values: [NamedExpression], _ context: RunContext) -> StepCompletion {
        var completion = StepCompletion(.succeeded)
        for named in values {
            let value = context.decide(named.value)
            completion.values.set(named.name, to: value, sealed: context.sealedValue(of: named.value.cel, plain: value))
        }
        return completion
    }

    mutating func begin(pause length: Expression, _ context: inout RunContext) -> StepCompletion? {
        guard case .duration(let duration) = context.decideDuration(length) else {
            return StepCompletion(
                .refused,
                reason: "the duration '\(length.text)' is unknown"
            )
        }
        let until = context.now + Milliseconds(nanoseconds: duration.nanoseconds)
        guard until > context.now else {
            return StepCompletion(.succeeded)
        }
        if self.key.iteration != nil {
            context.track(.resting(until: until))
        }
        self.phase = .pausing(until: until)
        return nil
    }
}
