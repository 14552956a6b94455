// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Notifications
package import RunPlan
package import RunVocabulary

/// The clicks that Slack has delivered and that wait to be counted.
///
/// Slack needs an answer within three seconds, and a vote can take longer, so clicks are acknowledged first.
package struct SlackInbox: Sendable {
    /// The reason why a callback was refused.
    package struct Refusal: Error, Hashable, Sendable {
        package let status: Int
        package let message: String
    }

    /// The most waiting clicks; Slack shows an error to the user of a further one.
    private static let queueLimit = 256
    /// The allowed clock skew in seconds; an older callback is treated as a replay.
    private static let replayWindow = Int64(300)

    let clicks: AsyncStream<SlackClick>
    private let queue: AsyncStream<SlackClick>.Continuation

    package init() {
        (self.clicks, self.queue) = AsyncStream.makeStream(bufferingPolicy: .bufferingOldest(Self.queueLimit))
    }

    /// Queues an interaction if it is a vote, and returns `false` if there is no room.
    func accept(_ payload: JSON, from app: ChannelConfiguration.SlackApp) -> Bool {
        guard let click = SlackClick(payload, app: app) else { return true }
        return if case .enqueued = self.queue.yield(click) { true } else { false }
    }

    /// Checks the signature of a callback before its body is parsed, and queues its click.
    package func accept(
        callback body: [UInt8],
        timestamp: String?,
        signature: String?,
        apps: [ChannelConfiguration.SlackApp],
        at now: Instant
    ) throws(Refusal) {
        guard apps.contains(where: { $0.signingSecret != nil }) else {
            throw Refusal(status: 404, message: "no Slack channel has a 'signing_secret'")
        }
        guard let seconds = timestamp.flatMap({ Int64($0) }), let signature else {
            throw Refusal(status: 401, message: "X-Slack-Request-Timestamp or X-Slack-Signature is missing")
        }
        let signer = apps.first { app in
            guard let key = app.signingSecret else { return false }
            return MessageSignature.areEqual(
                MessageSignature.slackHeader(key: key, unixSeconds: seconds, body: body),
                signature
            )
        }
        guard let signer else {
            throw Refusal(status: 401, message: "the signature does not match; check 'signing_secret'")
        }
        let current = now.milliseconds / 1_000
        guard (current - Self.replayWindow...current + Self.replayWindow).contains(seconds) else {
            throw Refusal(
                status: 401,
                message: "the timestamp is off by more than \(Self.replayWindow) seconds; check this machine's clock"
            )
        }
        let prefix = "payload=".utf8
        // Slack also sends forms without a payload, to test the certificate.
        guard let field = body.split(separator: UInt8(ascii: "&")).first(where: { $0.starts(with: prefix) }) else {
            return
        }
        guard let payload = try? JSON(parsing: Self.decoded(field.dropFirst(prefix.count))) else {
            throw Refusal(status: 400, message: "the field 'payload' is not JSON")
        }
        guard self.accept(payload, from: signer) else {
            throw Refusal(status: 503, message: "\(Self.queueLimit) clicks are already waiting")
        }
    }

    private static func decoded(_ field: ArraySlice<UInt8>) -> [UInt8] {
        var (rest, bytes) = (field, [UInt8]())
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "%"), let value = UInt8(String(decoding: rest.prefix(2), as: UTF8.self), radix: 16)
            {
                bytes.append(value)
                rest = rest.dropFirst(2)
            } else {
                bytes.append(byte == UInt8(ascii: "+") ? UInt8(ascii: " ") : byte)
            }
        }
        return bytes
    }
}
