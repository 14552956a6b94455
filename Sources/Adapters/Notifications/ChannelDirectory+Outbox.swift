// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import Outbox
import RunVocabulary

/// Sends the rows of the outbox.
extension ChannelDirectory {
    /// Returns a policy with the channel's own interval and its choice of follow-ups, or `nil` for an unknown name.
    package func policy(of name: String) -> ChannelPolicy? {
        self[name].map { entry in
            var policy = ChannelPolicy()
            policy.interval = Milliseconds(entry.channel.interval)
            policy.wantsFollowUps = entry.channel.audience.wantsFollowUps
            return policy
        }
    }

    /// Makes one attempt to deliver a row to those who need it; `state` has the ``SentMessages`` of its incident.
    package func attempt(
        _ row: OutboxRow,
        state: String?,
        from deployment: String? = nil,
        timeout: Duration = OutboxLimits.attemptTimeout.duration
    ) async -> DeliveryAttempt {
        var message = row.message
        message.recipients = row.recipients
        let (audience, earlier) = (self[row.channel]?.channel.audience ?? .inbox, SentMessages(state: state))
        var sent = earlier
        let pagerKey: String? = if case .pager = audience { deployment } else { nil }
        guard var told = sent.tell(message, as: audience, from: pagerKey) else {
            return DeliveryAttempt(.skipped, state: sent == earlier ? nil : sent.state)
        }
        let addressed = told
        told.recipients = row.remainingRecipients.isEmpty ? told.recipients : row.remainingRecipients
        var attempt = await self.attempt(told, on: row.channel, state: sent.channelState, timeout: timeout)
        if attempt.outcome != .accepted {
            sent.forget(attempt, of: addressed, as: audience, back: earlier)
        }
        sent.channelState = attempt.state ?? sent.channelState
        attempt.state = sent == earlier ? nil : sent.state
        return attempt
    }

    func attempt(_ notice: OutboxMessage, on name: String, state: String?, timeout: Duration) async -> DeliveryAttempt {
        guard let channel = self[name]?.channel else {
            return DeliveryAttempt(.rejected("the configuration has no channel with that name"))
        }
        do throws(ChannelFailure) {
            let receipt = try await channel.send(notice, state: state, timeout: timeout)
            return DeliveryAttempt(.accepted, remark: receipt.remark, state: receipt.state)
        } catch {
            let outcome: DeliveryAttempt.Outcome =
                switch (error.isRetriable || error.isCancellation, error.isRateLimit) {
                case (false, _): .rejected(error.message)
                case (true, true): .limited(error.message, retryAfter: error.retryAfter.map { Milliseconds($0) })
                case (true, false): .failed(error.message)
                }
            var attempt = DeliveryAttempt(outcome, remark: error.remark, state: error.state)
            attempt.remainingRecipients = error.remainingRecipients
            attempt.mayHaveArrived = error.mayHaveArrived
            return attempt
        }
    }
}
