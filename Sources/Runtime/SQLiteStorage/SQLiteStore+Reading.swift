// Selfheal
// SPDX-License-Identifier: Apache-2.0

import GRDB
package import RunStorage

extension SQLiteStore {
    package func readRecords(of run: String, from first: Int64, limit: Int) async throws(StoreError) -> [JournalRecord]
    {
        try await self.read { database in
            guard let row = try Row.fetchOne(database, sql: Self.selectOne, arguments: [run]) else {
                throw StoreError.unknownRun(run)
            }
            let number: Int64 = row["number"]
            var chain = try RecordChain(of: Self.summary(row), end: row["checksum"], from: first) { sequence in
                let sql = "SELECT checksum FROM record WHERE run = ? AND sequence = ?"
                return try Int64.fetchOne(database, sql: sql, arguments: [number, sequence])
            }
            let rows = try Row.fetchCursor(
                database,
                sql: """
                    SELECT sequence, at, kind, r.body, r.checksum, d.body, d.checksum
                    FROM record r LEFT JOIN \(try self.decisionTable(database)) d USING (run, sequence)
                    WHERE run = ? AND sequence >= ? ORDER BY sequence LIMIT ?
                    """,
                arguments: [number, first, limit]
            )
            var records: [JournalRecord] = []
            var bytes = 0
            while bytes < JournalLimits.bytesPerRead, let row = try rows.next() {
                let body: String = row[3]
                var record = JournalRecord(run: run, sequence: row[0], at: row[1], kind: row[2], body: Array(body.utf8))
                record.decisions = (row[5] as String?).map { Array($0.utf8) }
                try chain.check(record, checksum: row[4], ofDecisions: row[6])
                bytes += record.byteCount
                records.append(record)
            }
            if records.count < limit, bytes < JournalLimits.bytesPerRead {
                try chain.requireEnd()
            }
            return records
        }
    }

    package func readChecksums(of run: String, count: Int) async throws(StoreError) -> [Int64] {
        let sql = """
            SELECT checksum FROM record WHERE run = (SELECT number FROM run WHERE id = ?) AND sequence <= ?
            ORDER BY sequence
            """
        return try await self.read { try Int64.fetchAll($0.cachedStatement(sql: sql), arguments: [run, count]) }
    }

    /// Returns the table of decisions, or an empty one for a reader of an older schema.
    private func decisionTable(_ database: Database) throws -> String {
        try self.mode == .engine || StoreSchema.inspect(database, path: self.path) >= StoreSchema.firstWithDecisions
            ? "decision" : "(SELECT 0 AS run, 0 AS sequence, NULL AS body, NULL AS checksum LIMIT 0)"
    }

    package func readRuns(_ filter: RunFilter) async throws(StoreError) -> [RunSummary] {
        try await self.read { database in
            let (condition, arguments) = try self.condition(filter, in: database)
            return try Row.fetchAll(database, sql: Self.selectRun + condition, arguments: arguments).map(Self.summary)
        }
    }

    /// One run with its plan and source.
    package func run(_ id: String) async throws(StoreError) -> RunRow {
        try await self.read { database in
            guard let row = try Row.fetchOne(database, sql: Self.selectOne, arguments: [id]) else {
                throw StoreError.unknownRun(id)
            }
            let number: Int64 = row["number"]
            guard
                let text = try Row.fetchOne(
                    database,
                    sql: """
                        SELECT plan, source, digest, body FROM run_text
                        LEFT JOIN shared_text ON shared_text.number = run_text.inventory WHERE run = ?
                        """,
                    arguments: [number]
                )
            else {
                throw StoreError.corrupt(run: id, sequence: 0, "its plan is missing")
            }
            let plan: String = text[0]
            let digest: String? = text[2]
            return RunRow(
                summary: Self.summary(row),
                plan: Array(plan.utf8),
                source: text[1],
                inventory: digest.map { SharedText(digest: $0, body: text[3]) }
            )
        }
    }

    package func readSetting(_ key: String) async throws(StoreError) -> String? {
        try await self.read { database in
            try String.fetchOne(database, sql: "SELECT value FROM setting WHERE key = ?", arguments: [key])
        }
    }

    private static let selectRun = """
        SELECT number, id, runbook, title, plan_digest, requested_by, created_at, parameters, locks, state, outcome,
            updated_at, sequence, checksum
        FROM run
        """

