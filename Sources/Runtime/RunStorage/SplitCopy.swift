// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Copies a store in two steps: first the rows that can still change, and at any later time its history.
///
/// The history consists of the runs that have ended, their settings, and the audit log. Only pruning changes those rows,
/// so the result is the store as it was at the first step.
package enum SplitCopy {
    /// The newest run belongs to the first step, where it marks the end of the history.
    private static let currentRuns = """
        SELECT number FROM @run WHERE outcome IS NULL UNION SELECT number FROM @run WHERE state = 'ended_in_doubt' \
        UNION SELECT max(number) FROM @run
        """

    /// Selects the settings of runs, except those that can be written after a run's end.
    private static let isFixedSetting =
        "key LIKE '\(StoreSetting.prefix(ofRun: "%"))%'"
        + StoreSetting.LateKey.allCases.map { " AND key NOT LIKE '%\($0.rawValue)'" }.joined()

    /// Returns the number of runs that the store has had.
    package static func runCount(of source: some CopySource) async throws(StoreError) -> Int {
        let newest = try await self.rows("run", where: "number = (SELECT max(number) FROM @run)", of: source)
        return self.numbers(of: newest).last ?? 0
    }

    /// Copies everything but the history.
    package static func copyCurrentRows(
        from source: some CopySource,
        to target: some CopyTarget
    ) async throws(StoreError) {
        let current = try await self.rows("run", where: "number IN (\(self.currentRuns))", of: source)
        let runs = self.list(current)
        let ownSettings = self.numbers(of: current).map { number in
            let prefix = "(SELECT '\(StoreSetting.prefix(ofRun: "' || id || '"))' FROM @run WHERE number = \(number))"
            return "key >= \(prefix) AND key < \(prefix) || '\u{10FFFF}' AND \(self.isFixedSetting)"
        }
        let tables = StoreTable.all.flatMap { table in
            let conditions: [String] =
                switch table.name {
                case "setting": ["NOT (\(self.isFixedSetting))"] + ownSettings
                case "run", "run_text", "record", "decision": ["\(table.key[0]) IN (\(runs))"]
                case "shared_text": ["number IN (SELECT inventory FROM @run_text WHERE run IN (\(runs)))"]
                case "audit": ["number = (SELECT max(number) FROM @audit)"]
                default: [table.condition]
                }
            return conditions.map(table.selecting)
        }
        try await StoreCopy.copyRows(of: tables, from: source, to: target)
        try await target.commit(term: source.term)
    }

    /// Copies the rows of the first step, and the history that `store` had then.
    ///
    /// - Returns: `false`, without a copy, if `store` has been replaced by one that lacks that history.
    package static func join(
        _ current: some CopySource,
        withHistoryOf store: some CopySource,
        into target: some CopyTarget
    ) async throws(StoreError) -> Bool {
        let runs = try await self.rows("run", of: current)
        let newest = self.numbers(of: runs).last ?? 0
        guard try await self.rows("run", where: "number = \(newest)", of: store).last?[1] == runs.last?[1] else {
            return false
        }
        let texts = self.list(try await self.rows("shared_text", of: current))
        let auditEnd = self.numbers(of: try await self.rows("audit", of: current)).last ?? 0
        func isHistory(_ column: String) -> String {
            "\(column) < \(newest) AND \(column) NOT IN (\(self.list(runs)))"
        }
        let tables: [StoreTable] = StoreTable.all.compactMap { table in
            switch table.name {
            case "run", "run_text", "record": table.selecting(isHistory(table.key[0]))
            case "decision": current.hasDecisions ? table.selecting(isHistory("run")) : nil
            case "shared_text":
                table.selecting(
                    "number NOT IN (\(texts)) AND EXISTS "
                        + "(SELECT 1 FROM @run_text WHERE inventory = @shared_text.number AND \(isHistory("run")))"
                )
            case "audit": table.selecting("number < \(auditEnd)")
            case "setting": table.selecting(self.isFixedSetting)
            default: nil
            }
        }
        try await StoreCopy.copyRows(from: current, to: target)
        let others = try await self.rows("run", where: "NOT (\(isHistory("number")))", of: store)
        let prefixes = Set(others.map { StoreSetting.prefix(ofRun: $0[1] ?? "") })
        try await StoreCopy.copyRows(of: tables, from: store, to: target) { table, row in
            table.name != "setting" || !prefixes.contains(StoreSetting.prefix(ofKey: row[0] ?? ""))
        }
        try await target.commit(term: current.term)
        return true
    }

    private static func rows(
        _ name: String,
        where condition: String = "true",
        of source: some CopySource
    ) async throws(StoreError) -> [[String?]] {
        var rows: [[String?]] = []
        for table in StoreTable.all where table.name == name {
            while case let last = Array(rows.last?.prefix(1) ?? []),
                case let batch = try await source.rows(of: table.selecting(condition), after: last), !batch.isEmpty
            {
                rows += batch
            }
        }
        return rows
    }

    private static func numbers(of rows: [[String?]]) -> [Int] {
        rows.compactMap { $0[0].flatMap { Int($0) } }
    }

    /// Returns the rows' numbers as a list for SQL, with an unused 0 because the list must not be empty.
    private static func list(_ rows: [[String?]]) -> String {
        ([0] + self.numbers(of: rows)).map(String.init).joined(separator: ", ")
    }
}

extension StoreTable {
    fileprivate func selecting(_ condition: String) -> Self {
        var table = self
        table.condition = condition
        return table
    }
}
