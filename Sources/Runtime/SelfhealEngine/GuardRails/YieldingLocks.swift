// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Synchronization

/// A run's observer that needs to know which locks the run has yielded.
package protocol YieldObserver: Sendable {
    /// Takes the names of the locks, which are empty once the run has taken them back.
    func yielded(_ locks: [String])
}

/// A stage that defers a run's changes until it has its locks.
protocol LockWaiter: ActionStage {
    /// Takes the locks for some changes, or returns the reason that those must wait.
    func takeBack(for acts: [Action], willRecheck: Bool) async -> String?
}

/// Yields one run's locks with `sharing: yields` while it only waits, and takes them back before each change.
///
/// If another run has had one of them in between, the change is deferred. The end of that pause makes the run check its
/// guards again.
final class YieldingLocks: LockWaiter {
    private let run: RunID
    private let names: [String]
    private let locks: [PlanLock]
    private let manager: LockManager
    private let observer: (any YieldObserver)?
    /// Whether the locks are known to be yielded, which saves a read of the store after each probe.
    private let isYielded = Atomic(false)

    /// Returns `nil` if the run yields no lock.
    init?(of binding: RunBinding, manager: LockManager, observer: (any YieldObserver)?) {
        guard binding.plan.yieldsLocks else {
            return nil
        }
        self.run = binding.run
        self.names = binding.locks.filter { $0.sharing == .yields }.map(\.name)
        self.locks = binding.clusterLocks.filter { $0.sharing == .yields }
        self.manager = manager
        self.observer = observer
    }

    func yield(ifWaiting machine: RunMachine) async throws {
        // At its entry gate a run has no locks yet.
        guard machine.isOnlyWaiting, !machine.awaitsStartApproval else {
            return
        }
        if !self.isYielded.exchange(true, ordering: .sequentiallyConsistent) {
            try await self.manager.yield(self.locks, of: self.run)
            self.observer?.yielded(self.names)
        }
    }

    /// Takes the locks back for some changes, or returns the reason that those must wait.
    ///
    /// `willRecheck` says that the run checks its guards before it sends them.
    func takeBack(for acts: [Action], willRecheck: Bool) async -> String? {
        let isTakedown = acts.contains {
            $0.effectClass.takesDown && $0.consent?.isNodeDown != true || !$0.traffic.drained.isEmpty
        }
        do {
            let obstacle = try await self.manager.takeBack(
                self.locks,
                for: self.run,
                isTakedown: isTakedown,
                willRecheck: willRecheck
            )
            if obstacle == nil, self.isYielded.exchange(false, ordering: .sequentiallyConsistent) {
                self.observer?.yielded([])
            }
            return obstacle
        } catch {
            return "cannot take its lock back: \(error)"
        }
    }

    func perform(_ call: ActionCall, next: @escaping Next) async -> CommandReport {
        guard call.maySend, call.act.effectClass.isMutating,
            let obstacle = await self.takeBack(for: [call.act], willRecheck: false)
        else {
            return await next(call)
        }
        return CommandReport(deferredBy: .lock, reason: obstacle)
    }
}
