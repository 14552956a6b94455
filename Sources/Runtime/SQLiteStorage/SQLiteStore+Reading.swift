// Selfheal
// SPDX-License-Identifier: Apache-2.0

import GRDB
package import RunStorage

extension SQLiteStore {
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
        return try await self.read { database in
            guard let row = try Row.fetchOne(database, sql: Self.selectOne, arguments: [run]) else {
                throw StoreError.unknownRun(run)
            }
            let head = ChainHead(
                run: run,
                number: row["number"],
                sequence: row["sequence"],
                checksum: UInt64(bitPattern: row["checksum"]),
                start: RecordChecksum.start(of: Self.summary(row))
            )
            var chain = try RecordChain(head, from: max(first, 1), in: database)
            let rows = try Row.fetchCursor(
                database,
                sql: """
                    SELECT sequence, at, kind, body, checksum FROM record
                    WHERE run = ? AND sequence >= ? ORDER BY sequence LIMIT ?
                    """,
                arguments: [head.number, max(first, 1), limit]
            )
            var records: [JournalRecord] = []
            var bytes = 0
            while bytes < JournalLimits.bytesPerRead, let row = try rows.next() {
                let record = try chain.check(row)
                bytes += record.body.count
                records.append(record)
            }
            if records.count < limit, bytes < JournalLimits.bytesPerRead {
                try chain.requireEnd()
            }
            return records
        }
    }

    package func runs(_ filter: RunFilter) async throws(StoreError) -> [RunSummary] {
        if case .inState(let state) = filter, self.absentStates?.contains(state) ?? false {
            return []
        }
        let changes = self.absentStates?.changes ?? 0
        let runs = try await self.read { database in
            let (condition, arguments) = Self.condition(filter)
            return try Row.fetchAll(database, sql: Self.selectRun + condition, arguments: arguments).map(Self.summary)
        }
        if case .inState(let state) = filter, runs.isEmpty {
            self.absentStates?.add(state, since: changes)
        }
        return runs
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

    package func setting(_ key: String) async throws(StoreError) -> String? {
        if let known = self.settings?.value(of: key) {
            return known
        }
        let changes = self.settings?.changes ?? 0
        let value = try await self.read { database in
            try String.fetchOne(database, sql: "SELECT value FROM setting WHERE key = ?", arguments: [key])
        }
        self.settings?.keep(key, value, since: changes)
        return value
    }

    private static let selectRun = """
        SELECT number, id, runbook, title, plan_digest, requested_by, created_at, parameters, locks, state, outcome,
            updated_at, sequence, checksum
        FROM run
        """

    /// Excludes runs that are being pruned, which may be incomplete.
    private static let selectOne = selectRun + " WHERE id = ? AND state <> 'forgotten'"

    private static let unfinishedStates = [
        "running", "waiting_for_lock", "waiting_for_approval", "in_doubt", "stopped",
    ]

    private static func pageCondition(
        before: String?,
        runbooks: [String]?,
        state: String?,
        limit: Int
    ) -> (sql: String, arguments: StatementArguments) {
        var sql = " WHERE state <> 'forgotten'"
        var arguments = StatementArguments()
        if let before {
            sql += " AND number < (SELECT number FROM run WHERE id = ?)"
            arguments += [before]
        }
        if let runbooks {
            // The plus keeps SQLite from preferring the runbook's index to that of a rare state.
            let isRare = state.map((Self.unfinishedStates + [RunFilter.unfinishedState, "ended_in_doubt"]).contains)
            sql += " AND \(isRare == true ? "+" : "")runbook IN (\(databaseQuestionMarks(count: runbooks.count)))"
            arguments += StatementArguments(runbooks)
        }
        // Each condition names the terms of a partial index, so that a rare state needs no scan.
        switch state {
        case nil: break
        case RunFilter.unfinishedState: sql += " AND outcome IS NULL"
        case "ended": sql += " AND state = 'ended'"
        case "ended_in_doubt": sql += " AND state = 'ended_in_doubt'"
        case let state? where Self.unfinishedStates.contains(state):
            sql += " AND outcome IS NULL AND state = ?"
            arguments += [state]
        default:
            sql += " AND outcome = ?"
            arguments += [state]
        }
        return (sql + " ORDER BY number DESC LIMIT ?", arguments + [max(0, min(limit, JournalLimits.runsPerListing))])
    }

    private static func condition(_ filter: RunFilter) -> (sql: String, arguments: StatementArguments) {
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
        case .page(let before, let runbooks, let state, let limit):
            Self.pageCondition(before: before, runbooks: runbooks, state: state, limit: limit)
        case .identifierPrefix(let prefix):
            // The greatest Unicode scalar sorts after every continuation of the prefix.
            (
                " WHERE id >= ? AND id < ? AND state <> 'forgotten' ORDER BY number DESC LIMIT ?",
                [prefix, prefix + "\u{10FFFF}", JournalLimits.runsPerListing]
            )
        }
    }

    private static func summary(_ row: Row) -> RunSummary {
        let locks: String = row["locks"]
        var run = RunSummary(
            id: row["id"],
            runbook: row["runbook"],
            title: row["title"],
            planDigest: row["plan_digest"],
            requestedBy: row["requested_by"],
            createdAt: row["created_at"],
            parameters: row["parameters"],
            locks: locks.split(separator: "\n").map(String.init),
            state: row["state"],
            outcome: row["outcome"],
            updatedAt: row["updated_at"]
        )
        run.recordCount = row["sequence"]
        return run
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
