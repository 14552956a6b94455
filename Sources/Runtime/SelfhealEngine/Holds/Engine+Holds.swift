// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
package import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SystemIO

/// Connects the holds to runs, monitors and Alertmanager.
extension Engine {
    /// Returns the reason that the holds of others keep a run from starting, or `nil`.
    ///
    /// A run that has yet to wait for its locks ignores other runs, whose holds may end with their locks.
    package func holdAgainstStart(of binding: RunBinding, hasLocks: Bool) async throws -> String? {
        let waits = !hasLocks && !binding.plan.locks.isEmpty
        let holds = try await self.holds.current().filter { $0.run == nil || !waits }
        return binding.holdRules.refusalToStart(under: holds, at: self.clock.now)
    }

    func followHolds() {
        self.holds.observe { [weak self] holds in
            for monitor in self?.daemon?.attachedMonitors ?? [] {
                monitor.holdsChanged(to: holds)
            }
            self?.keepSilences()
        }
    }

    func keepSilences() {
        self.silences.keep { [weak self] in self?.configuration }
    }
}

extension RunBinding {
    var holdRules: HoldRules {
        HoldRules(self, isTriggered: self.requestedBy == Engine.daemonName)
    }
}
