// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary
import RunbookCompiler
import RunbookLanguage
import RunbookSource
import Testing

@Suite struct CallOutputTests {
    private static func callee(ending: String = "succeeded") -> String {
        """
        runbook: elect
        targets:
          members: { role: zookeeper }
        steps:
          - id: vote
            run: { local: true, command: [vote], effect: changes }
            outputs: { winner: { type: int }, how: { type: string } }
          - set: { chosen: "members[steps.vote.outputs.winner]" }
          - finish: { outcome: \(ending) }
        outputs:
          primary: { type: node, value: chosen }
          others: { type: nodes, value: "members.filter(n, n.name != chosen.name)" }
          how: { type: enum, values: [fast, slow], value: steps.vote.outputs.how }
        """
    }

    private static let stop =
        "  - { id: stop, run: { targets: steps.elect.outputs.primary, service: zookeeper, do: stop } }"
    private static let vote = ["vote": "winner=1\nhow=other"]

    private static func run(_ steps: String, calling callee: String = Self.callee()) throws -> Transcript {
        let call = "  - { id: elect, call: { runbook: elect }, if_failed: continue }\n"
        var run = try Transcript(runbook(call + steps), calling: ["elect.yaml": callee])
        try run.start()
        return run
    }

    @Test(arguments: ["succeeded", "not_needed"])
    func `the caller acts on the returned node`(ending: String) throws {
        var run = try Self.run(Self.stop, calling: Self.callee(ending: ending))
        #expect(try run.drain(printing: Self.vote) == ["vote", "stop zookeeper on zk2"])
    }

    @Test(arguments: ["failed", "escalated"])
    func `a call that did not succeed returns nothing`(ending: String) throws {
        var run = try Self.run(Self.stop, calling: Self.callee(ending: ending))
        #expect(try run.drain(printing: Self.vote) == ["vote"])
        #expect(run.finish?.outcome == .failed)
    }

    @Test func `a value that is not of its type is unknown, with the reason`() throws {
        var run = try Self.run("  - ensure: steps.elect.outputs.how == 'fast'")
        try run.drain(printing: Self.vote)
        #expect(run.finish?.reason.contains("the output 'how' of 'elect' is 'other', not one of fast, slow") == true)
    }

    @Test func `the facts of returned nodes are probed when the caller reads them`() throws {
        var run = try Self.run("  - ensure: steps.elect.outputs.others.all(n, n.serving)\n" + Self.stop)
        try run.drain(printing: Self.vote)
        #expect(run.openLines == ["observe zk1 zk3"])
        try run.observed(serving("zk1", "zk3"))
        #expect(try run.drain() == ["stop zookeeper on zk2"])
    }

    @Test func `an output is computed from fresh facts, also after a restart of the engine`() throws {
        let callee = Self.callee() + "\n  up: { type: nodes, value: 'members.filter(n, n.serving)' }"
        var run = try Self.run(Self.stop.replacing("primary", with: "up"), calling: callee)
        try run.drain(printing: Self.vote)
        try run.restart()
        try run.observed(serving("zk3", down: ["zk1", "zk2"]))
        #expect(try run.drain() == ["stop zookeeper on zk3"])
    }

    @Test func `a retry that skips the call has its outputs, and so has the retry of a retry`() throws {
        var run = try Self.run(Self.stop)
        try run.drain(failing: "stop zookeeper on zk2", printing: Self.vote)
        var retry = try run.retry()
        #expect(try retry.drain(failing: "stop zookeeper on zk2") == ["stop zookeeper on zk2"])
        var again = try retry.retry()
        #expect(try again.drain() == ["stop zookeeper on zk2"] && again.finish?.outcome == .succeeded)
    }

    @Test func `an approval after the call names the returned node`() throws {
        let gate = "  - approve: { message: Stop it, from: [role:sre], timeout: 5m, on_timeout: refused }\n"
        var run = try Self.run(gate + Self.stop)
        try run.drain(printing: Self.vote)
        let question = try #require(run.openLines.first)
        #expect(question.contains("zk2") && !question.contains("zk1"))
    }

    @Test(arguments: [
        ("steps.elect.outputs.primry.serving", "", "primry"), ("steps.elect.outputs.how > 1", "", "'>'"),
        ("steps.elect.outputs.how == 'fats'", "", "fats"),
        ("true", "\n  n: { type: int, value: chosen }", "int"), ("true", "\n  n: { type: int }", "'value'"),
        ("true", "\n  n: { type: enum, values: [a], value: \"'b'\" }", "'b'"),
    ])
    func `a mistake is reported once`(condition: String, output: String, message: String) {
        let text = runbook("  - { id: elect, call: { runbook: elect } }\n  - ensure: \(condition)")
        let loader = RunbookLoader { SourceFile(path: $0, text: Self.callee() + output) }
        let errors = CheckedRunbook(path: "a.yaml", text: text, loader: loader).diagnostics.filter {
            $0.severity == .error || $0.code.number == 453
        }
        #expect(errors.count == 1 && errors.first?.message.contains(message) == true, "\(errors.map(\.message))")
    }
}
