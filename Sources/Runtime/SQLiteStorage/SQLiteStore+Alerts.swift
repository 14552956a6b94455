// Selfheal
// SPDX-License-Identifier: Apache-2.0

import GRDB
package import RunStorage
import Synchronization

/// What was sent to us, until it has an answer, and for some time after that so that it is known again.
extension SQLiteStore {
    /// Makes alerts durable; says for each its number, or nothing if the same was taken before.
    ///
    /// `beforeFlush` hears the same as soon as they are written, on the writer's thread. A run that answers one of them from there on can be on disk only
    /// together with it, and shares its flush: the flush waits for a moment until each alert is answered, or was given to ``leaveUnanswered(_:)``.
    package func takeAlerts(
        _ rows: [AlertRow],
        beforeFlush: (@Sendable ([Int64?]) -> Void)? = nil
    ) async throws(StoreError) -> [Int64?] {
        guard rows.count <= JournalLimits.recordsPerAppend else {
            throw .invalid("\(rows.count) alerts in one call; \(JournalLimits.recordsPerAppend) is the limit")
        }
        for row in rows {
            try WriteValidator.check(row)
        }
        let numbers = Box<Int64?>()
        let writer = try self.writer()
        try await writer.perform(
            .takeAlerts(rows) { taken in
                numbers.value.withLock { $0 = taken }
                if let beforeFlush {
                    writer.expectAnswers(to: taken.compactMap { $0 })
                    beforeFlush(taken)
                }
            }
        )
        return numbers.value.withLock { $0 }
    }

    /// Says of alerts that have just come that nothing answers them yet.
    package func leaveUnanswered(_ numbers: [Int64]) {
        self.committer?.leaveUnanswered(numbers)
    }

    /// Writes down that no run comes of them, and why.
    package func answerAlerts(_ numbers: [Int64], _ answer: String) async throws(StoreError) {
        try WriteValidator.check(setting: "answer", answer)
        try await self.writer().perform(.answerAlerts(numbers, answer))
    }

    /// Marks waiting alerts as expired, so that a repeat is accepted as a new alert.
    package func expireAlerts(_ numbers: [Int64]) async throws(StoreError) {
        try await self.answerAlerts(numbers, AlertInbox.expired)
    }

    /// Says for each row whether ``takeAlerts(_:beforeFlush:)`` would find it a duplicate.
    package func hasAlerts(_ rows: [AlertRow]) async throws(StoreError) -> [Bool] {
        try await self.read { database in
            let query = try database.cachedStatement(
                sql: "SELECT 1 FROM alert WHERE \(AlertInbox.key) AND answer IS NOT ?"
            )
            return try rows.map {
                try Int.fetchOne(query, arguments: [$0.runbook, $0.subject, $0.began, AlertInbox.expired]) != nil
            }
        }
    }

    /// Answers what is over and has no answer; says of each word whether it was new.
    @discardableResult
    package func resolveAlerts(_ ends: [AlertEnd], _ answer: String) async throws(StoreError) -> [Bool] {
        for row in ends.flatMap(\.known) + ends.compactMap(\.delivery) {
            try WriteValidator.check(row)
        }
        try WriteValidator.check(setting: "answer", answer)
        let areNew = Box<Bool>()
        try await self.writer().perform(.resolveAlerts(ends, answer) { found in areNew.value.withLock { $0 = found } })
        return areNew.value.withLock { $0 }
    }

    /// Forgets alerts with an answer that came before a moment.
    package func forgetAlerts(before moment: Int64) async throws(StoreError) {
        try await self.writer().perform(.forgetAlerts(before: moment))
    }

    /// Every alert without an answer, in the order in which they came.
    package func waitingAlerts() async throws(StoreError) -> [StoredAlert] {
        try await self.alerts("answer IS NULL ORDER BY number", [])
    }

    /// The alerts of a runbook that have an answer and came since a moment, the newest first; at most ``JournalLimits/recordsPerRead``.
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

    /// The alert that a run answers, by the run's identifier.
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

    private final class Box<Element: Sendable>: Sendable {
        let value = Mutex<[Element]>([])
    }
}

/// The table of alerts, as the writer sees it.
enum AlertInbox {
    /// The stored answer of an expired alert.
    static let expired = "expired"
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
                    .execute(arguments: [row.runbook, row.subject, row.began, self.expired])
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

    /// A delivery with a name leaves that behind in a row of its own, which is answered from the beginning and forgotten like any other.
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

    /// Says whether it was without an answer, and so is answered by the run now.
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
                    .execute(arguments: [answer, row.runbook, row.subject, row.began, self.expired])
            }
            for runbook in end.reopens {
                try database.cachedStatement(sql: "UPDATE alert SET began = 'resolved ' || number WHERE \(self.key)")
                    .execute(arguments: [runbook, end.subject, ""])
            }
            return true
        }
    }

    /// So many at a time, so that nobody waits for long.
    static func forget(before moment: Int64, in database: Database) throws {
        try database.execute(
            sql: """
                DELETE FROM alert WHERE number IN
                    (SELECT number FROM alert WHERE at < ? AND answer IS NOT NULL LIMIT ?)
                """,
            arguments: [moment, JournalLimits.recordsPerTransaction]
        )
    }
}
