// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Outbox
package import RunStorage
package import RunVocabulary

// MARK: - Alerts

extension PostgresStore {
    package func hasAlerts(_ rows: [AlertRow]) async throws(StoreError) -> [Bool] {
        let keys = JSON.array(rows.map { [.stored($0.runbook), .stored($0.subject), .stored($0.began)] })
        let sql = """
            SELECT (
                SELECT answer IS DISTINCT FROM $2 FROM selfheal_alert
                WHERE runbook = k->>0 AND subject = k->>1 AND began = k->>2) AS known
            FROM jsonb_array_elements($1) WITH ORDINALITY AS keys (k, n) ORDER BY n
            """
        return try await self.read(sql, [keys.text, AlertRow.expired]).map { $0["known"] == "t" }
    }

    package func waitingAlerts() async throws(StoreError) -> [StoredAlert] {
        try await self.read("SELECT * FROM selfheal_alert WHERE answer IS NULL ORDER BY number").map(Self.alert)
    }

    package func answeredAlerts(of runbook: String, since moment: Int64) async throws(StoreError) -> [StoredAlert] {
        let sql = """
            SELECT * FROM selfheal_alert WHERE answer IS NOT NULL AND runbook = $1 AND at >= $2
            ORDER BY number DESC LIMIT \(JournalLimits.recordsPerRead)
            """
        return try await self.read(sql, [runbook, "\(moment)"]).map(Self.alert)
    }

    package func alertsOfRuns() async throws(StoreError) -> [String: AlertRow] {
        let rows = try await self.read(
            "SELECT * FROM selfheal_alert WHERE run IS NOT NULL ORDER BY number DESC LIMIT \(JournalLimits.runsPerListing)"
        )
        return Dictionary(rows.map { ($0.text("run"), Self.alert($0).row) }) { first, _ in first }
    }

    private static func alert(_ row: PostgresDatabase.Row) -> StoredAlert {
        let alert = AlertRow(
            runbook: row.text("runbook"),
            subject: row.text("subject"),
            began: row.text("began"),
            at: row.number("at") ?? 0,
            body: row.text("body")
        )
        return StoredAlert(number: row.number("number") ?? 0, row: alert)
    }
}

// MARK: - The audit log

extension PostgresStore {
    package func auditRows(_ range: AuditRange) async throws(StoreError) -> [AuditRow] {
        let (condition, number): (String, Int64) =
            switch range {
            case .after(let number): ("number > $1 ORDER BY number", number)
            case .before(let number): ("number < $1 ORDER BY number DESC", number)
            }
        let sql = "SELECT * FROM selfheal_audit WHERE \(condition) LIMIT \(AuditRange.pageSize)"
        return try await self.read(sql, ["\(number)"]).map {
            AuditRow(
                number: $0.number("number") ?? 0,
                at: $0.number("at") ?? 0,
                hash: $0.text("hash"),
                body: $0["body"]
            )
        }
    }
}

// MARK: - The outbox

extension PostgresStore {
    package func outbox(_ query: OutboxQuery) async throws(StoreError) -> [OutboxRow] {
        let (condition, parameters): (String, [String?]) =
            switch query {
            case .pending(let number): ("state = 'pending' AND number > $1 ORDER BY number", ["\(number)"])
            case .id(let id): ("id = $1", [id])
            case .incident(let incident): ("incident = $1 ORDER BY number DESC", [incident])
            case .escalation(let key): ("escalation >= $1 AND escalation < $2 ORDER BY number DESC", [key, key + "!"])
            case .undelivered: ("state IN ('failed', 'expired') ORDER BY number DESC", [])
            case .latest: ("true ORDER BY number DESC", [])
            }
        let sql = "SELECT * FROM selfheal_outbox WHERE \(condition) LIMIT \(OutboxLimits.rowsPerRead)"
        return try await self.read(sql, parameters).map { row in OutboxRow(text: { row[$0] }, number: row.number) }
            .sorted { $0.number < $1.number }
    }

    package func outboxThread(channel: String, incident: String) async throws(StoreError) -> OutboxThread? {
        let sql = "SELECT state FROM selfheal_outbox_thread WHERE incident = $1 AND channel = $2"
        return try await self.read(sql, [incident, channel]).first
            .map { OutboxThread(channel: channel, incident: incident, state: $0["state"]) }
    }

    package func outboxThreads() async throws(StoreError) -> [OutboxThread] {
        try await self.read("SELECT * FROM selfheal_outbox_thread")
            .map { OutboxThread(channel: $0.text("channel"), incident: $0.text("incident"), state: $0["state"]) }
    }

    package func channelStatuses() async throws(StoreError) -> [String: ChannelStatus] {
        var statuses: [String: ChannelStatus] = [:]
        for row in try await self.read("SELECT * FROM selfheal_outbox_channel") {
            // The next attempt rebuilds a damaged status.
            statuses[row.text("name")] = try? JSONDecoding.decode(from: JSON(parsing: row.text("body")))
        }
        return statuses
    }

    package func outboxCounts(at now: Instant, expiredSince: Instant) async throws(StoreError) -> [String: OutboxCounts]
    {
        let sql = """
            SELECT channel, count(*) FILTER (WHERE state = 'pending') AS queued,
                count(*) FILTER (WHERE state = 'expired') AS expired
            FROM selfheal_outbox
            WHERE (state = 'pending' AND due_at <= $1) OR (state = 'expired' AND ended_at >= $2) GROUP BY channel
            """
        var counts: [String: OutboxCounts] = [:]
        for row in try await self.read(sql, ["\(now.milliseconds)", "\(expiredSince.milliseconds)"]) {
            counts[row.text("channel")] = OutboxCounts(
                queued: Int(row.number("queued") ?? 0),
                expired: Int(row.number("expired") ?? 0)
            )
        }
        return counts
    }
}
