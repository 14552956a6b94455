// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
package import RunVocabulary

/// The durations of the steps that contain no others.
extension PlanPreview {
    /// The time that a command may take to stop after its timeout.
    package static let stopping = Milliseconds.seconds(15)

    /// Returns the worst-case duration for one target, including all attempts.
    private func longest(
        _ action: ActionSpecification,
        _ retry: Retry?,
        _ computed: Milliseconds?
    ) -> Milliseconds {
        let timeout = computed ?? action.timeout
        let attempts = retry?.attempts ?? 1
        let waits = (1..<max(attempts, 1)).reduce(Milliseconds.zero) { sum, number in
            sum + (retry?.wait(before: number + 1) ?? .zero)
        }
        let one = timeout + Self.stopping + (action.verify == nil ? .zero : timeout)
        let all = one * attempts + waits
        return retry?.within.map { min(all, $0 + one) } ?? all
    }

    /// Evaluates a duration, or returns `endless` if it is known only at run time.
    mutating func length(_ expression: Expression, of state: PlanState) -> Milliseconds {
        guard case .duration(let duration) = self.certainValue(of: expression) else {
            self.unbounded.append(Unbounded(step: state.step, expression: expression.text))
            return Self.endless
        }
        return Milliseconds(nanoseconds: duration.nanoseconds)
    }

    mutating func times(
        of state: PlanState,
        _ targets: TargetPreview?,
        batch: Batch?
    ) -> (best: Milliseconds, worst: Milliseconds) {
        let timeout = state.timeout.map { self.length($0, of: state) }
        switch state.action {
        case .probe(let action): return (.zero, timeout ?? action.timeout)
        case .wait(let action):
            let least = action.every * (action.consecutive - 1)
            return (least, (timeout ?? action.timeout) + action.probeTimeout)
        case .approve(let action), .confirm(let action): return (.zero, action.timeout)
        case .pause(let length):
            let span = self.length(length, of: state)
            return (span == Self.endless ? .zero : span, span)
        case .run(let action):
            // A size that is known only at run time is stored as 1, which takes longest.
            let batch = batch ?? action.batch
            let count = max(targets?.most ?? 1, 1)
            let isCertain = if case .computed = targets { false } else { true }
            let batches = Self.most(upTo: count, isCertain: isCertain) { batch.count(of: $0) }
            let pause = batch.computedPause.flatMap { batches > 1 ? self.length($0, of: state) : nil } ?? batch.pause
            let pauses = pause * (batches - 1)
            let one = state.action.acting.map { self.longest($0, state.retry, timeout) } ?? .zero
            // Mutating commands with `require` run one at a time, regardless of the batch size.
            let isSingle = state.require != nil && action.fullEffect.isMutating
            let least = batch.computedSize == nil && batch.computedPause == nil ? pauses : .zero
            return (least, one * (isSingle ? count : batches) + pauses)
        case .request: return (.zero, state.action.acting.map { self.longest($0, state.retry, timeout) } ?? .zero)
        case .notify: return (.zero, Notice.maxDeliveryTime)
        case .choose, .set, .finish, .forEach, .parallel, .call: return (.zero, .zero)
        }
    }
}
