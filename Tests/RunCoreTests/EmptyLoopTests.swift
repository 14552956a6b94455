// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests the report of a run whose loop had no elements.
@Suite struct EmptyLoopTests {
    private static func text(over list: String, then rest: String = "") -> String {
        """
        runbook: patch
        targets: { all: { role: zookeeper }, front: { role: zookeeper, labels: { tier: front } } }
        report_to: [oncall]
        steps:
          - { id: each, for_each: { as: n, in: "\(list)" }, steps: [{ pause: 1s }] }
        \(rest)
        """
    }

    @Test(arguments: [
        ("size(front) > 0 ? front : []", "no node matched 'front'", true),
        ("all.filter(n, n.name == 'zk9')", "no node matched in 'each'", true),
        ("[1].filter(n, n > 1)", "the list of 'each' was empty", false),
    ])
    func `the report says what was empty`(list: String, remark: String, isAboutNodes: Bool) throws {
        var run = try Transcript(Self.text(over: list))
        #expect(try run.start() == ["tell oncall: The runbook succeeded: \(remark)"])
        #expect(try run.notified() == ["finish succeeded: \(remark)"])

        run = try Transcript(Self.text(over: list, then: "  - finish: { outcome: succeeded, message: Patched }"))
        #expect(try run.start() == ["tell oncall: Patched" + (isAboutNodes ? " (\(remark))" : "")])
    }

    @Test(arguments: ["front", "front.filter(n, n.id > 1)", "(front + front).distinct()"])
    func `a selector without a node refuses the loop`(list: String) throws {
        var run = try Transcript(Self.text(over: list))
        try run.start()
        #expect(run.left == ["each refused: no node matched 'front'; if that is expected, add when: size(front) > 0"])
    }

    @Test func `another name for such a selector refuses the loop too`() throws {
        let text = Self.text(over: "chosen").replacing("steps:\n", with: "steps:\n  - set: { chosen: front }\n")
        var run = try Transcript(text)
        try run.start()
        #expect(run.left.last?.hasPrefix("each refused: no node matched 'front'") == true)
    }

    @Test func `a caller reports the empty loop of a called runbook once`() throws {
        let caller =
            "runbook: a\nreport_to: [oncall]\nsteps: [{ call: { runbook: patch } }, { call: { runbook: patch } }]"
        var run = try Transcript(caller, calling: ["patch.yaml": Self.text(over: "size(front) > 0 ? front : []")])
        #expect(try run.start() == ["tell oncall: The runbook succeeded: no node matched 'front'"])
    }

    @Test func `a run without any node says so, also without a loop`() throws {
        let step = "{ when: size(web) > 0, run: { targets: web, command: [patch], effect: changes } }"
        var run = try Transcript("runbook: a\ntargets: { web: { role: web } }\nsteps: [\(step)]")
        #expect(try run.start() == ["finish succeeded: no node matched 'web'"])
    }
}
