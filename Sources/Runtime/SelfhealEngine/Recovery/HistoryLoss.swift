// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import HostCommands
import Monitoring
import Outbox
import RunCore
import RunPlan
import RunPorts
package import RunStorage
import RunVocabulary
import SelfhealConfiguration
import SystemIO

/// The mark of a run whose journal may lack its latest records, after a restore or a database promotion.
///
/// A marked run is reconciled with its hosts by ``ReconciledCommands``.
package struct HistoryLoss: Hashable, Sendable, Codable {
    /// The number of records that the journal had when the loss was recorded.
    let records: Int64
    /// Whether a host without a command's receipt proves that the command never ran.
    let trustsMissingReceipts: Bool

    private enum CodingKeys: String, CodingKey {
        case records = "records"
        case trustsMissingReceipts = "trustsMissingReceipts"
    }

    /// The least step from the last known term, which is more than the lost history can have used.
    private static let termStep: UInt64 = 1_000_000

    /// Returns a term that is higher than every term of the lost history, including those of earlier losses.
    package static func term(after known: UInt64) -> UInt64 {
        max(known + self.termStep, UInt64(clamping: SystemWallClock().now.milliseconds))
    }

    /// Marks each unfinished run and freezes everything, in a store that no engine uses.
    ///
    /// The caller must have raised the term. The call may be repeated after a crash.
    ///
    /// - Returns: The marked runs.
    @discardableResult
    package static func record(in store: any Store, reason: String) async throws -> [RunSummary] {
        // The records are not encrypted, because the machine may have no configuration yet.
        try await self.record(in: store, of: SelfhealConfiguration(), reason: reason)
    }

    @discardableResult
    static func record(
        in store: any Store,
        of configuration: SelfhealConfiguration,
        reason: String
    ) async throws -> [RunSummary] {
        let audit = try AuditTrail(store: store, configuration: configuration)
        return try await self.record(audit, FreezeStore(store: store, audit: audit), reason: reason)
    }

    fileprivate static func record(
        _ audit: AuditTrail,
        _ freezes: FreezeStore,
        reason: String,
        outbox: OutboxChanges = OutboxChanges()
    ) async throws -> [RunSummary] {
        let (store, now) = (audit.store, audit.now)
        if try await !freezes.current().all.contains(where: { $0.because == reason }) {
            try await freezes.freezeAll(because: reason, at: now)
        }
        // Without a family, the lost history kept its receipts under a name that is unknown now.
        let hasFamily = try await store.value(for: StateKeys.receiptFamily) != nil
        let runs = try await store.runs(.unfinished)
        for run in runs {
            let key = StateKeys.historyLoss(ofRun: run.id)
            let earlier = try await store.value(for: key)?.trustsMissingReceipts ?? true
            let isRecent = now.milliseconds - run.updatedAt < ReceiptCommandRunner.proofLifetime.count
            let loss = HistoryLoss(records: run.recordCount, trustsMissingReceipts: earlier && hasFamily && isRecent)
            try await store.set(key, to: loss)
            // This may be another machine. A marked run never trusts a missing local receipt, so it can use new ones.
            try await store.set(StateKeys.incarnation(of: RunID(run.id), at: ReceiptCommandRunner.localPlace), to: nil)
        }
        let event = AuditEvent(.historyLost, at: now, ["reason": reason, "unfinished_runs": "\(runs.count)"])
        try await store.appendAudit(try audit.rows([event]), with: nil, outbox: outbox)
        return runs
    }

    /// Pauses the unfinished runs of a restored store, because the backup may lack their cancellation.
    ///
    /// A run that had not started cannot be paused, and is refused.
    package static func pauseRuns(in store: any Store, reason: String) async throws {
        let audit = try AuditTrail(store: store, configuration: SelfhealConfiguration())
        for run in try await store.runs(.unfinished) {
            let (id, now) = (RunID(run.id), SystemWallClock().now)
            guard run.recordCount > 0 else {
                let refusal = RunEvent.refused(reason: "\(reason), in which the run had not started", at: now)
                let status = RunStatus(state: .ended, outcome: .failed, at: now)
                try await StoreLog(store: store, audit: audit).append([refusal], to: id, from: 1, update: status)
                continue
            }
            do {
                _ = try await StoredRun(id: id, store: store, audit: audit).submit {
                    .pauseRequested(Pause(.restore, reason: reason), at: $0)
                }
            } catch  where error.indicatesCorruption {
                // It cannot continue anyway, which is reported when it is driven.
            }
        }
    }

    /// Drops the waiting alerts and the missed cron occurrences, because the lost history may have started their runs.
    ///
    /// - Returns: The number of alerts.
    package static func dropPendingTriggers(in store: any Store, reason: String) async throws -> Int {
        let alerts = try await store.waitingAlerts().map(\.number)
        if !alerts.isEmpty {
            try await store.answerAlerts(alerts, "no run was started, because \(reason)")
        }
        try await store.set(StateKeys.restoredAt, to: SystemWallClock().now.milliseconds)
        return alerts.count
    }
}

extension Engine {
    /// Marks each unfinished run, freezes everything and queues a page for `watch.channels`.
    ///
    /// It must be called before any run is driven, and may be repeated after a crash.
    package func recordHistoryLoss(reason: String) async throws {
        let text =
            "All automation is frozen: \(reason). Unfinished runs take the results of earlier commands from the "
            + "hosts' receipts, and pause before their next change. Check the cluster and 'selfheal runs', then run "
            + "'selfheal unfreeze'."
        let notice = MonitorNotice(severity: .critical, runbook: nil, message: text, incident: "history-loss")
        let changes = OutboxChanges(added: self.configuration.noticeRoutes.rows(of: notice, at: self.clock.now))
        _ = try await HistoryLoss.record(self.auditTrail, self.freezes, reason: reason, outbox: changes)
        self.outbox.didStore(changes)
    }
}
