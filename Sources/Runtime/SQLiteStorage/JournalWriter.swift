// Selfheal
// SPDX-License-Identifier: Apache-2.0

import GRDB
import Outbox
import RunStorage

/// Writes work into an open transaction.
///
/// Refusals, such as a sequence conflict or an unknown run, are returned, because they affect only one caller and the
/// transaction continues. SQLite errors are thrown, because they affect the whole store.
struct JournalWriter {
    /// The end of a run's record chain.
    private struct Tail {
        var number: Int64
        var sequence: Int64
        var checksum: UInt64
    }

    /// A cache of the chain ends.
    ///
    /// It is valid because this is the only writer, and every transaction also checks it against the store.
    private var tails: [String: Tail] = [:]

    mutating func perform(_ work: StoreWrite, in database: Database) throws -> StoreError? {
        switch work {
        case .createRun(let row, let first, let alert, let settings):
            if let refusal = try self.create(row, first: first, answering: alert, in: database) {
                return refusal
            }
            for setting in settings {
                try self.set(setting.key, to: setting.value, in: database)
            }
        case .append(let records, let update): return try self.append(records, update, in: database)
        case .addDecisions(let rows, let run):
            let find = try database.cachedStatement(sql: "SELECT number FROM run WHERE id = ? AND state <> ?")
            guard let number = try Int64.fetchOne(find, arguments: [run, Pruning.mark]) else {
                return .unknownRun(run)
            }
            try Self.insert(rows, ofRun: number, in: database)
        case .setSetting(let key, let value): try self.set(key, to: value, in: database)
        case .acceptAlerts(let rows, let taken): taken(try AlertInbox.take(rows, in: database))
        case .answerAlerts(let numbers, let answer): try AlertInbox.answer(numbers, answer, in: database)
        case .resolveAlerts(let ends, let answer, let areNew):
            areNew(try AlertInbox.resolve(ends, answer, in: database))
        case .pruneRun(let number, let gone): gone(try PruningWriter.discard(number, in: database))
        case .pruneTombstones(let moment): try PruningWriter.pruneTombstones(before: moment, in: database)
        case .pruneAlerts(let moment): try AlertInbox.discard(before: moment, in: database)
        case .pruneAudit(let numbers, let setting):
            try AuditWriter.prune(numbers, in: database)
            try self.set(setting.key, to: setting.value, in: database)
        case .audited(let work, let rows):
            if let work, let refusal = try self.perform(work, in: database) {
                return refusal
            }
            try AuditWriter.append(rows, in: database)
        case .notifying(let work, let changes):
            if let work, let refusal = try self.perform(work, in: database) {
                return refusal
            }
            try OutboxWriter.apply(changes, in: database)
        case .pruneOutbox(let moment, let count): try OutboxWriter.prune(before: moment, keeping: count, in: database)
        }
        return nil
    }

    private mutating func create(
        _ row: RunRow,
        first: [JournalRecord],
        answering alert: Int64?,
        in database: Database
    ) throws -> StoreError? {
        let run = row.summary
        if let gap = first.gap(after: 0, of: run.id) {
            return gap
        }
        let sql = "SELECT count(*) FROM run WHERE id = ?"
        if alert != nil, try Int.fetchOne(database.cachedStatement(sql: sql), arguments: [run.id]) ?? 0 > 0 {
            return .duplicateRun(run.id)
        }
        if let alert, try !AlertInbox.answer(alert, by: run.id, in: database) {
            return .alertAnswered
        }
        let checksum = RecordChecksum.start(of: run)
        let insert = try PreparedWrite(Self.insertRun, in: database)
        let texts = [run.id, run.runbook, run.title, run.planDigest, run.requestedBy]
        for (index, text) in texts.enumerated() {
            try insert.bind(text, at: Int32(index + 1))
        }
        try insert.bind(run.createdAt, at: 6)
        try insert.bind(run.parameters, at: 7)
        try insert.bind(run.locks.joined(separator: "\n"), at: 8)
        try insert.bind(run.state, at: 9)
        try insert.bind(run.outcome, at: 10)
        try insert.bind(run.updatedAt, at: 11)
        try insert.bind(Int64(bitPattern: checksum), at: 12)
        try insert.execute()
        guard database.changesCount == 1 else {
            return .duplicateRun(run.id)
        }
        let number = database.lastInsertedRowID
        let inventory = try row.inventory.map { try Self.number(of: $0, in: database) }
        let text = try PreparedWrite(Self.insertText, in: database)
        try text.bind(number, at: 1)
        try text.bind(row.plan, at: 2)
        try text.bind(row.source, at: 3)
        try text.bind(inventory, at: 4)
        try text.execute()
        self.remember(run.id, Tail(number: number, sequence: 0, checksum: checksum))
        return first.isEmpty ? nil : try self.append(first, nil, in: database)
    }

    /// Returns the row number of a shared text, inserting the text if needed.
    private static func number(of text: SharedText, in database: Database) throws -> Int64 {
        let find = try database.cachedStatement(sql: "SELECT number FROM shared_text WHERE digest = ?")
        if let known = try Int64.fetchOne(find, arguments: [text.digest]) {
            return known
        }
        try database.execute(
            sql: "INSERT INTO shared_text (digest, body) VALUES (?, ?)",
            arguments: [text.digest, text.body]
        )
        return database.lastInsertedRowID
    }

