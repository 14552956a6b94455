// Selfheal
// SPDX-License-Identifier: Apache-2.0

import GRDB
package import RunStorage

extension SQLiteStore {
    package func nextToPrune(_ rule: RetentionPolicy) async throws(StoreError) -> (number: Int64, id: String)? {
        try await self.read { database in
            let marked = "SELECT number, id FROM run WHERE state = ? ORDER BY number LIMIT 1"
            if let row = try Row.fetchOne(database, sql: marked, arguments: [Pruning.mark]) {
                return (number: row[0], id: row[1])
            }
            // Find the newest run beyond the count limit.
            let surplus = try rule.keeping.flatMap { keeping in
                try Int64.fetchOne(
                    database,
                    sql: "SELECT number FROM run ORDER BY number DESC LIMIT 1 OFFSET ?",
                    arguments: [keeping]
                )
            }
            return try Row.fetchOne(
                database,
                sql: """
                    SELECT number, id FROM run
                    WHERE outcome IS NOT NULL AND updated_at < ?1 AND (updated_at < ?2 OR number <= ?3)
                        AND id NOT IN (SELECT value FROM json_each(?4))
                    ORDER BY number LIMIT 1
                    """,
                arguments: [rule.endedBefore, rule.olderThan ?? .min, surplus ?? .min, rule.sparedList]
            ).map { (number: $0[0], id: $0[1]) }
        }
    }
}

/// The writer's pruning operations.
enum PruningWriter {
    /// Deletes part of a run, and returns whether it is completely gone.
    ///
    /// An unfinished run is left alone.
    static func discard(_ number: Int64, in database: Database) throws -> Bool {
        try database.execute(
            sql: "UPDATE run SET state = ? WHERE number = ? AND outcome IS NOT NULL",
            arguments: [Pruning.mark, number]
        )
        guard database.changesCount == 1 else {
            return false
        }
        try database.execute(
            sql: """
                DELETE FROM decision
                WHERE run = ?1 AND sequence < (SELECT min(sequence) FROM record WHERE run = ?1) + ?2
                """,
            arguments: [number, Pruning.recordsPerSlice]
        )
        try database.execute(
            sql:
                "DELETE FROM record WHERE number IN (SELECT number FROM record WHERE run = ? ORDER BY sequence LIMIT ?)",
            arguments: [number, Pruning.recordsPerSlice]
        )
        guard database.changesCount < Pruning.recordsPerSlice else {
            return false
        }
        try database.execute(
            sql: """
                INSERT INTO setting (key, value) SELECT ? || ' ' || id, updated_at FROM run WHERE number = ?
                ON CONFLICT (key) DO UPDATE SET value = excluded.value
                """,
            arguments: [Pruning.mark, number]
        )
        // The slices miss decisions only if records were lost.
        try database.execute(sql: "DELETE FROM decision WHERE run = ?", arguments: [number])
        let id = try String.fetchOne(database, sql: "SELECT id FROM run WHERE number = ?", arguments: [number])
        let prefix = StoreSetting.prefix(ofRun: id ?? "")
        try database.execute(
            sql: "DELETE FROM setting WHERE key >= ? AND key < ?",
            // The greatest Unicode scalar sorts after every continuation of the prefix.
            arguments: [prefix, prefix + "\u{10FFFF}"]
        )
        let findText = "SELECT inventory FROM run_text WHERE run = ?"
        let inventory = try Int64.fetchOne(database, sql: findText, arguments: [number])
        try database.execute(sql: "DELETE FROM run_text WHERE run = ?", arguments: [number])
        try database.execute(
            sql: """
                DELETE FROM shared_text WHERE number = ?1
                    AND NOT EXISTS (SELECT 1 FROM run_text WHERE inventory = ?1)
                """,
            arguments: [inventory]
        )
        try database.execute(sql: "DELETE FROM run WHERE number = ?", arguments: [number])
        return true
    }

    static func pruneTombstones(before moment: Int64, in database: Database) throws {
        try database.execute(
            sql: """
                DELETE FROM setting WHERE key IN (
                    SELECT key FROM setting WHERE key > ?1 || ' ' AND key < ?1 || '!' AND CAST(value AS INTEGER) < ?2
                    LIMIT ?3)
                """,
            arguments: [Pruning.mark, moment, JournalLimits.recordsPerTransaction]
        )
    }
}
