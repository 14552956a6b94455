// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import Outbox
import RunStorage
package import RunVocabulary
import SelfhealConfiguration

/// Signs checkpoints and prunes old records.
///
/// Their records are never encrypted, because verification needs them even if the encryption key is lost.
extension AuditTrail {
    /// Signs the log if it has new records besides checkpoints, and returns the note.
    ///
    /// The tree continues from the last checkpoint, so a record that was changed since then is not signed again.
    func signCheckpoint(notifying changes: (_ note: String) throws -> OutboxChanges) async throws -> String? {
        var tree = try await self.store.value(for: StateKeys.auditTree) ?? MerkleTree()
        var hasNews = false
        while case let rows = try await self.store.auditRows(.after(Int64(tree.size))), !rows.isEmpty {
            for row in rows {
                tree.append(try row.leaf(after: tree.size))
                hasNews = hasNews || !(row.body ?? "").utf8.starts(with: AuditEvent.Kind.checkpoint.prefix)
            }
            // A busy log may never be read to an empty page.
            guard rows.count == AuditRange.pageSize else {
                break
            }
        }
        guard hasNews else {
            return nil
        }
        let note = try self.policy.keys.signer().sign(tree)
        let row = try AuditEvent(.checkpoint, at: self.now, ["note": note]).row()
        try await self.store.set(StateKeys.auditTree, to: tree, audit: [row], outbox: changes(note))
        return note
    }

    /// Prunes one page of the records that are older than `retention_days`, and returns whether there were any.
    package func pruneSome(at now: Instant) async throws -> Bool {
        let days = self.policy.settings.retentionDays
        let cutoff = now.milliseconds - Int64(days) * 86_400_000
        let done = try await self.store.value(for: StateKeys.auditPrunedThrough) ?? 0
        guard let last = try await self.store.auditRows(.after(done)).prefix(while: { $0.at < cutoff }).last?.number
        else {
            return false
        }
        try await self.store.pruneAudit(
            (done + 1)...last,
            recording: AuditEvent(.pruned, at: now, ["through": "\(last)", "retention_days": "\(days)"]).row(),
            with: StateKeys.auditPrunedThrough.setting(last)
        )
        return true
    }
}
