// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Outbox

/// A write that a caller wants to make durable.
package enum StoreWrite: Sendable {
    /// Creates a run, together with the answer to its alert, if any, and its settings.
    case createRun(RunRow, first: [JournalRecord], answering: Int64? = nil, settings: [StoreSetting] = [])
    case append([JournalRecord], RunUpdate?)
    case addDecisions([DecisionRow], run: String)
    case setSetting(key: String, value: String)
    case acceptAlerts([AlertRow], @Sendable ([Int64?]) -> Void)
    case answerAlerts([Int64], String)
    case resolveAlerts([AlertEnd], String, @Sendable ([Bool]) -> Void)
    case pruneAlerts(before: Int64)
    case pruneRun(Int64, @Sendable (Bool) -> Void)
    case pruneTombstones(before: Int64)
    case pruneAudit(ClosedRange<Int64>, StoreSetting)
    /// Appends to the audit log, unless the other work is refused.
    indirect case audited(StoreWrite?, [AuditRow])
    /// Changes the outbox, unless the other work is refused.
    indirect case notifying(StoreWrite?, OutboxChanges)
    case pruneOutbox(before: Int64, keeping: Int)

    /// The alerts that this work answers.
    var answeredAlerts: [Int64] {
        switch self {
        case .createRun(_, _, let alert, _): alert.map { [$0] } ?? []
        case .answerAlerts(let numbers, _): numbers
        case .audited(let work, _), .notifying(let work, _): work?.answeredAlerts ?? []
        default: []
        }
    }

    /// Whether it may join an open transaction ahead of earlier alerts.
    ///
    /// Work on alerts keeps its order.
    var mayJoin: Bool {
        switch self {
        case .createRun, .append, .setSetting, .answerAlerts: true
        case .acceptAlerts, .resolveAlerts, .pruneAlerts, .pruneRun, .pruneTombstones, .pruneAudit, .pruneOutbox,
            .addDecisions:
            false
        case .audited(let work, _), .notifying(let work, _): work?.mayJoin ?? true
        }
    }

    /// Its share of a transaction.
    var weight: Weight {
        switch self {
        case .createRun(let row, let first, _, let settings):
            Weight(first) + Weight(records: 1 + settings.count, bytes: row.plan.count + row.source.utf8.count)
        case .append(let records, _): Weight(records)
        case .addDecisions(let rows, _):
            Weight(records: max(1, rows.count), bytes: rows.reduce(0) { $0 + $1.body.count })
        case .setSetting(_, let value): Weight(records: 1, bytes: value.utf8.count)
        case .acceptAlerts(let rows, _):
            Weight(records: rows.count, bytes: rows.reduce(0) { $0 + $1.body.utf8.count })
        case .answerAlerts(let numbers, _): Weight(records: numbers.count, bytes: 0)
        case .resolveAlerts(let ends, _, _): Weight(records: ends.count, bytes: 0)
        case .pruneRun: Weight(records: Pruning.recordsPerSlice, bytes: 0)
        case .pruneAudit(let numbers, _): Weight(records: numbers.count, bytes: 0)
        case .audited(let work, let rows):
            // The rows of other work do not count as records, so that they do not cause more transactions.
            (work?.weight ?? Weight(records: rows.count, bytes: 0))
                + Weight(records: 0, bytes: rows.reduce(0) { $0 + ($1.body?.utf8.count ?? 0) })
        case .notifying(let work, let changes):
            (work?.weight ?? Weight(records: 1 + changes.added.count + changes.updated.count, bytes: 0))
                + Weight(records: 0, bytes: changes.added.reduce(0) { $0 + $1.message.text.utf8.count })
        case .pruneAlerts, .pruneTombstones, .pruneOutbox:
            Weight(records: JournalLimits.recordsPerTransaction, bytes: 0)
        }
    }
}

extension StoreWrite {
    /// The size of a transaction or of a part of one.
    struct Weight: Hashable {
        var records: Int
        var bytes: Int

        static func + (left: Weight, right: Weight) -> Weight {
            Weight(records: left.records + right.records, bytes: left.bytes + right.bytes)
        }

        var fitsTransaction: Bool {
            self.records <= JournalLimits.recordsPerTransaction && self.bytes <= JournalLimits.bytesPerTransaction
        }
    }
}

extension StoreWrite.Weight {
    init(_ records: [JournalRecord]) {
        self.init(records: max(1, records.count), bytes: records.reduce(0) { $0 + $1.byteCount })
    }
}
