// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// Decides when each pending row is sent, retried, grouped, copied to a fallback or given up.
///
/// Delivery is at least once. The caller must store the changes of each ``Decisions`` before it starts their sends, so
/// that a crash repeats only the latest message of an incident. Added rows come back through ``add(_:at:)``.
package struct OutboxScheduler: Sendable {
    package struct Decisions: Sendable {
        package var changes = OutboxChanges()
        /// The rows to attempt now, each of which needs a call of ``OutboxScheduler/finish(_:_:at:)``.
        package var sends: [OutboxRow] = []
        package var events: [OutboxEvent] = []
        /// The time at which to advance again.
        package var wakeAt: Instant?
        /// Whether every due row has a result and no attempt is in progress.
        package var isSettled = true

        mutating func wake(at moment: Instant) {
            self.wakeAt = min(self.wakeAt ?? moment, moment)
        }
    }

    /// The rules of the configured channels, by name.
    package var policies: [String: ChannelPolicy]
    private var queues: [String: ChannelQueue]
    private var decisions = Decisions()

    package init(policies: [String: ChannelPolicy], statuses: [String: ChannelStatus] = [:]) {
        self.policies = policies
        self.queues = statuses.reduce(into: [:]) { $0[$1.key] = ChannelQueue(name: $1.key, status: $1.value) }
    }

    /// Queues pending rows, each once and in the order of their numbers.
    package mutating func add(_ rows: [OutboxRow], at now: Instant) {
        for row in rows {
            self.change(row.channel) { $0.add(row, at: now, &$1) }
        }
    }

    /// Stops the delivery of rows that were cancelled; an attempt in progress still finishes.
    package mutating func withdraw(_ rows: [OutboxRow], at now: Instant) {
        for row in rows {
            self.change(row.channel) { $0.withdraw(row.id, at: now, &$1) }
        }
    }

    package mutating func finish(_ row: OutboxRow, _ attempt: DeliveryAttempt, at now: Instant) {
        self.change(row.channel) { $0.finish(row.id, attempt, at: now, &$1) }
    }

    /// Returns everything that was decided since the previous call, and the rows to send now.
    package mutating func advance(to now: Instant) -> Decisions {
        for name in self.queues.keys.sorted() {
            self.change(name) { $0.advance(to: now, &$1) }
        }
        defer { self.decisions = Decisions() }
        return self.decisions
    }

    private mutating func change(_ name: String, _ body: (inout ChannelQueue, inout Decisions) -> Void) {
        var queue = self.queues.removeValue(forKey: name) ?? ChannelQueue(name: name, status: ChannelStatus())
        let status = queue.status
        queue.policy = self.policies[name]
        body(&queue, &self.decisions)
        if queue.status != status {
            self.decisions.changes.statuses[name] = queue.status
        }
        self.queues[name] = queue
    }
}

/// An event in the delivery of a row, for the log and the metrics.
package struct OutboxEvent: Hashable, Sendable {
    package enum Kind: String, Hashable, Sendable, CaseIterable {
        case delivered
        /// The first result was a failure; the row may still be pending.
        case failed
        case grouped
        /// A copy was queued for the fallback channel.
        case fallback
        /// The retries have ended without success, at the expiry or because the receiver rejected the message.
        case expired
    }

    package var kind: Kind
    package var row: OutboxRow
}
