// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunStorage

/// Reads runs, their records and settings.
extension PostgresStore {
    /// Excludes runs that are being pruned, which may be incomplete.
    private static let isVisible = "state <> '\(Pruning.mark)'"

    /// One statement returns the run's row, the checksum before the first record, and the records.
    package func readRecords(of run: String, from first: Int64, limit: Int) async throws(StoreError) -> [JournalRecord]
    {
        let decisions = try await self.decisionTable()
        let rows = try await self.read(
            """
            WITH head AS (
                SELECT r.*, (
                    SELECT checksum FROM selfheal_record
                    WHERE run = r.number AND sequence = least($2::bigint - 1, r.sequence)) AS previous
                FROM selfheal_run r WHERE id = $1 AND \(Self.isVisible)
            ), page AS (
                SELECT sequence AS position, at, kind, r.body, r.checksum AS stored,
                    d.body AS decisions, d.checksum AS of_decisions,
                    sum(octet_length(r.body) + coalesce(octet_length(d.body), 0))
                        OVER (ORDER BY sequence ROWS UNBOUNDED PRECEDING) AS bytes
                FROM selfheal_record r LEFT JOIN \(decisions) d USING (run, sequence)
                WHERE run = (SELECT number FROM head) AND sequence >= $2 ORDER BY sequence LIMIT $3
            )
            SELECT * FROM head
            FULL JOIN (
                SELECT * FROM page
                WHERE bytes - octet_length(body) - coalesce(octet_length(decisions), 0) < \(JournalLimits.bytesPerRead)
            ) p ON false
            """,
            [run, "\(first)", "\(limit)"]
        )
        guard let head = rows.first(where: { $0["id"] != nil }) else {
            throw .unknownRun(run)
        }
        let page = rows.compactMap { row in row.number("position").map { (sequence: $0, row: row) } }
        do {
            var chain = try RecordChain(of: Self.summary(head), end: head.number("checksum") ?? 0, from: first) { _ in
                head.number("previous")
            }
            let records = try page.sorted { $0.sequence < $1.sequence }.map { sequence, row in
                let record = JournalRecord(
                    run: run,
                    sequence: sequence,
                    at: row.number("at") ?? 0,
                    kind: row.text("kind"),
                    body: Array(row.text("body").utf8),
                    decisions: row["decisions"].map { Array($0.utf8) }
                )
                try chain.check(record, checksum: row.number("stored") ?? 0, ofDecisions: row.number("of_decisions"))
                return record
            }
            if records.count < limit, records.reduce(0, { $0 + $1.byteCount }) < JournalLimits.bytesPerRead {
                try chain.requireEnd()
            }
            return records
        } catch {
            throw error as? StoreError ?? StoreError(.readFailed, "\(error)")
        }
    }

    package func readChecksums(of run: String, count: Int) async throws(StoreError) -> [Int64] {
        let sql = """
            SELECT checksum FROM selfheal_record
            WHERE run = (SELECT number FROM selfheal_run WHERE id = $1) AND sequence <= $2 ORDER BY sequence
            """
        return try await self.read(sql, [run, "\(count)"]).compactMap { $0.number("checksum") }
    }

    package func readRuns(_ filter: RunFilter) async throws(StoreError) -> [RunSummary] {
        let (condition, parameters) = try await self.condition(filter)
        return try await self.read("SELECT * FROM selfheal_run WHERE \(condition)", parameters).map(Self.summary)
    }

    package func run(_ id: String) async throws(StoreError) -> RunRow {
        let sql = """
            SELECT r.*, plan, source, digest, body FROM selfheal_run r
            LEFT JOIN selfheal_run_text t ON t.run = r.number LEFT JOIN selfheal_shared_text s ON s.number = t.inventory
            WHERE id = $1 AND \(Self.isVisible)
            """
        guard let row = try await self.read(sql, [id]).first else {
            throw .unknownRun(id)
        }
        guard let plan = row["plan"] else {
            throw .corrupt(run: id, sequence: 0, "its plan is missing")
        }
        return RunRow(
            summary: Self.summary(row),
            plan: Array(plan.utf8),
            source: row.text("source"),
            inventory: row["digest"].map { SharedText(digest: $0, body: row.text("body")) }
        )
    }

