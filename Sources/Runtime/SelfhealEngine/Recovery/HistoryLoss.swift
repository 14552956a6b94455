// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import HostCommands
import Monitoring
import Outbox
import ProblemTracking
import RunCore
import RunPlan
package import RunStorage
package import RunVocabulary
import SelfhealConfiguration
import SystemIO

/// The mark of a run whose journal may lack its latest records, after a restore or a database promotion.
///
/// A marked run is reconciled with its hosts by ``Reconciliation``.
package struct HistoryLoss: Hashable, Sendable, Codable {
    /// The number of records that the journal had when the loss was recorded.
    let records: Int64
    /// Whether a host without a command's receipt proves that the command never ran.
    let trustsMissingReceipts: Bool
    /// Whether the store comes from a backup, so that the run changes nothing until an operator continues it by name.
    var isRestore: Bool?

    private enum CodingKeys: String, CodingKey {
        case records = "records"
        case trustsMissingReceipts = "trustsMissingReceipts"
        case isRestore = "isRestore"
    }

    /// The least step from the last known term, which is more than the lost history can have used.
    private static let termStep: UInt64 = 1_000_000

    /// Returns a term that is higher than every term of the lost history, including those of earlier losses.
    package static func term(after known: UInt64) -> UInt64 {
        max(known + self.termStep, UInt64(clamping: SystemWallClock().now.milliseconds))
    }

    /// Marks each unfinished run and freezes everything, in a restored store that no engine uses.
    ///
    /// The caller must have raised the term. The call may be repeated after a crash.
    ///
    /// - Returns: The marked runs.
    @discardableResult
    package static func record(in store: any Store, reason: String) async throws -> [RunSummary] {
        // The records are not encrypted, because the machine may have no configuration yet.
        try await self.record(in: store, of: SelfhealConfiguration(), reason: reason, isRestore: true)
    }

    @discardableResult
    static func record(
        in store: any Store,
        of configuration: SelfhealConfiguration,
        reason: String,
        isRestore: Bool = false
    ) async throws -> [RunSummary] {
        let audit = try AuditTrail(store: store, configuration: configuration)
        return try await self.record(
            audit,
            FreezeStore(store: store, audit: audit),
            reason: reason,
            isRestore: isRestore
        )
    }

    fileprivate static func record(
        _ audit: AuditTrail,
        _ freezes: FreezeStore,
        reason: String,
        isRestore: Bool = false,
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
            var loss = HistoryLoss(records: run.recordCount, trustsMissingReceipts: earlier && hasFamily && isRecent)
            let wasWaiting = (try? await store.awaitsResume(RunID(run.id))) ?? true
            loss.isRestore = isRestore || wasWaiting ? true : nil
            try await store.set(key, to: loss)
            // This may be another machine. A marked run never trusts a missing local receipt, so it can use new ones.
            try await store.set(StateKeys.incarnation(of: RunID(run.id), at: ReceiptCommandRunner.localPlace), to: nil)
        }
        let event = AuditEvent(.historyLost, at: now, ["reason": reason, "unfinished_runs": "\(runs.count)"])
        try await store.appendAudit(try audit.rows([event]), with: nil, outbox: outbox)
        return runs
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
        let notice = IncidentNotice(severity: .critical, runbook: nil, message: text, incident: "history-loss")
        let changes = OutboxChanges(added: self.configuration.noticeRoutes.rows(of: notice, at: self.clock.now))
        _ = try await HistoryLoss.record(self.auditTrail, self.freezes, reason: reason, outbox: changes)
        self.outbox.didStore(changes)
    }
}

extension Store {
    /// Returns whether a run comes from a backup, and no operator has continued or cancelled it since.
    package func awaitsResume(_ run: RunID) async throws -> Bool {
        guard let loss = try await self.value(for: StateKeys.historyLoss(ofRun: run.text)), loss.isRestore == true
        else {
            return false
        }
        return try await !self.events(of: run, after: Int(loss.records)).contains { event in
            switch event {
            case .continued(let continuation, _): continuation.kind.isManual
            case .cancelRequested, .undoRequested: true
            default: false
            }
        }
    }
}
