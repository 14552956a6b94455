// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProblemTracking
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

/// Tests conditions that pass parameters to their run.
@Suite struct TriggerParameterTests {
    private static let down: [String: Fact] = ["serving": .bool(false)]

    private static func plan(
        taking place: Int = 0,
        autonomy: String = "automatic",
        holding span: String = "2m"
    ) throws -> Plan {
        try PlanFixture.plan(
            """
            runbook: heal
            parameters: { node: { type: string }, patience: { type: duration, default: 1s } }
            targets:
              nodes: { role: node }
              chosen: { nodes: ["${{ parameters.node }}"] }
            triggers:
              - condition: nodes.exists(n, n.health == 'down')
                parameters:
                  node: nodes.filter(n, n.health == 'down')[\(place)].name
                  patience: duration('1.5s')
                for: \(span)
            autonomy: \(autonomy)
            mass_failure: true
            steps:
              - id: mend
                run: { targets: chosen, command: [mend], effect: changes }
                timeout: parameters.patience
            """
        )
    }

    @Test func `the run gets the node as a parameter, and the reason names it`() throws {
        var watching = MonitorFixture([try Self.plan()])
        watching.answer(Self.down, from: "n2")
        watching.wait(.minutes(3))
        let launch = try #require(watching.launches.first)
        #expect(launch.parameters == ["node": .string("n2"), "patience": .span(Milliseconds(1_500))])
        #expect(launch.reason.contains("with node n2"))
    }

    @Test func `the reason names the node once`() throws {
        let plan = try PlanFixture.plan(
            """
            runbook: heal
            parameters: { node: { type: string } }
            targets:
              nodes: { role: node }
              chosen: { nodes: ["${{ parameters.node }}"] }
            triggers:
              - for_each: { as: node, in: nodes }
                condition: node.health == 'down'
                parameters: { node: node.name }
                for: 2m
            autonomy: automatic
            mass_failure: true
            steps:
              - id: mend
                run: { targets: chosen, command: [mend], effect: changes }
            """
        )
        var watching = MonitorFixture([plan])
        watching.answer(Self.down, from: "n2")
        watching.wait(.minutes(3))
        let launch = try #require(watching.launches.first)
        #expect(launch.reason.hasSuffix(", with node n2: health = down"), "\(launch.reason)")
    }

    @Test func `a page before the trigger fires does not say that nothing is healing the node`() throws {
        var watching = MonitorFixture([try Self.plan(holding: "2h")])
        watching.answer(Self.down, from: "n2")
        watching.wait(.minutes(60))
        let page = try #require(watching.notices.first { $0.severity == .critical })
        #expect(watching.launches.isEmpty)
        #expect(page.message.contains("Now: the trigger of 'heal' fires in"), "\(page.message)")
    }

    @Test func `each node must be down for the whole duration`() throws {
        var watching = MonitorFixture([try Self.plan()])
        watching.answer(Self.down, from: "n2")
        watching.wait(.seconds(90))
        watching.answer(Self.down, from: "n1")
        watching.wait(.seconds(110))
        #expect(watching.launches.isEmpty)
        watching.wait(.minutes(1))
        #expect(watching.launches.map { $0.parameters["node"] } == [.string("n1")])
    }

    @Test(arguments: [("n2", 1), ("n3", 0)])
    func `a restart keeps the pending time only for the same node`(node: String, launches: Int) throws {
        var first = MonitorFixture([try Self.plan()], down: ["n2"])
        first.wait(.seconds(100))
        var second = MonitorFixture(
            [try Self.plan()],
            watchedUntil: first.now,
            down: [NodeName(node)],
            memory: first.machine.memory,
            at: first.now
        )
        second.wait(.minutes(1))
        #expect(second.launches.count == launches)
    }

    @Test func `a run for one node neither blocks nor counts for another node`() throws {
        var watching = MonitorFixture([try Self.plan()], down: ["n2"])
        watching.wait(.minutes(3))
        watching.answer(["serving": .bool(true)], from: "n2")
        watching.answer(Self.down, from: "n3")
        watching.wait(.minutes(3))
        #expect(watching.launches.map { $0.parameters["node"] } == [.string("n2"), .string("n3")])
        #expect(
            watching.notes.contains(.cleared(watching.run(1), "n2 has recovered"))
        )
        watching.end(1)
        watching.wait(.minutes(3))
        #expect(!watching.notified.contains { $0.contains("until the trigger has cleared") })
    }

    @Test(arguments: [("n2", 0), ("n3", 1)])
    func `a resumed run covers only its own node`(node: String, launches: Int) throws {
        let plan = try Self.plan()
        var run = KnownRun(run: "earlier", runbook: "heal", began: Instant(milliseconds: 0))
        (run.isForCondition, run.isResumed) = (true, true)
        run.subject = plan.concern { $0 == "node" ? "n2" : Fact.span(Milliseconds(1_500)).text }
        var watching = MonitorFixture([plan], runs: [run], down: [NodeName(node)])
        watching.wait(.minutes(3))
        #expect(watching.launches.count == launches)
    }

    @Test func `two conditions that fire during a hold both get their run`() throws {
        var plan = try Self.plan()
        plan.triggers += try Self.plan(taking: 1).triggers
        let settings = MonitorFixture.settings { ($0.concurrentRuns, $0.panicThreshold) = (1, 100) }
        let other = KnownRun(run: "other", runbook: "another", began: Instant(milliseconds: 0))
        var watching = MonitorFixture([plan], settings: settings, runs: [other], down: ["n1", "n2"])
        watching.wait(.minutes(3))
        #expect(watching.launches.isEmpty)
        watching.send(.runEnded("other", .succeeded, at: watching.now))
        watching.end(1)
        #expect(watching.launches.map { $0.parameters["node"] } == [.string("n1"), .string("n2")])
    }

    @Test func `a parameter that cannot be evaluated starts nothing and is reported`() throws {
        var watching = MonitorFixture([try Self.plan(taking: 1)], down: ["n2"])
        watching.wait(.minutes(5))
        #expect(watching.launches.isEmpty)
        #expect(watching.notified.contains { $0.contains("the parameter 'node' is unknown") }, "\(watching.notified)")
    }

    @Test func `observe mode reports what a run could change`() throws {
        var watching = MonitorFixture([try Self.plan(autonomy: "observe")], down: ["n2"])
        watching.wait(.minutes(3))
        #expect(watching.launches.isEmpty)
        #expect(watching.notified.contains { $0.contains("'mend' (changes) on n2") }, "\(watching.notified)")
    }
}
