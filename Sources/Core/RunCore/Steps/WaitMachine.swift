// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// Probes repeatedly until a condition has held enough times in a row, or the timeout expires.
///
/// ```
///     looking ──reports──▶ judged ──held often enough──▶ succeeded
///        ▲                   │
///        └── every ◀─────────┤ (time left)
///                            └ time up ──▶ timed out
/// ```
struct WaitMachine: Hashable, Sendable {
    private enum Phase: Hashable, Sendable {
        case looking(RequestID)
        /// The reports have arrived, and the other facts that `until` reads are being fetched.
        case observing(RequestID)
        case resting(until: Instant)
    }

    private let order: ProbeRequest
    private let until: Instant
    private var phase: Phase = .resting(until: Instant(milliseconds: 0))
    var subjects = WaitSubjects()
    private var streak = 0
    private var reports: [ProbeReport] = []
    /// The state after the newest probe, and the last one that was noted.
    private var newestReason = "nothing was seen"
    private var lastReason = ""
    /// The number of progress notes so far, and the time of the last one.
    private var noteCount = 0
    private var notedAt = Instant(milliseconds: 0)

    /// After this many progress notes, changes are noted at most once in ``noteInterval``.
    private static let promptNotes = 8
    private static let noteInterval = Milliseconds.seconds(30)

    init(order: ProbeRequest, until: Instant) {
        self.order = order
        self.until = until
    }

    mutating func sendProbes(_ context: inout RunContext) {
        let request = context.nextRequest()
        self.phase = .looking(request)
        context.ask(for: .probe(request, self.order))
    }

    mutating func handle(
        _ event: RunEvent,
        _ step: StepMachine,
        _ context: inout RunContext
    ) -> StepCompletion? {
        guard case .wait(let action) = step.planned.state.action else {
            return nil
        }
        switch self.phase {
        case .looking(let request):
            guard case .probed(request, let reports, _) = event else {
                return nil
            }
            self.reports = reports
            let stale = context.staleNodes(for: action.until)
            guard stale.isEmpty else {
                let observation = context.nextRequest()
                self.phase = .observing(observation)
                context.ask(for: .observe(observation, nodes: stale))
                return nil
            }
            return self.judge(action, step, &context)
        case .observing(let request):
            guard case .observed(request, let reports, _) = event else {
                return nil
            }
            guard context.observe(reports, answering: request) else {
                self.sendProbes(&context)
                return nil
            }
            return self.judge(action, step, &context)
        case .resting(let moment):
            guard case .clockReached = event, context.now >= moment else {
                return nil
            }
            guard context.now < self.until else {
                return self.giveUp(action, step, context)
            }
            self.sendProbes(&context)
            return nil
        }
    }

    mutating func resume(_ context: inout RunContext) {
        switch self.phase {
        case .looking: self.sendProbes(&context)
        case .observing: self.sendProbes(&context)
        case .resting: break
        }
    }

    func isWaiting(for request: RequestID) -> Bool {
        self.phase == .looking(request)
    }

    var wakeAt: Instant? {
        guard case .resting(let moment) = self.phase else {
            return nil
        }
        return moment
    }

    private mutating func judge(
        _ action: WaitAction,
        _ step: StepMachine,
        _ context: inout RunContext
    ) -> StepCompletion? {
        let results = step.planned.addingOutputs(
            to: action.probe.results(from: self.reports, for: self.order.targets, context)
        )
        if let assumed = context.assumeWait(self.order, of: step, results: results) {
            return assumed
        }
        if let reason = context.abortReason(action.abortIf, on: results) {
            var completion = StepCompletion(.failed, reason: reason)
            completion.results = results
            return completion
        }
        let verdict = action.verdict(on: results, context)
        switch verdict {
        case .holds: self.streak += 1
        case .fails, .unknown: self.streak = 0
        }
        guard self.streak < action.consecutive else {
            context.track(.passedWait(on: self.order.targets))
            var completion = StepCompletion(.succeeded)
            completion.results = results
            return completion
        }
        let reason =
            switch verdict {
            case .holds:
                "true in \(self.streak) of \(action.consecutive) consecutive probes"
            case .fails where context.isTerse: "'\(action.until.text)' does not hold"
            case .fails: context.explanation(ofFalse: action.until, on: results)
            case .unknown(let why): context.explanation(ofUnknown: action.until, because: why)
            }
        let isDue = self.noteCount < Self.promptNotes || context.now >= self.notedAt + Self.noteInterval
        if reason != self.lastReason, isDue || context.isTerse {
            self.lastReason = reason
            (self.noteCount, self.notedAt) = (self.noteCount + 1, context.now)
            context.note(.waiting(step.key, nil, reason: reason))
        }
        self.newestReason = reason
        guard context.now < self.until else {
            return self.giveUp(action, step, context)
        }
        self.phase = .resting(until: min(context.now + action.every, self.until))
        return nil
    }

    private func giveUp(_ action: WaitAction, _ step: StepMachine, _ context: RunContext) -> StepCompletion {
        let timeout = step.timeout ?? action.timeout
        let results = step.planned.addingOutputs(
            to: action.probe.results(from: self.reports, for: self.order.targets, context)
        )
        var completion = StepCompletion(.timedOut, reason: "not within \(timeout): \(self.newestReason)")
        completion.results = results
        return completion
    }
}

extension WaitAction {
    /// Evaluates `until`.
    ///
    /// A condition on `result` must hold for each target, and one on `results` is evaluated once.
    func verdict(on results: [CELValue], _ context: RunContext) -> Verdict {
        guard self.until.cel.referencedPaths.contains(where: { $0.root == "result" }) else {
            return context.verdict(on: self.until, with: ["results": .list(results)])
        }
        var unknown: String?
        for result in results {
            switch context.verdict(on: self.until, with: ["result": result, "results": .list(results)]) {
            case .holds: continue
            case .fails: return .fails
            case .unknown(let reason): unknown = unknown ?? reason
            }
        }
        return unknown.map { .unknown(reason: $0) } ?? .holds
    }
}

// MARK: - Verifier support

extension WaitMachine {
    /// Adds the state to a fingerprint.
    ///
    /// The elapsed time is omitted, because the verifier lets the wait time out after any probe.
    func mix(into fingerprint: inout StateFingerprint, _ live: PlanRelevance.Live, areResultsRead: Bool) {
        switch self.phase {
        case .looking: fingerprint.mix(1)
        case .observing:
            fingerprint.mix(2)
            fingerprint.mix(self.reports, live)
        case .resting:
            fingerprint.mix(3)
            // The last reports become the step's results if it times out.
            if areResultsRead {
                fingerprint.mix(self.reports, live)
            }
        }
        fingerprint.mix(UInt64(self.streak))
        fingerprint.mix(self.order)
    }

    /// The time at which the wait times out, while it is between two probes.
    var verifyDeadline: Instant? {
        if case .resting = self.phase { self.until } else { nil }
    }
}
