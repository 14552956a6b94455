// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CurlTransfer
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

    func send(_ notice: Notice, state: String?, timeout: Duration) async throws(ChannelFailure) -> ChannelReceipt {
        let text = Self.escaped(notice.sanitized.plainText)
        try await self.endpoint.post(JSON.object([JSONMember("text", .string(text))]).bytes, timeout: timeout)
        return (nil, nil)
    }

    func check(timeout: Duration) async -> ChannelCheck {
        await self.endpoint.check(timeout: timeout)
    }

    /// Escapes Slack's three control characters.
    ///
    /// Otherwise a text could mention the whole channel.
    static func escaped(_ text: String) -> String {
        var result = ""
        for character in text.unicodeScalars {
            switch character {
            case "&": result += "&amp;"
            case "<": result += "&lt;"
            case ">": result += "&gt;"
            default: result.unicodeScalars.append(character)
            }
        }
        return result
    }
}
