// Selfheal
// SPDX-License-Identifier: Apache-2.0

import HTTPService
import Logging
import Monitoring
import RunPlan
import RunVocabulary
import SelfhealConfiguration

/// Accepts the deliveries to `/webhooks/NAME`.
extension HTTPRoutes {
    /// The header with the id that Amazon SNS keeps when it retries a delivery.
    private static let snsHeader = "x-amz-sns-message-id"

    func webhook(_ name: String, _ request: HTTPRequest) async -> HTTPAnswer {
        guard let webhook = self.settings?.webhooks.first(where: { $0.name == name }) else {
            return self.refused(request, HTTPAnswer(404, "there is no webhook with this name\n"))
        }
        if let refusal = self.refusal(of: request, webhook.key) {
            // Amazon SNS sends each message without credentials first, so nothing is lost yet.
            guard case .token = webhook.key, request.header(Self.snsHeader) != nil,
                request.header("authorization") == nil
            else {
                return self.refused(request, refusal)
            }
            self.daemon.log(
                .info,
                "webhook_challenged",
                "asked Amazon SNS for the credentials of the webhook '\(name)'"
            )
            return refusal
        }
        let identifier: String
        switch webhook.key {
        // A replayed message has the same signature, so the signature serves as its deduplication key.
        case .signature: identifier = request.header(Self.signatureHeader) ?? ""
        case .forge:
            // GitHub tests a new webhook with an event that requests nothing.
            guard request.header("x-github-event") != "ping" else {
                return HTTPAnswer(200, "the signature is valid\n")
            }
            guard !request.body.starts(with: "payload=".utf8) else {
                return self.refused(request, HTTPAnswer(400, "set the webhook's content type to application/json\n"))
            }
            // The headers with the id of a delivery are not signed.
            identifier = Alert.keyPrefix + ContentDigest(of: request.body).hexadecimal
        case .token, .open, .refused:
            let key = request.header("idempotency-key") ?? request.header(Self.snsHeader)
            identifier = key.map { Alert.keyPrefix + $0 } ?? self.daemon.nextRun().text
        }
        guard identifier.utf8.count <= 100, !identifier.utf8.contains(0) else {
            return self.refused(request, HTTPAnswer(400, "an Idempotency-Key can have at most 96 bytes\n"))
        }
        guard request.body.count > Self.inlineBytes else {
            return await self.takeWebhook(name, request, identifier)
        }
        return await withTaskExecutorPreference(globalConcurrentExecutor) {
            await self.takeLargeWebhook(name, request, identifier)
        }
    }

    @concurrent private func takeLargeWebhook(
        _ name: String,
        _ request: HTTPRequest,
        _ identifier: String
    ) async -> HTTPAnswer {
        await self.takeWebhook(name, request, identifier)
    }

    private func takeWebhook(_ name: String, _ request: HTTPRequest, _ identifier: String) async -> HTTPAnswer {
        let runbooks = self.runbooks
        let alert: Alert
        do throws(AlertReader.Refusal) {
            alert = try AlertReader.webhook(name, request.body, identifier: identifier, for: runbooks)
        } catch {
            return self.refused(request, HTTPAnswer(400, error.message + "\n"))
        }
        let triggers = runbooks.compactMap { $0.trigger(for: alert) }
        guard let notice = Self.subscriptionNotice(alert),
            !triggers.contains(where: { trigger in trigger.labels.contains { $0.name == "Type" } })
        else {
            return await self.take(webhook: alert, of: request)
        }
        self.daemon.log(.warning, "webhook_subscription", notice.printable)
        return HTTPAnswer(200, "the daemon's log has the address that confirms the subscription\n")
    }

    /// Describes a message of Amazon SNS about its subscription, which reports no event.
    ///
    /// An operator confirms the subscription, because the daemon opens no address that a sender has chosen.
    private static func subscriptionNotice(_ alert: Alert) -> String? {
        guard let url = alert.label("SubscribeURL") else {
            return nil
        }
        let subscription =
            "the webhook '\(alert.name)' to the Amazon SNS topic \(alert.label("TopicArn") ?? "(unnamed)")"
        return switch alert.label("Type") {
        case "SubscriptionConfirmation": "to confirm the subscription of \(subscription), open \(url)"
        case "UnsubscribeConfirmation": "the subscription of \(subscription) was removed; to restore it, open \(url)"
        default: nil
        }
    }
}
