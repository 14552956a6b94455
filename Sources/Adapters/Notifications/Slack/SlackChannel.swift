// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CurlTransfer
import Outbox
import RunPlan
internal import RunVocabulary

/// Sends chat messages through an incoming webhook.
///
/// Slack has no idempotency key, so a notice whose response was lost can appear twice.
struct SlackChannel: Channel {
    private let endpoint: HTTPEndpoint

    /// Slack accepts one message per second on an incoming webhook; the rest is a margin for network delays.
    var interval: Duration { .milliseconds(1_100) }

    init(
        _ configuration: ChannelConfiguration.Webhook,
        transfer: CurlTransfer,
        unixMilliseconds: @escaping @Sendable () -> Int64
    ) throws(ChannelProblem) {
        self.endpoint = try HTTPEndpoint(
            configuration,
            ownHeaders: [],
            transfer: transfer,
            unixMilliseconds: unixMilliseconds
        )
    }

    func send(_ notice: OutboxMessage, state: String?, timeout: Duration) async throws(ChannelFailure) -> ChannelReceipt
    {
        // Slack shows the blocks, and compatible services show the text.
        let message: JSON = [
            "text": .string(SlackMessage.inert(notice.sanitized.plainText)),
            "blocks": .array(SlackMessage(NoticeSummary(notice)).blocks),
            "mrkdwn": false, "unfurl_links": false, "unfurl_media": false,
        ]
        try await self.endpoint.post(message.bytes, timeout: timeout)
        return (nil, nil)
    }

    func check(timeout: Duration) async -> ChannelCheck {
        await self.endpoint.check(timeout: timeout)
    }
}