    package func readSetting(_ key: String) async throws(StoreError) -> String? {
        try await self.read("SELECT value FROM selfheal_setting WHERE key = $1", [key]).first?["value"]
    }

    package func nextToPrune(_ rule: RetentionPolicy) async throws(StoreError) -> (number: Int64, id: String)? {
        let rows = try await self.read(
            """
            (SELECT 1 AS rank, number, id FROM selfheal_run WHERE state = '\(Pruning.mark)' ORDER BY number LIMIT 1)
            UNION ALL (
                SELECT 2, number, id FROM selfheal_run
                WHERE outcome IS NOT NULL AND updated_at < $1 AND (updated_at < $2 OR number <= (
                    SELECT number FROM selfheal_run WHERE $3::bigint IS NOT NULL ORDER BY number DESC LIMIT 1 OFFSET $3))
                    AND id NOT IN (SELECT jsonb_array_elements_text($4::jsonb))
                ORDER BY number LIMIT 1)
            ORDER BY rank
            """,
            [
                "\(rule.endedBefore)", rule.olderThan.map { "\($0)" }, rule.keeping.map { "\(max($0, 0))" },
                rule.sparedList,
            ]
        )
        return rows.first.map { ($0.number("number") ?? 0, $0.text("id")) }
    }

    private func condition(_ filter: RunFilter) async throws(StoreError) -> (sql: String, parameters: [String?]) {
        func newest(_ count: Int) -> String {
            "\(Self.isVisible) ORDER BY number DESC LIMIT \(max(0, min(count, JournalLimits.runsPerListing)))"
        }
        switch filter {
        case .unfinished: return ("outcome IS NULL ORDER BY number", [])
        case .inState(let state): return ("state = $1 ORDER BY number", [state])
        case .latest(let count): return (newest(count), [])
        case .identifierPrefix(let prefix):
            // The greatest Unicode scalar sorts after every continuation of the prefix.
            return ("id >= $1 AND id < $2 AND \(newest(.max))", [prefix, prefix + "\u{10FFFF}"])
        case .withoutDecisions(let before, let limit):
            let sql = """
                number < coalesce((SELECT number FROM selfheal_run WHERE id = $1 AND \(Self.isVisible)), \(Int64.max))
                AND sequence > 0 AND NOT EXISTS (
                    SELECT FROM \(try await self.decisionTable()) d WHERE d.run = selfheal_run.number AND d.sequence = 1)
                AND \(newest(limit))
                """
            return (sql, [before])
        case .page(let before, let runbooks, let state, let created, let text, let limit):
            let inState =
                switch state {
                case RunFilter.unfinishedState: "outcome IS NULL"
                case "ended", "ended_in_doubt": "state = $3"
                case let state? where RunFilter.unfinishedStates.contains(state): "outcome IS NULL AND state = $3"
                default: "outcome = $3"
                }
            // Without a locale, the comparison is several times as fast, and the same as SQLite's.
            let hasText = RunFilter.searchedColumns(for: text ?? "").map { "\($0) COLLATE \"C\" ILIKE $6" }
            let sql = """
                ($1::text IS NULL OR number < (SELECT number FROM selfheal_run WHERE id = $1))
                AND ($2::jsonb IS NULL OR runbook = ANY (\(SQL.texts("$2"))))
                AND ($4::bigint IS NULL OR created_at >= $4 AND created_at < $5::bigint)
                AND ($6::text IS NULL OR \(hasText.joined(separator: " OR ")))
                AND ($3::text IS NULL OR \(inState)) AND \(newest(limit))
                """
            let period = [created?.lowerBound, created?.upperBound].map { $0.map { "\($0)" } }
            return (sql, [before, runbooks.map(SQL.list), state] + period + [text.map(RunFilter.pattern(containing:))])
        }
    }

    private static func summary(_ row: PostgresDatabase.Row) -> RunSummary {
        RunSummary(text: { row[$0] }, number: row.number)
    }
}
