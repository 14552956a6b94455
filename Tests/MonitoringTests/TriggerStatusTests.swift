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
            targets: { nodes: { role: node } }
            triggers: [\(trigger)]
            steps: [{ id: done, finish: { outcome: succeeded } }]
            """
        )
        return try #require(MonitorFixture([plan]).machine.triggerStatuses.first?.triggers.first)
    }

    @Test(arguments: [
        (#"{ condition: "nodes.exists(n, n.health == 'down')", for: 20s }"#, "a node of nodes is down for 20s"),
        (#"{ condition: "nodes.all(x, !x.serving)", for: 20s }"#, "every node of nodes is not serving for 20s"),
        (
            #"{ condition: "size(nodes.filter(n, n.serving)) < quorum(nodes)", for: 20s }"#,
            "nodes has no quorum for 20s"
        ),
        ("{ alert: Down }", "the alert Down fires"),
    ])
    func `a usual trigger is described in words`(trigger: String, expected: String) throws {
        let found = try Self.words(of: trigger)
        #expect(found.words == expected && found.expression == nil)
    }

    @Test func `a condition with a further part keeps its expression`() throws {
        let condition = "nodes.exists(n, n.health == 'down') && size(nodes) > 2"
        let found = try Self.words(of: "{ condition: \"\(condition)\", for: 20s }")
        #expect(found.words == "its condition is true for 20s" && found.expression == condition)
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
