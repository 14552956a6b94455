// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import Testing

@testable import Outbox

/// Backoff, rate limits, order, expiry and fallback.
@Suite struct RetryTests {
    @Test func `a failure is reported after three attempts, and delivery continues with backoff`() {
        var outbox = SchedulerFixture()
        outbox.fail(until: 200)
        outbox.add([outbox.row("m")])
        outbox.run(until: 10)
        #expect(outbox["m"]?.result.failure == "down; delivery continues until 1970-01-02T00:00:00.000Z")
        #expect(outbox.statuses["a"]?.isFailing(at: outbox.now) == true)
        outbox.run(until: 600)
        #expect(outbox.sent.map(\.second) == [0, 1, 3, 8, 16, 32, 64, 124, 184, 244])
        #expect(outbox.seconds(of: .failed, "m") == [3])
        #expect(outbox["m"]?.state == .delivered)
        #expect(outbox.statuses["a"] == ChannelStatus())
    }

    @Test func `a rejection and an unknown channel end at once`() {
        var outbox = SchedulerFixture()
        outbox.fail(with: .rejected("404"))
        let unknown = OutboxRow(outbox.row("u").message, to: "absent", origin: .run)
        outbox.add([outbox.row("m"), unknown])
        outbox.run(until: 600)
        #expect(outbox.sentIDs == ["m"])
        #expect(outbox["m"]?.state == .failed && outbox["m"]?.result.failure == "404")
        #expect(outbox.rows[unknown.id]?.state == .failed)
    }

    @Test func `an audit checkpoint is retried after a rejection`() {
        var outbox = SchedulerFixture()
        outbox.fail(until: 30, with: .rejected("404"))
        outbox.add([OutboxRow(outbox.row("m").message, to: "a", origin: .audit)])
        outbox.run(until: 100)
        #expect(outbox["m"]?.state == .delivered)
    }

    @Test func `a row expires`() {
        var outbox = SchedulerFixture { $0.expiry = .minutes(5) }
        outbox.fail()
        outbox.add([outbox.row("m")])
        outbox.run(until: 900)
        #expect(outbox.seconds(of: .expired, "m") == [300])
        #expect(outbox["m"]?.state == .expired && outbox.sent.allSatisfy { $0.second < 300 })
    }

    @Test func `a row that expires before its first result still reaches the fallback`() {
        var outbox = SchedulerFixture { ($0.expiry, $0.fallback) = (.seconds(2), "b") }
        outbox.fail()
        outbox.add([outbox.row("m")])
        outbox.run(until: 60)
        #expect(outbox.sent.map(\.row.channel) == ["a", "a", "b"])
    }

    @Test func `a channel keeps its interval, and sends critical messages first`() {
        var outbox = SchedulerFixture { $0.interval = .seconds(2) }
        outbox.add([outbox.row("1"), outbox.row("2"), outbox.row("3", .critical)])
        outbox.run(until: 60)
        #expect(outbox.sentIDs == ["3", "1", "2"])
        #expect(outbox.sent.map(\.second) == [0, 2, 4])
    }

    @Test func `Retry-After holds the whole channel, and uses up no attempts`() {
        var outbox = SchedulerFixture()
        outbox.fail(until: 100, with: .limited("429", retryAfter: .seconds(25)))
        outbox.add([outbox.row("1")])
        outbox.run(until: 80)
        outbox.add([outbox.row("2", .critical)])
        outbox.run(until: 600)
        #expect(outbox.sent.map(\.second) == [0, 25, 50, 75, 100, 100])
        #expect(!outbox.events.contains { $0.kind == .failed })
    }

    @Test func `a long Retry-After is reported at once, outlasts a restart and drops nothing`() throws {
        var outbox = SchedulerFixture()
        outbox.fail(until: 1, with: .limited("429", retryAfter: .minutes(10)))
        outbox.add([outbox.row("m", .critical)])
        outbox.run(until: 5)
        #expect(outbox.seconds(of: .failed, "m") == [0])
        outbox.scheduler = OutboxScheduler(policies: outbox.scheduler.policies, statuses: outbox.statuses)
        let stored = try #require(outbox["m"])
        outbox.scheduler.add([stored], at: outbox.now)
        outbox.run(until: 900)
        #expect(outbox.sent.map(\.second) == [0, 600])
        #expect(outbox["m"]?.state == .delivered)
    }

    @Test func `a row that gets no turn is reported after two minutes`() {
        var outbox = SchedulerFixture { $0.interval = .minutes(3) }
        outbox.add([outbox.row("1"), outbox.row("2")])
        outbox.run(until: 600)
        #expect(outbox.seconds(of: .failed, "2") == [120.001])
        #expect(outbox.seconds(of: .delivered, "2") == [180])
    }

