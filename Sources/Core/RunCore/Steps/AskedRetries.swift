// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The retries that operators have chosen in one visit of a step.
struct AskedRetries: Hashable, Sendable {
    /// The key of the first attempt.
    let firstKey: StepKey
    private(set) var count = 0
    /// The combined results of the attempts so far.
    private var earlier = StepCompletion(.failed)

    init(of key: StepKey) {
        self.firstKey = key
    }

    /// Returns the machine of the next attempt, which leaves out the targets on which the command succeeded.
    mutating func next(after done: StepCompletion, of planned: PlannedStep, at now: Instant) -> StepMachine {
        self.count += 1
        self.earlier = done
        var step = StepMachine(key: StepKey("\(self.firstKey)#retry\(self.count)"), planned: planned, enteredAt: now)
        step.retriedTargets = done.remainingTargets
        return step
    }

    /// Adds the earlier results of a command to those of its latest attempt.
    func combined(with done: StepCompletion, of planned: PlannedStep) -> StepCompletion {
        guard planned.acting != nil, !self.earlier.results.isEmpty else {
            return done
        }
        var all = done
        (all.results, all.unverified) = (self.earlier.results, self.earlier.unverified)
        all.cutOff += self.earlier.cutOff.filter { !done.cutOff.contains($0) }
        all.wasAttempted = done.wasAttempted || self.earlier.wasAttempted
        let open = all.results.indices.filter { !all.results[$0].isSuccessfulResult }
        for (number, (index, result)) in zip(open, done.results).enumerated() {
            all.results[index] = result
            let isUnverified = done.unverified.contains(number) || all.unverified.contains(index)
            all.unverified.removeAll { $0 == index }
            all.unverified += isUnverified && !result.isSuccessfulResult ? [index] : []
        }
        let completed = all.results.enumerated().filter { $1.isSuccessfulResult || all.unverified.contains($0) }.map(
            \.element.resultTarget
        )
        all.cutOff.removeAll(where: completed.contains)
        return all
    }

    func mix(into fingerprint: inout StateFingerprint, _ live: PlanRelevance.Live) {
        fingerprint.mix(UInt64(self.count))
        self.earlier.mix(into: &fingerprint, live)
    }
}

extension StepCompletion {
    /// The nodes on which a command has not succeeded, or `nil` if there are no such results.
    var remainingTargets: [NodeName]? {
        let nodes = self.results.compactMap { value -> NodeName? in
            guard case .record(let result) = value, result.typeName == ResultTypes.command.name,
                !value.isSuccessfulResult
            else {
                return nil
            }
            return result["target"].flatMap { NodeValue.name(in: $0) }
        }
        return nodes.isEmpty ? nil : nodes
    }

    /// Whether a command has succeeded on every target, which is possible even if the step's deadline has passed.
    var hasSucceededEverywhere: Bool {
        self.wasAttempted && self.results.allSatisfy(\.isSuccessfulResult)
    }

    func adding(_ remark: String) -> StepCompletion {
        var copy = self
        copy.reason = self.reason.map { "\($0); \(remark)" } ?? remark
        return copy
    }

    /// Adds the parts that a retry, a cleanup or a later step can depend on to a fingerprint.
    func mix(into fingerprint: inout StateFingerprint, _ live: PlanRelevance.Live) {
        fingerprint.mix(self.outcome.rawValue)
        fingerprint.mix(self.wasAttempted)
        fingerprint.mix(self.results, live)
        for target in self.cutOff {
            fingerprint.mix(target?.text ?? "")
        }
        for (index, result) in self.results.enumerated() {
            fingerprint.mix(result.isSuccessfulResult)
            fingerprint.mix(self.unverified.contains(index))
        }
    }
}

extension CELValue {
    fileprivate var resultTarget: NodeName? {
        if case .record(let result) = self { result["target"].flatMap { NodeValue.name(in: $0) } } else { nil }
    }

    fileprivate var isSuccessfulResult: Bool {
        if case .record(let result) = self { result["succeeded"] == .bool(true) } else { false }
    }
}
