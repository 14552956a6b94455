// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The limits of notification delivery.
package enum OutboxLimits {
    /// The failed attempts after which a delivery is reported as failed, although it continues.
    package static let firstAttempts = 3
    package static let attemptTimeout = Milliseconds.seconds(10)
    /// The first pause between attempts, which doubles up to ``maxBackoff``.
    static let firstBackoff = Milliseconds.seconds(1)
    static let maxBackoff = Milliseconds.minutes(1)
    /// The time between retries on a failing channel, however many rows wait.
    static let probeInterval = Milliseconds.seconds(5)
    /// The longest wait for a turn or a rate limit before a delivery is reported as failed, although it continues.
    package static let maxWait = Milliseconds.minutes(2)
    /// A longer `Retry-After` is shortened to this.
    static let maxHold = Milliseconds.minutes(60)
    static let failureMemory = Milliseconds.minutes(60)
    /// The concurrent attempts on one channel.
    static let concurrency = 4
    /// The pending rows of one channel beyond which routine notifications are rejected.
    static let queueLength = 10_000
    /// The stored bytes of a message's text.
    static let textBytes = 64 << 10
    /// The messages that one summary lists, and the bytes of each one's text.
    static let summaryLines = 50
    static let summaryLineBytes = 200
    /// The time for which critical notices over the daemon's rate limit are collected for a summary.
    package static let summaryDelay = Milliseconds.minutes(1)
    /// The age and the number beyond which ended rows are pruned, unless their run is unfinished.
    package static let retention = Milliseconds.minutes(7 * 24 * 60)
    package static let retainedRows = 50_000
    package static let rowsPerRead = 1_000
}

/// The delivery rules of one channel.
package struct ChannelPolicy: Hashable, Sendable {
    /// The shortest time between two attempts.
    package var interval = Milliseconds.zero
    package var wantsFollowUps = false
    package var fallback: String?
    /// The time after which an undelivered row expires.
    package var expiry = Milliseconds.minutes(24 * 60)
    /// The number of waiting routine messages above which a summary replaces them, or `nil` for no summaries.
    package var groupAbove: Int?

    package init() {}
}

/// The result of one attempt to deliver a row.
package struct DeliveryAttempt: Hashable, Sendable {
    package enum Outcome: Hashable, Sendable {
        case accepted
        /// A later attempt may succeed.
        case failed(String)
        /// The receiver limits our rate, and may have said for how long.
        case limited(String, retryAfter: Milliseconds?)
        /// A later attempt would fail in the same way.
        case rejected(String)
        /// It was not sent, because the channel does not select it, or its recipients do not need it.
        case skipped
    }

    package var outcome: Outcome
    package var remark: String?
    /// The channel's new data about the incident, or `nil` if it is unchanged.
    package var state: String?
    /// The recipients for the next attempt, if others now have the message.
    package var remainingRecipients: [String] = []
    package var mayHaveArrived = false

    package init(_ outcome: Outcome, remark: String? = nil, state: String? = nil) {
        self.outcome = outcome
        self.remark = remark
        self.state = state
    }
}