    @Test func `an incident keeps its order, without delaying its later steps or other incidents`() {
        var outbox = SchedulerFixture()
        outbox.answer = { row, second in
            DeliveryAttempt(row.message.id == "1" && second < 60 ? .failed("x") : .accepted)
        }
        outbox.add([outbox.row("1", of: "run")])
        outbox.run(until: 20)
        outbox.add([outbox.row("2", of: "run", .critical), outbox.row("other")])
        outbox.run(until: 600)
        #expect(outbox.events.filter { $0.kind == .delivered }.map(\.id) == ["other", "1", "2"])
        #expect(outbox.seconds(of: .failed, "2") == [20])
    }

    @Test func `a failing channel gets one retry at a time, and its backlog follows the first success`() {
        var outbox = SchedulerFixture()
        outbox.fail(until: 300)
        outbox.add((1...30).map { outbox.row("\($0)") })
        outbox.run(until: 400)
        let probes = outbox.sent.map(\.second).filter { $0 > 3 && $0 < 300 }
        #expect(!probes.isEmpty && zip(probes, probes.dropFirst()).allSatisfy { $1 - $0 >= 5 })
        #expect(outbox.rows.values.allSatisfy { $0.state == .delivered })
    }

    @Test func `a channel has at most four attempts in progress, and delays no other`() {
        var outbox = SchedulerFixture()
        outbox.add((1...9).map { outbox.row("\($0)") } + [OutboxRow(outbox.row("x").message, to: "b", origin: .run)])
        let first = outbox.scheduler.advance(to: outbox.now)
        #expect(first.sends.map(\.message.id) == ["1", "2", "3", "4", "x"] && !first.isSettled)
        let second = outbox.scheduler.advance(to: outbox.now)
        #expect(second.sends.isEmpty)
    }

    @Test func `the fallback gets one copy with the same id, and the channel keeps trying`() {
        var outbox = SchedulerFixture { $0.fallback = "b" }
        outbox.fail(until: 60)
        var row = outbox.row("m")
        row.recipients = ["ada@example.org"]
        outbox.add([row])
        outbox.run(until: 600)
        let copies = outbox.sent.filter { $0.row.channel == "b" }
        #expect(copies.map(\.second) == [3] && copies.map(\.row.message) == [row.message])
        #expect(copies.first?.row.recipients == [])
        #expect(outbox["m"]?.state == .delivered)
    }

    @Test func `only the remaining recipients are retried, and they delay no later message`() {
        var outbox = SchedulerFixture()
        outbox.answer = { row, _ in
            var attempt = DeliveryAttempt(row.message.id == "1" ? .failed("full") : .accepted)
            attempt.remainingRecipients = row.message.id == "1" ? ["lin"] : []
            return attempt
        }
        outbox.add([outbox.row("1", of: "run"), outbox.row("2", of: "run")])
        outbox.run(until: 5)
        #expect(outbox.sent.prefix(2).map(\.row.remainingRecipients) == [[], ["lin"]])
        #expect(outbox["1"]?.result.failure == nil && outbox["1"]?.result.warning != nil)
        #expect(outbox.seconds(of: .delivered, "2") == [3])
    }

    @Test func `one person's failing address neither blocks nor fails the pages of others`() {
        var outbox = SchedulerFixture()
        outbox.answer = { row, _ in DeliveryAttempt(row.recipients == ["ada"] ? .failed("450") : .accepted) }
        let pages = ["ada", "lin", "kim"].map { name in
            var row = outbox.row(name, of: "run", .critical)
            row.recipients = [name]
            return row
        }
        outbox.add(Array(pages.prefix(2)))
        outbox.run(until: 100)
        outbox.add([pages[2]])
        outbox.run(until: 200)
        #expect(outbox.events.map(\.id) == ["ada", "lin", "kim"])
        #expect(outbox.events.map(\.kind) == [.failed, .delivered, .delivered])
        #expect(outbox.events.map(\.second) == [3, 3, 100] && outbox["ada"]?.state == .pending)
    }

    @Test func `a full queue rejects only routine messages`() {
        var outbox = SchedulerFixture()
        outbox.add((0...OutboxLimits.queueLength).map { outbox.row("\($0)") } + [outbox.row("page", .critical)])
        let decisions = outbox.scheduler.advance(to: outbox.now)
        #expect(decisions.changes.updated.map(\.message.id) == ["\(OutboxLimits.queueLength)"])
        #expect(decisions.sends.first?.message.id == "page")
    }
}
