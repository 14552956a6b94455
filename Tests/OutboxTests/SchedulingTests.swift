// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import Testing

@testable import Outbox

/// Summaries, scheduled rows, cancellation and follow-ups.
@Suite struct SchedulingTests {
    @Test func `a storm becomes one summary, without its critical messages and approval requests`() throws {
        var outbox = SchedulerFixture { ($0.interval, $0.groupAbove) = (.seconds(1), 10) }
        var request = outbox.row("ask")
        request.message.kind = .approvalRequest
        let urgent = [outbox.row("before", of: "run"), outbox.row("page", of: "run", .critical), request]
        outbox.add((1...60).map { outbox.row("\($0)", .warning) } + urgent)
        outbox.run(until: 60)
        #expect(outbox.sentIDs.dropLast() == ["before", "page", "ask"])
        let summary = try #require(outbox.sent.last).row
        #expect(summary.message.severity == .warning)
        #expect(summary.message.text.contains("text of 50\n") && summary.message.text.hasSuffix("and 10 more"))
        #expect(outbox.rows.values.count { $0.state == .grouped && $0.summary == summary.id } == 60)
    }

    @Test(arguments: [nil, 12]) func `nothing is grouped up to the threshold, or without one`(threshold: Int?) {
        var outbox = SchedulerFixture { $0.groupAbove = threshold }
        outbox.add((1...12).map { outbox.row("\($0)") })
        outbox.run(until: 1)
        #expect(outbox.sentIDs == (1...12).map { "\($0)" })
    }

    @Test func `summaries list every critical notice that the daemon's rate limit suppressed`() {
        var outbox = SchedulerFixture()
        let due = outbox.now + OutboxLimits.summaryDelay
        outbox.add(
            (1...70).map {
                OutboxRow(outbox.row("\($0)", .critical).message, to: "a", origin: .suppressed, notBefore: due)
            }
        )
        outbox.run(until: 600)
        #expect(outbox.sent.map(\.second) == [60, 60])
        #expect(outbox.sent.allSatisfy { $0.row.message.severity == .critical })
        let lines = outbox.sent.flatMap { $0.row.message.text.split(separator: "\n").dropFirst() }
        #expect(lines == (1...70).map { "- heal: text of \($0)" })
    }

    private static func page(_ id: String, at seconds: Int64, in outbox: SchedulerFixture) -> OutboxRow {
        let time = Instant(milliseconds: seconds * 1_000)
        return OutboxRow(
            outbox.row(id, of: "run").message,
            to: "a",
            origin: .escalation,
            notBefore: time,
            escalation: "key"
        )
    }

    @Test func `a scheduled row waits, blocks nothing and expires from its own time`() {
        var outbox = SchedulerFixture { $0.expiry = .minutes(1) }
        outbox.add([Self.page("later", at: 300, in: outbox), outbox.row("now", of: "run")])
        outbox.run(until: 600)
        #expect(outbox.sentIDs == ["now", "later"] && outbox.sent.map(\.second) == [0, 300])
    }

    @Test func `of several due rows with one key only the latest is sent`() {
        var outbox = SchedulerFixture()
        outbox.run(until: 250)
        outbox.add([200, 100, 300].map { Self.page("\($0)", at: $0, in: outbox) })
        outbox.run(until: 600)
        #expect(outbox.sentIDs == ["200", "300"] && outbox["100"]?.state == .cancelled)
    }

    @Test func `a withdrawn row is not retried, and its attempt in progress still holds the order`() {
        var outbox = SchedulerFixture()
        outbox.add([outbox.row("1", of: "run"), outbox.row("2", of: "run")])
        let sends = outbox.scheduler.advance(to: outbox.now).sends
        outbox.scheduler.withdraw(sends, at: outbox.now)
        outbox.run(until: 1)
        #expect(outbox.sent.isEmpty)
        outbox.scheduler.finish(sends[0], DeliveryAttempt(.failed("down")), at: outbox.now)
        outbox.run(until: 600)
        #expect(outbox.sentIDs == ["2"] && outbox["1"]?.state == .cancelled)
    }

    @Test func `cancelling a key removes the rows below it from the same changes`() {
        let outbox = SchedulerFixture()
        let rows = ["a", "a b", "ab"].map { OutboxRow(outbox.row($0).message, to: "a", origin: .run, escalation: $0) }
        var changes = OutboxChanges(added: rows)
        changes.cancel("a", at: outbox.now)
        #expect(changes.added.map(\.escalation) == ["ab"])
    }

    @Test func `a follow-up goes to the recipients of earlier rows, and again after a late fallback`() {
        let outbox = SchedulerFixture()
        var message = outbox.row("end", of: "run").message
        let first = outbox.row("m", of: "run").message
        message.kind = .runHealed
        var rows = [
            OutboxRow(first, to: "app", origin: .run), OutboxRow(first, to: "mail", origin: .run),
            OutboxRow(first, to: "app", origin: .escalation, recipients: ["ada"]),
            OutboxRow(first, to: "app", origin: .escalation, recipients: ["lin"], notBefore: outbox.now + .minutes(5)),
            OutboxRow(message, to: "", origin: .followUp),
        ]
        for index in rows.indices {
            rows[index].number = Int64(index + 1)
        }
        var changes = OutboxChanges()
        changes.addressFollowUps(in: rows, to: ["app", "pager"], at: outbox.now)
        #expect(Set(changes.added.map { [$0.channel] + $0.recipients }) == [["app"], ["app", "ada"]])
        #expect(changes.updated.map(\.state) == [.addressed])
        rows[4].state = .addressed
        changes = OutboxChanges()
        changes.addressFollowUps(in: rows + [rows[1].copy(for: "pager")], to: ["app", "pager"], at: outbox.now)
        #expect(changes.added.map(\.channel) == ["pager"])
    }

    @Test(arguments: [["a"], []]) func `a follow-up keeps its place among the messages`(threads: [String]) {
        var fixture = SchedulerFixture()
        var rows = ["question", "remark", "answer", "failure"].map {
            fixture.row($0, of: "run", $0 == "remark" ? .info : .critical)
        }
        (rows[2].channel, rows[2].message.kind) = ("", .approvalClosed)
        for index in rows.indices { rows[index].number = Int64(index + 1) }
        var changes = OutboxChanges()
        changes.addressFollowUps(in: rows, to: Set(threads), at: fixture.now)
        fixture.scheduler.add([rows[0], rows[1], rows[3]] + changes.added, at: fixture.now)
        fixture.run(until: 10)
        #expect(fixture.sentIDs == ["question", "remark", "answer", "failure"])
    }
}
