// Selfheal
// SPDX-License-Identifier: Apache-2.0

import GRDB
package import Outbox
package import RunStorage
package import RunVocabulary

/// Stores the outbox.
extension SQLiteStore {
    package func outbox(_ query: OutboxQuery) async throws(StoreError) -> [OutboxRow] {
        try await self.readOutbox(else: []) { database in
            let (condition, arguments): (String, StatementArguments) =
                switch query {
                case .pending(let number): ("state = 'pending' AND number > ? ORDER BY number", [number])
                case .id(let id): ("id = ?", [id])
                case .incident(let incident): ("incident = ? ORDER BY number DESC", [incident])
                case .escalation(let key): ("\(OutboxWriter.underKey) ORDER BY number DESC", [key])
                case .undelivered: ("state IN ('failed', 'expired') ORDER BY number DESC", [])
                case .latest: ("TRUE ORDER BY number DESC", [])
                }
            let sql = "SELECT * FROM outbox WHERE \(condition) LIMIT \(OutboxLimits.rowsPerRead)"
            return try Row.fetchAll(database.cachedStatement(sql: sql), arguments: arguments)
                .map(Self.outboxRow).sorted { $0.number < $1.number }
        }
    }

    package func outboxThread(channel: String, incident: String) async throws(StoreError) -> OutboxThread? {
        try await self.readOutbox(else: nil) { database in
            let sql = "SELECT state FROM outbox_thread WHERE incident = ? AND channel = ?"
            return try Row.fetchOne(database.cachedStatement(sql: sql), arguments: [incident, channel])
                .map { OutboxThread(channel: channel, incident: incident, state: $0[0]) }
        }
    }

    package func outboxThreads() async throws(StoreError) -> [OutboxThread] {
        try await self.readOutbox(else: []) { database in
            try Row.fetchAll(database, sql: "SELECT channel, incident, state FROM outbox_thread")
                .map { OutboxThread(channel: $0[0], incident: $0[1], state: $0[2]) }
        }
    }

    package func channelStatuses() async throws(StoreError) -> [String: ChannelStatus] {
        try await self.readOutbox(else: [:]) { database in
            var statuses: [String: ChannelStatus] = [:]
            for row in try Row.fetchAll(database, sql: "SELECT name, body FROM outbox_channel") {
                // The next attempt rebuilds a damaged status.
                statuses[row[0] as String] = try? JSONDecoding.decode(from: JSON(parsing: row[1] as String))
            }
            return statuses
        }
    }

    package func outboxCounts(at now: Instant, expiredSince: Instant) async throws(StoreError) -> [String: OutboxCounts]
    {
        try await self.readOutbox(else: [:]) { database in
            let sql = """
                SELECT channel, sum(state = 'pending'), sum(state = 'expired') FROM outbox
                WHERE (state = 'pending' AND due_at <= ?) OR (state = 'expired' AND ended_at >= ?) GROUP BY channel
                """
            var counts: [String: OutboxCounts] = [:]
            for row in try Row.fetchAll(database, sql: sql, arguments: [now.milliseconds, expiredSince.milliseconds]) {
                counts[row[0] as String] = OutboxCounts(queued: row[1], expired: row[2])
            }
            return counts
        }
    }

    /// Reads from the outbox's tables, which a reader does not find in a store that has not been migrated.
    private func readOutbox<Value: Sendable>(
        else absent: Value,
        _ body: @escaping @Sendable (Database) throws -> Value
    ) async throws(StoreError) -> Value {
        try await self.read { database in
            guard
                try self.mode == .engine
                    || StoreSchema.inspect(database, path: self.path) >= StoreSchema.firstWithOutbox
            else {
                return absent
            }
            return try body(database)
        }
    }

    private static func outboxRow(_ columns: Row) -> OutboxRow {
        OutboxRow(text: { columns[$0] }, number: { columns[$0] })
    }
}

/// The writer's operations on the outbox.
enum OutboxWriter {
    /// Selects the key `?1` and the keys that continue it after a space; `!` is the character after the space.
    static let underKey = "escalation >= ?1 AND escalation < ?1 || '!'"

    static func apply(_ changes: OutboxChanges, in database: Database) throws {
        func execute(_ sql: String, _ arguments: StatementArguments) throws {
            try database.cachedStatement(sql: sql).execute(arguments: arguments)
        }
        for (key, moment) in changes.cancelled {
            try execute(
                "UPDATE outbox SET state = 'cancelled', ended_at = ?2 WHERE \(self.underKey) AND +state = 'pending'",
                [key, moment.milliseconds]
            )
        }
        for id in changes.retried {
            try execute("DELETE FROM outbox WHERE id = ? AND state IN ('failed', 'expired')", [id])
        }
        for row in changes.added where try !row.channel.isEmpty || self.hasRows(row.message.incident, in: database) {
            try execute(
                """
                INSERT INTO outbox (id, cluster, channel, incident, escalation, due_at, state, body)
                VALUES (?, ?, ?, ?, ?, ?, 'pending', ?) ON CONFLICT (id) DO NOTHING
                """,
                [
                    row.id, row.cluster, row.channel, row.message.incident, row.escalation, row.dueAt.milliseconds,
                    try JSONEncoding.encode(row).text,
                ]
            )
        }
        for row in changes.updated {
            try execute(
                """
                UPDATE outbox SET state = ?1, ended_at = ?2, body = ?3
                WHERE number = ?4 AND (state = 'pending' OR ?1 = 'delivered')
                """,
                [row.state.rawValue, row.endedAt?.milliseconds, try JSONEncoding.encode(row).text, row.number]
            )
        }
        for thread in changes.threads {
            try execute(
                """
                INSERT INTO outbox_thread (incident, channel, state) VALUES (?, ?, ?)
                ON CONFLICT (incident, channel) DO UPDATE SET state = ifnull(excluded.state, state)
                """,
                [thread.incident, thread.channel, thread.state]
            )
        }
        for (name, status) in changes.statuses {
            try execute(
                "INSERT OR REPLACE INTO outbox_channel (name, body) VALUES (?, ?)",
                [name, try JSONEncoding.encode(status).text]
            )
        }
    }

    private static func hasRows(_ incident: String, in database: Database) throws -> Bool {
        let statement = try database.cachedStatement(sql: "SELECT 1 FROM outbox WHERE incident = ? LIMIT 1")
        return try Int.fetchOne(statement, arguments: [incident]) != nil
    }

    static func prune(before moment: Int64, keeping count: Int, in database: Database) throws {
        try database.execute(
            sql: """
                DELETE FROM outbox
                WHERE state <> 'pending'
                    AND (ended_at < ? OR number <= (SELECT number FROM outbox ORDER BY number DESC LIMIT 1 OFFSET ?))
                    AND incident NOT IN (SELECT id FROM run WHERE outcome IS NULL);
                DELETE FROM outbox_thread WHERE NOT EXISTS (SELECT 1 FROM outbox WHERE incident = outbox_thread.incident)
                """,
            arguments: [moment, count]
        )
    }
}
