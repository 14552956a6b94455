// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// Runs one command on many targets, batch by batch.
///
/// ```
///     begin ─▶ batch under way ──all lanes over──▶ resting ──▶ next batch …
///                    │ more failures than allowed, or a refusal: halted
///                    └──────────────────────────────────────▶ completion
/// ```
///
/// Failures are counted over the whole step. Once the step is halted, no further target is started, including queued
/// targets of the current batch. Commands in flight run to their end.
struct CommandMachine: Hashable, Sendable {
    private(set) var lanes: [TargetCommandMachine]
    /// The lanes of the current batch.
    private var active: Range<Int> = 0..<0
    private var batchesBegun = 0
    private var restUntil: Instant?
    /// The lane that halted the step: one that is refused or in doubt, or else the last that failed.
    private var halting: Int?
    private var isStopping = false
    /// The batching, if it was computed when the step started.
    private let computedBatch: CopyOnWriteBox<Batch>?

    init(targets: [NodeName?], outputLimit: Int, computedBatch: Batch? = nil) {
        self.computedBatch = computedBatch.map { CopyOnWriteBox($0) }
        self.lanes = targets.map { TargetCommandMachine(target: $0, outputLimit: outputLimit) }
    }

    mutating func begin(_ step: StepMachine, _ context: inout RunContext) -> StepCompletion? {
        self.beginBatch(step, &context)
        return self.reportProgress(step, &context)
    }

    mutating func handle(
        _ event: RunEvent,
        _ step: StepMachine,
        _ context: inout RunContext
    ) -> StepCompletion? {
        if case .clockReached = event, let rest = self.restUntil, context.now >= rest {
            self.restUntil = nil
            self.beginBatch(step, &context)
        }
        let effect = event.effect
        var hasEnded = false
        for index in self.active where !self.lanes[index].isOver && !self.lanes[index].isQueued {
            if let effect, self.lanes[index].ignores(to: effect) {
                continue
            }
            self.lanes[index].handle(event, step, &context)
            hasEnded = hasEnded || self.lanes[index].isOver
        }
        if hasEnded {
            self.judgeHalt(step, &context)
        }
        // Queued lanes get the event last, because another lane may just have halted the step.
        for index in self.active where self.lanes[index].isQueued {
            self.lanes[index].handle(event, step, &context)
            self.judgeHalt(after: index, step, &context)
        }
        return self.reportProgress(step, &context)
    }

    mutating func resume(_ step: StepMachine, _ context: inout RunContext) -> StepCompletion? {
        for index in self.active where !self.lanes[index].isOver {
            self.lanes[index].resume(step, &context)
            self.judgeHalt(after: index, step, &context)
        }
        return self.reportProgress(step, &context)
    }

    /// Marks the command as stopping, for ``resume(_:_:)`` to act on.
    mutating func markStopping() {
        self.isStopping = true
        self.restUntil = nil
        for index in self.active {
            self.lanes[index].markStopping()
        }
    }

    /// Starts no further target, and stops the running commands.
    mutating func stop(_ step: StepMachine, _ context: inout RunContext) -> StepCompletion? {
        self.isStopping = true
        self.restUntil = nil
        for index in self.active where !self.lanes[index].isOver {
            self.lanes[index].stop(step, &context)
        }
        return self.reportProgress(step, &context)
    }

    var wakeAt: Instant? {
        var earliest = self.restUntil
        for index in self.active {
            if let moment = self.lanes[index].wakeAt ?? self.lanes[index].reportAt {
                earliest = min(moment, earliest ?? moment)
            }
        }
        return earliest
    }

    /// Whether a running command was left to end when the step was stopped.
    var hasSparedCommand: Bool {
        self.active.contains { self.lanes[$0].isSpared && !self.lanes[$0].isOver }
    }

    /// The targets whose last command is in doubt.
    var doubts: [(target: NodeName?, reason: String)] {
        self.lanes.indices.compactMap { index in
            self.lanes[index].doubt.map { (self.lanes[index].target, $0) }
        }
    }

    /// The commands that began and have not ended.
    var inFlight: [Action] {
        self.lanes.compactMap(\.inFlight)
    }

    /// The targets to which nothing has been sent yet; none if the step has only one, or will start no more.
    var laterTargets: [NodeName] {
        guard self.lanes.count > 1, self.halting == nil, !self.isStopping else {
            return []
        }
        return self.lanes.filter(\.isUntouched).compactMap(\.target)
    }

    private func batch(of step: StepMachine) -> Batch {
        self.computedBatch?.value ?? step.planned.batch
    }

