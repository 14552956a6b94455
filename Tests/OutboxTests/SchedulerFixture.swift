// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
import RunVocabulary

/// Drives a scheduler in virtual time, with rows in memory and receivers that answer at once.
struct SchedulerFixture {
    struct Sent {
        var row: OutboxRow
        var second: Double
    }

    var scheduler: OutboxScheduler
    var answer: (OutboxRow, _ second: Double) -> DeliveryAttempt = { _, _ in DeliveryAttempt(.accepted) }
    private(set) var now = Instant(milliseconds: 0)
    private(set) var rows: [String: OutboxRow] = [:]
    private(set) var statuses: [String: ChannelStatus] = [:]
    private(set) var sent: [Sent] = []
    private(set) var events: [(kind: OutboxEvent.Kind, id: String, second: Double)] = []

    /// Creates the channels `a` and `b`; `change` sets the policy of `a`.
    init(_ change: (inout ChannelPolicy) -> Void = { _ in }) {
        var policy = ChannelPolicy()
        change(&policy)
        self.scheduler = OutboxScheduler(policies: ["a": policy, "b": ChannelPolicy()])
    }

    private var second: Double { Double(self.now.milliseconds) / 1_000 }
    var sentIDs: [String] { self.sent.map(\.row.message.id) }

    subscript(id: String) -> OutboxRow? { self.rows[OutboxRow.id(of: id, on: "a")] }

    func seconds(of kind: OutboxEvent.Kind, _ id: String) -> [Double] {
        self.events.filter { $0.kind == kind && $0.id == id }.map(\.second)
    }

    /// Returns a row for channel `a`, which is its own incident by default.
    func row(_ id: String, of incident: String? = nil, _ severity: Severity = .info) -> OutboxRow {
        let message = OutboxMessage(
            id: id,
            incident: incident ?? id,
            runbook: "heal",
            title: "Heal",
            severity: severity,
            text: "text of \(id)",
            at: self.now
        )
        return OutboxRow(message, to: "a", origin: .run)
    }

    mutating func add(_ rows: [OutboxRow]) {
        for var row in rows where self.rows[row.id] == nil {
            row.number = Int64(self.rows.count + 1)
            self.rows[row.id] = row
            self.scheduler.add([row], at: self.now)
        }
    }

    mutating func run(until seconds: Int64) {
        let end = Instant(milliseconds: seconds * 1_000)
        while true {
            let decisions = self.scheduler.advance(to: self.now)
            for row in decisions.changes.updated {
                self.rows[row.id] = row
            }
            self.statuses.merge(decisions.changes.statuses) { $1 }
            self.add(decisions.changes.added)
            let second = self.second
            self.events += decisions.events.map { ($0.kind, $0.row.message.id, second) }
            for row in decisions.sends {
                self.sent.append(Sent(row: row, second: second))
                self.scheduler.finish(row, self.answer(row, second), at: self.now)
            }
            guard decisions.sends.isEmpty, decisions.changes.added.isEmpty else {
                continue
            }
            guard let next = decisions.wakeAt, next <= end else {
                self.now = end
                return
            }
            precondition(next > self.now, "the scheduler asked to be woken in the past")
            self.now = next
        }
    }

    /// Makes channel `a` fail until a time.
    mutating func fail(until end: Double = .infinity, with outcome: DeliveryAttempt.Outcome = .failed("down")) {
        self.answer = { row, second in DeliveryAttempt(row.channel == "a" && second < end ? outcome : .accepted) }
    }
}
