// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

@testable import Monitoring

/// Tests triggers with `for_each`.
@Suite struct NodeTriggerTests {
    private static let down: [String: Fact] = ["serving": .bool(false)]
    private static let up: [String: Fact] = ["serving": .bool(true)]
    private static let unattended = MonitorFixture.settings { $0.asksIfSeveralDown = false }

    private static func plan(_ condition: String = "n.health == 'down'", _ more: String = "") throws -> Plan {
        try PlanFixture.plan(
            """
            runbook: heal
            parameters: { node: { type: string }, triggered: { type: bool, default: false } }
            targets:
              nodes: { role: node }
            triggers:
              - for_each: { as: n, in: nodes }
                condition: "\(condition)"
                parameters: { node: n.name, triggered: "true" }
                for: 2m
                \(more)
            autonomy: automatic
            steps:
              - id: done
                finish: { outcome: succeeded }
            """
        )
    }

    private static func nodes(_ watching: MonitorFixture) -> [String] {
        watching.launches.compactMap { $0.parameters["node"]?.text }
    }

    @Test func `each node has its own hold time, subject and run`() throws {
        var watching = MonitorFixture([try Self.plan()], nodes: 10, settings: Self.unattended, down: ["n7"])
        watching.wait(.seconds(70))
        watching.answer(Self.down, from: "n2")
        watching.wait(.seconds(40))
        let runbook = watching.machine.runbooks[0]
        let (first, second) = (try #require(runbook.pendingUntil(for: "n7")), runbook.pendingUntil(for: "n2"))
        #expect(try first + .minutes(1) < #require(second) && runbook.pendingUntil(for: "n1") == nil)
        #expect(watching.machine.outlook(of: "heal")?.contains("for n7, the trigger is pending") == true)
        watching.wait(.seconds(30))
        #expect(Self.nodes(watching) == ["n7"])
        watching.wait(.minutes(2))
        #expect(Self.nodes(watching) == ["n7", "n2"] && Set(watching.launches.map(\.subject)).count == 2)
        #expect(watching.launches.allSatisfy { !$0.plan.hasEntryGate })
    }

    @Test func `a start needs approval while several nodes are down`() throws {
        var watching = MonitorFixture([try Self.plan()], nodes: 10, down: ["n1"])
        watching.wait(.minutes(3))
        watching.answer(Self.down, from: "n2")
        watching.wait(.minutes(3))
        #expect(watching.launches.map(\.plan.hasEntryGate) == [false, true])
        #expect(watching.decided.last?.reason.contains("2 of its 10 nodes are down") == true)
    }

    @Test func `without approvers nothing starts above the panic threshold, and the rest starts below it`() throws {
        let down: [NodeName] = ["n1", "n2", "n3"]
        var settings = Self.unattended
        settings.entryApprovers = []
        var watching = MonitorFixture([try Self.plan()], nodes: 5, settings: settings, down: down)
        watching.wait(.minutes(5))
        #expect(watching.launches.isEmpty && watching.decision()?.reason.contains("panic threshold") == true)
        #expect(watching.notified.contains { $0.contains("selfheal run heal --param") }, "\(watching.notified)")
        watching.answer(Self.up, from: "n1")
        watching.wait(.minutes(1))
        #expect(Self.nodes(watching) == ["n2", "n3"])
    }

    @Test(arguments: [
        "n.health == 'down'", "n.health == 'down' && size(nodes.filter(m, m.serving)) >= quorum(nodes)",
        "n.health == 'down' && nodes.exists(m, m != n && m.serving)",
    ])
    func `an unknown node keeps no other from firing or resolving`(condition: String) throws {
        var watching = MonitorFixture([try Self.plan(condition)], nodes: 5, down: ["n2"])
        watching.answer(MonitorFixture.silence, from: "n1")
        watching.wait(.minutes(3))
        #expect(Self.nodes(watching) == ["n2"])
        let subject = watching.launches.first?.subject
        #expect(watching.machine.runbooks[0].end(of: subject) == nil)
        watching.answer(MonitorFixture.silence, from: "n2")
        watching.wait(.minutes(1))
        #expect(watching.machine.runbooks[0].end(of: subject) == nil)
        watching.answer(Self.up, from: "n2")
        watching.wait(.minutes(1))
        #expect(watching.machine.runbooks[0].end(of: subject) != nil)
    }

    @Test func `a flapping node keeps no other from firing`() throws {
        var watching = MonitorFixture([try Self.plan()], nodes: 5)
        for round in 0..<8 {
            watching.answer(round.isMultiple(of: 2) ? Self.down : Self.up, from: "n1")
            watching.wait(.seconds(30))
        }
        watching.answer(Self.down, from: "n2")
        watching.wait(.minutes(3))
        #expect(watching.machine.flappingNodes == ["n1"] && Self.nodes(watching) == ["n2"])
    }

    @Test func `a false clause about the other nodes is explained for the node that is down`() throws {
        let plan = try Self.plan("n.health == 'down' && size(nodes.filter(m, m.serving)) >= 3")
        var watching = MonitorFixture([plan], down: ["n2"])
        watching.wait(.minutes(3))
        #expect(watching.launches.isEmpty && watching.decision()?.reason.hasPrefix("for n2, ") == true)
    }

    @Test func `a restart keeps each node's pending time, and does not repeat a run`() throws {
        var first = MonitorFixture([try Self.plan()], nodes: 10, settings: Self.unattended, down: ["n1"])
        first.wait(.minutes(3))
        first.end(1, .failed)
        first.answer(Self.down, from: "n2")
        first.wait(.seconds(100))
        var second = MonitorFixture(
            [try Self.plan()],
            nodes: 10,
            settings: Self.unattended,
            watchedUntil: first.now,
            down: ["n1", "n2", "n3"],
            memory: first.machine.memory,
            at: first.now
        )
        second.wait(.minutes(1))
        #expect(Self.nodes(second) == ["n2"])
    }

    @Test func `a reload repeats no run, and resolves the trigger of a removed node`() throws {
        var watching = MonitorFixture([try Self.plan()], nodes: 10, settings: Self.unattended, down: ["n1", "n10"])
        watching.wait(.minutes(3))
        watching.end(1, .failed)
        watching.reconfigure([try Self.plan()], nodes: 9, settings: Self.unattended)
        watching.wait(.minutes(20))
        #expect(Self.nodes(watching) == ["n1", "n10"])
        #expect(watching.machine.runbooks[0].end(of: watching.launches.last?.subject) != nil)
    }

    @Test func `times and unless apply to each node`() throws {
        let unless = try Self.plan("n.health == 'down'", "unless: { condition: n.name == 'n1', within: 1m }")
        var inhibited = MonitorFixture([unless], nodes: 10, settings: Self.unattended, down: ["n1", "n2"])
        inhibited.wait(.minutes(5))
        #expect(Self.nodes(inhibited) == ["n2"])
        var counted = MonitorFixture([try Self.plan("n.health == 'down'", "times: 2 per 1h")], nodes: 10)
        for node in ["n1", "n2", "n2"] {
            #expect(counted.launches.isEmpty)
            counted.answer(Self.down, from: node)
            counted.wait(.minutes(3))
            counted.answer(Self.up, from: node)
            counted.wait(.minutes(1))
        }
        #expect(Self.nodes(counted) == ["n2"])
    }

    @Test func `in a large cluster a deferred node starts once a slot is free`() throws {
        let down: [NodeName] = ["n1", "n2", "n3"]
        var watching = MonitorFixture([try Self.plan()], nodes: 120, settings: Self.unattended, down: down)
        watching.wait(.seconds(140))
        #expect(watching.launches.count == 2)
        watching.end(1)
        watching.wait(.seconds(1))
        #expect(Self.nodes(watching).sorted() == ["n1", "n2", "n3"])
    }

    @Test(arguments: [("n1", 1), ("n2", 0), ("n1,n2", 0)])
    func `a manual run's cooldown applies only to its own nodes`(node: String, launches: Int) throws {
        var watching = MonitorFixture([try Self.plan()], down: ["n2"])
        let parameters: [String: Fact] = ["node": .string(node), "triggered": .bool(false)]
        watching.send(
            .asked("own", runbook: "heal", by: "ada", isAnyway: false, parameters: parameters, at: watching.now)
        )
        watching.send(.runEnded("own", .notNeeded, at: watching.now))
        watching.wait(.minutes(3))
        #expect(watching.launches.count == launches)
    }

    @Test(arguments: [false, true])
    func `a trigger waits for a node that has just come up`(failsAgain: Bool) throws {
        let settings = MonitorFixture.settings { $0.upAfter = 4 }
        var watching = MonitorFixture([try Self.plan()], nodes: 5, settings: settings, down: ["n1"])
        watching.wait(.seconds(105))
        let before = watching.notified
        watching.answer(Self.up, from: "n1")
        watching.wait(.seconds(28))
        #expect(watching.launches.isEmpty && watching.notified == before, "\(watching.notified)")
        watching.answer(failsAgain ? Self.down : Self.up, from: "n1")
        watching.wait(.seconds(20))
        #expect(Self.nodes(watching) == (failsAgain ? ["n1"] : []))
    }

    @Test func `a node that hangs is reported as such, and starts no run`() throws {
        var watching = MonitorFixture([try Self.plan()], nodes: 5)
        watching.answer(.failed(.stalled, "connected, but the response timed out"), from: "n1")
        watching.wait(.minutes(11))
        let told = watching.notified.joined(separator: "\n")
        #expect(told.contains("n1 is hung") && !told.lowercased().contains("unreachable"), "\(told)")
        #expect(watching.launches.isEmpty)
    }
}
