// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Runs the body of a `for_each` once for each element, at most `serial` at a time.
///
/// After `stop_after_failures` failed iterations or a `finish` in the body, no new iteration starts. A running one goes
/// on if it has changed something, and is stopped otherwise. The first failure or early `finish` decides the ending, but
/// an in-doubt outcome overrides it.
///
/// With `keep_going`, only an iteration that is in doubt or that a guard rail has failed halts the loop.
struct LoopMachine: Hashable, Sendable {
    private struct Iteration: Hashable, Sendable {
        let index: Int
        var sequence: SequenceMachine
        /// The number of changes that it has sent.
        var changes: Int
        var hasMetGuardRail = false
        var isCancelled = false
    }

    private let elements: [CELValue]
    /// The elements with the configuration's references sealed, or `nil` if they have no references.
    private let sealedElements: [CELValue]?
    private let serial: TargetCount
    /// The elements that get no iteration, because an earlier change has failed on them.
    private var passedOver: [NodeName] = []
    private var next = 0
    private var running: [Iteration] = []
    private var outcomes: [Int: Outcome] = [:]
    private var failures = 0
    private var shownFailure: String?
    /// Whether an iteration has failed in a way that `keep_going` does not tolerate.
    private var hasGraveFailure = false
    private var restUntil: Instant?
    private var isStopping = false
    private var finish: Finish? {
        didSet { self.isStopping = self.isStopping || self.finish != nil }
    }

    init(elements: [CELValue], serial: TargetCount, sealed: CELValue?) {
        self.serial = serial
        self.elements = elements
        self.sealedElements = if case .list(let list)? = sealed, list.count == elements.count { list } else { nil }
    }

    mutating func begin(_ step: StepMachine, _ context: inout RunContext) -> StepCompletion? {
        guard !self.elements.isEmpty else {
            context.noteEmptyLoop(step)
            return StepCompletion(
                .skipped,
                reason: "the list is empty"
            )
        }
        let leftOut = context.binding.leftOut == nil ? [] : self.elements.filter(context.isLeftOut)
        if let refusal = context.refusal(toLeaveOut: leftOut.compactMap(NodeValue.nodeName(of:)), at: step) {
            return refusal
        }
        if leftOut.count == self.elements.count,
            let failure = context.failure(ofLeavingOutAll: leftOut.compactMap(NodeValue.nodeName(of:)))
        {
            return failure
        }
        if case .forEach(let action) = step.planned.state.action {
            let nodes = self.elements.compactMap(NodeValue.nodeName(of:))
            self.passedOver = context.failedHosts(among: nodes, from: action.elements, at: step)
        }
        if let refusal = context.passOver(self.passedOver, at: step) {
            return refusal
        }
        context.work?.value.name(iterationsOf: step.key, self.elements)
        context.foreseeChanges(from: step, over: self.elements)
        context.track(.loopBegan(step.key, elements: self.elements))
        return self.fill(step, &context)
    }

    mutating func handle(
        _ event: RunEvent,
        _ step: StepMachine,
        _ context: inout RunContext
    ) -> StepCompletion? {
        if case .clockReached = event, let rest = self.restUntil, context.now >= rest {
            self.restUntil = nil
        }
        self.eachRunning(step, &context) { sequence, context in
            sequence.handle(event, &context)
        }
        return self.fill(step, &context)
    }

    mutating func resume(_ step: StepMachine, _ context: inout RunContext) -> StepCompletion? {
        self.eachRunning(step, &context) { sequence, context in
            sequence.resume(&context)
        }
        return self.fill(step, &context)
    }

    /// Marks the loop as stopping, for ``resume(_:_:)`` to act on.
    mutating func markStopping(_ context: RunContext) {
        self.isStopping = true
        for position in self.running.indices {
            self.running[position].sequence.markCancelling(context)
        }
    }

    mutating func stop(_ step: StepMachine, _ context: inout RunContext) -> StepCompletion? {
        self.isStopping = true
        self.eachRunning(step, &context) { sequence, context in
            sequence.cancel(&context)
        }
        return self.running.isEmpty ? self.completion(step, &context) : nil
    }

    var wakeAt: Instant? {
        let inside = self.running.compactMap(\.sequence.wakeAt).min()
        guard let rest = self.restUntil else {
            return inside
        }
        return min(rest, inside ?? rest)
    }

    func visit(_ body: (StepMachine) -> Void) {
        for position in self.running.indices {
            self.running[position].sequence.visit(body)
        }
    }