    /// Excludes runs that are being pruned, which may be incomplete.
    private static let selectOne = selectRun + " WHERE id = ? AND state <> 'forgotten'"

    private static func pageCondition(
        before: String?,
        runbooks: [String]?,
        state: String?,
        created: Range<Int64>?,
        text: String?,
        limit: Int
    ) -> (sql: String, arguments: StatementArguments) {
        var sql = " WHERE state <> 'forgotten'"
        var arguments = StatementArguments()
        if let before {
            sql += " AND number < (SELECT number FROM run WHERE id = ?)"
            arguments += [before]
        }
        if let created {
            sql += " AND created_at >= ? AND created_at < ?"
            arguments += [created.lowerBound, created.upperBound]
        }
        if let text {
            let columns = RunFilter.searchedColumns(for: text)
            sql += " AND (\(columns.map { "\($0) LIKE ? ESCAPE '\\'" }.joined(separator: " OR ")))"
            arguments += StatementArguments(columns.map { _ in RunFilter.pattern(containing: text) })
        }
        if let runbooks {
            // The plus keeps SQLite from preferring the runbook's index to that of a rare state.
            let isRare = state.map(
                (RunFilter.unfinishedStates + [RunFilter.unfinishedState, "ended_in_doubt"]).contains
            )
            sql += " AND \(isRare == true ? "+" : "")runbook IN (\(databaseQuestionMarks(count: runbooks.count)))"
            arguments += StatementArguments(runbooks)
        }
        // Each condition names the terms of a partial index, so that a rare state needs no scan.
        switch state {
        case nil: break
        case RunFilter.unfinishedState: sql += " AND outcome IS NULL"
        case "ended": sql += " AND state = 'ended'"
        case "ended_in_doubt": sql += " AND state = 'ended_in_doubt'"
        case let state? where RunFilter.unfinishedStates.contains(state):
            sql += " AND outcome IS NULL AND state = ?"
            arguments += [state]
        default:
            sql += " AND outcome = ?"
            arguments += [state]
        }
        return (sql + " ORDER BY number DESC LIMIT ?", arguments + [max(0, min(limit, JournalLimits.runsPerListing))])
    }

    private func condition(
        _ filter: RunFilter,
        in database: Database
    ) throws -> (sql: String, arguments: StatementArguments) {
        switch filter {
        case .unfinished:
            (" WHERE outcome IS NULL ORDER BY number", [])
        case .inState(let state):
            (" WHERE state = ? ORDER BY number", [state])
        case .latest(let count):
            (
                " WHERE state <> 'forgotten' ORDER BY number DESC LIMIT ?",
                [max(0, min(count, JournalLimits.runsPerListing))]
            )
        case .withoutDecisions(let before, let limit):
            (
                """
                 WHERE number < ifnull((SELECT number FROM run WHERE id = ?1 AND state <> 'forgotten'), \(Int64.max))
                    AND sequence > 0 AND state <> 'forgotten' AND NOT EXISTS (
                        SELECT 1 FROM \(try self.decisionTable(database)) d WHERE d.run = run.number AND d.sequence = 1)
                ORDER BY number DESC LIMIT ?2
                """,
                [before, max(0, min(limit, JournalLimits.runsPerListing))]
            )
        case .page(let before, let runbooks, let state, let created, let text, let limit):
            Self.pageCondition(
                before: before,
                runbooks: runbooks,
                state: state,
                created: created,
                text: text,
                limit: limit
            )
        case .identifierPrefix(let prefix):
            // The greatest Unicode scalar sorts after every continuation of the prefix.
            (
                " WHERE id >= ? AND id < ? AND state <> 'forgotten' ORDER BY number DESC LIMIT ?",
                [prefix, prefix + "\u{10FFFF}", JournalLimits.runsPerListing]
            )
        }
    }

    private static func summary(_ row: Row) -> RunSummary {
        RunSummary(text: { row[$0] }, number: { row[$0] })
    }

    /// Runs `body` in a snapshot on the reader's queue.
    ///
    /// Concurrent writes are neither visible nor blocked.
    func read<Value: Sendable>(
        _ body: @escaping @Sendable (Database) throws -> Value
    ) async throws(StoreError) -> Value {
        guard self.gate.enter() else {
            throw .closed(self.path)
        }
        defer { self.gate.leave() }
        do {
            return try await self.reader.read(body)
        } catch {
            throw .reading(from: self.path, error)
        }
    }
}
