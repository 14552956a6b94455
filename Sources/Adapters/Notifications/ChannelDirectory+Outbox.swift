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
            policy.wantsFollowUps = entry.channel.wantsFollowUps
            return policy
        }
    }

    /// Makes one attempt to deliver a row; `state` is the channel's latest data about the row's incident.
    package func attempt(
        _ row: OutboxRow,
        state: String?,
        timeout: Duration = OutboxLimits.attemptTimeout.duration
    ) async -> DeliveryAttempt {
        await self.attempt(Notice(row), on: row.channel, state: state, timeout: timeout)
    }

    func attempt(_ notice: Notice, on name: String, state: String?, timeout: Duration) async -> DeliveryAttempt {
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

extension Notice {
    /// Creates the notice for a row's next attempt.
    init(_ row: OutboxRow) {
        let message = row.message
        let severity: Notice.Severity =
            switch message.severity {
            case .info: .info
            case .warning: .warning
            case .critical: .critical
            }
        let step = message.step ?? ""
        let kind: Kind =
            switch message.kind {
            case .message: .message
            case .approvalRequest:
                .approvalRequest(step: step, digest: message.digest ?? "", hasInputs: message.hasInputs)
            case .approvalClosed: .approvalClosed(step: step)
            case .runHealed: .runEnded(isHealed: true)
            case .runEnded: .runEnded(isHealed: false)
            case .resolved: .resolved
            }
        let facts = [message.cluster.map { Fact("cluster", $0) }, message.requestedBy.map { Fact("requested by", $0) }]
        self.init(
            id: message.id,
            run: message.run,
            runbook: message.runbook,
            title: message.title,
            severity: severity,
            message: message.text,
            step: message.step,
            facts: facts.compactMap { $0 },
            unixMilliseconds: message.at.milliseconds,
            kind: kind,
            incident: message.incident,
            link: message.link,
            recipients: row.remainingRecipients.isEmpty ? row.recipients : row.remainingRecipients
        )
    }
}