    /// Advances every running iteration and removes those that ended.
    private mutating func eachRunning(
        _ step: StepMachine,
        _ context: inout RunContext,
        where isMeant: (inout Iteration) -> Bool = { _ in true },
        _ body: (inout SequenceMachine, inout RunContext) -> SequenceMachine.Ending?
    ) {
        var position = 0
        while position < self.running.count {
            guard isMeant(&self.running[position]) else {
                position += 1
                continue
            }
            context.rollbackCauses.decide(by: step.isStopping ? nil : self.finish)
            let (refusals, changes) = (context.guardRailRefusals, context.changeCount)
            let ending = body(&self.running[position].sequence, &context)
            self.running[position].changes += context.changeCount - changes
            if context.guardRailRefusals != refusals {
                self.running[position].hasMetGuardRail = true
            }
            if let ending {
                let iteration = self.running.remove(at: position)
                self.end(iteration.index, ending, hasMetGuardRail: iteration.hasMetGuardRail, step, &context)
            } else {
                position += 1
            }
        }
    }

    private mutating func end(
        _ index: Int,
        _ ending: SequenceMachine.Ending,
        hasMetGuardRail: Bool = false,
        _ step: StepMachine,
        _ context: inout RunContext
    ) {
        guard case .forEach(let action) = step.planned.state.action else {
            return
        }
        if action.stopAfterFailures > 1 {
            let failed: StepKey? = if case .failed(let key, _, _) = ending { key } else { nil }
            context.endTolerantIteration(index, of: step, failedAt: failed)
        }
        switch ending {
        case .completed:
            self.outcomes[index] = .succeeded
            context.finish(Block(iteration: index, of: step, element: self.elements[index]))
        case .cancelled: self.outcomes[index] = .cancelled
        case .finished(let finish):
            let hasFailed = self.hasFailedTooOften(action)
            self.outcomes[index] = hasFailed && finish.outcome.isEarly ? .failed : .succeeded
            // A route of the loop may handle a failure, but never an escalation.
            let isOutranked = hasFailed && (!finish.outcome.isEarly || step.planned.state.routes.failed == .fail)
            if !isOutranked, self.finish.map({ !$0.outcome.isEarly && finish.outcome.isEarly }) ?? true {
                self.finish = finish
            }
        case .failed(let key, let outcome, let reason):
            self.outcomes[index] = outcome
            self.failures += 1
            context.track(.iterationFailed(prefix: "\(step.key)[\(index)]/"))
            self.hasGraveFailure = self.hasGraveFailure || hasMetGuardRail || outcome == .inDoubt
            // A later failure may only follow from the first.
            if !step.isStopping && self.shownFailure == nil || outcome == .inDoubt {
                self.shownFailure = context.reason(ofIteration: index, of: step.key, failedAt: key, because: reason)
            }
            if !self.isStopping, self.hasFailedTooOften(action), self.next < self.elements.count {
                context.note(.halted(step.key, reason: self.shownFailure ?? ""))
            }
        }
        let pause = step.pause ?? action.pause
        if pause > .zero, self.next < self.elements.count {
            self.restUntil = context.now + pause
            context.track(.resting(until: context.now + pause))
        }
    }

    private mutating func fill(_ step: StepMachine, _ context: inout RunContext) -> StepCompletion? {
        guard case .forEach(let action) = step.planned.state.action else {
            return nil
        }
        let width = max(1, self.serial.resolved(of: self.elements.count))
        while self.running.count < width, self.mayBegin(action) {
            let index = self.next
            let node = NodeValue.nodeName(of: self.elements[index])
            guard !context.isLeftOut(self.elements[index]), node.map(self.passedOver.contains) != true else {
                self.next += 1
                self.outcomes[index] = .skipped
                continue
            }
            let block = context.work == nil ? nil : Block(iteration: index, of: step, element: self.elements[index])
            let answer = block.map { context.decide(about: $0) }
            guard answer != .pending else {
                return nil
            }
            self.next += 1
            context.name(iteration: index, of: step.key, among: self.elements)
            if let block, answer == .skip {
                context.skip(block)
                context.log(element: self.elements[index], of: step, isDone: true)
                self.outcomes[index] = .succeeded
                continue
            }
            var variables: NamedValues = [:]
            variables.set(action.name, to: self.elements[index], sealed: self.sealedElements?[index])
            var sequence = SequenceMachine(
                region: action.body,
                prefix: "\(step.key)[\(index)]/",
                variables: variables,
                width: self.elements.count,
                element: node,
                isForFailedHost: node.map(context.failedHosts.contains) ?? false,
                toleratesFailure: action.stopAfterFailures > 1
            )
            let changes = context.changeCount
            if let ending = sequence.enter(&context) {
                self.end(index, ending, step, &context)
            } else {
                self.running.append(Iteration(index: index, sequence: sequence, changes: context.changeCount - changes))
            }
        }
        self.stopOthers(action, step, &context)
        let isOver = self.running.isEmpty && self.restUntil == nil || self.running.isEmpty && self.isHalted(action)
        return isOver ? self.completion(step, &context) : nil
    }

    /// Stops the iterations that have changed nothing, once one of the others has ended the loop.
    private mutating func stopOthers(_ action: ForEachAction, _ step: StepMachine, _ context: inout RunContext) {
        guard !step.isStopping, self.finish != nil || self.hasFailedTooOften(action) else {
            return
        }
        self.eachRunning(step, &context) { iteration in
            defer { iteration.isCancelled = iteration.isCancelled || iteration.changes == 0 }
            return !iteration.isCancelled && iteration.changes == 0
        } _: { sequence, context in
            sequence.cancel(&context)
        }
    }

