// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Outbox
package import RunVocabulary

/// The part of a store that holds notifications until they are delivered.
package protocol OutboxStore: Sendable {
    /// Applies changes that accompany no other write.
    func changeOutbox(_ changes: OutboxChanges) async throws(StoreError)
    /// Reads at most ``OutboxLimits/rowsPerRead`` rows, oldest first.
    func outbox(_ query: OutboxQuery) async throws(StoreError) -> [OutboxRow]
    /// Returns `nil` if no message of the incident has reached the channel.
    func outboxThread(channel: String, incident: String) async throws(StoreError) -> OutboxThread?
    func channelStatuses() async throws(StoreError) -> [String: ChannelStatus]
    /// Counts, by channel, the pending rows that are due and the rows that have expired since a time.
    func outboxCounts(at now: Instant, expiredSince: Instant) async throws(StoreError) -> [String: OutboxCounts]
    /// Deletes the ended rows that are older than a time or beyond the newest `count`, except those of unfinished runs.
    func pruneOutbox(before moment: Instant, keeping count: Int) async throws(StoreError)
}

package enum OutboxQuery: Hashable, Sendable {
    /// The first pending rows after a number.
    case pending(after: Int64)
    case id(String)
    /// The latest rows of an incident, in any state.
    case incident(String)
    /// The latest rows with an escalation key or one below it, in any state.
    case escalation(String)
    /// The latest rows that have failed or expired.
    case undelivered
    /// The latest rows in any state.
    case latest
}

package struct OutboxCounts: Hashable, Sendable {
    package var queued: Int
    package var expired: Int

    package init(queued: Int = 0, expired: Int = 0) {
        self.queued = queued
        self.expired = expired
    }
}

extension OutboxStore {
    /// Reads all pending rows after a number, oldest first.
    package func pendingRows(after number: Int64 = 0) async throws(StoreError) -> [OutboxRow] {
        var rows: [OutboxRow] = []
        while true {
            let page = try await self.outbox(.pending(after: rows.last?.number ?? number))
            rows += page
            guard page.count == OutboxLimits.rowsPerRead else {
                return rows
            }
        }
    }
}

extension OutboxRow {
    /// Decodes a row from its columns.
    ///
    /// A damaged row gets a message that says so, because it must neither vanish nor block the others.
    package init(text: (_ column: String) -> String?, number: (_ column: String) -> Int64?) {
        if let decoded: OutboxRow = try? JSONDecoding.decode(from: JSON(parsing: text("body") ?? "")) {
            self = decoded
        } else {
            let id = text("id") ?? ""
            let message = OutboxMessage(
                id: "damaged-\(number("number") ?? 0)",
                incident: text("incident") ?? "",
                runbook: "watch",
                title: "Selfheal: damaged notification",
                severity: .critical,
                text: "The stored notification '\(id)' is damaged. Check the store's disk.",
                at: Instant(milliseconds: number("due_at") ?? 0)
            )
            self.init(message, to: text("channel") ?? "", origin: .daemon, escalation: text("escalation"))
            self.id = id
        }
        self.number = number("number") ?? 0
        self.state = text("state").flatMap(State.init) ?? .failed
        self.endedAt = number("ended_at").map { Instant(milliseconds: $0) }
    }
}
