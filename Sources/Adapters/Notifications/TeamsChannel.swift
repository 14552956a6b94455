// Selfheal
// SPDX-License-Identifier: Apache-2.0

internal import CurlTransfer
import Outbox
import RunPlan
internal import RunVocabulary

/// Posts Adaptive Cards to a workflow of Microsoft Teams.
struct TeamsChannel: Channel {
    /// These limits keep a card under the 28 KB that Teams accepts.
    private static let textLimit = 3_000
    private static let lineLimit = 40
    private static let commandLimit = 1_000

    private let endpoint: HTTPEndpoint

    /// Teams accepts four messages a second.
    var interval: Duration { .milliseconds(275) }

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
        let attachment: JSON = [
            "contentType": "application/vnd.microsoft.card.adaptive", "content": Self.card(NoticeSummary(notice)),
        ]
        let message: JSON = ["type": "message", "attachments": [attachment]]
        try await self.endpoint.post(message.bytes, timeout: timeout)
        return (nil, nil)
    }

    func check(timeout: Duration) async -> ChannelCheck {
        await self.endpoint.check(timeout: timeout)
    }

    private static func card(_ summary: NoticeSummary) -> JSON {
        let color: JSON =
            switch summary.notice.severity {
            case .critical: "attention"
            case .warning: "warning"
            case .info: "default"
            }
        var lines = summary.body.shortened(to: self.textLimit).split(separator: "\n").map(String.init)
        if lines.count > self.lineLimit {
            lines = Array(lines.prefix(self.lineLimit)) + ["..."]
        }
        var body = [self.paragraph(summary.headline, [JSONMember("weight", "bolder"), JSONMember("color", color)])]
        body += lines.map { self.paragraph($0) }
        body += summary.commands.map {
            self.paragraph($0.shortened(to: self.commandLimit), [JSONMember("fontType", "monospace")])
        }
        body.append(self.paragraph(summary.context.shortened(to: self.commandLimit), [JSONMember("isSubtle", true)]))
        let actions = summary.link.map { link -> [JSON] in
            [["type": "Action.OpenUrl", "title": .string(link.label), "url": .string(link.url)]]
        }
        return [
            "$schema": "http://adaptivecards.io/schemas/adaptive-card.json", "type": "AdaptiveCard", "version": "1.2",
            "body": .array(body), "actions": .array(actions ?? []),
        ]
    }

    /// Returns a text run, which unlike a text block has no Markdown.
    private static func paragraph(_ text: String, _ style: [JSONMember] = []) -> JSON {
        // Cards evaluate {{DATE(…)}} and {{TIME(…)}} even in text runs.
        let plain = text.replacingBytes("{DATE(", with: "{ DATE(").replacingBytes("{TIME(", with: "{ TIME(")
        let run = JSON.object([JSONMember("type", "TextRun"), JSONMember("text", .string(plain))] + style)
        return ["type": "RichTextBlock", "inlines": [run]]
    }
}