    private func hasFailedTooOften(_ action: ForEachAction) -> Bool {
        action.keepsGoing == true ? self.hasGraveFailure : self.failures >= action.stopAfterFailures
    }

    private func isHalted(_ action: ForEachAction) -> Bool {
        self.isStopping || self.hasFailedTooOften(action) || self.next >= self.elements.count
    }

    private func mayBegin(_ action: ForEachAction) -> Bool {
        !self.isHalted(action) && self.restUntil == nil
    }

    /// The maximum number of failed elements that a reason names.
    private static let maxNamedElements = 10

    /// The reason for a failure, which with `keep_going` names the failed elements.
    private func reason(_ step: StepMachine, _ context: RunContext) -> String? {
        guard case .forEach(let action) = step.planned.state.action, action.keepsGoing == true,
            let shown = self.shownFailure
        else {
            return self.shownFailure
        }
        let failed = self.outcomes.filter { ![.succeeded, .cancelled, .skipped].contains($0.value) }.keys.sorted()
        let names = failed.prefix(Self.maxNamedElements).map { self.elements[$0].text.prefix(60) }
        let more = failed.count > names.count ? " and \(failed.count - names.count) more" : ""
        return "\(failed.count) of \(self.elements.count.counted("element")) failed "
            + "(\(names.joined(separator: ", "))\(more)); \(shown)"
    }

    private func completion(_ step: StepMachine, _ context: inout RunContext) -> StepCompletion {
        for index in self.elements.indices where self.outcomes[index] != .succeeded && self.outcomes[index] != .skipped
        {
            context.log(element: self.elements[index], of: step, isDone: false)
        }
        var completion = StepCompletion(self.failures > 0 ? .failed : .succeeded, reason: self.reason(step, context))
        if self.isStopping, self.finish == nil {
            completion = StepCompletion(.cancelled, reason: self.shownFailure ?? "stopped")
        }
        let hasFailed =
            if case .forEach(let action) = step.planned.state.action { self.hasFailedTooOften(action) } else { false }
        if self.outcomes.values.contains(.inDoubt) {
            completion.outcome = .inDoubt
        } else if let finish = self.finish, finish.outcome.isEarly || !hasFailed {
            completion.finish = finish
            completion.reason = finish.reason
        }
        completion.items = self.elements.indices.map { index in
            let item = CELRecord(
                ResultTypes.item.name,
                fields: [
                    .init("value", self.elements[index]),
                    .init("outcome", .string(self.outcomes[index]?.rawValue ?? "")),
                    .init("succeeded", .bool(self.outcomes[index] == .succeeded)),
                ]
            )
            guard let sealed = self.sealedElements?[index] else {
                return .record(item)
            }
            return .record(CELRecord(item.typeName, source: FieldsWithSealedCopy(item, sealed: .init("value", sealed))))
        }
        return completion
    }
}

// MARK: - Verifier support

extension LoopMachine {
    /// Adds the state to a fingerprint.
    ///
    /// Only the failure count of ended iterations matters, unless their list is read. The verifier has no guard rails.
    func mix(
        into fingerprint: inout StateFingerprint,
        _ view: PlanRelevance,
        _ live: PlanRelevance.Live,
        areItemsRead: Bool,
        _ context: RunContext
    ) {
        fingerprint.mix(UInt64(self.elements.count))
        fingerprint.mix(self.elements[(areItemsRead ? 0 : self.next)...], live)
        fingerprint.mix(UInt64(self.next) << 32 | UInt64(self.failures))
        if areItemsRead {
            for index in self.outcomes.keys.sorted() {
                fingerprint.mix(UInt64(index))
                fingerprint.mix(self.outcomes[index]?.rawValue ?? "")
            }
        }
        fingerprint.mix(self.outcomes.values.contains(.inDoubt))
        fingerprint.mix(UInt64(self.serial.resolved(of: self.elements.count)))
        fingerprint.mix(self.restUntil != nil)
        fingerprint.mix(self.isStopping)
        fingerprint.mix(self.finish?.outcome.rawValue ?? "")
        if self.finish?.rollsBack == true {
            fingerprint.mix("rolls back")
        }
        for node in self.passedOver {
            fingerprint.mix(node.text)
        }
        let hasSiblings = self.serial.resolved(of: self.elements.count) > 1
        for position in self.running.indices {
            fingerprint.mix(UInt64(self.running[position].index))
            fingerprint.mix(UInt64(hasSiblings ? min(max(self.running[position].changes, 0), 2) : 0))
            self.running[position].sequence.mix(into: &fingerprint, view, context, isOutermost: false)
        }
    }

    var restsUntil: Instant? {
        self.restUntil
    }
}
