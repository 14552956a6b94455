// Selfheal
// SPDX-License-Identifier: Apache-2.0

import GRDB
package import RunStorage

/// Stores the audit log.
extension SQLiteStore {
    package func auditRows(_ range: AuditRange) async throws(StoreError) -> [AuditRow] {
        try await self.read { database in
            // A reader does not migrate the store, but an engine can do so at any time.
            guard try StoreSchema.inspect(database, path: self.path) >= StoreSchema.firstWithAudit else {
                return []
            }
            let (condition, number): (String, Int64) =
                switch range {
                case .after(let number): ("number > ? ORDER BY number", number)
                case .before(let number): ("number < ? ORDER BY number DESC", number)
                }
            return try Row.fetchAll(
                database,
                sql: "SELECT number, at, hash, body FROM audit WHERE \(condition) LIMIT \(AuditRange.pageSize)",
                arguments: [number]
            ).map { AuditRow(number: $0[0], at: $0[1], hash: $0[2], body: $0[3]) }
        }
    }
}

/// The writer's operations on the audit log.
enum AuditWriter {
    static func append(_ rows: [AuditRow], in database: Database) throws {
        let insert = try PreparedWrite("INSERT INTO audit (at, hash, body) VALUES (?, ?, ?)", in: database)
        for row in rows {
            try insert.bind(row.at, at: 1)
            try insert.bind(row.hash, at: 2)
            try insert.bind(row.body, at: 3)
            try insert.execute()
        }
    }

    /// Removes the bodies of records by writing their rows again, because SQLite frees pages only after a deletion.
    ///
    /// The trigger that forbids deletions is absent only inside the caller's transaction.
    static func prune(_ numbers: ClosedRange<Int64>, in database: Database) throws {
        let range = "FROM audit WHERE number BETWEEN \(numbers.lowerBound) AND \(numbers.upperBound)"
        let rows = try Row.fetchAll(database, sql: "SELECT number, at, hash \(range) ORDER BY number")
        let trigger = try String.fetchOne(database, sql: "SELECT sql FROM sqlite_schema WHERE name = 'audit_no_delete'")
        try database.execute(sql: "DROP TRIGGER IF EXISTS audit_no_delete; DELETE \(range); \(trigger ?? "")")
        let insert = try PreparedWrite("INSERT INTO audit (number, at, hash) VALUES (?, ?, ?)", in: database)
        for row in rows {
            try insert.bind(row[0] as Int64, at: 1)
            try insert.bind(row[1] as Int64, at: 2)
            try insert.bind(row[2] as String, at: 3)
            try insert.execute()
        }
    }
}
