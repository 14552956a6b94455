// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CurlTransfer
import Outbox
import RunPlan
internal import RunVocabulary

struct WebhookChannel: Channel {
    private let endpoint: HTTPEndpoint
    private let signingKey: Secret<String>?
    private let template: Secret<JSON>?

    init(
        _ configuration: ChannelConfiguration.Webhook,
        transfer: CurlTransfer,
        unixMilliseconds: @escaping @Sendable () -> Int64
    ) throws(ChannelProblem) {
        self.endpoint = try HTTPEndpoint(
            configuration,
            ownHeaders: ["idempotency-key", "x-selfheal-timestamp", "x-selfheal-signature"],
            secrets: configuration.body?.reveal().templateSecrets ?? [],
            transfer: transfer,
            unixMilliseconds: unixMilliseconds
        )
        self.signingKey = configuration.signingKey
        self.template = configuration.body
    }

    func send(_ notice: OutboxMessage, state: String?, timeout: Duration) async throws(ChannelFailure) -> ChannelReceipt
    {
        let body = (self.template?.reveal().filled(with: Self.values(of: notice.sanitized)) ?? notice.sanitized.json)
            .bytes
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

    private static func values(of notice: OutboxMessage) -> [String: String] {
        ChannelConfiguration.Webhook.Placeholder.allCases.reduce(into: [:]) { values, name in
            let value: String? =
                switch name {
                case .title: notice.standaloneTitle
                case .text: notice.fullText
                case .severity: notice.severity.rawValue
                case .cluster: notice.cluster
                case .source: notice.source
                case .link: notice.link
                case .id: notice.id
                case .incident: notice.incident
                case .run: notice.run
                case .runbook: notice.runbook
                case .at: notice.time.rfc3339
                }
            values[name.rawValue] = value ?? ""
        }
    }

    func check(timeout: Duration) async -> ChannelCheck {
        await self.endpoint.check(timeout: timeout)
    }
}
