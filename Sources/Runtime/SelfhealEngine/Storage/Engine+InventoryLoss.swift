// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Monitoring
import Outbox
package import ProblemTracking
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
    /// - Returns: The new freeze, if any.  Its notice has been queued.
    package func compareNodes() async throws -> Freeze? {
        let configuration = self.configuration
        // A node that has moved to another cluster is not lost.
        let all = configuration.spanningInventory.nodes.map(\.name.text)
        var freeze: Freeze?
        for cluster in configuration.clusters {
            freeze = try await self.compareNodes(of: cluster, among: all) ?? freeze
        }
        return freeze
    }

    private func compareNodes(of cluster: Inventory, among all: [String]) async throws -> Freeze? {
        let (key, now) = (StateKeys.watchedNodes(.cluster(cluster.home)), cluster.nodes.map(\.name.text))
        let before = try await self.store.value(for: key) ?? []
        guard now != before else {
            return nil
        }
        var freeze: Freeze?
        if let loss = InventoryLoss(from: before, to: all) {
            // Persist the freeze first, so that a crash in between loses only the notice.
            freeze = try await self.freezes.freezeAll(because: loss.text, at: self.clock.now)
        }
        let rows = freeze.map { self.configuration.noticeRoutes.rows(of: $0.inventoryLossNotice, at: self.clock.now) }
        let changes = OutboxChanges(added: rows ?? [])
        try await self.store.set(key, to: now, outbox: changes)
        self.outbox.didStore(changes)
        return freeze
    }
}

extension Freeze {
    /// The notice of a freeze that lost nodes have caused.
    package var inventoryLossNotice: IncidentNotice {
        let text = "All automation is frozen: \(self.because). Run 'selfheal unfreeze' to lift the freeze."
        return IncidentNotice(severity: .critical, runbook: nil, message: text, incident: DaemonProblem.inventoryLoss)
    }
}
