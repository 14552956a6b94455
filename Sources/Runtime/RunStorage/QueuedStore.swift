// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Outbox
package import RunVocabulary
import Synchronization

/// A store whose writes go through a ``WriteQueue``.
///
/// Validation and caching are the same for every database, and are implemented here.
package protocol QueuedStore: Store {
    /// Only a writer has caches, because a reader would miss the engine's writes.
    var settings: SettingCache? { get }
    var absentStates: EmptyStateCache? { get }

    /// Returns when a validated write is durable, or throws if it was refused.
    func perform(_ write: StoreWrite) async throws(StoreError)
    /// Keeps the transaction of these alerts open for their answers, if the database allows that.
    func expectAnswers(to alerts: [Int64])

    func readRecords(of run: String, from first: Int64, limit: Int) async throws(StoreError) -> [JournalRecord]
    /// Returns the checksums of a run's first records in order, or none if the run is unknown.
    func readChecksums(of run: String, count: Int) async throws(StoreError) -> [Int64]
    func readRuns(_ filter: RunFilter) async throws(StoreError) -> [RunSummary]
    func readSetting(_ key: String) async throws(StoreError) -> String?
    /// Returns a partly pruned run if there is one, or else the oldest run that the policy selects.
    func nextToPrune(_ rule: RetentionPolicy) async throws(StoreError) -> (number: Int64, id: String)?
}

/// Carries a write's result from the writer to the caller.
final class Reply<Value: Sendable>: Sendable {
    let value: Mutex<Value>

    init(_ value: Value) {
        self.value = Mutex(value)
    }
}

// MARK: - Runs and settings

extension QueuedStore {
    /// Creates a run and its first records in one transaction.
    ///
    /// If an alert is given, the run becomes its answer in the same transaction, and an alert that is already answered
    /// is refused. The `settings` are also written in that transaction, as by ``setSetting(_:to:)``.
    package func createRun(
        _ row: RunRow,
        first: [JournalRecord] = [],
        answering alert: Int64? = nil,
        settings: [StoreSetting] = [],
        audit: [AuditRow] = [],
        outbox: OutboxChanges = OutboxChanges()
    ) async throws(StoreError) {
        try WriteValidator.check(row)
        try WriteValidator.check(first, of: row.summary.id)
        for setting in settings {
            try WriteValidator.check(setting: setting.key, setting.value)
        }
        self.absentStates?.remove(row.summary.state)
        defer { self.absentStates?.remove(row.summary.state) }
        try await self.perform(
            .audited(.createRun(row, first: first, answering: alert, settings: settings), audit),
            with: outbox
        )
        self.settings?.change(settings)
    }

    /// Appends records and updates their run, and returns once both are durable.
    ///
    /// All records must belong to one run and follow its last record without a gap. Otherwise nothing is written and
    /// the run must stop. Calls for one run must not overlap. Calls for different runs share transactions. After a
    /// failed write, every further call fails with the same error.
    package func append(
        _ batch: [JournalRecord],
        runUpdate: RunUpdate? = nil,
        audit: [AuditRow] = [],
        outbox: OutboxChanges = OutboxChanges()
    ) async throws(StoreError) {
        guard let run = batch.first?.run ?? runUpdate?.run else {
            return
        }
        try WriteValidator.check(batch, of: run)
        if let runUpdate {
            try WriteValidator.check(runUpdate, of: run)
        }
        self.absentStates?.remove(runUpdate?.state)
        defer { self.absentStates?.remove(runUpdate?.state) }
        try await self.perform(
            audit.isEmpty ? .append(batch, runUpdate) : .audited(.append(batch, runUpdate), audit),
            with: outbox
        )
    }

    package func addDecisions(_ decisions: [[UInt8]], to run: String) async throws(StoreError) {
        try WriteValidator.check(decisions: decisions, of: "run \(run)")
        // Records never change, so their checksums can be read outside the transaction.
        let checksums = try await self.readChecksums(of: run, count: decisions.count)
        guard checksums.count == decisions.count else {
            let count = try await self.run(run).summary.recordCount
            throw .invalid("run \(run): decisions for \(decisions.count) records, but it has only \(count)")
        }
        let rows = decisions.indices.map {
            DecisionRow(sequence: Int64($0 + 1), body: decisions[$0], recordChecksum: UInt64(bitPattern: checksums[$0]))
        }
        try await self.perform(.addDecisions(rows, run: run))
    }

    /// Persists a value across restarts, such as the freeze.
    package func setSetting(_ key: String, to value: String) async throws(StoreError) {
        try WriteValidator.check(setting: key, value)
        try await self.perform(.setSetting(key: key, value: value))
        self.settings?.change([StoreSetting(key: key, value: value)])
    }

