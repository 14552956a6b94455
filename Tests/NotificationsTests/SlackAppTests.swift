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

@Suite(.timeLimit(.minutes(10))) struct SlackAppTests {
    private static func app(
        _ mock: SlackMock,
        token: String = SlackMock.token,
        appToken: String? = SlackMock.appToken
    ) -> ChannelConfiguration {
        .slackApp(
            .init(
                endpoint: .init(url: Secret(mock.url), proxy: Secret("")),
                token: Secret(token),
                channel: "#ops",
                appToken: appToken.map { Secret($0) }
            )
        )
    }

    private static func buttons(_ call: SlackMock.Call) -> [JSON] {
        call.arguments["blocks"]?.arrayValue?.first { $0["type"] == "actions" }?["elements"]?.arrayValue ?? []
    }

    @Test func `the end of one run leaves the buttons of another run in the same thread`() async throws {
        let mock = try SlackMock()
        defer { mock.stop() }
        try await withWorld { transfer, _ in
            let sender = try Sender(Self.app(mock), transfer)
            var other = OutboxMessage.request()
            other.run = "r-8"
            for notice in [other, .request(), .followUp(.approvalClosed), .followUp(.runEnded)] {
                try await sender.send(notice)
            }
        }
        let updated = mock.calls.filter { $0.method == "chat.update" }.map { $0.arguments["ts"]?.stringValue }
        #expect(updated == ["1700000000.101"])
    }

    @Test func `the report of a run keeps its text when that run ends`() async throws {
        let mock = try SlackMock()
        defer { mock.stop() }
        try await withWorld { transfer, _ in
            let sender = try Sender(Self.app(mock), transfer)
            var report = OutboxMessage.sample()
            report.step = "report_to"
            for notice in [report, .followUp(.runEnded), .followUp(.resolved)] { try await sender.send(notice) }
        }
        #expect(mock.calls.map(\.method) == ["chat.postMessage", "chat.update"])
    }

    @Test func `a success starts no thread, and a warning about a failure is also shown in the channel`() async throws {
        let mock = try SlackMock()
        defer { mock.stop() }
        try await withWorld { transfer, _ in
            let sender = try Sender(Self.app(mock), transfer)
            var (success, pause) = (OutboxMessage.sample(), OutboxMessage.sample())
            (success.step, success.severity) = ("report_to", .info)
            (pause.purpose, pause.severity) = (.failure, .warning)
            for notice in [success, success, .followUp(.resolved), .request(), pause] { try await sender.send(notice) }
        }
        #expect(mock.calls.allSatisfy { $0.method == "chat.postMessage" })
        #expect(mock.calls.map { $0.arguments["reply_broadcast"] == true } == [false, false, false, true])
        #expect(mock.calls.count { $0.arguments["thread_ts"] != nil } == 1)
    }

    @Test func `a run has one thread, whose messages are updated when their gate closes and the run ends`() async throws
    {
        let mock = try SlackMock()
        defer { mock.stop() }
        try await withWorld { transfer, _ in
            let sender = try Sender(Self.app(mock), transfer)
            for notice in [
                OutboxMessage.request(), .request(step: "again"), OutboxMessage.request().sent(to: "U1"),
                .followUp(.approvalClosed, "approved by ada"), .followUp(.approvalClosed),
                .followUp(.runHealed),
            ] {
                #expect(try await sender.send(notice) == nil)
            }
        }
        let calls = mock.calls
        let places = calls.map { call in
            ([call.method] + ["channel", "thread_ts", "ts"].compactMap { call.arguments[$0]?.stringValue }).joined(
                separator: " "
            )
        }
        try #require(
            places == [
                "chat.postMessage #ops", "chat.postMessage C1 1700000000.100", "chat.postMessage U1",
                "chat.update C1 1700000000.100", "chat.update DU1 1700000000.102",
                "chat.update C1 1700000000.100", "chat.update C1 1700000000.101", "chat.update DU1 1700000000.102",
            ]
        )
        #expect(calls.map { Self.buttons($0).count } == [2, 2, 2, 0, 0, 0, 0, 0])
        #expect(calls[1].arguments["reply_broadcast"] == true)
        let ballot = SlackBallot(try JSON(parsing: Self.buttons(calls[0])[0]["value"]?.stringValue ?? ""))
        #expect(ballot == SlackBallot(run: "r-7", step: "ask", digest: "sha256:0123"))
        for call in [calls[3], calls[5]] {
            #expect(call.arguments.text.contains("Restart zk1?") && call.arguments.text.contains("approved by ada"))
        }
        #expect(calls[5].arguments["text"] == "Run ended: Restore a quorum")
    }

    @Test func `a problem that returns, or whose message was deleted, starts a new thread`() async throws {
        let mock = try SlackMock()
        defer { mock.stop() }
        try await withWorld { transfer, _ in
            let deleted = ##"[{"to":"#ops","channel":"C1","ts":"1.2","root":true}]"##
            let sender = try Sender(Self.app(mock), transfer, state: deleted)
            #expect(try await sender.send(.followUp(.runEnded))?.contains("message_not_found") == true)
            for notice in [OutboxMessage.huge, .followUp(.resolved), .sample()] { try await sender.send(notice) }
        }
        #expect(mock.calls.map(\.method) == ["chat.postMessage", "chat.update", "chat.postMessage"])
        #expect(mock.calls.allSatisfy { $0.arguments["thread_ts"] == nil })
    }

    @Test func `there is no Approve button for inputs, for a cut question or without a way to receive clicks`()
        async throws
    {
        let mock = try SlackMock()
        defer { mock.stop() }
        try await withWorld { transfer, _ in
            try await Sender(Self.app(mock), transfer).send(.request(hasInputs: true))
            try await Sender(Self.app(mock), transfer).send(.request(String(repeating: "x", count: 3_001)))
            try await Sender(Self.app(mock, appToken: nil), transfer).send(.request())
        }
        let actions = mock.calls.map { Self.buttons($0).compactMap { $0["action_id"]?.stringValue } }
        #expect(actions == [[SlackBallot.rejectAction], [SlackBallot.rejectAction], []])
        #expect(mock.calls.allSatisfy { $0.arguments.text.contains("<\(OutboxMessage.approvalPage)|") })
    }

    @Test func `untrusted text is only in plain text, from an app and from a webhook`() async throws {
        let (mock, hook) = (try SlackMock(), try VendorMock.gateway())
        defer { mock.stop() }
        defer { hook.stop() }
        try await withWorld { transfer, _ in
            var notice = OutboxMessage.request(OutboxMessage.markup)
            (notice.title, notice.cluster) = (OutboxMessage.markup, OutboxMessage.markup)
            try await Sender(Self.app(mock), transfer).send(notice)
            try await Sender(.slack(.init(url: Secret(hook.url), proxy: Secret(""))), transfer).send(notice)
        }
        for message in mock.calls.map(\.arguments) + hook.accepted {
            let (text, blocks) = (
                try #require(message["text"]?.stringValue), try #require(message["blocks"]?.arrayValue)
            )
            #expect(!text.utf8.contains(UInt8(ascii: "<")) && !text.contains("@here") && message["mrkdwn"] == false)
            #expect(blocks.allSatisfy(SlackMock.isValid) && message.text.ranges(of: #""type":"mrkdwn""#).count == 1)
            let marked = blocks.first { $0["text"]?["type"] == "mrkdwn" }?["text"]?["text"]?.stringValue
            #expect(marked == "<\(OutboxMessage.approvalPage)|Open the approval page>")
        }
    }

    @Test func `a rate limit keeps the threads and names the users who still need the message`() async throws {
        let mock = try SlackMock()
        defer { mock.stop() }
        try await withWorld { transfer, _ in
            let sender = try Sender(Self.app(mock), transfer)
            let failure = try await sender.failure(of: OutboxMessage.request().sent(to: "U1", "UBUSY"))
            #expect(failure.retryAfter == .seconds(7) && failure.remainingRecipients == ["UBUSY"])
            try await sender.send(OutboxMessage.request().sent(to: "UBUSY"))
            try await sender.send(.followUp(.approvalClosed))
        }
        #expect(mock.calls.map { $0.arguments["channel"]?.stringValue } == ["U1", "UBUSY", "DU1", "DUBUSY"])
    }

    @Test func `an error in a response with status 200 is a failure, and the check finds a wrong token`() async throws {
        let mock = try SlackMock()
        defer { mock.stop() }
        try await withWorld { transfer, _ in
            let (right, wrong) = (
                try Sender(Self.app(mock), transfer), try Sender(Self.app(mock, token: "x"), transfer)
            )
            let failure = try await wrong.failure(of: .sample())
            #expect(!failure.isRetriable && failure.message.contains("invalid_auth"))
            #expect(
                try await right.failure(of: OutboxMessage.sample().sent(to: "#gone")).message.contains(
                    "channel_not_found"
                )
            )
            let socket = try Sender(Self.app(mock, appToken: "x"), transfer)
            #expect(await [right.passesCheck(), wrong.passesCheck(), socket.passesCheck()] == [true, false, false])
        }
        #expect(!mock.calls.contains { $0.method.hasPrefix("chat.") })
    }

    @Test func `the signature matches an independent implementation`() {
        let header = MessageSignature.slackHeader(
            key: Secret("k3y"),
            unixSeconds: 1_795_230_900,
            body: Array("payload=1".utf8)
        )
        #expect(header == "v0=5b8c97d3b8e2a5ef8a5316bc4b82400d52f3157b039e66c73d2c4af3b31438ab")
    }
}
