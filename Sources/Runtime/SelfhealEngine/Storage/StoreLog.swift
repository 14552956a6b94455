// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import Outbox
import RunActions
package import RunCore
package import RunExecutor
import RunPlan
package import RunStorage
package import RunVocabulary
import Synchronization

/// Journals the events and decisions of one run in the store.
package struct StoreLog: RunLog {
    /// A run that is persisted together with its first events.
    package struct NewRun: Sendable {
        let row: RunRow
        let alert: Int64?
        let settings: [StoreSetting]
        let audit: [AuditRow]
        let isDone: @Sendable () -> Void

        package init(
            row: RunRow,
            alert: Int64?,
            settings: [StoreSetting],
            audit: [AuditRow] = [],
            isDone: @escaping @Sendable () -> Void
        ) {
            self.row = row
            self.alert = alert
            self.settings = settings
            self.audit = audit
            self.isDone = isDone
        }
    }

    private final class Writer: Sendable {
        let decisions = Mutex(DecisionWriter())
    }

    private let writer = Writer()
    private let store: any Store
    private let audit: AuditTrail?
    private let founding: NewRun?
    private var notices: RunNotices?
    private var holding: (holds: HoldStore, binding: RunBinding)?

    package init(store: any Store, audit: AuditTrail? = nil, founding: NewRun? = nil) {
        self.audit = audit
        self.store = store
        self.founding = founding
    }

    /// Returns a log that also stores the notifications that the events cause.
    func notifying(_ notices: RunNotices?) -> StoreLog {
        var log = self
        log.notices = notices
        return log
    }

    /// Returns a log that also keeps the run's holds.
    func holding(in holds: HoldStore, for binding: RunBinding) -> StoreLog {
        var log = self
        log.holding = (holds, binding)
        return log
    }

    /// Writes the events in as few calls as the journal's limits allow.
    ///
    /// They become durable in order, each with its decisions, audit records and notifications, and the update with the last.
    ///
    /// One event can begin a thousand effects. None is sent before all records are durable, so a crash between two
    /// calls leaves only effects that have begun or have yet to begin.
    package func append(_ entries: [JournalEntry], to run: RunID, from sequence: Int64, update: RunStatus?) async throws
    {
        if let (holds, binding) = self.holding {
            try await holds.follow(entries, of: binding)
        }
        var next = sequence
        var bytes = 0
        var records: [JournalRecord] = []
        records.reserveCapacity(min(entries.count, JournalLimits.recordsPerAppend))
        var audited: [AuditEvent] = []
        var outbox = OutboxChanges()
        var actions: [EffectID: Action] = [:]
        for entry in entries {
            let (event, effects) = (entry.event, entry.effects)
            for action in entry.actions {
                actions[action.effect] = action
            }
            let record = event.record
            let decisions = self.writer.decisions.withLock { [next] in $0.bytes(of: entry, record: next) }
            bytes += record.body.count + decisions.count
            if records.count == JournalLimits.recordsPerAppend
                || bytes > JournalLimits.bytesPerAppend && !records.isEmpty
            {
                try await self.write(records, nil, audited, outbox)
                (audited, outbox) = ([], OutboxChanges())
                records.removeAll(keepingCapacity: true)
                bytes = record.body.count + decisions.count
            }
            records.append(
                JournalRecord(
                    run: run.text,
                    sequence: next,
                    at: record.at.milliseconds,
                    kind: record.kind,
                    body: record.body,
                    decisions: decisions
                )
            )
            audited += AuditEvent.all(of: event, causing: effects, actions: actions, in: run)
            self.notices?.add(event, causing: effects, to: &outbox)
            next += 1
        }
        try await self.write(records, update.map { RunUpdate($0, of: run) }, audited, outbox)
    }

    private func write(
        _ records: [JournalRecord],
        _ update: RunUpdate?,
        _ audited: [AuditEvent],
        _ outbox: OutboxChanges
    ) async throws {
        let audit = try self.audit?.rows(audited) ?? []
        guard let founding, records.first?.sequence == 1 else {
            try await self.store.append(records, runUpdate: update, audit: audit, outbox: outbox)
            self.notices?.dispatcher?.didStore(outbox)
            return
        }
        var row = founding.row
        if let update {
            row.summary.state = update.state
            row.summary.outcome = update.outcome
            row.summary.updatedAt = update.updatedAt
        }
        try await self.store.createRun(
            row,
            first: records,
            answering: founding.alert,
            settings: founding.settings,
            audit: founding.audit + audit,
            outbox: outbox
        )
        self.notices?.dispatcher?.didStore(outbox)
        founding.isDone()
    }
}

extension RunUpdate {
    fileprivate init(_ status: RunStatus, of run: RunID) {
        self.init(
            run: run.text,
            state: status.state.rawValue,
            outcome: status.outcome?.rawValue,
            updatedAt: status.at.milliseconds
        )
    }
}
