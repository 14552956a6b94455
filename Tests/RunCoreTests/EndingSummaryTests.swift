// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunReports
import RunTestSupport
import RunVocabulary
import Testing

@Suite struct EndingSummaryTests {
    private static let rotate =
        "id: rotate, run: { targets: ensemble, command: [rotate], effect: changes, batch: { max_failures: 0 } }"

    /// Returns the report of a run whose second command fails.
    private static func report(_ steps: String) throws -> String {
        var run = try Transcript(runbook("  [\(steps)]") + "report_to: [oncall]")
        try run.start()
        try run.execute()
        try run.execute(.exited(status: 1))
        _ = try run.drain()
        return run.openLines.joined()
    }

    @Test func `a success names its tolerated failure first, and then each node`() throws {
        #expect(
            try Self.report("{ \(Self.rotate), if_failed: continue }")
                == "tell oncall: The runbook succeeded: a failure on zk2 was tolerated. "
                + "Failed and tolerated: zk2 (failed at 'rotate'). Done: zk1. Not tried: zk3."
        )
    }

    @Test func `the first line of the author's message names it too`() throws {
        let finish = #"{ finish: { outcome: succeeded, message: "Rotated\nMore" } }"#
        let report = try Self.report("{ \(Self.rotate), if_failed: continue }, \(finish)")
        #expect(report.contains("Rotated (a failure on zk2 was tolerated)\n"))
    }

    @Test(arguments: [("continue", true), ("[set: { is_ready: 'false' }]", false)])
    func `a check with a route of its own is no tolerated failure`(route: String, isNamed: Bool) throws {
        var run = try Transcript(
            runbook("  [{ call: { runbook: check }, if_failed: \(route) }]", head: "report_to: [oncall]"),
            calling: ["check.yaml": "{ runbook: check, steps: [finish: { outcome: failed }] }"]
        )
        try run.start()
        let report = run.openLines.joined()
        #expect(report.contains("succeeded") && report.contains("tolerated") == isNamed, "\(report)")
    }

    @Test func `a node is done only if no change was left`() throws {
        #expect(try Self.report("{ \(Self.rotate) }").hasSuffix("(failed at 'rotate'). Done: zk1. Not tried: zk3."))
        let report = try Self.report("{ \(Self.rotate) }, { \(Self.rotate.replacing("rotate", with: "expire")) }")
        #expect(report.contains("Left half done: zk1 (changed by 'rotate')"))
    }

    @Test func `a message that ends with a space gets no second full stop`() throws {
        let report = try Self.report("{ \(Self.rotate), if_failed: { escalate: 'Call us. ' } }")
        #expect(report.contains("Call us. Failed: zk2"), "\(report)")
    }

    @Test(arguments: [false, true]) func `the closing line names a tolerated failure once`(isReported: Bool) throws {
        var run = try Transcript(
            runbook("  [{ \(Self.rotate), if_failed: continue }]", head: isReported ? "report_to: [oncall]" : "")
        )
        try run.start()
        try run.execute(.exited(status: 1))
        if isReported {
            try run.notified()
        }
        let last = try RunReport(.stored(run.events, of: run.binding)).timeline(width: 120).last?.text
        #expect(last == "the run ends as succeeded\(isReported ? ", but" : ":") a failure on zk1 was tolerated")
    }

    @Test func `a step that was not undone is named by its title`() throws {
        let step = "{ title: Rotate the keys, \(Self.rotate), undo: { run: { command: [back], effect: changes } } }"
        for handler in ["", "on_failure: undo"] {
            var run = try Transcript(runbook("  [\(step)]") + handler)
            try run.start()
            try run.drain(failing: "rotate on zk2", "back on zk1")
            let text = handler.isEmpty ? run.machine.leftovers.text : run.machine.reason
            #expect(text.hasSuffix("not undone: 'Rotate the keys'"), "\(text)")
        }
    }

    @Test(arguments: [false, true]) func `only the declared selections are stopped on purpose`(isCalled: Bool) throws {
        let text = """
            runbook: retire
            targets: { old: { nodes: [zk1] }, both: { nodes: [zk1, zk2] } }
            assume: { left_stopped: [old] }
            steps:
              - { id: stop, run: { targets: both, service: zookeeper, do: stop } }
              - { id: start, when: size(both) > 2, run: { targets: both, service: zookeeper, do: start } }
            """
        var run = try Transcript(
            isCalled ? runbook("  [{ call: { runbook: retire } }]") : text,
            calling: ["retire.yaml": text]
        )
        try run.start()
        _ = try run.drain()
        #expect(run.machine.summary?.leftovers.stopped.map(\.node) == ["zk1", "zk2"])
        #expect(run.machine.summary?.retired == ["zk1"])
    }

    @Test func `an unknown output names its step by the title`() throws {
        let read = "title: Read the version, run: { local: true, command: [version], effect: reads }"
        var run = try Transcript(
            runbook(
                """
                  - { id: read_it, \(read), outputs: { major: { type: int } } }
                  - { ensure: steps.read_it.outputs.major > 1 }
                """
            )
        )
        try run.start()
        _ = try run.drain()
        #expect(run.machine.reason.contains("the output of 'Read the version' is not JSON"), "\(run.machine.reason)")
    }

    @Test func `a node whose check stops the run before its first change has not failed`() throws {
        let steps = """
              - id: each
                for_each: { as: node, in: ensemble }
                steps:
                  - { id: others, ensure: node.name != "zk2" }
                  - { id: rotate, run: { targets: node, command: [rotate], effect: changes } }
            """
        var run = try Transcript(runbook(steps))
        try run.start()
        try run.drain()
        #expect(run.machine.summary?.nodeLines == ["done: zk1", "not tried: zk2 (stopped at 'others'); zk3"])
    }

    @Test func `a run in doubt says which command settles it`() throws {
        var run = try Transcript(runbook("  [{ \(Self.rotate) }]"))
        try run.start()
        #expect(run.machine.awaitedAnswer == nil)
        try run.execute(.inDoubt(reason: "the host restarted", mayStillRun: false))
        let answer = try #require(run.machine.awaitedAnswer)
        #expect(answer.isDoubt && answer.text.contains("'rotate' on zk1") && answer.text.contains("selfheal settle"))
    }
}
