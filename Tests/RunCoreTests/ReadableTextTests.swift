// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunReports
import RunTestSupport
import RunVocabulary
import Testing

/// Tests that people see titles and values instead of keys and expressions.
@Suite struct ReadableTextTests {
    private static let facts: [NodeName: [String: Fact]] = [
        "zk1": ["answered": .bool(true), "serving": .bool(true), "mode": .string("follower")],
        "zk2": ["answered": .bool(true), "serving": .bool(false), "mode": .string("")],
        "zk3": ["answered": .bool(false), "serving": .bool(false), "mode": .string(""), "problem": .string("refused")],
    ]
    private static let exceptions = "(zk2: not serving; zk3: refused)"

    private static let roll = runbook(
        """
          - title: Check
            steps:
              - { title: Some members are voters, if: size(ensemble) > 0, then: [{ id: rest, when: 1 > 2, pause: 1s }] }
              - { title: There are three members, ensure: size(ensemble) == 3 }
          - title: Restart
            steps:
              - title: Restart each member
                for_each: { as: member, in: ensemble }
                steps:
                  - { title: Restart it, run: { targets: member, command: [restart], effect: changes } }
        """,
        head: "report_to: [oncall]\nif_failed: escalate"
    )

    private static func timeline(of run: Transcript) throws -> [Timeline.Line] {
        try RunReport(.stored(run.events, of: run.binding)).timeline(width: 120)
    }

    @Test(arguments: [
        ("has_quorum(ensemble)", "1 of 3 members serving, quorum is 2 \(Self.exceptions)"),
        (
            "size(ensemble.filter(n, n.serving)) >= quorum(ensemble)",
            "1 of 3 members serving, quorum is 2 \(Self.exceptions)"
        ),
        ("size(ensemble) == 0 || ensemble.all(n, n.serving)", "1 of 3 members serving \(Self.exceptions)"),
        ("ensemble[0].mode == 'leader' && ensemble[0].serving", "zk1: mode = follower, expected leader"),
        ("!ensemble.exists(n, n.mode == 'follower')", "zk1: mode = follower"),
        ("size(ensemble.filter(n, !n.serving)) < 2", "2 of 3 members not serving (zk2, zk3), expected < 2"),
        ("cel.bind(first, ensemble[0], !first.serving)", "zk1: serving"),
        ("cel.bind(all_run, ensemble.all(n, n.serving), all_run)", "all_run = false"),
        (
            "cel.bind(b, ensemble[0].name, cel.bind(gone, ensemble.filter(n, n.mode == 'observer').map(n, n.name), b in gone))",
            "b = zk1; gone = []"
        ),
        (
            "size(ensemble.filter(n, n.mode == 'follower')) > 1",
            "1 of 3 members matching n.mode == 'follower' (zk1), expected > 1"
        ),
    ])
    func `a false guard shows the values that decide it`(condition: String, reason: String) throws {
        var run = try Transcript(runbook("  - { id: guard, ensure: \"\(condition)\" }"))
        try run.start()
        try run.observed(Self.facts)
        #expect(run.left.first == "guard failed: \(reason)")
    }

    @Test(arguments: ["result.serving", "results.all(r, r.serving)"])
    func `a wait shows its progress`(until: String) throws {
        let wait = "wait: { targets: ensemble, zookeeper: { ask: [srvr] }, until: \"\(until)\" }, timeout: 1m"
        var run = try Transcript(runbook("  - { title: The members serve, \(wait) }"))
        try run.start()
        try run.probed(serving("zk1", "zk2", down: ["zk3"]))
        let line = "The members serve: waiting: 2 of 3 members serving (zk3: not serving)"
        #expect(try Self.timeline(of: run).last?.text == line)
        #expect(try Self.timeline(of: run).contains { $0.source?.hasSuffix("until: \(until)") == true })
    }

    @Test func `a timeline has phases and iterations, and a reason once`() throws {
        var run = try Transcript(Self.roll)
        try run.start()
        try run.execute()
        try run.execute(.exited(status: 17))
        #expect(run.open.last?.line.contains("zk2 (2 of 3), step 'Restart it': exit status 17") == true, "\(run.open)")
        try run.notified()
        let lines = try Self.timeline(of: run).filter { $0.weight != .detail }.map(\.text)
        #expect(
            lines.prefix(12) == [
                "the run starts", "── Check ──", "◆ Some members are voters: yes",
                "▶ rest (pause)", "– rest skipped: the condition is false",
                "✓ There are three members", "── Restart ──", "▶ Restart each member",
                "▶ Restart it · zk1 (1 of 3)", "✓ Restart it · zk1 (1 of 3): succeeded", "▶ Restart it · zk2 (2 of 3)",
                "Restart it · zk2 (2 of 3): failed: exit status 17",
            ]
        )
        let sources = try Self.timeline(of: run).compactMap(\.source)
        #expect(
            sources.contains { $0.hasSuffix("ensure: size(ensemble) == 3\nvalues: size(ensemble) = 3") },
            "\(sources)"
        )
        #expect(lines.count { $0.contains("exit status 17") } == 1, "\(lines)")
        #expect(lines.contains("the run ends as escalated") && !lines.contains { $0.contains("escalate ") }, "\(lines)")
    }

    @Test(arguments: [
        "has_quorum(ensemble)", "size(ensemble.filter(n, n.serving)) < quorum(ensemble)",
        "!(size(none) == 0 || brokers.all(b, b.serving))", "size(ensemble.filter(n, n.health == 'down')) >= 2",
    ])
    func `an untitled condition is quoted`(condition: String) throws {
        let binding = try Transcript(runbook("  - { if: \"\(condition)\", then: [{ id: rest, pause: 1s }] }")).binding
        #expect(binding.plan.states[0].state.words == "If \(condition)")
    }

    @Test func `a graph has phases and answers, and no shared escalation`() throws {
        let drawing = PlanDrawing(of: try Transcript(Self.roll).binding.plan)
        let (mermaid, dot) = (MermaidDrawing(of: drawing).text, DOTDrawing(of: drawing).text)
        #expect(mermaid.contains("subgraph box1_Phase2 [\"Restart\"]") && dot.contains("subgraph cluster_box1_Phase1"))
        #expect(mermaid.contains("some_members_are_voters -->|\"yes\"| rest"), "\(mermaid)")
        #expect(mermaid.contains("-.->|\"no, unknown\"| there_are_three_members_Escalated"), "\(mermaid)")
        #expect(![mermaid, dot].contains { $0.contains("size(") } && !dot.contains("\"escalate\""))
    }

    @Test(arguments: [("web[1]", "changes web2"), ("brokers[0]", "wipes b1")])
    func `an approval and a graph show a guessed effect only where it applies`(node: String, line: String) throws {
        var run = try Transcript.onFleet(
            """
              - { id: ask, approve: { message: Go?, from: ['role:sre'], timeout: 10m, on_timeout: refused } }
              - { id: tidy, run: { targets: '[\(node)]', command: [rm, -r, /srv/logs], effect: changes } }
            """
        )
        try run.start()
        #expect(run.machine.openGates.first?.gate.message.contains(line) == true)
        let graph = MermaidDrawing(of: PlanDrawing(of: run.binding.plan)).text
        #expect(graph.contains("run: changes") && graph.contains("wipes if it reaches a node"))
    }

    @Test func `adjacent references to earlier lines become one`() {
        var narration = Narration()
        narration.show("the first reason")
        narration.show("the second reason")
        #expect(narration.abridged("Failed: the first reason; the second reason") == "Failed: (see above)")
    }
}
