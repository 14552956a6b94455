// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

@Suite struct TriggerStatusTests {
    private static func words(of trigger: String) throws -> TriggerWords {
        let plan = try PlanFixture.plan(
            """
            runbook: heal
            parameters: { node: { type: string, default: n1 } }
            targets: { nodes: { role: node } }
            triggers: [\(trigger)]
            steps: [{ id: done, finish: { outcome: succeeded } }]
            """
        )
        return try #require(MonitorFixture([plan]).machine.triggerStatuses.first?.triggers.first)
    }

    @Test(arguments: [
        (#"{ condition: "nodes.exists(n, n.health == 'down')", for: 20s }"#, "any of nodes is down for 20s"),
        (#"{ condition: "nodes.all(x, !x.serving)", for: 20s }"#, "all of nodes are not serving for 20s"),
        (
            #"{ condition: "size(nodes.filter(n, n.serving)) < quorum(nodes)", for: 20s }"#,
            "no quorum of nodes is serving for 20s"
        ),
        (
            #"{ for_each: { as: n, in: nodes }, condition: "n.health == 'down'", parameters: { node: n.name }, for: 20s }"#,
            "one of nodes is down for 20s"
        ),
        ("{ alert: Down }", "the alert Down fires"),
    ])
    func `a usual trigger is described in words`(trigger: String, expected: String) throws {
        let found = try Self.words(of: trigger)
        #expect(found.words == expected && found.expression == nil)
    }

    @Test func `a condition that has no paraphrase keeps its expression, with or without a title`() throws {
        let condition = "size(nodes.filter(n, n.serving)) * 2 < size(nodes)"
        let found = try Self.words(of: "{ condition: \"\(condition)\", for: 20s }")
        #expect(found.words == "its condition is true for 20s" && found.expression == condition)
        let titled = try Self.words(of: "{ title: Most nodes are down, condition: \"\(condition)\", for: 20s }")
        #expect(titled.words == "Most nodes are down for 20s" && titled.expression == condition)
    }

    @Test func `an open problem names only the nodes that still fail`() throws {
        var watching = MonitorFixture([try MonitorFixture.plan()], nodes: 9, down: ["n1", "n2"])
        watching.wait(.seconds(40))
        #expect(watching.machine.openProblems.map(\.summary) == ["Not serving: n1, n2"])
        watching.answer(["serving": .bool(true)], from: "n1")
        watching.wait(.seconds(30))
        #expect(watching.machine.openProblems.map(\.summary) == ["Not serving: n2"])
        watching.answer(["serving": .bool(true)], from: "n2")
        watching.wait(.seconds(30))
        #expect(watching.machine.openProblems.map(\.summary) == ["Serving again: n1, n2"])
    }
}
