// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Runs the branches of a `parallel` step concurrently.
///
/// ```
///     begin ──▶ branches under way ──as many succeeded as the join needs──▶ the others are stopped ──▶ succeeded
///                    │ the last one ended before that ──────────────────────────────────────────▶ failed
///                    └ a `finish` in one: the others are stopped ──▶ finished
/// ```
///
/// A failed branch does not stop the others, because half a branch may be worse than none. They are stopped when enough
/// branches have succeeded, or when one finishes the run. After a `finish`, their running changes end first.
struct ParallelMachine: Hashable, Sendable {
    private struct Running: Hashable, Sendable {
        let index: Int
        var sequence: SequenceMachine
    }

    private var running: [Running] = []
    private var outcomes: [Int: Outcome] = [:]
    private var failures: [String] = []
    private var finish: Finish?
    /// Whether the whole step is stopping, and not just its unneeded branches.
    private var isStopping = false
    /// Whether enough branches succeeded or a `finish` was reached, so that the running branches were asked to stop.
    private var isDecided = false

    mutating func begin(_ step: StepMachine, _ context: inout RunContext) -> StepCompletion? {
        guard case .parallel(let action) = step.planned.state.action else {
            return nil
        }
        for (index, branch) in action.branches.enumerated() where !self.isDecided {
            var sequence = SequenceMachine(region: branch.body, prefix: "\(step.key)[\(branch.name)]/")
            if let ending = sequence.enter(&context) {
                self.end(index, ending, action, context)
            } else {
                self.running.append(Running(index: index, sequence: sequence))
            }
        }
        return self.reportProgress(action, &context)
    }

    mutating func handle(
        _ event: RunEvent,
        _ step: StepMachine,
        _ context: inout RunContext
    ) -> StepCompletion? {
        self.move(.handle(event), step, &context)
    }

    mutating func resume(_ step: StepMachine, _ context: inout RunContext) -> StepCompletion? {
        self.move(.resume(isOverdue: false), step, &context)
    }

    mutating func stop(_ step: StepMachine, _ context: inout RunContext) -> StepCompletion? {
        self.isStopping = true
        return self.move(.cancel, step, &context)
    }

    /// Marks the step as stopping, for ``resume(_:_:)`` to act on.
    mutating func markStopping(_ context: RunContext) {
        self.isStopping = true
        for position in self.running.indices {
            self.running[position].sequence.markCancelling(context)
        }
    }

    var wakeAt: Instant? {
        self.running.compactMap(\.sequence.wakeAt).min()
    }

    func visit(_ body: (StepMachine) -> Void) {
        for position in self.running.indices {
            self.running[position].sequence.visit(body)
        }
    }

    private mutating func move(
        _ move: RunbookMachine.Move,
        _ step: StepMachine,
        _ context: inout RunContext
    ) -> StepCompletion? {
        guard case .parallel(let action) = step.planned.state.action else {
            return nil
        }
        self.moveAll(move, action, &context)
        return self.reportProgress(action, &context)
    }

    private mutating func moveAll(
        _ move: RunbookMachine.Move,
        _ action: ParallelAction,
        _ context: inout RunContext
    ) {
        var position = 0
        while position < self.running.count {
            context.rollbackCauses.decide(by: self.isStopping ? nil : self.finish)
            if let ending = self.running[position].sequence.make(move, &context) {
                self.end(self.running.remove(at: position).index, ending, action, context)
            } else {
                position += 1
            }
        }
    }

    private mutating func end(
        _ index: Int,
        _ ending: SequenceMachine.Ending,
        _ action: ParallelAction,
        _ context: RunContext
    ) {
        let name = action.branches[index].name
        switch ending {
        case .completed: self.outcomes[index] = .succeeded
        case .cancelled: self.outcomes[index] = .cancelled
        case .finished(let finish):
            self.outcomes[index] = .succeeded
            self.finish = self.finish ?? finish
        case .failed(let key, let outcome, let reason):
            self.outcomes[index] = outcome
            self.failures.append("branch '\(name)': \(context.name(of: key)): \(reason)")
        }
    }

    private func isEnough(_ action: ParallelAction) -> Bool {
        let succeeded = self.outcomes.values.count { $0 == .succeeded }
        return self.finish != nil || succeeded >= action.join.needed(of: action.branches.count)
    }

    private mutating func reportProgress(_ action: ParallelAction, _ context: inout RunContext) -> StepCompletion? {
        if !self.isDecided, !self.isStopping, self.isEnough(action) {
            self.isDecided = true
            let around = context.sparesChanges
            defer { context.sparesChanges = around }
            context.sparesChanges = self.finish != nil
            self.moveAll(.cancel, action, &context)
        }
        return self.running.isEmpty ? self.completion(action) : nil
    }

    private func completion(_ action: ParallelAction) -> StepCompletion {
        let reason = self.failures.isEmpty ? nil : self.failures.joined(separator: "; ")
        var completion: StepCompletion
        if self.outcomes.values.contains(.inDoubt) {
            // A branch left in doubt while stopping puts the whole step in doubt, regardless of the others.
            completion = StepCompletion(.inDoubt, reason: reason)
        } else if self.isStopping {
            completion = StepCompletion(.cancelled, reason: reason ?? "stopped")
        } else if let finish = self.finish {
            completion = StepCompletion(.succeeded, reason: finish.reason)
            completion.finish = finish
        } else {
            completion = StepCompletion(self.isEnough(action) ? .succeeded : .failed, reason: reason)
        }
        completion.branches = action.branches.enumerated().map { index, branch in
            BranchRecord(name: branch.name, outcome: self.outcomes[index])
        }
        return completion
    }
}

// MARK: - Verifier support

extension ParallelMachine {
    func mix(into fingerprint: inout StateFingerprint, _ view: PlanRelevance, _ context: RunContext) {
        for branch in self.running {
            fingerprint.mix(UInt64(branch.index))
            branch.sequence.mix(into: &fingerprint, view, context, isOutermost: false)
        }
        for index in self.outcomes.keys.sorted() {
            fingerprint.mix(UInt64(index))
            fingerprint.mix(self.outcomes[index]?.rawValue ?? "")
        }
        if view.readsReason {
            for failure in self.failures {
                fingerprint.mix(failure)
            }
        }
        fingerprint.mix(self.finish?.outcome.rawValue ?? "")
        if self.finish?.rollsBack == true {
            fingerprint.mix("rolls back")
        }
        fingerprint.mix(self.isStopping)
        fingerprint.mix(self.isDecided)
    }
}
