// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CurlTransfer
import Outbox
import RunPlan
internal import RunVocabulary

struct WebhookChannel: Channel {
    private let endpoint: HTTPEndpoint
    private let signingKey: Secret<String>?

    init(
        _ configuration: ChannelConfiguration.Webhook,
        transfer: CurlTransfer,
        unixMilliseconds: @escaping @Sendable () -> Int64
    ) throws(ChannelProblem) {
        self.endpoint = try HTTPEndpoint(
            configuration,
            ownHeaders: ["idempotency-key", "x-selfheal-timestamp", "x-selfheal-signature"],
            transfer: transfer,
            unixMilliseconds: unixMilliseconds
        )
        self.signingKey = configuration.signingKey
    }

    func send(_ notice: OutboxMessage, state: String?, timeout: Duration) async throws(ChannelFailure) -> ChannelReceipt
    {
        let body = notice.sanitized.json.bytes
        var headers = [HTTPHeader("Idempotency-Key", notice.deliveryKey)]
        if let signingKey = self.signingKey {
            let unixSeconds = self.endpoint.unixSeconds
            let signature = MessageSignature.header(key: signingKey, unixSeconds: unixSeconds, body: body)
            headers.append(HTTPHeader("X-Selfheal-Timestamp", String(unixSeconds)))
            headers.append(HTTPHeader("X-Selfheal-Signature", signature))
        }
        try await self.endpoint.post(body, headers: headers, timeout: timeout)
        return (nil, nil)
    }

    func check(timeout: Duration) async -> ChannelCheck {
        await self.endpoint.check(timeout: timeout)
    }
}
