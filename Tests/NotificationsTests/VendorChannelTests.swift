// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import Outbox
import RunPlan
import RunVocabulary
import ServerFixtures
import Testing

@testable import Notifications

@Suite(.timeLimit(.minutes(10))) struct VendorChannelTests {
    private static func endpoint(_ mock: VendorMock) -> ChannelConfiguration.Webhook {
        .init(url: Secret(mock.url), proxy: Secret(""))
    }

    // MARK: PagerDuty

    @Test func `an alert is triggered, and resolved only when the run has healed`() async throws {
        let mock = try VendorMock.pagerDuty()
        defer { mock.stop() }
        try await withWorld { transfer, _ in
            let sender = try Sender(
                .pagerDuty(.init(endpoint: Self.endpoint(mock), routingKey: Secret(VendorMock.routingKey))),
                transfer
            )
            var info = OutboxMessage.sample()
            info.severity = .info
            for notice in [
                info, .request(OutboxMessage.markup), .followUp(.approvalClosed),
                .followUp(.runEnded),
                .followUp(.runHealed), .huge, .followUp(.resolved),
            ] {
                await sender.tell(notice)
            }
            #expect(await sender.passesCheck())
        }
        let events = mock.accepted

        #expect(
            events.map { $0["event_action"]?.stringValue } == ["trigger", "resolve", "trigger", "resolve"]
        )
        #expect(events.prefix(2).map { $0["dedup_key"]?.stringValue } == ["r-7", "r-7"])
        #expect(events[0]["payload"]?["summary"]?.stringValue?.hasPrefix("Approve or deny: Restore a quorum") == true)
        #expect(events[0]["links"]?[0]?["href"]?.stringValue == OutboxMessage.approvalPage)
        #expect(!events[0].text.contains("https://evil"))
    }

    @Test func `something worse opens another alert once, and the end of the problem resolves all`() async throws {
        let mock = try VendorMock.pagerDuty()
        defer { mock.stop() }
        try await withWorld { transfer, _ in
            let sender = try Sender(
                .pagerDuty(.init(endpoint: Self.endpoint(mock), routingKey: Secret(VendorMock.routingKey))),
                transfer
            )
            var (warning, failure) = (OutboxMessage.sample(), OutboxMessage.sample())
            (warning.severity, failure.worsening) = (.warning, "failure")
            for var notice in [
                warning, .request(), .followUp(.approvalClosed), .sample(), failure, failure, .followUp(.resolved),
            ] {
                notice.incident = "p"
                await sender.tell(notice)
            }
        }
        #expect(
            mock.accepted.map { "\($0["event_action"]?.stringValue ?? "") \($0["dedup_key"]?.stringValue ?? "")" } == [
                "trigger p", "trigger p-2", "trigger p-2", "trigger p-3", "trigger p-3", "resolve p", "resolve p-2",
                "resolve p-3",
            ]
        )
    }

    @Test func `the values in the body of a webhook stay text`() async throws {
        let mock = try VendorMock.gateway()
        defer { mock.stop() }
        let hostile = #"", "admin": true, "x": "{title} \ {"#
        try await withWorld { transfer, _ in
            var webhook = Self.endpoint(mock)
            webhook.body = Secret(["a": "{{text}} {unknown} {link}", "b": [1, "{severity}"]])
            try await Sender(.webhook(webhook), transfer).send(.sample(message: hostile))
        }
        #expect(mock.accepted == [["a": .string("{\(hostile)} {unknown} "), "b": [1, "critical"]]])
    }

    @Test(arguments: [false, true]) func `the title in a webhook tells of a resolution`(hasBody: Bool) async throws {
        let mock = try VendorMock.gateway()
        defer { mock.stop() }
        try await withWorld { transfer, _ in
            var webhook = Self.endpoint(mock)
            webhook.body = hasBody ? Secret(["title": "{title}"]) : nil
            let sender = try Sender(.webhook(webhook), transfer)
            for notice in [OutboxMessage.sample(), .followUp(.resolved)] { try await sender.send(notice) }
        }
        let title = OutboxMessage.sample().title
        #expect(mock.accepted.map { $0["title"]?.stringValue } == [title, "Resolved: \(title)"])
    }

    @Test func `a wrong routing key is a permanent failure that names the setting and hides the key`() async throws {
        let mock = try VendorMock.pagerDuty()
        defer { mock.stop() }
        try await withWorld { transfer, _ in
            let sender = try Sender(
                .pagerDuty(.init(endpoint: Self.endpoint(mock), routingKey: Secret("hunter2"))),
                transfer
            )
            let failure = try await sender.failure(of: .sample())
            #expect(
                !failure.isRetriable && failure.message.contains("'routing_key'")
                    && !failure.message.contains("hunter2")
            )
        }
    }

    // MARK: SMS

    private static func twilio(_ mock: VendorMock, token: String = "t0ken", to: [String]) -> ChannelConfiguration {
        var endpoint = self.endpoint(mock)
        endpoint.credentials = .init(user: "AC1", password: Secret(token))
        return .sms(.init(endpoint: endpoint, provider: .twilio(account: "AC1"), from: "+12025550100", to: to))
    }

    @Test func `a text message is short, begins with the action and ends with the only link`() async throws {
        let mock = try VendorMock.twilio()
        defer { mock.stop() }
        try await withWorld { transfer, _ in
            let sender = try Sender(Self.twilio(mock, to: ["+12025550101"]), transfer)
            try await sender.send(.request(OutboxMessage.markup + String(repeating: " long", count: 500)))
            try await sender.send(OutboxMessage.huge.sent(to: "+1 (202) 555-0102"))
        }
        #expect(mock.accepted.map { $0["To"]?.stringValue } == ["+12025550101", "+12025550102"])
        let text = try #require(mock.accepted[0]["Body"]?.stringValue)
        #expect(
            text.hasPrefix("Approve or deny: Restore a quorum")
                && text.hasSuffix("...\n" + OutboxMessage.approvalPage)
        )
        #expect(text.utf8.count <= 459 && text.contains("&to=1") && text.ranges(of: "://").count == 1)
    }

    @Test func `a phone that a page has missed is tried again, and the others are not`() async throws {
        let mock = try VendorMock.twilio()
        defer { mock.stop() }
        try await withWorld { transfer, _ in
            let sender = try Sender(Self.twilio(mock, to: ["+12025550101", "+12025550429"]), transfer)
            for _ in 1...2 {
                guard case .limited = await sender.tell(.sample()).outcome else {
                    Issue.record("the deferred phone was not tried")
                    return
                }
            }
            #expect(await sender.tell(.followUp(.resolved)).outcome == .accepted)
        }

        #expect(mock.accepted.map { $0["Body"]?.stringValue?.prefix(8) } == ["Critical", "Resolved"])
    }

    @Test func `only the recipients that were deferred remain`() async throws {
        let mock = try VendorMock.twilio()
        defer { mock.stop() }
        try await withWorld { transfer, _ in
            let numbers = ["+12025550101", "+12025550400", "+12025550429", "+12025550102"]
            let sender = try Sender(Self.twilio(mock, to: numbers), transfer)
            let failure = try await sender.failure(of: .sample())
            #expect(failure.isRateLimit && failure.remainingRecipients == ["+12025550429", "+12025550102"])
            #expect(failure.remark?.contains("21211") == true)
            #expect(try await !sender.failure(of: OutboxMessage.sample().sent(to: "+12025550400", "ada")).isRetriable)
            let empty = try await Sender(Self.twilio(mock, to: []), transfer).failure(of: .sample())
            #expect(!empty.isRetriable && empty.message.contains("'to'"))
        }
        #expect(mock.accepted.count == 1)
    }

    @Test func `the check of Twilio tests the token and sends nothing`() async throws {
        let mock = try VendorMock.twilio()
        defer { mock.stop() }
        try await withWorld { transfer, _ in
            let right = try await Sender(Self.twilio(mock, to: []), transfer).passesCheck()
            let wrong = try await Sender(Self.twilio(mock, token: "wrong", to: []), transfer).passesCheck()
            #expect(right && !wrong)
        }
        #expect(mock.accepted.allSatisfy { $0["Body"] == nil })
    }

    @Test(arguments: ChannelConfiguration.SMS.Format.allCases)
    func `a gateway gets its own fields, which the text cannot change`(
        format: ChannelConfiguration.SMS.Format
    ) async throws {
        let mock = try VendorMock.gateway()
        defer { mock.stop() }
        try await withWorld { transfer, _ in
            let body: JSON = ["to": "{to}", "message": "{text}", "key": "k3y"]
            let provider = ChannelConfiguration.SMS.Provider.gateway(format, body: Secret(body))
            let sender = try Sender(
                .sms(.init(endpoint: Self.endpoint(mock), provider: provider, from: nil, to: ["+12025550101"])),
                transfer
            )
            try await sender.send(.sample(message: "\"{to}\" &to=1"))
        }
        #expect(
            mock.accepted == [
                ["to": "+12025550101", "message": "Critical: Restore a quorum. \"{to}\" &to=1", "key": "k3y"]
            ]
        )
    }

    // MARK: Teams and mail

    @Test func `a card has only text runs and the link, and fits the size limit`() async throws {
        let mock = try VendorMock.teams()
        defer { mock.stop() }
        try await withWorld { transfer, _ in
            let sender = try Sender(.teams(Self.endpoint(mock)), transfer)
            try await sender.send(.request(OutboxMessage.markup))
            try await sender.send(.huge)
        }
        let card = try #require(mock.accepted[0]["attachments"]?[0]?["content"])
        let runs = try #require(card["body"]?.arrayValue).map { $0["inlines"]?[0] }
        #expect(runs.allSatisfy { $0?["type"] == "TextRun" } && !card.text.contains("{{DATE"))
        #expect(runs[0]?["text"] == "Approve or deny: Restore a quorum")
        #expect(card["actions"]?.arrayValue?.map { $0["url"]?.stringValue } == [OutboxMessage.approvalPage])
    }

    @Test func `a mail has a plain and an HTML part, and threads by incident`() async throws {
        let sink = try await MailSink()
        defer { sink.stop() }
        try await withWorld { transfer, _ in
            let sender = try Sender(ChannelTests.mail(sink.port, to: []), transfer)
            var other = OutboxMessage.sample(id: "n3").sent(to: "lin@example.org")
            other.incident = "r-8"
            try await sender.send(
                OutboxMessage.request(OutboxMessage.markup + "\n--=_selfheal--").sent(to: "lin@example.org")
            )
            try await sender.send(OutboxMessage.sample(id: "n2").sent(to: "lin@example.org"))
            try await sender.send(other)
            #expect(try await !sender.failure(of: .sample()).isRetriable)
            #expect(await sender.passesCheck())
        }
        let (mail, reply, other) = (try await sink.next(), try await sink.next(), try await sink.next())
        #expect(mail.defects == [] && mail.to == ["lin@example.org"])
        #expect(mail.body.hasPrefix("Approve or deny: \(OutboxMessage.approvalPage)"))
        #expect(mail.body.contains(OutboxMessage.markup) && mail.body.contains("cluster: shop"))
        #expect(mail.html.contains("&lt;!channel&gt;") && mail.html.contains("&lt;\u{338}b"))
        #expect(mail.html.ranges(of: "<a ").count == 1 && mail.html.contains("href=\"\(OutboxMessage.approvalPage)\""))
        #expect(mail.header("In-Reply-To") == reply.header("References"))
        #expect(mail.header("References") != other.header("References"))
    }
}