    private mutating func append(
        _ records: [JournalRecord],
        _ update: RunUpdate?,
        in database: Database
    ) throws -> StoreError? {
        guard let run = records.first?.run ?? update?.run else {
            return nil
        }
        guard let tail = try self.tail(of: run, in: database) else {
            return .unknownRun(run)
        }
        if let gap = records.gap(after: tail.sequence, of: run) {
            return gap
        }
        var checksum = tail.checksum
        var decisions: [DecisionRow] = []
        let insert = try PreparedWrite(Self.insertRecord, in: database)
        for record in records {
            checksum = RecordChecksum.next(after: checksum, record)
            try insert.bind(tail.number, at: 1)
            try insert.bind(record.sequence, at: 2)
            try insert.bind(record.at, at: 3)
            try insert.bind(record.kind, at: 4)
            try insert.bind(record.body, at: 5)
            try insert.bind(Int64(bitPattern: checksum), at: 6)
            try insert.execute()
            if let body = record.decisions {
                decisions.append(DecisionRow(sequence: record.sequence, body: body, recordChecksum: checksum))
            }
        }
        try Self.insert(decisions, ofRun: tail.number, in: database)
        let next = Tail(number: tail.number, sequence: tail.sequence + Int64(records.count), checksum: checksum)
        try self.move(run, from: tail, to: next, update, at: records.last?.at, in: database)
        return nil
    }

    private static func insert(_ decisions: [DecisionRow], ofRun number: Int64, in database: Database) throws {
        let insert = try PreparedWrite(self.insertDecision, in: database)
        for row in decisions {
            try insert.bind(number, at: 1)
            try insert.bind(row.sequence, at: 2)
            try insert.bind(row.checksum, at: 3)
            try insert.bind(row.body, at: 4)
            try insert.execute()
        }
    }

    /// Advances the run's head past its new records, and checks that no other writer has moved it.
    private mutating func move(
        _ run: String,
        from tail: Tail,
        to next: Tail,
        _ update: RunUpdate?,
        at moment: Int64?,
        in database: Database
    ) throws {
        let statement = try PreparedWrite(update == nil ? Self.moveHead : Self.updateRun, in: database)
        try statement.bind(next.sequence, at: 1)
        try statement.bind(Int64(bitPattern: next.checksum), at: 2)
        try statement.bind(tail.number, at: 3)
        try statement.bind(tail.sequence, at: 4)
        try statement.bind(update?.updatedAt ?? moment, at: 5)
        if let update {
            try statement.bind(update.state, at: 6)
            try statement.bind(update.outcome, at: 7)
        }
        try statement.execute()
        guard database.changesCount == 1 else {
            throw StoreError.changedElsewhere(run: run)
        }
        if update?.outcome == nil {
            self.remember(run, next)
        } else {
            self.tails[run] = nil
        }
    }

    private func set(_ key: String, to value: String, in database: Database) throws {
        let statement = try PreparedWrite(Self.setValue, in: database)
        try statement.bind(key, at: 1)
        try statement.bind(value, at: 2)
        try statement.execute()
    }

    private mutating func tail(of run: String, in database: Database) throws -> Tail? {
        if let tail = self.tails[run] {
            return tail
        }
        let sql = "SELECT number, sequence, checksum FROM run WHERE id = ?"
        guard let row = try Row.fetchOne(database, sql: sql, arguments: [run]) else {
            return nil
        }
        let tail = Tail(number: row[0], sequence: row[1], checksum: UInt64(bitPattern: row[2]))
        self.remember(run, tail)
        return tail
    }

    private mutating func remember(_ run: String, _ tail: Tail) {
        if self.tails.count >= JournalLimits.cachedRuns {
            self.tails.removeAll(keepingCapacity: true)
        }
        self.tails[run] = tail
    }

    private static let insertRun = """
        INSERT INTO run (id, runbook, title, plan_digest, requested_by, created_at, parameters, locks, state, outcome,
            updated_at, sequence, checksum)
        VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, 0, ?) ON CONFLICT (id) DO NOTHING
        """
    private static let insertText = "INSERT INTO run_text (run, plan, source, inventory) VALUES (?, ?, ?, ?)"
    private static let setValue =
        "INSERT INTO setting (key, value) VALUES (?, ?) ON CONFLICT (key) DO UPDATE SET value = excluded.value"
    private static let insertRecord =
        "INSERT INTO record (run, sequence, at, kind, body, checksum) VALUES (?, ?, ?, ?, ?, ?)"
    private static let insertDecision =
        "INSERT INTO decision (run, sequence, checksum, body) VALUES (?, ?, ?, ?) ON CONFLICT DO NOTHING"
    private static let moveHead = """
        UPDATE run SET sequence = ?1, checksum = ?2, updated_at = ifnull(?5, updated_at)
        WHERE number = ?3 AND sequence = ?4
        """
    private static let updateRun = """
        UPDATE run SET sequence = ?1, checksum = ?2, updated_at = ?5, state = ?6, outcome = ?7
        WHERE number = ?3 AND sequence = ?4
        """
}
