// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// Prunes the plans, source texts and records of old runs.
///
/// ```
///     ended ──mark──▶ hidden ──records, some at a time──▶ gone, with a tombstone
/// ```
///
/// The mark is one transaction, after which the run is invisible. If the engine stops partway, the next sweep
/// continues. The tombstone records that the run has ended, which the receipt sweep on hosts needs to know.
package enum Pruning {
    /// The state of a run that is being pruned.
    package static let mark = "forgotten"
    /// Records that are deleted in one transaction.
    package static let recordsPerSlice = 200
    /// How long a pruned run's end time is kept, which is far longer than its receipts stay on hosts.
    static let tombstoneLifetime: Int64 = 400 * 86_400_000

    static func tombstone(of id: String) -> String {
        "\(self.mark) \(id)"
    }
}

extension QueuedStore {
    /// Performs one pruning step, which blocks other writers for at most ``PruningWriter/recordsPerSlice`` deletions.
    package func pruneSomeRuns(_ rule: RetentionPolicy) async throws(StoreError) -> PruneResult {
        guard let run = try await self.nextToPrune(rule) else {
            try await self.perform(.pruneTombstones(before: rule.endedBefore - Pruning.tombstoneLifetime))
            self.settings?.discard()
            return PruneResult(isDone: true)
        }
        let isGone = Reply(false)
        try await self.perform(.pruneRun(run.number) { gone in isGone.value.withLock { $0 = gone } })
        self.settings?.discard()
        return PruneResult(forgotten: isGone.value.withLock { $0 } ? [run.id] : [])
    }

    /// Returns the end time of a pruned run, or `nil` for any other run.
    package func endOfPrunedRun(_ id: String) async throws(StoreError) -> Int64? {
        try await self.setting(Pruning.tombstone(of: id)).flatMap { Int64($0) }
    }
}
