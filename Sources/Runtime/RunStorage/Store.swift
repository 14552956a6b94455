// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Outbox

/// The durable state of an engine: runs, their journals, alerts, the outbox, the audit log and the daemon's own state.
///
/// A write is durable when it returns. After a failed write, the store refuses all further writes until it is opened again.
/// The `audit` rows and `outbox` changes of a write are applied in its transaction, and not at all if the write is refused.
package protocol Store: OutboxStore {
    /// The fencing number, which grows each time that an engine opens the store.
    var term: UInt64 { get }
    /// The reason why the store accepts no more writes, or `nil` if it does.
    var fault: StoreError? { get }
    /// A number that identifies the write in progress, or `nil` if there is none.
    var currentWrite: Int? { get }

    /// Makes the store's files complete on their own; nothing is written while `completion` runs.
    func checkpoint(then completion: @escaping @Sendable (StoreError?) -> Void)
    /// Waits for accepted writes and for readers, and then releases the store.
    func close() async

    // MARK: Runs

    /// Creates a run with its first records and settings, and marks its alert as answered, in one transaction.
    func createRun(
        _ row: RunRow,
        first: [JournalRecord],
        answering alert: Int64?,
        settings: [StoreSetting],
        audit: [AuditRow],
        outbox: OutboxChanges
    ) async throws(StoreError)
    /// Appends records to one run's journal and updates the run, in one transaction.
    ///
    /// The records must follow the run's last one without a gap, and calls for one run must not overlap.
    func append(
        _ batch: [JournalRecord],
        runUpdate: RunUpdate?,
        audit: [AuditRow],
        outbox: OutboxChanges
    ) async throws(StoreError)
    /// Adds the decisions of a run's records from the first on, in one transaction that changes nothing else.
    ///
    /// Decisions that are already stored are kept, so the call can be repeated.
    func addDecisions(_ decisions: [[UInt8]], to run: String) async throws(StoreError)
    /// Reads and verifies at most `limit` records of a run; only an empty result means that there are no more.
    func records(of run: String, from first: Int64, limit: Int) async throws(StoreError) -> [JournalRecord]
    func runs(_ filter: RunFilter) async throws(StoreError) -> [RunSummary]
    func run(_ id: String) async throws(StoreError) -> RunRow
    /// Deletes a bounded part of the runs that the policy selects.
    func pruneSomeRuns(_ rule: RetentionPolicy) async throws(StoreError) -> PruneResult
    /// Returns the time at which a pruned run ended, or `nil` for any other run.
    func endOfPrunedRun(_ id: String) async throws(StoreError) -> Int64?

    // MARK: Alerts

    /// Stores alerts, and returns the number of each, or `nil` for a duplicate.
    ///
    /// `beforeFlush` receives the same numbers before the call returns. SQLite passes them before they are durable, and waits
    /// briefly until each alert is answered by a run or passed to ``leaveUnanswered(_:)``, so that an alert and its run share one flush.
    func acceptAlerts(
        _ rows: [AlertRow],
        beforeFlush: (@Sendable ([Int64?]) -> Void)?
    ) async throws(StoreError) -> [Int64?]
    func leaveUnanswered(_ numbers: [Int64])
    /// Records why these alerts start no run.
    func answerAlerts(_ numbers: [Int64], _ answer: String) async throws(StoreError)
    /// Marks waiting alerts as expired, so that a repeat counts as a new alert.
    func expireAlerts(_ numbers: [Int64]) async throws(StoreError)
    /// Answers the waiting alerts that have resolved, and returns whether each notification was new.
    func resolveAlerts(_ ends: [AlertEnd], _ answer: String) async throws(StoreError) -> [Bool]
    /// Deletes answered alerts that arrived before a time.
    func pruneAlerts(before moment: Int64) async throws(StoreError)
    /// Returns whether each row would be a duplicate.
    func hasAlerts(_ rows: [AlertRow]) async throws(StoreError) -> [Bool]
    /// Returns the unanswered alerts, oldest first.
    func waitingAlerts() async throws(StoreError) -> [StoredAlert]
    /// Returns a runbook's answered alerts since a time, newest first.
    func answeredAlerts(of runbook: String, since moment: Int64) async throws(StoreError) -> [StoredAlert]
    /// Returns the alert that started each run, by run id.
    func alertsOfRuns() async throws(StoreError) -> [String: AlertRow]

    // MARK: State

    /// Reads a value as text; callers use a ``StateKey`` instead.
    func setting(_ key: String) async throws(StoreError) -> String?
    func setSetting(_ key: String, to value: String) async throws(StoreError)

    /// Returns all threads of the outbox, whose retention limits their number.
    func outboxThreads() async throws(StoreError) -> [OutboxThread]

    // MARK: Audit log

    /// Appends to the audit log and changes a setting, if one is given, in one transaction.
    func appendAudit(_ rows: [AuditRow], with setting: StoreSetting?, outbox: OutboxChanges) async throws(StoreError)
    /// Reads one page; only an empty result means that there are no more records.
    func auditRows(_ range: AuditRange) async throws(StoreError) -> [AuditRow]
    /// Deletes the bodies of a range of records, and appends the record that says so, in one transaction.
    func pruneAudit(
        _ numbers: ClosedRange<Int64>,
        recording row: AuditRow,
        with setting: StoreSetting
    ) async throws(StoreError)
}

extension Store {
    package func append(_ batch: [JournalRecord], runUpdate: RunUpdate?, audit: [AuditRow]) async throws(StoreError) {
        try await self.append(batch, runUpdate: runUpdate, audit: audit, outbox: OutboxChanges())
    }

    package func appendAudit(_ rows: [AuditRow], with setting: StoreSetting?) async throws(StoreError) {
        try await self.appendAudit(rows, with: setting, outbox: OutboxChanges())
    }

    /// Finds the run with this id, or the only run whose id starts with it.
    package func findRun(_ prefix: String) async throws(StoreError) -> RunSummary {
        try self.findRun(prefix, among: await self.runs(.identifierPrefix(prefix)))
    }

    /// Does the same among some of the runs whose ids start with the prefix.
    package func findRun(_ prefix: String, among matches: [RunSummary]) throws(StoreError) -> RunSummary {
        if let exact = matches.first(where: { $0.id == prefix }) {
            return exact
        }
        guard let match = matches.first, !prefix.isEmpty else {
            throw .unknownRun(prefix)
        }
        guard matches.count == 1 else {
            let shown = 5
            let names = matches.prefix(shown).map(\.id).joined(separator: ", ")
            let more = matches.count > shown ? ", …" : ""
            throw StoreError(
                .ambiguousRun(prefix: prefix),
                "'\(prefix)' matches \(matches.count) runs: \(names)\(more); give more of the id"
            )
        }
        return match
    }
}
