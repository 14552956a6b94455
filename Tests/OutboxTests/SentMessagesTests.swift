// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Outbox
import RunVocabulary
import Testing

@Suite struct SentMessagesTests {
    private static let pager = Audience.pager(threshold: .warning)
    private static let phone = Audience.phones(["+1"])

    private static func message(
        _ id: String,
        _ kind: OutboxMessage.Kind = .message,
        _ purpose: OutboxMessage.Purpose? = nil,
        severity: Severity = .critical,
        _ change: (inout OutboxMessage) -> Void = { _ in }
    ) -> OutboxMessage {
        var message = OutboxMessage(
            id: id,
            incident: "p",
            runbook: "r",
            title: id,
            severity: kind.isFollowUp ? .info : severity,
            text: "",
            at: Instant(milliseconds: 0)
        )
        (message.kind, message.purpose, message.run, message.step) = (kind, purpose, "run-1", "gate")
        change(&message)
        return message
    }

    /// Stores and reads the record between any two messages, as a restart of the daemon would.
    private static func told(_ messages: [OutboxMessage], _ audience: Audience, state: String? = nil) -> [OutboxMessage]
    {
        var state = state
        return messages.compactMap { message in
            var sent = SentMessages(state: state)
            defer { state = sent.state }
            return sent.tell(message, as: audience)
        }
    }

    @Test func `a phone rings for the first page and for its end, which names it`() {
        let told = Self.told(
            [
                Self.message("note", severity: .info), Self.message("failed", .message, .failure), Self.message("down"),
                Self.message("offer", .approvalRequest), Self.message("ended", .runEnded),
                Self.message("end", .resolved), Self.message("again", .resolved),
            ],
            Self.phone
        )

        #expect(told.map(\.id) == ["failed", "end"] && told.last?.title == "failed")
    }

    @Test func `an update reaches each open alert once, and opens none`() {
        let update = Self.message("update", severity: .info) { $0.isUpdate = true }
        let worse = Self.message("worse") { $0.worsening = "loss" }
        let messages = [Self.message("down"), worse, update, update, Self.message("end", .resolved)]

        #expect(Self.told(messages, Self.pager).map(\.alerts) == [["p"], ["p-2"], ["p", "p-2"], ["p", "p-2"]])
        #expect(Self.told(messages, .inbox).map(\.id) == ["down", "worse", "update", "end"])
        #expect(Self.told(messages, Self.phone).map(\.id) == ["down", "worse", "end"])
        #expect(Self.told([update], Self.pager).isEmpty)
    }

    @Test(arguments: [Audience.inbox, .thread, .pager(threshold: .warning)])
    func `a failure is restated only to a channel that lacks it, or with greater harm`(audience: Audience) {
        let again = Self.message("again", .message, .failure) { $0.restatedRun = "run-1" }
        let worse = Self.message("worse") { ($0.restatedRun, $0.worsening) = ("run-1", "loss") }
        let failed = Self.message("failed", .message, .failure)

        #expect(Self.told([failed, again, again, worse], audience).map(\.id) == ["failed", "worse"])
        #expect(Self.told([Self.message("down"), again, again], audience).map(\.id) == ["down", "again"])
        let question = Self.message("question", .approvalRequest)
        #expect(Self.told([failed, question, again], audience).map(\.id) == ["failed", "question"])
    }

    @Test func `a thread gets its end once`() {
        let messages = [Self.message("down"), Self.message("end", .runHealed), Self.message("again", .resolved)]
        #expect(Self.told(messages, .thread).map(\.id) == ["down", "end"])
    }

    @Test(arguments: [true, false]) func `a failure opens another alert only after an answer`(isAnswered: Bool) {
        let failure = Self.message("failed", .message, .failure)
        let told = Self.told(
            [
                Self.message("ask", .approvalRequest),
                Self.message("closed", .approvalClosed, isAnswered ? .answer : nil), Self.message("down"), failure,
                failure, Self.message("end", .resolved),
            ],
            Self.pager
        )

        #expect(told.map(\.alerts) == [["p"], ["p"]] + (isAnswered ? [["p-2"], ["p", "p-2"]] : [["p"], ["p"]]))
    }

    @Test func `greater harm rings once more, and so does each message that was asked for`() {
        let worse = Self.message("worse") { $0.worsening = "quorum" }
        let told = Self.told(
            [
                Self.message("slow", severity: .warning), Self.message("down"), worse, worse,
                Self.message("authored", .message, .requested, severity: .info),
            ],
            Self.phone
        )

        #expect(told.map(\.id) == ["slow", "down", "worse", "authored"])
    }

    @Test func `an unanswered question rings only the phones that it has not reached`() {
        let told = Self.told(
            [
                Self.message("down"), Self.message("ask", .approvalRequest) { $0.recipients = ["+1", "+2"] },
                Self.message("remind", .approvalRequest, .question) { $0.recipients = ["+1", "+2"] },
            ],
            Self.phone
        )

        #expect(told.map(\.recipients) == [[], ["+2"], ["+1"]])
    }

    @Test func `each of two repairs asks on the phone, under one alert`() {
        let other = Self.message("other", .approvalRequest) { $0.run = "run-2" }
        let told = Self.told([Self.message("ask", .approvalRequest), other, other], Self.phone)

        #expect(told.map(\.id) == ["ask", "other"] && told.map(\.alerts) == [["p"], ["p"]])
    }

    @Test func `a quiet message wakes no one, and an inbox gets it without an end`() {
        let quiet = Self.message("ask", .approvalRequest, .question) { $0.isQuiet = true }

        #expect(Self.told([quiet], Self.pager).isEmpty && Self.told([quiet], Self.phone).isEmpty)
        #expect(Self.told([quiet, Self.message("end", .runHealed)], .inbox).map(\.id) == ["ask"])
    }

    @Test func `an inbox hears of a recovery once`() {
        let (down, end) = (Self.message("down"), Self.message("end", .resolved))

        #expect(Self.told([down, end], .inbox).map(\.id) == ["down", "end"])
        #expect(
            Self.told([down, Self.message("up", .message, .recovery, severity: .info), end], .inbox).map(\.id) == [
                "down", "up",
            ]
        )
    }

    @Test(arguments: [Audience.inbox, .thread, Self.pager, Self.phone])
    func `without a store, every page and every end is sent`(audience: Audience) {
        for message in [Self.message("down"), Self.message("end", .resolved)] {
            #expect(Self.told([message], audience).map(\.alerts) == [["p"]])
        }
    }
}
