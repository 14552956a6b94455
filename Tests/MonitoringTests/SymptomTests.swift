// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import Monitoring
import RunActions
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

/// Triggers over symptoms, which leave a node's health alone.
@Suite struct SymptomTests {
    private static func fixture(
        trigger: String = """
        for_each: { as: n, in: nodes }, condition: "has_symptom(n, 'lag')", parameters: { group: "symptom(n, 'lag')" }, for: 1m
        """,
        _ change: (inout Inventory) -> Void = { _ in }
    ) throws -> MonitorFixture {
        let plan = try PlanFixture.plan(
            """
            runbook: heal
            parameters: { group: { type: string, default: all } }
            targets: { nodes: { role: node } }
            triggers: [{ \(trigger) }]
            autonomy: automatic
            steps: [{ finish: { outcome: succeeded } }]
            """
        )
        var inventory = MonitorFixture.inventory(nodes: 3)
        inventory.nodes = inventory.nodes.map { $0.name == "n3" ? $0 : $0.reporting(["lag"]) }
        change(&inventory)
        var fixture = MonitorFixture([plan], inventory: inventory)
        fixture.report("lag", .string(""), from: "n1", "n2")
        fixture.wait(.minutes(1))
        return fixture
    }

    @Test func `a symptom starts a run with its text, and the problem ends when it is seen to be gone`() throws {
        var fixture = try Self.fixture()
        #expect(fixture.launches.isEmpty && fixture.notified == [])
        fixture.report("lag", .string("billing"), from: "n2")
        fixture.wait(.seconds(90))
        let launch = try #require(fixture.launches.first)
        #expect(launch.parameters["group"] == .string("billing"))
        #expect(launch.reason.hasSuffix("n2 reports lag (billing)"), "\(launch.reason)")
        #expect(fixture.machine.health(of: "n2") == .up)

        fixture.end(1)
        fixture.report("lag", .unknown("timed out"), from: "n2")
        fixture.wait(.seconds(30))
        #expect(fixture.machine.openProblems.count == 1)
        fixture.report("lag", .string(""), from: "n2")
        fixture.wait(.seconds(30))
        #expect(fixture.machine.openProblems.isEmpty && fixture.launches.count == 1)
    }

    @Test func `one failed probe is not reported, and a monitor that keeps failing is`() throws {
        var fixture = try Self.fixture(trigger: #"condition: "nodes.exists(n, has_symptom(n, 'lag'))""#)
        fixture.symptoms["n1"] = nil
        fixture.wait(.seconds(45))
        #expect(fixture.notified == [])
        fixture.wait(.minutes(1))
        #expect(fixture.notified.count == 1 && fixture.launches.isEmpty)
        #expect(fixture.notified.first?.contains("the monitor 'symptoms' cannot read n1: timed out") == true)
    }

    @Test func `a symptom over a list names the elements that have it`() throws {
        let text = "['é', 'legacy', 'fine', 'orders'].exists(c, c.size() == 6 && result.open)"
        var monitor = NodeMonitor(name: "symptoms", probe: .tcp(port: "app"))
        let value = Expression(try #require(CELExpression.parse(text).0), place: Place(line: 1, column: 1))
        monitor.symptoms = [Symptom(name: "failed", value: value)]
        let node = MonitorFixture.inventory(nodes: 1).nodes[0]
        let facts = monitor.judged(
            ["answered": .bool(true), "open": .bool(true)],
            about: node,
            asking: .tcp(port: "app")
        )
        #expect(
            facts["symptoms.failed"] == .bool(true)
                && facts["symptoms.failed.subjects"] == .strings(["legacy", "orders"])
        )
    }

    @Test func `a node without a health monitor still reports symptoms`() throws {
        var fixture = try Self.fixture { $0.nodes[0].monitor = nil }
        fixture.report("lag", .string("billing"), from: "n1")
        fixture.wait(.seconds(90))
        #expect(fixture.launches.count == 1)
    }

    @Test func `a pending symptom does not delay the page for a node that is down`() throws {
        var fixture = try Self.fixture(trigger: #"condition: "nodes.exists(n, has_symptom(n, 'lag'))", for: 6h"#)
        fixture.report("lag", .string("billing"), from: "n1")
        fixture.wait(.minutes(1))
        fixture.answer(["serving": .bool(false)], from: "n3")
        fixture.wait(.minutes(2))
        #expect(fixture.notified.contains { $0.hasPrefix("n3 is down") }, "\(fixture.notified)")
    }
}
