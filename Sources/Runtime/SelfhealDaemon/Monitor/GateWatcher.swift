// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProblemTracking
import RunActions
import RunCore
import RunExecutor
import RunPlan
import RunPorts
import RunVocabulary
import SelfhealEngine
import Synchronization

/// Observes a run for the daemon: its waits for operators at gates or in doubt, and its metrics.
final class GateWatcher: RunObserver, RunNoticeSource, YieldObserver {
    private struct Lane: Hashable {
        let step: StepKey
        let target: NodeName?
    }

    private struct State {
        var openGates = 0
        var isPaused = false
        var doubts: Set<Lane> = []
        /// The mutating actions in progress.
        var acts: [EffectID: Action] = [:]
        /// The nodes that the run has changed.
        var changed: Set<NodeName> = []
    }

    private let reporter: any Reporter
    private let base: any RunObserver
    private let metrics: DaemonMetrics
    private let changed: @Sendable (Bool) -> Void
    private let yields: @Sendable ([String]) -> Void
    /// Called before the first command that changes a node.
    private let acted: @Sendable (NodeName) -> Void
    /// Called when a command is in doubt, even if the run has a route for that.
    private let doubted: @Sendable () -> Void
    private let delivered: @Sendable (NoticeID, [Delivery]) -> Void
    private let state = Mutex(State())
    /// The requester of a manual run.
    private let follower: RunFollower?

    init(
        follower: RunFollower? = nil,
        reporter: any Reporter,
        base: any RunObserver,
        metrics: DaemonMetrics,
        changed: @escaping @Sendable (Bool) -> Void,
        yields: @escaping @Sendable ([String]) -> Void,
        acted: @escaping @Sendable (NodeName) -> Void,
        doubted: @escaping @Sendable () -> Void,
        delivered: @escaping @Sendable (NoticeID, [Delivery]) -> Void
    ) {
        self.acted = acted
        self.follower = follower
        self.reporter = reporter
        self.delivered = delivered
        self.doubted = doubted
        self.base = base
        self.metrics = metrics
        self.changed = changed
        self.yields = yields
    }

    var isFollowed: Bool { self.follower?.isFollowed ?? false }

    var driver: NoticeRoutes.Driver {
        NoticeRoutes.Driver(isFollowed: self.isFollowed, label: self.reporter.label, hasOutage: self.reporter.hasOutage)
    }

    func didQueue(_ notice: IncidentNotice) {
        self.reporter.logQueued(notice)
    }

    func happened(_ event: RunEvent, in run: RunID) {
        if case .notified(let notice, let deliveries, _) = event {
            self.delivered(notice, deliveries)
        }
        if case .ended(let effect, let report, _) = event {
            let act = self.state.withLock { $0.acts.removeValue(forKey: effect) }
            if let act, case .exited(let status) = report.ending, act.isDone(with: status) {
                self.metrics.succeeded(act.effectClass, on: act.target)
            }
        }
        self.base.happened(event, in: run)
        self.follower?.happened(event, in: run)
    }

    func decided(_ effect: RunEffect, at moment: Instant, in run: RunID) {
        switch effect {
        case .openGate: self.change { $0.openGates += 1 }
        case .note(.paused(let report)): self.change { $0.isPaused = !report.isRoutine }
        case .note(.unpaused): self.change { $0.isPaused = false }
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
        case .act(let act) where act.effectClass.isMutating:
            self.state.withLock { $0.acts[act.effect] = act }
            if let node = act.target, self.state.withLock({ $0.changed.insert(node).inserted }) {
                self.acted(node)
            }
            self.metrics.attempted(act.effectClass, on: act.target)
        default: break
        }
        self.base.decided(effect, at: moment, in: run)
    }

    func yielded(_ locks: [String]) {
        self.yields(locks)
    }

    func printed(_ output: CommandOutput, in run: RunID) {
        self.base.printed(output, in: run)
        self.follower?.printed(output, in: run)
    }

    private func change<Result: Sendable>(_ body: (inout State) -> Result) -> Result {
        let (result, isWaiting) = self.state.withLock {
            (body(&$0), $0.openGates > 0 || !$0.doubts.isEmpty || $0.isPaused)
        }
        self.changed(isWaiting)
        return result
    }
}
