// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CurlTransfer
import Outbox
import RunPlan
internal import RunVocabulary

/// Triggers and resolves alerts through PagerDuty's Events API v2.
///
/// It never acknowledges an alert, because that would stop the paging before a person has seen it.
struct PagerDutyChannel: Channel {
    private static let summaryLimit = 1_024
    private static let keyLimit = 255

    private let configuration: ChannelConfiguration.PagerDuty
    private let endpoint: HTTPEndpoint

    /// PagerDuty accepts about 120 events a minute for one routing key.
    var interval: Duration { .milliseconds(500) }
    var audience: Audience {
        switch self.configuration.threshold {
        case .info: .pager(threshold: .info)
        case .warning: .pager(threshold: .warning)
        case .critical: .pager(threshold: .critical)
        }
    }

    init(
        _ configuration: ChannelConfiguration.PagerDuty,
        transfer: CurlTransfer,
        unixMilliseconds: @escaping @Sendable () -> Int64
    ) throws(ChannelProblem) {
        self.configuration = configuration
        self.endpoint = try HTTPEndpoint(
            configuration.endpoint,
            ownHeaders: [],
            secrets: [configuration.routingKey],
            transfer: transfer,
            unixMilliseconds: unixMilliseconds
        )
    }

    func send(_ notice: OutboxMessage, state: String?, timeout: Duration) async throws(ChannelFailure) -> ChannelReceipt
    {
        let event =
            notice.kind.isFollowUp ? [JSONMember("event_action", "resolve")] : Self.trigger(NoticeSummary(notice))
        for key in notice.alerts ?? [notice.incident] {
            try await self.send(event, about: key, timeout: timeout)
        }
        return (nil, nil)
    }

    private func send(_ members: [JSONMember], about key: String, timeout: Duration) async throws(ChannelFailure) {
        let event = JSON.object(
            [
                JSONMember("routing_key", .string(self.configuration.routingKey.reveal())),
                JSONMember("dedup_key", .string(Self.deduplicationKey(key))),
            ] + members
        )
        let response = try await self.endpoint.perform(.json(event.bytes), timeout: timeout)
        let remedy = "check that 'routing_key' is the Integration Key of an Events API v2 integration"
        if let failure = self.endpoint.failure(response, remedy: response.status == 400 ? remedy : nil) {
            throw failure
        }
    }

    func check(timeout: Duration) async -> ChannelCheck {
        await self.endpoint.check(timeout: timeout)
    }

    private static func deduplicationKey(_ incident: String) -> String {
        (1...self.keyLimit).contains(incident.utf8.count)
            ? incident : ContentDigest(of: Array(incident.utf8)).hexadecimal
    }

    private static func trigger(_ summary: NoticeSummary) -> [JSONMember] {
        let notice = summary.notice
        // PagerDuty forwards the summary to phones and chats, which turn URLs into links.
        let line = SanitizedText.line(summary.line, limit: OutboxMessage.messageLimit)
            .defanged
        let cluster = notice.cluster.flatMap { $0.isEmpty ? nil : $0 }
        let details: JSON = [
            "message": .string(([summary.body] + summary.commands).joined(separator: "\n").defanged),
            "facts": .array(summary.facts.map { .string("\($0.name): \($0.value)".defanged) }),
            "id": .string(notice.id),
        ]
        let payload: JSON = [
            "summary": .string(line.shortened(to: self.summaryLimit)),
            "source": .string((cluster ?? "selfheal").shortened(to: self.keyLimit)),
            "severity": .string(notice.severity.rawValue),
            "timestamp": .string(notice.time.rfc3339),
            "class": .string(notice.runbook.shortened(to: self.keyLimit)),
            "custom_details": details,
        ]
        var members = [
            JSONMember("event_action", "trigger"), JSONMember("payload", payload), JSONMember("client", "Selfheal"),
        ]
        if let link = summary.link {
            members.append(JSONMember("client_url", .string(link.url)))
            members.append(JSONMember("links", [["href": .string(link.url), "text": .string(link.label)]]))
        }
        return members
    }
}
