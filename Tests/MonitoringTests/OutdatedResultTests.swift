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
    private static func plan(title: String = "Heal", when condition: String = "has_symptom(n, 'lag')") throws -> Plan {
        try PlanFixture.plan(
            """
            runbook: heal
            title: \(title)
            targets: { nodes: { role: node } }
            parameters: { node: { type: string, default: n1 } }
            triggers:
              - { for_each: { as: n, in: nodes }, condition: "\(condition)", parameters: { node: n.name }, for: 1m }
            autonomy: automatic
            steps: [{ finish: { outcome: succeeded } }]
            """
        )
    }

    private static func inventory(every interval: Milliseconds) -> Inventory {
        var inventory = MonitorFixture.inventory(nodes: 3)
        inventory.nodes = inventory.nodes.map { $0.reporting(["lag"], every: interval) }
        return inventory
    }

    /// Returns a monitor that has just seen a symptom on n1, which a runbook repairs after a minute.
    private static func fixture(
        every interval: Milliseconds,
        settings: MonitorSettings = MonitorFixture.settings()
    ) throws -> MonitorFixture {
        var fixture = MonitorFixture([try Self.plan()], inventory: Self.inventory(every: interval), settings: settings)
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

    @Test(arguments: [true, false], [true, false])
    func `a failed extra probe is tried three times, and then the old result stays`(isBack: Bool, answers: Bool) throws
    {
        var fixture = try Self.fixture(every: .minutes(30))
        fixture.wait(.seconds(55))
        Self.change(in: &fixture, run: "manual")
        fixture.symptoms["n1"] = answers ? ["answered": .bool(true), "problem": .string("status 503")] : nil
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

    @Test func `a job that runs every few seconds does not keep its own cure from being seen`() throws {
        var fixture = try Self.fixture(every: .minutes(30))
        fixture.report("lag", .string(""), from: "n1")
        for number in 1...30 {
            fixture.wait(.seconds(5))
            Self.change(in: &fixture, run: RunID("manual-\(number)"))
        }
        #expect(fixture.launches.isEmpty && fixture.notified == [])
    }

    @Test(arguments: [Milliseconds.seconds(15), .minutes(2)])
    func `a cure that shows late is seen before the slow monitor's next turn`(delay: Milliseconds) throws {
        var fixture = try Self.fixture(every: .minutes(30))
        fixture.wait(.seconds(61))
        fixture.end(1, hasActed: true)
        fixture.wait(delay)
        fixture.report("lag", .string(""), from: "n1")
        fixture.wait(.minutes(2))
        #expect(fixture.machine.openProblems.isEmpty)
        #expect(fixture.notified.contains { $0.contains("but its trigger has been true") } == (delay == .minutes(2)))
    }

    @Test func `a slow monitor of health sees a repaired node up, with six extra probes`() throws {
        var inventory = MonitorFixture.inventory(nodes: 3)
        inventory.nodes[0].monitors = [NodeMonitor(probe: .tcp(port: "app"), every: .minutes(30))]
        var fixture = MonitorFixture([try Self.plan(when: "n.health == 'down'")], inventory: inventory)
        fixture.answer(["serving": .bool(false), "answered": .bool(true)], from: "n1")
        for _ in 0..<1_000 where fixture.launches.isEmpty { fixture.wait(.seconds(10)) }
        try #require(fixture.launches.count == 1)
        fixture.answer(["serving": .bool(true)], from: "n1")
        let end = fixture.now
        fixture.end(1, hasActed: true)
        fixture.wait(.seconds(25))
        #expect(fixture.machine.health(of: "n1") == .up)
        fixture.wait(.minutes(20))
        let times = fixture.healthChecks.filter { $0.node == "n1" && $0.at > end }.map { $0.at.elapsed(since: end) }
        #expect(times == [10, 20, 40, 80, 160, 320].map(Milliseconds.seconds))
    }

    @Test func `a repair whose node has passed its latest probe does not page`() throws {
        var fixture = MonitorFixture([try Self.plan(when: "n.health == 'down'")], down: ["n1"])
        for _ in 0..<100 where fixture.launches.isEmpty { fixture.wait(.seconds(1)) }
        try #require(fixture.launches.count == 1)
        fixture.end(1, hasActed: true)
        fixture.wait(.seconds(25))
        fixture.answer(["serving": .bool(true)], from: "n1")
        fixture.wait(.seconds(10))
        try #require(fixture.machine.health(of: "n1") == .down)
        fixture.wait(.minutes(2))
        #expect(fixture.machine.openProblems.isEmpty)
        #expect(!fixture.notified.contains { $0.contains("but its trigger has") }, "\(fixture.notified)")
    }

    @Test(arguments: [true, false])
    func `a slow monitor is asked again when a hold ends`(lasts: Bool) throws {
        var fixture = try Self.fixture(every: .minutes(30))
        let hold = Hold(nodes: ["n1"], by: "ada", reason: "cleanup", since: fixture.now, until: nil)
        fixture.send(.holdsChanged([hold], at: fixture.now))
        fixture.wait(.minutes(2))
        fixture.report("lag", .string(lasts ? "billing" : ""), from: "n1")
        fixture.send(.holdsChanged([], at: fixture.now))
        fixture.wait(.minutes(3))
        #expect(fixture.launches.count == (lasts ? 1 : 0))
    }

    @Test func `an extra probe does not take a symptom of the restart for a new fault`() throws {
        var inventory = MonitorFixture.inventory(nodes: 3)
        inventory.nodes = inventory.nodes.map { $0.reporting(["lag", "errors"], every: .minutes(30)) }
        let plan = try Self.plan(when: "has_symptom(n, 'lag') || has_symptom(n, 'errors')")
        var fixture = MonitorFixture([plan], inventory: inventory)
        fixture.report("errors", .bool(false), from: "n1", "n2", "n3")
        fixture.report("lag", .string(""), from: "n2", "n3")
        fixture.report("lag", .string("billing"), from: "n1")
        for _ in 0..<2_000 where fixture.launches.isEmpty { fixture.wait(.seconds(1)) }
        try #require(fixture.launches.count == 1)
        fixture.end(1, hasActed: true)
        fixture.report("lag", .string(""), from: "n1")
        fixture.report("errors", .bool(true), from: "n1")
        fixture.wait(.seconds(45))
        #expect(fixture.machine.openProblems.isEmpty)
        #expect(!fixture.notified.contains { $0.contains("but its trigger has") }, "\(fixture.notified)")
    }

    @Test func `a repair keeps waiting for a new result while the node restarts`() throws {
        var fixture = try Self.fixture(every: .minutes(30))
        fixture.wait(.seconds(50))
        fixture.answer(["serving": .bool(false), "answered": .bool(false)], from: "n1")
        fixture.symptoms["n1"] = nil
        fixture.wait(.seconds(5))
        Self.change(in: &fixture, run: "manual")
        fixture.wait(.seconds(28))
        try #require(fixture.machine.health(of: "n1") == .down)
        fixture.answer(["serving": .bool(true)], from: "n1")
        fixture.report("lag", .string(""), from: "n1")
        fixture.wait(.minutes(2))
        #expect(fixture.launches.isEmpty)
    }

    @Test func `an edited runbook does not wait for the next turn of a slow monitor`() throws {
        var fixture = try Self.fixture(every: .minutes(30))
        fixture.reconfigure([try Self.plan(title: "Edited")], inventory: Self.inventory(every: .minutes(30)))
        fixture.wait(.seconds(75))
        #expect(fixture.launches.count == 1)
    }
}
