// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunVocabulary
import SelfhealEngine
import Synchronization

/// Takes alerts into the store and the inbox.
extension ClusterMonitor {
    typealias RoutedAlert = (runbook: String, alert: Alert)

    /// Reserves room in the queue and returns the alerts that got it; duplicates always do.
    ///
    /// If the batch does not fit, the new alerts of each runbook are admitted or refused together.
    private func reserveRoom(for batch: [RoutedAlert]) async throws -> [RoutedAlert] {
        guard !self.health.admit(batch.map(\.runbook)) else {
            return batch
        }
        let pairs = Array(zip(batch, try await self.engine.hasAccepted(batch, in: self.scope)))
        let new = Dictionary(grouping: pairs.filter { !$1 }.map(\.0.runbook)) { $0 }
        let fitting = Set(new.keys.sorted().filter { self.health.admit(new[$0, default: []]) })
        let admitted = pairs.filter { $1 || fitting.contains($0.runbook) }.map(\.0)
        self.health.update { $0.arriving += pairs.count { $1 } }
        return admitted
    }

    /// Stores the alerts that fit into the queue, and passes the new ones to the machine.
    func receive(_ batch: [RoutedAlert]) async throws -> (new: Int, duplicates: Int) {
        let wanted = try await self.reserveRoom(for: batch)
        guard !wanted.isEmpty else {
            return (0, 0)
        }
        let isHandedOver = Atomic(false)
        do {
            // The monitor decides while the alerts are being written, so a run that answers one shares its flush.
            let taken = try await self.engine.take(wanted, in: self.scope) { taken in
                isHandedOver.store(true, ordering: .relaxed)
                self.health.update { $0.arriving -= wanted.count - taken.count }
                if !taken.isEmpty {
                    self.inbox.yield(.event(.alerted(taken, at: self.now)))
                }
            }
            if taken.count < wanted.count {
                self.inbox.yield(.event(.repeated(wanted.map(\.alert), at: self.now)))
            }
            return (taken.count, wanted.count - taken.count)
        } catch {
            if !isHandedOver.load(ordering: .relaxed) {
                self.health.update { $0.arriving -= wanted.count }
            }
            throw error
        }
    }
}