    /// A run's records from a sequence number on, oldest first, each one checked against its predecessor.
    ///
    /// At most `limit` records, and fewer at ``JournalLimits/recordsPerRead`` and ``JournalLimits/bytesPerRead``: only
    /// an empty answer means that there are no more. A record that is damaged or missing is an error that names it.
    package func records(
        of run: String,
        from first: Int64 = 1,
        limit: Int = JournalLimits.recordsPerRead
    ) async throws(StoreError) -> [JournalRecord] {
        let limit = min(limit, JournalLimits.recordsPerRead)
        guard limit > 0 else {
            return []
        }
        return try await self.readRecords(of: run, from: max(first, 1), limit: limit)
    }

    package func runs(_ filter: RunFilter) async throws(StoreError) -> [RunSummary] {
        if case .inState(let state) = filter, self.absentStates?.contains(state) ?? false {
            return []
        }
        let changes = self.absentStates?.changes ?? 0
        let runs = try await self.readRuns(filter)
        if case .inState(let state) = filter, runs.isEmpty {
            self.absentStates?.add(state, since: changes)
        }
        return runs
    }

    package func setting(_ key: String) async throws(StoreError) -> String? {
        if let known = self.settings?.value(of: key) {
            return known
        }
        let changes = self.settings?.changes ?? 0
        let value = try await self.readSetting(key)
        self.settings?.keep(key, value, since: changes)
        return value
    }

    /// Makes work durable in one transaction with its changes to the outbox.
    private func perform(_ work: StoreWrite, with changes: OutboxChanges) async throws(StoreError) {
        try await self.perform(changes.isEmpty ? work : .notifying(work, changes))
    }
}

// MARK: - Alerts

extension QueuedStore {
    /// Persists alerts, and returns each one's number, or `nil` for a duplicate.
    ///
    /// `beforeFlush` receives the same result on the writer's thread as soon as the numbers are known. A run
    /// that then answers an alert never becomes durable without it.
    package func acceptAlerts(
        _ rows: [AlertRow],
        beforeFlush: (@Sendable ([Int64?]) -> Void)? = nil
    ) async throws(StoreError) -> [Int64?] {
        guard rows.count <= JournalLimits.recordsPerAppend else {
            throw .invalid("\(rows.count) alerts in one call; \(JournalLimits.recordsPerAppend) is the limit")
        }
        for row in rows {
            try WriteValidator.check(row)
        }
        let numbers = Reply<[Int64?]>([])
        try await self.perform(
            .acceptAlerts(rows) { taken in
                numbers.value.withLock { $0 = taken }
                if let beforeFlush {
                    self.expectAnswers(to: taken.compactMap { $0 })
                    beforeFlush(taken)
                }
            }
        )
        return numbers.value.withLock { $0 }
    }

    /// Persists the reason that these alerts start no run.
    package func answerAlerts(_ numbers: [Int64], _ answer: String) async throws(StoreError) {
        try WriteValidator.check(setting: "answer", answer)
        try await self.perform(.answerAlerts(numbers, answer))
    }

    /// Marks waiting alerts as expired, so that a repeat is accepted as a new alert.
    package func expireAlerts(_ numbers: [Int64]) async throws(StoreError) {
        try await self.answerAlerts(numbers, AlertRow.expired)
    }

    /// Answers the waiting alerts that have resolved, and returns whether each resolution was new.
    @discardableResult
    package func resolveAlerts(_ ends: [AlertEnd], _ answer: String) async throws(StoreError) -> [Bool] {
        for row in ends.flatMap(\.known) + ends.compactMap(\.delivery) {
            try WriteValidator.check(row)
        }
        try WriteValidator.check(setting: "answer", answer)
        let areNew = Reply<[Bool]>([])
        try await self.perform(.resolveAlerts(ends, answer) { found in areNew.value.withLock { $0 = found } })
        return areNew.value.withLock { $0 }
    }

    /// Prunes the answered alerts that arrived before `moment`.
    package func pruneAlerts(before moment: Int64) async throws(StoreError) {
        try await self.perform(.pruneAlerts(before: moment))
    }
}

// MARK: - The audit log and the outbox

extension QueuedStore {
    package func appendAudit(
        _ rows: [AuditRow],
        with setting: StoreSetting? = nil,
        outbox: OutboxChanges = OutboxChanges()
    ) async throws(StoreError) {
        guard let setting else {
            return try await self.perform(.audited(nil, rows), with: outbox)
        }
        try WriteValidator.check(setting: setting.key, setting.value)
        try await self.perform(
            .audited(.setSetting(key: setting.key, value: setting.value), rows),
            with: outbox
        )
        self.settings?.change([setting])
    }

    package func pruneAudit(
        _ numbers: ClosedRange<Int64>,
        recording row: AuditRow,
        with setting: StoreSetting
    ) async throws(StoreError) {
        try WriteValidator.check(setting: setting.key, setting.value)
        try await self.perform(.audited(.pruneAudit(numbers, setting), [row]))
        self.settings?.change([setting])
    }

    package func changeOutbox(_ changes: OutboxChanges) async throws(StoreError) {
        try await self.perform(.notifying(nil, changes))
    }

    package func pruneOutbox(before moment: Instant, keeping count: Int) async throws(StoreError) {
        try await self.perform(.pruneOutbox(before: moment.milliseconds, keeping: count))
    }
}
