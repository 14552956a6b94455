// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProblemTracking
import RunPlan
import RunVocabulary
import Testing

/// Tests failures that persist across a daemon restart.
@Suite struct RestartTests {
    private static let down: [String: Fact] = ["serving": .bool(false), "answered": .bool(false)]

    /// Returns a monitor whose condition must hold for five minutes and has held for two at shutdown.
    private static func interrupted() throws -> MonitorFixture {
        var first = MonitorFixture([try MonitorFixture.plan(trigger: "for: 5m")], answers: ["n1": self.down])
        first.wait(.minutes(2))
        #expect(first.machine.memory.count == 1)
        return first
    }

    private static func next(
        after first: MonitorFixture,
        _ pause: Milliseconds,
        n1: [String: Fact]
    ) throws -> MonitorFixture {
        MonitorFixture(
            [try MonitorFixture.plan(trigger: "for: 5m")],
            watchedUntil: first.now,
            memory: first.machine.memory,
            answers: ["n1": n1],
            at: first.now + pause
        )
    }

    @Test func `exits count towards a crash loop across restarts and a rename`() {
        var (watching, inventory) = (MonitorFixture([]), MonitorFixture.inventory(nodes: 3))
        for name in ["n1", "n1", "renamed"] {
            #expect(watching.notified == [])
            inventory.nodes[0].name = NodeName(name)
            watching = MonitorFixture([], inventory: inventory, records: watching.records, at: watching.now)
            watching.answer(Self.down, from: name)
            watching.wait(.seconds(10))
            watching.answer(["serving": .bool(true)], from: name)
            watching.wait(.seconds(70))
        }
        #expect(watching.notices.map(\.title) == ["renamed is in a crash loop"])
    }

    @Test func `only transitions are stored`() {
        var watching = MonitorFixture([])
        watching.wait(.minutes(5))
        #expect(watching.records == nil)
        watching.answer(Self.down, from: "n1")
        watching.wait(.minutes(1))
        let stored = watching.records
        watching.wait(.minutes(10))
        #expect(stored != nil && watching.records == stored)
    }

    @Test func `a restart does not reset a pending condition`() throws {
        var second = try Self.next(after: try Self.interrupted(), .seconds(10), n1: Self.down)
        second.wait(.minutes(2))
        #expect(second.launches.isEmpty)
        second.wait(.minutes(1))
        #expect(second.launches.count == 1)
    }

    @Test func `a pending condition resets after a long gap or a recovery`() throws {
        let first = try Self.interrupted()
        var late = try Self.next(after: first, .minutes(2), n1: Self.down)
        late.wait(.minutes(4))
        #expect(late.launches.isEmpty)
        late.wait(.minutes(2))
        #expect(late.launches.count == 1)

        var mended = try Self.next(after: first, .seconds(10), n1: ["serving": .bool(true)])
        mended.wait(.seconds(15))
        #expect(mended.machine.memory.isEmpty)
        mended.answer(Self.down, from: "n1")
        mended.wait(.minutes(4))
        #expect(mended.launches.isEmpty)
    }
}
