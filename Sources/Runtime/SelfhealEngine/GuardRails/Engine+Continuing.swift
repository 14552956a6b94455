// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunActions
import RunCore
import RunExecutor
import RunPlan
import RunPorts
import RunVocabulary
import Synchronization
import SystemIO

/// Continues the runs that a freeze, a hold, a limit or a lock has paused.
extension Engine {
    /// Continues a run if a freeze has paused it and none applies to its clusters any more.
    func continueIfThawed(_ run: RunID, by person: PersonName) async {
        guard let handle = self.handle(of: run), let machine = await handle.snapshot(),
            machine.pause?.pauses.contains(where: { $0.cause == .freeze }) == true,
            let freezes = try? await self.freezes.current(),
            freezes.freeze(of: RunClusters(of: machine.binding).homes) == nil
        else {
            return
        }
        _ = await handle.submit { .continued(Continuation(.unfreeze, by: person), at: $0) }
    }

    /// Continues a run when its limit has passed; a new engine does not know that time, and asks the rules again at once.
    func continueAfterLimit(_ run: RunID) async {
        if let end = self.limitEnds.withLock({ $0[run] }) {
            await self.clock.sleep(until: end)
        }
        if let handle = self.handle(of: run),
            await handle.snapshot()?.pause?.pauses.contains(where: { $0.cause == .limit }) == true
        {
            _ = await handle.submit { .continued(Continuation(.limit, by: Self.daemonName), at: $0) }
        }
    }

    /// Continues a run once it has taken back the locks that it had yielded, or has its turn.
    func continueWithLocks(_ locks: any LockWaiter, of run: RunID) async {
        while let handle = self.handle(of: run), let machine = await handle.snapshot(),
            machine.pause?.pauses.contains(where: { $0.cause == .lock }) == true
        {
            guard await locks.takeBack(for: machine.actions(deferredBy: .lock), willRecheck: true) != nil else {
                _ = await handle.submit { .continued(Continuation(.lock, by: Self.daemonName), at: $0) }
                return
            }
            await self.clock.sleep(for: LockManager.pause)
        }
    }

    /// Continues the runs whose deferred commands no hold concerns any more.
    func continueReleasedRuns() {
        for run in self.heldRuns.withLock({ $0 }) {
            Task { await self.continueIfReleased(run) }
        }
    }

    private func continueIfReleased(_ run: RunID) async {
        guard let handle = self.handle(of: run), let machine = await handle.snapshot(),
            machine.pause?.pauses.contains(where: { $0.cause == .hold || $0.cause == .drain }) == true
        else {
            return
        }
        var acts: [Action] = []
        for act in machine.actions(deferredBy: .hold) {
            acts.append(await DependentUnits(binding: machine.binding, probes: self.probes).completing(act))
        }
        let (rules, records) = (machine.binding.holdRules, self.holds.records.current)
        let isReturned = machine.actions(deferredBy: .drain).allSatisfy {
            records.weakenedRoles(by: $0, of: machine.binding).isEmpty
        }
        if isReturned, acts.allSatisfy({ rules.isReleased($0, in: records, at: self.clock.now) }) {
            _ = await handle.submit { .continued(Continuation(.release, by: Self.daemonName), at: $0) }
        }
    }
}

/// Checks whether a run's freeze or hold has ended whenever the run reports its pause.
///
/// It may have ended while no engine was running, or just before the pause was journaled.
struct PauseObserver: RunObserver {
    let base: any RunObserver
    let engine: Engine
    let locks: (any LockWaiter)?

    func happened(_ event: RunEvent, in run: RunID) {
        self.base.happened(event, in: run)
    }

    func decided(_ effect: RunEffect, at moment: Instant, in run: RunID) {
        self.base.decided(effect, at: moment, in: run)
        guard case .note(.paused(let report)) = effect else {
            return
        }
        if report.pauses.contains(where: { $0.cause == .freeze }) {
            Task { await self.engine.continueIfThawed(run, by: Engine.daemonName) }
        }
        if report.pauses.contains(where: { $0.cause == .limit }) {
            Task { await self.engine.continueAfterLimit(run) }
        }
        if let locks = self.locks, report.pauses.contains(where: { $0.cause == .lock }) {
            Task { await self.engine.continueWithLocks(locks, of: run) }
        }
        if report.pauses.contains(where: { $0.cause == .hold || $0.cause == .drain }) {
            self.engine.heldRuns.withLock { _ = $0.insert(run) }
            self.engine.continueReleasedRuns()
        }
    }

    func printed(_ output: CommandOutput, in run: RunID) {
        self.base.printed(output, in: run)
    }
}
