// Selfheal
// SPDX-License-Identifier: Apache-2.0

import GRDB
package import RunStorage
import Synchronization

/// Prunes the plans, source texts and records of old runs.
///
/// ```
///     ended ──mark──▶ hidden ──records, some at a time──▶ gone, with a tombstone
/// ```
///
/// The mark is one transaction, after which the run is invisible. If the engine stops partway, the next sweep
/// continues. The tombstone records that the run has ended, which the receipt sweep on hosts needs to know.
extension SQLiteStore {
    /// Performs one pruning step, which blocks other writers for at most ``PruningWriter/recordsPerSlice`` deletions.
    package func pruneSomeRuns(_ rule: RetentionPolicy) async throws(StoreError) -> PruneResult {
        let writer = try self.writer()
        guard let run = try await self.nextToPrune(rule) else {
            try await writer.perform(.pruneTombstones(before: rule.endedBefore - PruningWriter.tombstoneLifetime))
            self.settings?.discard()
            return PruneResult(isDone: true)
        }
        let isGone = Flag()
        try await writer.perform(.pruneRun(run.number) { gone in isGone.value.withLock { $0 = gone } })
        self.settings?.discard()
        return PruneResult(forgotten: isGone.value.withLock { $0 } ? [run.id] : [])
    }

    /// Returns the end time of a pruned run, or `nil` for any other run.
    package func endOfPrunedRun(_ id: String) async throws(StoreError) -> Int64? {
        try await self.setting(PruningWriter.tombstone(of: id)).flatMap { Int64($0) }
    }

    private struct Candidate: Sendable {
        let number: Int64
        let id: String
    }

    /// Returns a partly pruned run if there is one, or else the oldest run that the policy selects.
    private func nextToPrune(_ rule: RetentionPolicy) async throws(StoreError) -> Candidate? {
        try await self.read { database in
            let marked = "SELECT number, id FROM run WHERE state = ? ORDER BY number LIMIT 1"
            if let row = try Row.fetchOne(database, sql: marked, arguments: [PruningWriter.mark]) {
                return Candidate(number: row[0], id: row[1])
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
                    ORDER BY number LIMIT 1
                    """,
                arguments: [rule.endedBefore, rule.olderThan ?? .min, surplus ?? .min]
            ).map { Candidate(number: $0[0], id: $0[1]) }
        }
    }

    private final class Flag: Sendable {
        let value = Mutex(false)
    }
}

/// The writer's pruning operations.
enum PruningWriter {
    /// The state of a run that is being pruned.
    static let mark = "forgotten"
    /// Records that are deleted in one transaction.
    static let recordsPerSlice = 200
    /// How long a pruned run's end time is kept, which is far longer than its receipts stay on hosts.
    static let tombstoneLifetime: Int64 = 400 * 86_400_000

    static func tombstone(of id: String) -> String {
        "\(self.mark) \(id)"
    }

    /// Deletes part of a run, and returns whether it is completely gone.
    ///
    /// An unfinished run is left alone.
    static func discard(_ number: Int64, in database: Database) throws -> Bool {
        try database.execute(
            sql: "UPDATE run SET state = ? WHERE number = ? AND outcome IS NOT NULL",
            arguments: [self.mark, number]
        )
        guard database.changesCount == 1 else {
            return false
        }
        try database.execute(
            sql:
                "DELETE FROM record WHERE number IN (SELECT number FROM record WHERE run = ? ORDER BY sequence LIMIT ?)",
            arguments: [number, self.recordsPerSlice]
        )
        guard database.changesCount < self.recordsPerSlice else {
            return false
        }
        try database.execute(
            sql: """
                INSERT INTO setting (key, value) SELECT ? || ' ' || id, updated_at FROM run WHERE number = ?
                ON CONFLICT (key) DO UPDATE SET value = excluded.value
                """,
            arguments: [self.mark, number]
        )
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
            arguments: [self.mark, moment, JournalLimits.recordsPerTransaction]
        )
    }
}
