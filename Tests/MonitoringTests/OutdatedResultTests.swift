// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// Conditions whose latest results are older than a run that may have cured them.
@Suite struct OutdatedResultTests {
    /// Returns a monitor that has just seen a symptom on n1, which a runbook repairs after a minute.
    private static func fixture(
        every interval: Milliseconds,
        settings: MonitorSettings = MonitorFixture.settings()
    ) throws -> MonitorFixture {
        let plan = try PlanFixture.plan(
            """
            runbook: heal
            targets: { nodes: { role: node } }
            parameters: { node: { type: string, default: n1 } }
            triggers:
              - { for_each: { as: n, in: nodes }, condition: "has_symptom(n, 'lag')", parameters: { node: n.name }, for: 1m }
            autonomy: automatic
            steps: [{ finish: { outcome: succeeded } }]
            """
        )
        var inventory = MonitorFixture.inventory(nodes: 3)
        inventory.nodes = inventory.nodes.map { $0.reporting(["lag"], every: interval) }
        var fixture = MonitorFixture([plan], inventory: inventory, settings: settings)
        fixture.report("lag", .string(""), from: "n1", "n2", "n3")
        fixture.wait(.minutes(1))
        fixture.report("lag", .string("billing"), from: "n1")
        for _ in 0..<(interval.count / 1000) where fixture.decision()?.kind != .holding { fixture.wait(.seconds(1)) }
        try #require(fixture.decision()?.kind == .holding)
        return fixture
    }

    /// Ends a manual run that has changed n1.
    private static func change(in fixture: inout MonitorFixture, run: RunID) {
        let now = fixture.now
        fixture.send(.asked(run, runbook: "job", by: "ada", isAnyway: false, locks: [], parameters: [:], at: now))
        fixture.send(.runChanged(run, "n1", at: now))
        fixture.send(.runEnded(run, .succeeded, at: now))
    }

    @Test(arguments: [true, false])
    func `after a run has changed a node, a condition waits for an extra probe by its slow monitor`(lasts: Bool) throws
    {
        var fixture = try Self.fixture(every: .minutes(10))
        fixture.wait(.seconds(55))
        fixture.report("lag", .string(lasts ? "billing" : ""), from: "n1")
        Self.change(in: &fixture, run: "manual")
        fixture.wait(.seconds(9))
        #expect(fixture.launches.isEmpty)
        fixture.wait(.seconds(2))
        #expect(fixture.launches.count == (lasts ? 1 : 0), "\(fixture.decided.map(\.reason))")
        #expect(fixture.notified == [])
    }

    @Test(arguments: [true, false])
    func `an unanswered extra probe is tried three times, and then the old result stays`(isBack: Bool) throws {
        var fixture = try Self.fixture(every: .minutes(30))
        fixture.wait(.seconds(55))
        Self.change(in: &fixture, run: "manual")
        fixture.symptoms["n1"] = nil
        fixture.wait(.seconds(25))
        #expect(fixture.launches.isEmpty)
        if isBack { fixture.report("lag", .string(""), from: "n1") }
        fixture.wait(.seconds(10))
        #expect(fixture.launches.count == (isBack ? 0 : 1))
        #expect(fixture.notified == [])
    }

    @Test func `a job in every minute delays a repair by one probe, also if all monitors are slow`() throws {
        var fixture = try Self.fixture(every: .minutes(1), settings: MonitorFixture.settings { $0.every = .minutes(1) })
        fixture.wait(.seconds(55))
        Self.change(in: &fixture, run: "manual")
        fixture.wait(.seconds(11))
        #expect(fixture.launches.count == 1)
    }

    @Test func `a cure by the second run of a runbook is seen too`() throws {
        var fixture = try Self.fixture(every: .minutes(10))
        Self.change(in: &fixture, run: "first")
        fixture.wait(.seconds(55))
        fixture.report("lag", .string(""), from: "n1")
        Self.change(in: &fixture, run: "second")
        fixture.wait(.minutes(5))
        #expect(fixture.launches.isEmpty && fixture.notified == [])
    }

    @Test(arguments: [Milliseconds.seconds(10), .minutes(10)])
    func `a runbook that changes a node again and again does not keep its repair waiting`(interval: Milliseconds) throws
    {
        var fixture = try Self.fixture(every: interval)
        for number in 1...35 {
            fixture.wait(.seconds(2))
            Self.change(in: &fixture, run: RunID("manual-\(number)"))
        }
        #expect(fixture.launches.count == 1)
    }

    @Test(arguments: [true, false])
    func `a repair is judged by a new result of its slow monitor`(hasHelped: Bool) throws {
        var fixture = try Self.fixture(every: .minutes(30))
        fixture.wait(.seconds(61))
        try #require(fixture.launches.count == 1)
        fixture.report("lag", .string(hasHelped ? "" : "billing"), from: "n1")
        fixture.end(1, hasActed: true)
        fixture.wait(.seconds(35))
        let pages = fixture.notified.filter { $0.contains("but its trigger has been true") }
        #expect(pages.count == (hasHelped ? 0 : 1), "\(fixture.notified)")
        #expect(fixture.machine.openProblems.isEmpty == hasHelped)
    }

    @Test func `a frequent job delays the page for a repair that has not helped by at most a minute`() throws {
        var fixture = try Self.fixture(every: .minutes(30))
        fixture.wait(.seconds(61))
        fixture.end(1, hasActed: true)
        for number in 1...15 {
            fixture.wait(.seconds(5))
            Self.change(in: &fixture, run: RunID("manual-\(number)"))
        }
        #expect(fixture.notified.count { $0.contains("but its trigger has been true") } == 1)
    }
}
