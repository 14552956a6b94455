// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The changes that one transaction makes to the outbox, in the order of the properties.
package struct OutboxChanges: Hashable, Sendable {
    /// The escalation keys whose pending rows are cancelled, each with the time of that.
    package private(set) var cancelled: [String: Instant] = [:]
    /// The ids of rows that are deleted if they have failed or expired, so that they can be added again.
    package var retried: [String] = []
    /// New rows.
    ///
    /// A row is ignored if its id exists. A follow-up without a channel is ignored if its incident has no rows.
    package var added: [OutboxRow] = []
    /// Rows with new progress; one that has ended in the store changes only if it was delivered after all.
    package var updated: [OutboxRow] = []
    package var threads: [OutboxThread] = []
    /// The new status of channels, by name.
    package var statuses: [String: ChannelStatus] = [:]

    package init(added: [OutboxRow] = []) {
        self.added = added
    }

    package var isEmpty: Bool {
        self.cancelled.isEmpty && self.retried.isEmpty && self.added.isEmpty && self.updated.isEmpty
            && self.threads.isEmpty && self.statuses.isEmpty
    }

    /// Cancels the undelivered rows with an escalation key, including those that were added to these changes.
    ///
    /// Keys are hierarchical: `a` also cancels `a b` and `a b c`, but not `ab`.
    package mutating func cancel(_ key: String, at moment: Instant) {
        self.added.removeAll { $0.escalation == key || $0.escalation?.hasPrefix("\(key) ") == true }
        self.cancelled[key] = moment
    }

    /// Adds a follow-up for the channels and recipients that earlier rows of its incident have reached.
    package mutating func add(followUp message: OutboxMessage, cluster: String?) {
        self.added.append(OutboxRow(message, to: "", origin: .followUp, cluster: cluster))
    }
}

/// The record that a channel has had a message of an incident.
package struct OutboxThread: Hashable, Sendable {
    package var channel: String
    package var incident: String
    /// The channel's own data about the incident; `nil` in a change keeps the stored value.
    package var state: String?

    package init(channel: String, incident: String, state: String?) {
        self.channel = channel
        self.incident = incident
        self.state = state
    }
}

/// The recent results of one channel, which outlast a restart.
package struct ChannelStatus: Hashable, Sendable, Codable {
    /// The time at which a delivery was first reported as failed, if none has succeeded since.
    package var failingSince: Instant?
    package var lastFailure: Instant?
    /// The error of the latest failed attempt.
    package var problem: String?
    /// The time until which the receiver has asked us to wait.
    package var heldUntil: Instant?

    package init() {}

    /// Whether deliveries fail; a channel that is no longer tried stops counting after ``OutboxLimits/failureMemory``.
    package func isFailing(at now: Instant) -> Bool {
        guard self.failingSince != nil, let last = self.lastFailure else {
            return false
        }
        return now < last + OutboxLimits.failureMemory
    }

    private enum CodingKeys: String, CodingKey {
        case failingSince = "failing_since"
        case lastFailure = "last_failure"
        case problem = "problem"
        case heldUntil = "held_until"
    }
}
