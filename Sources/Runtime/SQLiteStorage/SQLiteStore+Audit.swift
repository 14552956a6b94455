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

    static func prune(_ numbers: ClosedRange<Int64>, in database: Database) throws {
        try database.execute(
            sql: "UPDATE audit SET body = NULL WHERE number BETWEEN ? AND ?",
            arguments: [numbers.lowerBound, numbers.upperBound]
        )
    }
}
