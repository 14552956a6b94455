// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Monitoring
import RunPlan
import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SystemIO

/// Remembers which nodes the configuration had, because one that has lost many of them is more often a mistake than a decision.
///
/// Of a list that was cut in half by accident every share, majority and quorum is another one, and what starts by itself would act on that.
extension Engine {
    /// Freezes everything when many nodes are gone since the last time; a person who lifts that has looked.
    ///
    /// - Returns: the freeze, if this is a reason for it; one that was there has both reasons then.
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
            let new = Freeze(by: old?.by ?? Self.watchName, because: reason, since: old?.since ?? self.clock.now)
            // First, so that an end in between loses nothing but the reason.
            try await self.freezes.keep(new)
            freeze = new
        }
        try await self.store.set(StateKeys.watchedNodes, to: now)
        return freeze
    }
}
