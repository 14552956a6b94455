// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
import RunVocabulary

/// The outbox's table in memory, with the real scheduler over it.
struct SimulatedOutbox {
    private(set) var rows: [OutboxRow] = []
    private var ids: Set<String> = []
    private var incidents: [String: [Int]] = [:]
    private var threads: Set<[String]> = []
    private var scheduler = Self.scheduler
    /// The number of rows that the scheduler has read.
    private var readCount = 0
    private var cancelled: [OutboxRow] = []
    private(set) var wakeAt: Instant?

    private static var scheduler: OutboxScheduler {
        var pager = ChannelPolicy()
        (pager.wantsFollowUps, pager.interval) = (true, Milliseconds(500))
        return OutboxScheduler(policies: ["pager": pager, "sms": ChannelPolicy()])
    }

    var isEmpty: Bool { !self.rows.contains { $0.state == .pending } }

    /// Forgets everything that is not stored.
    mutating func restart() {
        (self.scheduler, self.readCount, self.cancelled) = (Self.scheduler, 0, [])
    }

    mutating func apply(_ changes: OutboxChanges) {
        for key in changes.cancelled.keys.sorted() {
            for index in self.rows.indices where self.rows[index].state == .pending {
                if let own = self.rows[index].escalation, own == key || own.hasPrefix("\(key) ") {
                    self.rows[index].state = .cancelled
                    self.cancelled.append(self.rows[index])
                }
            }
        }
        for var row in changes.added where !row.channel.isEmpty || self.incidents[row.message.incident] != nil {
            if self.ids.insert(row.id).inserted {
                row.number = Int64(self.rows.count + 1)
                self.incidents[row.message.incident, default: []].append(self.rows.count)
                self.rows.append(row)
            }
        }
        for row in changes.updated where self.rows[Int(row.number) - 1].state == .pending || row.state == .delivered {
            self.rows[Int(row.number) - 1] = row
        }
        self.threads.formUnion(changes.threads.map { [$0.channel, $0.incident] })
    }

    /// Returns the rows to attempt now.
    mutating func advance(to now: Instant) -> [OutboxRow] {
        while self.readCount < self.rows.count {
            let new = self.rows[self.readCount...].filter { $0.state == .pending }
            self.readCount = self.rows.count
            var followUps = OutboxChanges()
            for incident in Set(new.filter(\.channel.isEmpty).map(\.message.incident)).sorted() {
                let history = self.incidents[incident, default: []].map { self.rows[$0] }
                followUps.addressFollowUps(in: history, to: ["pager"], at: now)
            }
            self.apply(followUps)
            self.scheduler.add(new.filter { !$0.channel.isEmpty }, at: now)
        }
        self.scheduler.withdraw(self.cancelled, at: now)
        self.cancelled = []
        let decisions = self.scheduler.advance(to: now)
        self.apply(decisions.changes)
        self.wakeAt = decisions.wakeAt
        return decisions.sends
    }

    /// Whether a follow-up has no earlier message on its channel, and so is not sent.
    func skips(_ row: OutboxRow) -> Bool {
        row.message.kind.isFollowUp && !self.threads.contains([row.channel, row.message.incident])
    }

    mutating func finish(_ row: OutboxRow, _ outcome: DeliveryAttempt.Outcome, at now: Instant) {
        self.scheduler.finish(row, DeliveryAttempt(outcome), at: now)
    }
}
