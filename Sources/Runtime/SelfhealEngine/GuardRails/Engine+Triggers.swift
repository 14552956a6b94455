// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunCore
import RunExecutor
import RunPlan
import RunStorage
package import RunVocabulary
import Synchronization
import SystemIO

/// Passes the state of their triggers to runs.
extension Engine {
    private static let confirmationInterval = Milliseconds.seconds(1)

    /// Notifies a run that its trigger has resolved, even if it has not been started or resumed yet.
    package func notifyTriggerCleared(_ run: RunID, what: String) async throws {
        let hasStarted = try await self.journalTurns.takingTurn(in: run) {
            guard self.handle(of: run) == nil, try await self.store.records(of: run.text, from: 1, limit: 1).isEmpty
            else {
                return true
            }
            self.earlyResolutions.withLock { $0[run] = what }
            return false
        }
        if hasStarted {
            _ = try await self.reaching(run) { try await $0.submit { .triggerCleared(what: what, at: $0) } }
        }
    }

    /// Lets the first change of a resumed run go ahead once the daemon finds its condition true.
    func confirmTrigger(of run: RunID, in scope: MonitorScope) async {
        repeat {
            guard let handle = self.handle(of: run), let machine = await handle.snapshot(),
                machine.triggerConfirmation != .notNeeded
            else {
                return
            }
            if machine.triggerConfirmation == .awaited, let witness = await self.witness(for: machine.binding, scope) {
                _ = await handle.submit { .continued(Continuation(.trigger, by: witness), at: $0) }
            }
        } while await self.clock.sleep(for: Self.confirmationInterval)
    }

    /// Returns who confirms a run's trigger: the daemon, or without one the operator who has resumed the run.
    private func witness(for binding: RunBinding, _ scope: MonitorScope) async -> PersonName? {
        guard let monitor = self.monitor(scope) else {
            return "selfheal resume"
        }
        let instances = await monitor.triggers().first { $0.runbook == binding.plan.runbook }?.trueInstances ?? []
        return instances.contains { $0.allSatisfy { binding.parameters[$0.key] == $0.value } } ? Self.daemonName : nil
    }
}
