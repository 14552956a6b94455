// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests which changes a run announces with its first one.
@Suite struct CertainChangeTests {
    private static func change(_ targets: String) -> String {
        "{ run: { targets: \(targets), command: [a], effect: changes } }"
    }

    private static func started(_ steps: String) throws -> Transcript {
        let head = "targets: { all: { role: web }, one: { nodes: [web1] } }\nsteps:\n"
        let text = steps.replacing("ALL", with: Self.change("all")).replacing("ONE", with: Self.change("one"))
            .replacing("EACH", with: Self.change("n")).replacing("SOME", with: Self.change("some"))
            .replacing("STOP", with: "{ finish: { outcome: succeeded } }")
            .replacing("SERVING", with: "'all.filter(n, n.serving)'")
        let plan = try Transcript(
            "runbook: work\n\(head)\(text)",
            calling: [
                "inner.yaml": "runbook: inner\n\(head)- \(Self.change("all"))",
                "per_node.yaml": "runbook: per_node\nparameters: { node: { type: node, role: web } }\nsteps:\n"
                    + "- \(Self.change("parameters.node"))",
            ]
        ).binding.plan
        var run = try Transcript.onFleet("  - pause: 1s") { $0.plan = plan }
        try run.start()
        try run.look()
        return run
    }

    private static func count(in act: Action?) -> Int {
        Set((act?.certainChanges ?? []).joined().map(\.node) + [act?.target].compactMap { $0 }).count
    }

    @Test(arguments: [
        ("- ALL", 3), ("- { for_each: { as: n, in: all }, steps: [EACH] }", 3),
        ("- ONE\n- { call: { runbook: inner } }", 3),
        ("- ONE\n- { ensure: size(run.id) > 1 }\n- ALL", 3), ("- ONE\n- { if: size(run.id) > 1, then: [ALL] }", 1),
        ("- ONE\n- { when: size(run.id) > 1, run: { targets: all, command: [b], effect: changes } }", 1),
        ("- { for_each: { as: n, in: all }, steps: [EACH, { if: size(run.id) > 1, then: [STOP] }] }", 1),
        ("- ONE\n- { probe: { targets: all, tcp: { port: 80 } }, if_failed: [STOP] }\n- ALL", 1),
        ("- { for_each: { as: n, in: SERVING }, steps: [{ call: { runbook: per_node, with: { node: n } } }] }", 3),
        ("- { set: { some: SERVING } }\n- ONE\n- SOME", 3),
        ("- ONE\n- { set: { some: \"all.filter(n, n.name != 'web3')\" } }\n- SOME", 2),
        ("- ONE\n- { set: { some: SERVING } }\n- SOME", 1),
        ("- ONE\n- { if: size(all) > 1, then: [ALL] }", 3),
        ("- ONE\n- { if: size(run.id) > 1, then: [{ pause: 1s }] }\n- ALL", 3),
        ("- { for_each: { as: n, in: all }, steps: [{ if: size(run.id) > 1, then: [EACH], else: [EACH] }] }", 3),
        (
            "- ONE\n- { probe: { targets: all, tcp: { port: 80 } }, if_failed: [{ pause: 1s }, { finish: { outcome: failed } }] }\n- ALL",
            3
        ),
        ("- ONE\n- { call: { runbook: inner }, if_failed: continue }", 1),
        ("- { set: { some: all } }\n- ONE\n- { when: size(run.id) > 1, set: { some: one } }\n- SOME", 1),
    ])
    func `only the changes that no path avoids are certain`(steps: String, count: Int) throws {
        let run = try Self.started(steps)
        #expect(run.acts.count == 1 && Self.count(in: run.acts.first) == count)
    }

    @Test func `a loop whose nodes are found after a change announces them with its own first one`() throws {
        var run = try Self.started("- ONE\n- { for_each: { as: n, in: SERVING }, steps: [EACH] }")
        try run.work()
        #expect(run.acts.map(Self.count) == [1, 3, 1, 1])
    }
}
