// Selfheal
// SPDX-License-Identifier: Apache-2.0

import GRDB
package import RunStorage

/// Stores alerts until they are answered, and for a while longer for deduplication.
extension SQLiteStore {
    /// Says for each row whether ``acceptAlerts(_:beforeFlush:)`` would find it a duplicate.
    package func hasAlerts(_ rows: [AlertRow]) async throws(StoreError) -> [Bool] {
        try await self.read { database in
            let query = try database.cachedStatement(
                sql: "SELECT 1 FROM alert WHERE \(AlertInbox.key) AND answer IS NOT ?"
            )
            return try rows.map {
                try Int.fetchOne(query, arguments: [$0.runbook, $0.subject, $0.began, AlertRow.expired]) != nil
            }
        }
    }

    /// Returns all unanswered alerts, in arrival order.
    package func waitingAlerts() async throws(StoreError) -> [StoredAlert] {
        try await self.alerts("answer IS NULL ORDER BY number", [])
    }

    /// Returns a runbook's answered alerts since `moment`, newest first, up to ``JournalLimits/recordsPerRead``.
    package func answeredAlerts(of runbook: String, since moment: Int64) async throws(StoreError) -> [StoredAlert] {
        try await self.alerts(
            "answer IS NOT NULL AND runbook = ? AND at >= ? ORDER BY number DESC LIMIT \(JournalLimits.recordsPerRead)",
            [runbook, moment]
        )
    }

    private func alerts(
        _ condition: String,
        _ arguments: StatementArguments
    ) async throws(StoreError) -> [StoredAlert] {
        try await self.read { database in
            let sql = "SELECT number, runbook, subject, began, at, body FROM alert WHERE \(condition)"
            return try Row.fetchAll(database, sql: sql, arguments: arguments).map { row in
                StoredAlert(
                    number: row[0],
                    row: AlertRow(runbook: row[1], subject: row[2], began: row[3], at: row[4], body: row[5])
                )
            }
        }
    }

    /// Returns the alerts that started runs, by run identifier.
    package func alertsOfRuns() async throws(StoreError) -> [String: AlertRow] {
        try await self.read { database in
            let rows = try Row.fetchAll(
                database,
                sql: """
                    SELECT run, runbook, subject, began, at, body FROM alert
                    WHERE run IS NOT NULL ORDER BY number DESC LIMIT ?
                    """,
                arguments: [JournalLimits.runsPerListing]
            )
            let alerts = rows.map { row in
                (
                    row[0] as String,
                    AlertRow(runbook: row[1], subject: row[2], began: row[3], at: row[4], body: row[5])
                )
            }
            return Dictionary(alerts) { first, _ in first }
        }
    }
}

/// The writer's operations on the alert table.
enum AlertInbox {
    static let key = "runbook = ? AND subject = ? AND began = ?"

    static func take(_ rows: [AlertRow], in database: Database) throws -> [Int64?] {
        let insert = try PreparedWrite(
            """
            INSERT INTO alert (runbook, subject, began, at, body) VALUES (?, ?, ?, ?, ?)
            ON CONFLICT (runbook, subject, began) DO NOTHING
            """,
            in: database
        )
        return try rows.map { row in
            guard try self.isNew(row, in: database) else {
                return nil
            }
            if row.isRepeated {
                try database.cachedStatement(sql: "DELETE FROM alert WHERE \(self.key) AND answer = ?")
                    .execute(arguments: [row.runbook, row.subject, row.began, AlertRow.expired])
                try database.cachedStatement(sql: "UPDATE alert SET body = ? WHERE \(self.key) AND answer IS NULL")
                    .execute(arguments: [row.body, row.runbook, row.subject, row.began])
            }
            try insert.bind(row.runbook, at: 1)
            try insert.bind(row.subject, at: 2)
            try insert.bind(row.began, at: 3)
            try insert.bind(row.at, at: 4)
            try insert.bind(row.body, at: 5)
            try insert.execute()
            return database.changesCount == 1 ? database.lastInsertedRowID : nil
        }
    }

    /// Whether the alert is not a duplicate.
    ///
    /// A named delivery gets an extra row for its name, which starts out answered and is pruned like any other.
    private static func isNew(_ row: AlertRow, in database: Database) throws -> Bool {
        guard let delivery = row.delivery else {
            return true
        }
        let sql = """
            INSERT INTO alert (runbook, subject, began, at, body, answer) VALUES (?, ?, ?, ?, '{}', 'delivered')
            ON CONFLICT (runbook, subject, began) DO NOTHING
            """
        let arguments: StatementArguments = [row.runbook, "delivery \(delivery)", row.began, row.at]
        try database.cachedStatement(sql: sql).execute(arguments: arguments)
        return database.changesCount == 1
    }

    /// Marks an alert as answered by a run, and returns whether it was unanswered.
    static func answer(_ number: Int64, by run: String, in database: Database) throws -> Bool {
        let update = try PreparedWrite(
            "UPDATE alert SET run = ?, answer = 'run' WHERE number = ? AND answer IS NULL",
            in: database
        )
        try update.bind(run, at: 1)
        try update.bind(number, at: 2)
        try update.execute()
        return database.changesCount == 1
    }

    static func answer(_ numbers: [Int64], _ answer: String, in database: Database) throws {
        for number in numbers {
            try database.execute(
                sql: "UPDATE alert SET answer = ? WHERE number = ? AND answer IS NULL",
                arguments: [answer, number]
            )
        }
    }

    static func resolve(_ ends: [AlertEnd], _ answer: String, in database: Database) throws -> [Bool] {
        try ends.map { end in
            guard try end.delivery.map({ try self.isNew($0, in: database) }) ?? true else {
                return false
            }
            _ = try self.take(end.known, in: database)
            let sql = "SELECT number, began FROM alert WHERE subject = ? AND answer IS NULL"
            let open = try Row.fetchAll(database, sql: sql, arguments: [end.subject])
            try self.answer(open.filter { end.ends($0[1]) }.map { $0[0] }, answer, in: database)
            for row in end.known {
                try database.cachedStatement(sql: "UPDATE alert SET answer = ? WHERE \(self.key) AND answer = ?")
                    .execute(arguments: [answer, row.runbook, row.subject, row.began, AlertRow.expired])
            }
            for runbook in end.reopens {
                try database.cachedStatement(sql: "UPDATE alert SET began = 'resolved ' || number WHERE \(self.key)")
                    .execute(arguments: [runbook, end.subject, ""])
            }
            return true
        }
    }

    /// Prunes a limited batch, so that other writers do not wait long.
    static func discard(before moment: Int64, in database: Database) throws {
        try database.execute(
            sql: """
                DELETE FROM alert WHERE number IN
                    (SELECT number FROM alert WHERE at < ? AND answer IS NOT NULL LIMIT ?)
                """,
            arguments: [moment, JournalLimits.recordsPerTransaction]
        )
    }
}
