// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary
import Testing

@testable import RunCore

/// Tests the scope of an approval, and that actions outside it are refused.
@Suite struct ApprovalScopeTests {
    private static func text(_ targets: String, before: String = "", between: String = "") -> String {
        runbook(
            """
            \(before)
              - id: ask
                approve: { message: May I?, from: [role:sre], timeout: 15m, on_timeout: refused }
            \(between)
              - id: touch
                run: { targets: "\(targets)", command: [x], effect: changes, batch: { size: 3 } }
                if_refused: strange
              - { id: done, finish: { outcome: succeeded } }
              - { id: strange, finish: { outcome: escalated, message: "${{ run.reason }}" } }
            """
        )
    }

    private static let down = "ensemble.filter(n, !n.serving)"

    @Test func `a gate evaluates the targets of later steps and shows the nodes`() throws {
        var run = try Transcript(Self.text(Self.down))
        #expect(try run.start() == ["observe zk1 zk2 zk3"])
        #expect(
            try run.observed(serving("zk1", down: ["zk2", "zk3"]))
                == ["ask ask 1: May I?\nAffected hosts:\n  touch: changes zk2, zk3"]
        )
        #expect(try run.vote("lin") == ["close ask", "act x on zk2", "act x on zk3"])
    }

    // An approval covers only the listed nodes.
    @Test func `a node that failed after the approval is not changed`() throws {
        var run = try Transcript(Self.text(Self.down))
        try run.start()
        try run.observed(serving("zk1", "zk3", down: ["zk2"]))
        run.now = run.now + .minutes(5)
        #expect(try run.vote("lin") == ["close ask", "observe zk1 zk2 zk3"])
        let end = try run.observed(serving("zk1", down: ["zk2", "zk3"]))
        #expect(
            end == [
                "finish escalated: this step was approved for zk2, but would now affect zk3; it needs a new approval"
            ]
        )
        #expect(run.acts.isEmpty)
    }

    @Test(arguments: ["repair", "manual", "job", "changed", "route"])
    func `a repair that has changed nothing gives way to a new request`(kind: String) throws {
        let first = "  - { id: first, run: { local: true, command: [y], effect: changes } }"
        let text = Self.text(Self.down, between: kind == "changed" ? first : "")
        let lines = text.split(separator: "\n").filter { !$0.contains("strange") || kind == "route" }
        var binding = try Transcript(lines.joined(separator: "\n") + "\n").binding
        (binding.incident, binding.isJob) = (kind == "manual" ? nil : "i1", kind == "job")
        var run = Transcript(binding: binding)
        try run.start()
        try run.observed(serving("zk1", "zk3", down: ["zk2"]))
        run.now = run.now + .minutes(5)
        try run.vote("lin")
        if kind == "changed" {
            try run.execute()
        }
        try run.observed(serving("zk1", down: ["zk2", "zk3"]))
        #expect(run.finish?.outcome == (kind == "repair" ? .cancelled : kind == "route" ? .escalated : .failed))
        #expect(run.finish?.reason.contains("approved for zk2, but would now affect zk3") == true)
        #expect(run.acts.allSatisfy { $0.target == nil })
        let asksAgain = run.notes.contains {
            if case .paused(let report) = $0 { report.pauses.contains(where: \.needsNewApproval) } else { false }
        }
        #expect(asksAgain == (kind == "repair"))
    }

    @Test func `a subset of the approved nodes may be changed`() throws {
        var run = try Transcript(Self.text(Self.down))
        try run.start()
        try run.observed(serving("zk1", down: ["zk2", "zk3"]))
        run.now = run.now + .minutes(5)
        try run.vote("lin")
        #expect(try run.observed(serving("zk1", "zk2", down: ["zk3"])) == ["act x on zk3"])
    }

    @Test func `targets that depend on later steps are shown as determined later`() throws {
        let healthCheck = "  - id: look\n    probe: { targets: ensemble, tcp: { port: client } }"
        let targets = "steps.look.results.filter(r, !r.open).map(r, r.target)"
        var run = try Transcript(Self.text(targets, between: healthCheck))
        let line = "touch: changes nodes that a later step selects"
        #expect(try run.start() == ["ask ask 1: May I?\nDetermined later:\n  \(line)"])
        try run.vote("lin")
        try run.probed(["zk1": ["open": .bool(true)], "zk2": ["open": .bool(true)], "zk3": ["open": .bool(false)]])
        #expect(run.acts.map(\.target) == ["zk3"])
    }

    @Test func `a gate names the later steps that a loop or an action depends on`() throws {
        let steps = """
              - id: ask
                approve: { message: May I?, from: [role:sre], timeout: 15m, on_timeout: refused }
              - id: look
                probe: { targets: ensemble, tcp: { port: client } }
              - id: each
                for_each: { as: node, in: "steps.look.results.filter(r, !r.open).map(r, r.target)" }
                steps:
                  - id: touch
                    run: { targets: "[node]", command: [x], effect: changes }
              - id: ask_again
                approve: { message: And that?, from: [role:sre], timeout: 15m, on_timeout: refused }
                if_refused: tidy_up
              - id: drain
                run: { targets: brokers, command: [y], effect: changes }
              - id: tidy_up
                when: steps.drain.succeeded
                run: { targets: brokers, command: [z], effect: changes }
            """
        var run = try Transcript(runbook(steps))
        let lines = [
            "Affected hosts include:", "  tidy up: changes b1, b2, if steps.drain.succeeded", "Determined later:",
            "  touch: changes nodes that a later step selects",
        ]
        let asked = try run.start()
        #expect(asked == ["ask ask 1: May I?\n" + lines.joined(separator: "\n")])
    }

    @Test func `a gate lists the nodes of a selection, and of earlier results`() throws {
        var plain = try Transcript(Self.text("ensemble"))
        #expect(try plain.start() == ["ask ask 1: May I?\nAffected hosts:\n  touch: changes zk1, zk2, zk3"])
        let healthCheck = "  - id: look\n    probe: { targets: ensemble, tcp: { port: client } }"
        var run = try Transcript(
            Self.text("steps.look.results.filter(r, !r.open).map(r, r.target)", before: healthCheck)
        )
        try run.start()
        let shown = try run.probed([
            "zk1": ["open": .bool(true)], "zk2": ["open": .bool(false)], "zk3": ["open": .bool(true)],
        ])
        #expect(shown == ["ask ask 1: May I?\nAffected hosts:\n  touch: changes zk2"])
        #expect(try run.vote("lin") == ["close ask", "act x on zk2"])
    }

    @Test func `an approval bounds all iterations of a later loop`() throws {
        let loop = """
              - id: ask
                approve: { message: May I?, from: [role:sre], timeout: 15m, on_timeout: refused }
              - id: each
                for_each: { as: node, in: "ensemble.filter(n, !n.serving)" }
                steps:
                  - id: touch
                    run: { targets: "[node]", command: [x], effect: changes }
            """
        var run = try Transcript(runbook(loop))
        try run.start()
        let asked = try run.observed(serving("zk1", down: ["zk2", "zk3"]))
        #expect(asked == ["ask ask 1: May I?\nAffected hosts:\n  touch: changes zk2, zk3"])
        run.now = run.now + .minutes(5)
        try run.vote("lin")
        try run.observed(serving("zk3", down: ["zk1", "zk2"]))
        #expect(run.acts.isEmpty)
        #expect(run.left.contains { $0.contains("this step was approved for zk2, zk3") && $0.contains("zk1") })
    }

    @Test func `each iteration's gate has its own scope, and the next gate sets a new one`() throws {
        let loop = """
              - id: each
                for_each: { as: node, in: ensemble, serial: 3 }
                steps:
                  - id: ask
                    approve: { message: "${{ node.name }}?", from: [role:sre], timeout: 15m, on_timeout: refused }
                  - id: touch
                    run: { targets: "[node]", command: [x], effect: changes }
            """
        var run = try Transcript(runbook(loop))
        try run.start()
        for number in [2, 0, 1] {
            let step = StepKey("each[\(number)]/ask")
            let gate = try #require(run.machine.openGates.first { $0.gate.step == step }?.gate)
            #expect(
                gate.message
                    == "zk\(number + 1)?\nAffected hosts in this block:\n  touch: changes zk\(number + 1)"
            )
            try run.vote("lin", digest: gate.digest, step: step)
        }
        #expect(run.acts.map(\.target) == ["zk3", "zk1", "zk2"])
    }

    // The list shown to approvers must include every action that can follow.
    @Test func `a gate lists every later action, but no read-only steps`() throws {
        let steps = """
              - id: ask
                approve: { message: May I?, from: [role:sre], timeout: 15m, on_timeout: refused }
              - id: nudge
                for_each: { as: b, in: "brokers.filter(n, n.name == 'b1')" }
                steps:
                  - id: nudge_one
                    run: { targets: "[b]", service: kafka, do: start }
              - id: look
                run: { targets: brokers, command: [df], effect: reads }
              - id: here
                run: { local: true, command: [x], effect: changes }
              - id: call_it
                request: { method: POST, url: "http://127.0.0.1:1/x", effect: moves_data, repeat: never }
              - id: stop_all
                run: { targets: ensemble, service: zookeeper, do: stop }
                timeout: 1m
            on_failure:
              - id: bring_back
                run: { targets: ensemble, service: zookeeper, do: start }
              - id: by_sight
                run: { targets: "ensemble.filter(n, !n.serving)", service: zookeeper, do: restart }
            """
        var run = try Transcript(runbook(steps))
        let lines = [
            "Affected hosts include:", "  nudge one: starts b1", "  here: changes the local machine",
            "  call it: moves data the target of a POST request", "  stop all: stops zk1, zk2, zk3",
            "  bring back (on_failure): starts zk1, zk2, zk3", "Determined later:",
            "  by sight (on_failure): restarts ensemble.filter(n, !n.serving), as computed later",
        ]
        #expect(try run.start() == ["ask ask 1: May I?\n" + lines.joined(separator: "\n")])
    }

    // An empty list at the gate is binding too.
    @Test func `a loop that is empty at the gate does nothing later`() throws {
        let loop = """
              - id: ask
                approve: { message: May I?, from: [role:sre], timeout: 15m, on_timeout: refused }
              - id: each
                for_each: { as: node, in: "ensemble.filter(n, !n.serving)" }
                steps:
                  - id: touch
                    run: { targets: "[node]", command: [x], effect: changes }
            """
        var run = try Transcript(runbook(loop))
        try run.start()
        let asked = try run.observed(serving("zk1", "zk2", "zk3"))
        #expect(asked == ["ask ask 1: May I?\nAffected hosts:\n  touch: changes nothing"])
        run.now = run.now + .minutes(5)
        try run.vote("lin")
        try run.observed(serving("zk2", "zk3", down: ["zk1"]))
        #expect(run.acts.isEmpty)
    }

    @Test func `the digest of a vote covers the affected nodes`() throws {
        func digest(_ facts: [NodeName: [String: Fact]]) throws -> String {
            var run = try Transcript(Self.text(Self.down))
            try run.start()
            try run.observed(facts)
            return try #require(run.machine.openGates.first?.gate.digest)
        }
        let one = try digest(serving("zk1", "zk2", down: ["zk3"]))
        #expect(try digest(serving("zk1", down: ["zk2", "zk3"])) != one)
        #expect(try digest(serving("zk1", "zk2", down: ["zk3"])) == one)
    }

    @Test func `the approval scope survives an engine restart`() throws {
        var run = try Transcript(Self.text(Self.down))
        try run.start()
        try run.observed(serving("zk1", "zk3", down: ["zk2"]))
        run.now = run.now + .minutes(5)
        try run.vote("lin")
        try run.restart()
        try run.observed(serving("zk1", down: ["zk2", "zk3"]))
        #expect(run.acts.isEmpty)
        #expect(run.finish?.outcome == .escalated)
    }
}