    private mutating func beginBatch(_ step: StepMachine, _ context: inout RunContext) {
        let first = self.active.upperBound
        let size = self.batch(of: step).size(ofBatch: self.batchesBegun, of: self.lanes.count)
        self.batchesBegun += 1
        self.active = first..<min(first + size, self.lanes.count)
        for index in self.active where self.halting == nil {
            self.lanes[index].begin(step, &context)
            self.judgeHalt(after: index, step, &context)
        }
    }

    private mutating func judgeHalt(after index: Int, _ step: StepMachine, _ context: inout RunContext) {
        if self.lanes[index].isOver {
            self.judgeHalt(step, &context)
        }
    }

    private mutating func reportProgress(_ step: StepMachine, _ context: inout RunContext) -> StepCompletion? {
        while self.restUntil == nil, self.active.allSatisfy({ self.lanes[$0].isOver }) {
            self.judgeHalt(step, &context)
            guard !self.isStopping, self.halting == nil, self.active.upperBound < self.lanes.count else {
                if context.work != nil, !step.planned.isMutating {
                    context.recordReading(self.lanes.map(\.reading), of: step.key)
                }
                for index in self.lanes.indices where self.lanes[index].outcome == nil {
                    context.log(self.lanes[index], of: step)
                }
                let completion = self.completion(step, context)
                let failed = self.lanes.indices.filter { [.failed, .timedOut].contains(self.lanes[$0].outcome) }
                if step.planned.isMutating, !failed.isEmpty {
                    let targets = failed.map { self.lanes[$0].target }
                    context.record(failuresOf: step, on: targets, areTolerated: completion.outcome == .succeeded)
                }
                return completion
            }
            guard self.batch(of: step).pause == .zero else {
                self.restUntil = context.now + self.batch(of: step).pause
                context.track(.resting(until: context.now + self.batch(of: step).pause))
                return nil
            }
            self.beginBatch(step, &context)
        }
        return nil
    }

    private mutating func judgeHalt(_ step: StepMachine, _ context: inout RunContext) {
        guard !self.isStopping else {
            return
        }
        // Iterate by index: this runs after every event, and there may be a thousand lanes to copy.
        var (count, last): (Int, Int?) = (0, nil)
        var (refused, doubtful): (Int?, Int?) = (nil, nil)
        for index in self.lanes.indices where self.lanes[index].isFailure {
            count += 1
            last = index
            switch self.lanes[index].outcome {
            case .refused: refused = refused ?? index
            case .inDoubt: doubtful = doubtful ?? index
            default: break
            }
        }
        guard let last else {
            return
        }
        // A refused or in-doubt target halts the step regardless of `max_failures`, because the next target would be no
        // safer.
        let batch = self.batch(of: step)
        let keepsGoing = batch.keepsGoing == true
        let decisive = keepsGoing ? doubtful ?? self.refusedByGuardRail : refused ?? doubtful
        guard decisive != nil || !keepsGoing && count > batch.maxFailures.resolved(of: self.lanes.count) else {
            return
        }
        let wasHalted = self.halting != nil
        self.halting = decisive ?? last
        guard !wasHalted else {
            return
        }
        for index in self.active {
            self.lanes[index].skipIfNotStarted(step, &context)
        }
        let untouched = self.lanes.count { $0.isUntouched }
        if untouched > 0, let reason = self.haltReason {
            context.note(.halted(step.key, reason: "\(reason); the remaining \(untouched) were not touched"))
        }
    }

    private var refusedByGuardRail: Int? {
        self.lanes.indices.first {
            self.lanes[$0].isFailure && self.lanes[$0].report?.value.isRefusedByGuardRail == true
        }
    }

    /// The reason for the halt, which no longer changes because that lane has ended.
    private var haltReason: String? {
        self.halting.map { self.lanes[$0].explanation }
    }

    private func completion(_ step: StepMachine, _ context: RunContext) -> StepCompletion {
        // With `keep_going`, failures count only now that every target has been tried.
        let isTriedOut = step.planned.batch.keepsGoing == true && self.halting == nil && !self.isStopping
        let failed = isTriedOut ? self.lanes.filter(\.isFailure) : []
        let outcome = self.outcome(hasFailed: self.halting != nil || !failed.isEmpty)
        let reason = outcome == .succeeded ? nil : failed.isEmpty ? self.explanation : self.explanation(of: failed)
        var completion = StepCompletion(outcome, reason: reason)
        completion.results = self.lanes.indices.map { self.lanes[$0].result(step, context) }
        if step.planned.state.asks != nil {
            let endings = self.lanes.compactMap(\.report?.value)
            completion.isRefusedByGuardRail = endings.contains(where: \.isRefusedByGuardRail)
            completion.wasAttempted = endings.contains { if case .notSent = $0.ending { false } else { true } }
        }
        completion.unverified = self.lanes.indices.filter {
            self.lanes[$0].wasDone && self.lanes[$0].outcome != .succeeded
        }
        for index in self.lanes.indices where step.planned.isMutating && self.lanes[index].isFailure {
            if self.lanes[index].wasCutOff, !self.lanes[index].wasDone, self.lanes[index].outcome != .inDoubt {
                completion.cutOff.append(self.lanes[index].target)
            }
        }
        return completion
    }

