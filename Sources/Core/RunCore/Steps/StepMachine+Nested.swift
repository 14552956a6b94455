// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Implements the steps that contain other machines: a wait, a command or step lists.
extension StepMachine {
    /// An input for the nested machine.
    enum NestedMove {
        case handle(RunEvent)
        case resume
        case stop
    }

    /// Passes an input to the nested machine, and returns `nil` if it has not finished.
    mutating func moveNested(_ move: NestedMove, _ context: inout RunContext) -> StepCompletion? {
        let around = self.enterNestedLists(&context)
        defer { context.rollbackCauses = around }
        // Release the phase first, so that the machine is mutated in place. A wide command has a thousand lanes to
        // copy.
        switch self.phase {
        case .watching(var watch):
            self.phase = .over
            let completion = self.move(&watch.value, move, &context)
            self.phase = .watching(watch)
            return completion
        case .commanding(var command):
            self.phase = .over
            let completion = self.move(&command, move, &context)
            self.phase = .commanding(command)
            return self.adjusted(completion)
        case .looping(var loop):
            self.phase = .over
            let completion = self.move(&loop.value, move, &context)
            self.phase = .looping(loop)
            return self.adjusted(completion)
        case .branching(var parallel):
            self.phase = .over
            let completion = self.move(&parallel.value, move, &context)
            self.phase = .branching(parallel)
            return self.adjusted(completion)
        case .calling(var call):
            self.phase = .over
            let completion = self.move(&call.value, move, &context)
            self.phase = .calling(call)
            // A retry can skip the call only if it has the call's outputs.
            let lacksOutputs = completion?.outputs == nil && self.planned.state.action.callOutputs != nil
            if completion?.runOutcome == .succeeded, !lacksOutputs {
                context.finish(Block(call: self))
            }
            return self.adjusted(completion)
        case .paused, .guarding, .preparing, .probing, .asking, .notifying, .pausing, .over: return nil
        }
    }

    private func move(
        _ watch: inout WaitMachine,
        _ move: NestedMove,
        _ context: inout RunContext
    ) -> StepCompletion? {
        switch move {
        case .handle(let event): return watch.handle(event, self, &context)
        case .resume: watch.resume(&context)
        case .stop: break
        }
        return nil
    }

    private func move(
        _ command: inout CommandMachine,
        _ move: NestedMove,
        _ context: inout RunContext
    ) -> StepCompletion? {
        switch move {
        case .handle(let event): command.handle(event, self, &context)
        case .resume: command.resume(self, &context)
        case .stop: command.stop(self, &context)
        }
    }

    private func move(
        _ loop: inout LoopMachine,
        _ move: NestedMove,
        _ context: inout RunContext
    ) -> StepCompletion? {
        switch move {
        case .handle(let event): loop.handle(event, self, &context)
        case .resume: loop.resume(self, &context)
        case .stop: loop.stop(self, &context)
        }
    }

    private func move(
        _ parallel: inout ParallelMachine,
        _ move: NestedMove,
        _ context: inout RunContext
    ) -> StepCompletion? {
        switch move {
        case .handle(let event): parallel.handle(event, self, &context)
        case .resume: parallel.resume(self, &context)
        case .stop: parallel.stop(self, &context)
        }
    }

    private func move(
        _ call: inout CallMachine,
        _ move: NestedMove,
        _ context: inout RunContext
    ) -> StepCompletion? {
        switch move {
        case .handle(let event): call.handle(event, self, &context)
        case .resume: call.resume(self, &context)
        case .stop: call.stop(self, &context)
        }
    }

    /// Marks the nested machine as stopping, before it is resumed.
    mutating func markNestedStopping(_ context: RunContext) {
        switch self.phase {
        case .commanding(var command):
            self.phase = .over
            command.markStopping()
            self.phase = .commanding(command)
        case .looping(var loop):
            self.phase = .over
            loop.value.markStopping(context)
            self.phase = .looping(loop)
        case .branching(var parallel):
            self.phase = .over
            parallel.value.markStopping(context)
            self.phase = .branching(parallel)
        case .calling(var call):
            self.phase = .over
            call.value.markStopping(context)
            self.phase = .calling(call)
        case .paused, .guarding, .preparing, .probing, .watching, .asking, .notifying, .pausing, .over: break
        }
    }

    // MARK: Starting

    mutating func begin(_ action: ForEachAction, _ context: inout RunContext) -> StepCompletion? {
        guard case .list(let elements) = context.elements(of: action, self) else {
            return StepCompletion(
                .refused,
                reason: context.undetermined("the elements\(context.mention(of: action.elements))")
            )
        }
        if elements.isEmpty, let reason = context.refusal(ofLoopOver: action.elements) {
            return StepCompletion(.refused, reason: reason)
        }
        if let reason = context.emptySegment(passedBy: self.planned.state) {
            return StepCompletion(.refused, reason: reason)
        }
        let serial: TargetCount?
        do throws(ComputedKeyProblem) {
            // An empty loop is skipped, even if its `serial` is computed from the number of elements.
            serial = elements.isEmpty ? nil : try action.serial { context.decidedValue(of: $0) }
        } catch {
            return StepCompletion(.refused, reason: error.plainReason)
        }
        var loop = LoopMachine(
            elements: elements,
            serial: serial ?? action.serial,
            sealed: context.sealedValue(of: action.elements.cel, plain: .list(elements))
        )
        let completion = loop.begin(self, &context)
        self.phase = .looping(CopyOnWriteBox(loop))
        return completion
    }

    mutating func begin(_ action: ParallelAction, _ context: inout RunContext) -> StepCompletion? {
        context.foreseeChanges(from: self)
        var parallel = ParallelMachine()
        let completion = parallel.begin(self, &context)
        self.phase = .branching(CopyOnWriteBox(parallel))
        return completion
    }

    mutating func begin(_ action: CallAction, _ context: inout RunContext) -> StepCompletion? {
        context.foreseeChanges(from: self)
        var call = CallMachine()
        let completion = call.begin(self, &context)
        self.phase = .calling(CopyOnWriteBox(call))
        return completion
    }
}
