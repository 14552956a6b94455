// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunPorts
import RunVocabulary
import Synchronization

/// Observes a run for the daemon: its waits for operators at gates or in doubt, any refusal to start, and its metrics.
final class GateWatcher: RunObserver {
    private struct Lane: Hashable {
        let step: StepKey
        let target: NodeName?
    }

    private struct State {
        var openGates = 0
        var doubts: Set<Lane> = []
        /// The mutating actions in progress.
        var acts: [EffectID: Action] = [:]
        var refusal: String?
        /// Whether a `notify` step has delivered a notice since the last step that did any work.
        var hasNotified = false
        var failure: (outcome: RunOutcome, reason: String)?
    }

    private let base: any RunObserver
    private let metrics: DaemonMetrics
    private let changed: @Sendable (Bool) -> Void
    /// Called when a command is in doubt, even if the run has a route for that.
    private let doubted: @Sendable () -> Void
    private let delivered: @Sendable (NoticeID, [Delivery]) -> Void
    private let state = Mutex(State())

    init(
        base: any RunObserver,
        metrics: DaemonMetrics,
        changed: @escaping @Sendable (Bool) -> Void,
        doubted: @escaping @Sendable () -> Void,
        delivered: @escaping @Sendable (NoticeID, [Delivery]) -> Void
    ) {
        self.delivered = delivered
        self.doubted = doubted
        self.base = base
        self.metrics = metrics
        self.changed = changed
    }

    /// The reason that the run never started, in which case none of its steps could notify operators.
    var refusal: String? {
        self.state.withLock { $0.refusal }
    }

    /// The ending of a run that failed or escalated, unless its last action was a successful `notify`.
    var unreportedFailure: (outcome: RunOutcome, reason: String)? {
        self.state.withLock { $0.hasNotified ? nil : $0.failure }
    }

    func happened(_ event: RunEvent, in run: RunID) {
        if case .notified(let notice, let deliveries, _) = event {
            if !notice.isApprovalRequest {
                self.state.withLock { $0.hasNotified = deliveries.contains { $0.failure == nil } }
            }
            self.delivered(notice, deliveries)
        }
        if case .refused(let reason, _) = event {
            self.state.withLock { $0.refusal = reason }
        }
        if case .ended(let effect, let report, _) = event {
            let act = self.state.withLock { $0.acts.removeValue(forKey: effect) }
            if let act, report.ending == .exited(status: 0) {
                self.metrics.succeeded(act.effectClass, on: act.target)
            }
        }
        self.base.happened(event, in: run)
    }

    func decided(_ effect: RunEffect, at moment: Instant, in run: RunID) {
        switch effect {
        case .openGate: self.change { $0.openGates += 1 }
        case .closeGate: self.change { $0.openGates = max(0, $0.openGates - 1) }
        case .note(.inDoubt(let step, let target, _)):
            if self.change({ $0.doubts.insert(Lane(step: step, target: target)).inserted }) {
                self.doubted()
            }
        case .note(.targetEnded(let step, let target, _, _)), .note(.retrying(let step, let target, _, _, _)):
            let lane = Lane(step: step, target: target)
            if self.state.withLock({ $0.doubts.contains(lane) }) {
                self.change { _ = $0.doubts.remove(lane) }
            }
        case .note(.entered(_, let verb, _)) where verb != "finish": self.state.withLock { $0.hasNotified = false }
        case .note(.left(_, let outcome, _)) where outcome == .timedOut: self.state.withLock { $0.hasNotified = false }
        case .finish(let outcome, let reason) where outcome == .failed || outcome == .escalated:
            self.state.withLock { $0.failure = (outcome, reason) }
        case .act(let act) where act.effectClass.isMutating:
            self.state.withLock { $0.acts[act.effect] = act }
            self.metrics.attempted(act.effectClass, on: act.target)
        default: break
        }
        self.base.decided(effect, at: moment, in: run)
    }

    func printed(_ output: CommandOutput, in run: RunID) {
        self.base.printed(output, in: run)
    }

    private func change<Result: Sendable>(_ body: (inout State) -> Result) -> Result {
        let (result, isWaiting) = self.state.withLock { (body(&$0), $0.openGates > 0 || !$0.doubts.isEmpty) }
        self.changed(isWaiting)
        return result
    }
}
