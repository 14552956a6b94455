// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// One notification for one channel, with the progress of its delivery.
package struct OutboxRow: Hashable, Sendable, Codable {
    package enum Origin: String, Hashable, Sendable, Codable {
        /// A `notify` step or an approval request, whose first result the run journals.
        case run = "run"
        /// A page of an escalation policy.
        case escalation = "escalation"
        case daemon = "daemon"
        /// A critical notice over the daemon's rate limit, which is sent in a summary.
        case suppressed = "suppressed"
        /// A report of a failed delivery, whose own failure causes no further report.
        case report = "report"
        /// An audit checkpoint, which is retried even if the receiver rejects it.
        case audit = "audit"
        case summary = "summary"
        case followUp = "follow_up"
    }

    package enum State: String, Hashable, Sendable, Codable {
        case pending = "pending"
        case delivered = "delivered"
        /// The receiver rejected it, or it could not be queued.
        case failed = "failed"
        case expired = "expired"
        /// It was withdrawn, or a later row replaced it.
        case cancelled = "cancelled"
        /// A summary replaced it.
        case grouped = "grouped"
        /// A follow-up without a channel that has been copied to the channels of its incident.
        case addressed = "addressed"
    }

    /// The position in the outbox, which the store assigns and never reuses.
    package var number: Int64 = 0
    /// The unique key, which is derived from the message's id, the channel, the level and the recipients.
    package var id: String
    /// The home of the cluster, or `nil` for the default cluster and for the daemon as a whole.
    package var cluster: String?
    /// The channel's name; empty for a follow-up that has not been addressed.
    package var channel: String
    package var message: OutboxMessage
    package var origin: Origin
    /// The addresses that replace the channel's own, unless empty.
    package var recipients: [String]
    /// The time for which the row is scheduled, or `nil` to send it at once.
    package var notBefore: Instant?
    /// The key by which the row can be cancelled.
    ///
    /// If several rows with the same key, channel and recipients are due, only the latest is sent.
    package var escalation: String?
    package var level: Int?
    /// The channel that failed, if this is a copy for its fallback.
    package var fallbackOf: String?
    /// For the copy of a follow-up, the number of the last row before it; later ones may be stored before the copy.
    var follows: Int64?

    package var state = State.pending
    package var attempts = 0
    /// The number of failed attempts, not counting those that met a rate limit.
    package var failures = 0
    /// The recipients that are still without the message, if others have it.
    package var remainingRecipients: [String] = []
    /// The receiver's remarks, such as a recipient that does not exist.
    package var remarks: [String] = []
    /// The error of the latest attempt.
    package var problem: String?
    /// The explanation that was reported when the first attempts failed, or when the row ended undelivered.
    package var report: String?
    package var mayHaveArrived = false
    /// The id of the summary's row, if it was grouped.
    package var summary: String?
    package var endedAt: Instant?

    package init(
        _ message: OutboxMessage,
        to channel: String,
        origin: Origin,
        cluster: String? = nil,
        recipients: [String] = [],
        notBefore: Instant? = nil,
        escalation: String? = nil,
        level: Int? = nil
    ) {
        self.id = Self.id(of: message.id, on: channel, level: level, recipients: recipients)
        self.message = message
        self.channel = channel
        self.origin = origin
        self.cluster = cluster
        self.recipients = recipients
        self.notBefore = notBefore
        self.escalation = escalation
        self.level = level
    }

    package static func id(
        of message: String,
        on channel: String,
        level: Int? = nil,
        recipients: [String] = []
    ) -> String {
        ([message, channel] + (level.map { ["level \($0)"] } ?? []) + recipients).joined(separator: " ")
    }

    /// The time from which the expiry counts.
    package var dueAt: Instant { self.notBefore ?? self.message.at }

    package func isDue(at now: Instant) -> Bool {
        self.notBefore.map { $0 <= now } ?? true
    }

    /// Whether a run waits for the first result and reports it.
    package var isAwaited: Bool { self.origin == .run && self.fallbackOf == nil }

    /// Whether the row has ended or its first attempts have failed.
    package var hasResult: Bool { self.state != .pending || self.report != nil }

    /// The result as a run journals it; a message that some recipients have counts as delivered.
    package var result: (failure: String?, warning: String?) {
        switch self.state {
        case .delivered, .cancelled: (nil, self.remarks.isEmpty ? nil : self.remarks.joined(separator: "; "))
        case .pending, .failed, .expired: self.remainingRecipients.isEmpty ? (self.report, nil) : (nil, self.report)
        case .grouped, .addressed: (nil, nil)
        }
    }

    var isUrgent: Bool { self.message.severity == .critical || self.message.kind == .approvalRequest }

    /// Whether the row has failed for particular recipients, whose problem must not delay the rest of its incident.
    var isRetriedAlone: Bool {
        self.report != nil && !(self.recipients.isEmpty && self.remainingRecipients.isEmpty)
    }

    /// Whether a summary may replace the row, and a full queue may reject it.
    var isRoutine: Bool {
        !self.isUrgent && self.message.kind == .message && self.notBefore == nil && self.escalation == nil
            && self.recipients.isEmpty && self.origin != .summary
    }

    /// Returns the copy for a fallback channel, which goes to that channel's own recipients.
    func copy(for fallback: String) -> OutboxRow {
        var copy = OutboxRow(
            self.message,
            to: fallback,
            origin: self.origin,
            cluster: self.cluster,
            notBefore: self.notBefore,
            escalation: self.escalation,
            level: self.level
        )
        copy.fallbackOf = self.channel
        return copy
    }

    private enum CodingKeys: String, CodingKey {
        case number = "number"
        case id = "id"
        case cluster = "cluster"
        case channel = "channel"
        case message = "message"
        case origin = "origin"
        case recipients = "recipients"
        case notBefore = "not_before"
        case escalation = "escalation"
        case level = "level"
        case fallbackOf = "fallback_of"
        case follows = "follows"
        case state = "state"
        case attempts = "attempts"
        case failures = "failures"
        case remainingRecipients = "remaining_recipients"
        case remarks = "remarks"
        case problem = "problem"
        case report = "report"
        case mayHaveArrived = "may_have_arrived"
        case summary = "summary"
        case endedAt = "ended_at"
    }
}