    /// The maximum number of targets to name in a reason.
    private static let maxNamedTargets = 3

    /// The reason that the step did not succeed: the cause of the halt, and the other targets that failed or are in
    /// doubt.
    private var explanation: String? {
        guard self.lanes.count > 1 else {
            return self.halting != nil || self.lanes.first?.outcome == .inDoubt ? self.lanes.first?.explanation : nil
        }
        let bad = self.lanes.indices.filter { index in
            let outcome = self.lanes[index].outcome
            return self.halting == nil
                ? outcome == .inDoubt : self.lanes[index].isFailure && outcome != .cancelled
        }
        guard bad.count > 1 else {
            return bad.first.map { self.lanes[$0].explanation } ?? self.haltReason
        }
        // List first the outcomes that halt regardless of `max_failures`.
        let refused = bad.filter { self.lanes[$0].outcome == .refused }
        let doubtful = bad.filter { self.lanes[$0].outcome == .inDoubt }
        let failed = bad.filter { self.lanes[$0].outcome != .refused && self.lanes[$0].outcome != .inDoubt }
        let ranked = refused + doubtful + failed
        let more = ranked.count - Self.maxNamedTargets
        let named = ranked.prefix(Self.maxNamedTargets).map { self.lanes[$0].explanation }
        return (named + (more > 0 ? ["and \(more) more"] : [])).joined(separator: "; ")
    }

    /// Names the targets that failed under `keep_going`, with the reasons of the first few.
    private func explanation(of failed: [TargetCommandMachine]) -> String {
        let reasons = failed.prefix(Self.maxNamedTargets).map(\.explanation).joined(separator: "; ")
        let others = failed.dropFirst(Self.maxNamedTargets).compactMap(\.target)
        return "\(failed.count) of \(self.lanes.count.counted("target")) failed: \(reasons)"
            + (others.isEmpty ? "" : "; also \(others.abbreviatedList)")
    }

    private func outcome(hasFailed: Bool) -> Outcome {
        var (isInDoubt, isRefused, isFailed) = (false, false, false)
        for index in self.lanes.indices {
            switch self.lanes[index].outcome {
            case .inDoubt: isInDoubt = true
            case .refused: isRefused = true
            case .failed, .skipped, .cancelled: isFailed = true
            case .succeeded, .timedOut, nil: break
            }
        }
        // `max_failures` does not apply, because a target in doubt has neither failed nor succeeded.
        if isInDoubt {
            return .inDoubt
        }
        if self.isStopping {
            return .cancelled
        }
        guard hasFailed else {
            return .succeeded
        }
        return isRefused ? .refused : isFailed ? .failed : .timedOut
    }
}

// MARK: - Verifier support

extension CommandMachine {
    func mix(
        into fingerprint: inout StateFingerprint,
        _ live: PlanRelevance.Live,
        areResultsRead: Bool,
        mayBeUndone: Bool
    ) {
        for index in self.lanes.indices {
            self.lanes[index].mix(
                into: &fingerprint,
                live,
                areResultsRead: areResultsRead,
                mayBeUndone: mayBeUndone
            )
        }
        fingerprint.mix(UInt64(self.active.lowerBound) << 32 | UInt64(self.active.upperBound))
        fingerprint.mix(self.restUntil != nil)
        if let batch = self.computedBatch?.value {
            fingerprint.mix(batch.summary)
        }
        fingerprint.mix(self.halting != nil)
        fingerprint.mix(self.isStopping)
    }

    /// Adds the elapsed seconds of each target that may be retried, which matter if `retry` has a time budget.
    func mixAges(into fingerprint: inout StateFingerprint, at now: Instant) {
        for lane in self.lanes where !lane.isOver {
            fingerprint.mix(UInt64(now.elapsed(since: lane.firstAt ?? now).count / 1_000))
        }
    }

    var actsInDoubt: [EffectID] {
        self.lanes.compactMap(\.actInDoubt)
    }

    func isVerifying(with request: RequestID) -> Bool {
        self.lanes.contains { if case .verifying(_, request) = $0.phase { true } else { false } }
    }

    var verifyDeadline: [Instant] {
        self.lanes.compactMap(\.verifyDeadline)
    }

    var wakeUps: [Instant] {
        self.lanes.compactMap(\.wakeAt) + (self.restUntil.map { [$0] } ?? [])
    }
}
