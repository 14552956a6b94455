// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Monitoring
import RunPlan
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SystemIO

/// Remembers the configured nodes, because losing many of them is more often a mistake than a decision.
///
/// An accidentally truncated list changes every percentage, majority and quorum, and triggered runs would act on that.
extension Engine {
    /// Freezes everything if many nodes have disappeared since the last check, until an operator lifts the freeze.
    ///
    /// - Returns: The new freeze, if any. An existing freeze gets both reasons.
    package func compareNodes() async throws -> Freeze? {
        let now = self.configuration.inventory.nodes.map(\.name.text)
        let before = try await self.store.value(for: StateKeys.watchedNodes) ?? []
        guard now != before else {
            return nil
        }
        var freeze: Freeze?
        if let loss = InventoryLoss(from: before, to: now) {
            let old = try await self.freeze()
            let reason = old.map { "\($0.because); also, \(loss.text)" } ?? loss.text
            let new = Freeze(by: old?.by ?? Self.daemonName, because: reason, since: old?.since ?? self.clock.now)
            // Persist the freeze first, so that a crash in between loses only the reason.
            try await self.freezes.keep(new)
            freeze = new
        }
        try await self.store.set(StateKeys.watchedNodes, to: now)
        return freeze
    }
}
