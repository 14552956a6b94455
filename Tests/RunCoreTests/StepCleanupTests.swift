// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import TestSupport
import Testing

@Suite struct StepCleanupTests {
    private static func step(_ name: String, on targets: String = "[brokers[0]]", _ more: String = "") -> String {
        "{ id: \(name), run: { targets: '\(targets)', command: [\(name)], effect: changes }, \(more) }"
    }

    private static func cleaned(_ name: String, on targets: String = "[brokers[0]]", _ more: String = "") -> String {
        self.step(name, on: targets, "cleanup: { run: { command: [un\(name)], effect: changes }, \(more) }")
    }

    private static func started(_ steps: String..., head: String = "") throws -> Transcript {
        var run = try Transcript(runbook("  [\(steps.joined(separator: ", "))]", head: head))
        try run.start()
        return run
    }

    /// Returns a run whose `work` is being sent after `mute` and `drain`.
    private static func working(_ more: String = "", head: String = "") throws -> Transcript {
        var run = try self.started(self.cleaned("mute"), self.cleaned("drain"), self.step("work", more), head: head)
        try run.execute()
        try run.execute()
        return run
    }

    @Test(arguments: [(0, RunOutcome.succeeded), (1, .failed)])
    func `cleanups run in reverse order after a success and after a failure`(status: Int, outcome: RunOutcome) throws {
        var run = try Self.working()
        #expect(try run.execute(.exited(status: status)) == ["act undrain on b1"])
        #expect(try run.execute() == ["act unmute on b1"])
        try run.execute()
        #expect(run.finish?.outcome == outcome && run.finish?.reason == (status == 0 ? "" : "b1: exit status 1"))
        #expect(run.acts.suffix(2).map(\.step) == ["cleanup/drain", "cleanup/mute"])
    }

    @Test func `each iteration cleans up before the next one starts, also when it finishes the run`() throws {
        let finish = "{ id: enough, when: \"node.name == 'zk2'\", finish: { outcome: not_needed } }"
        var run = try Self.started(
            "{ id: each, for_each: { as: node, in: ensemble }, steps: [\(Self.cleaned("drain", on: "[node]")), \(finish)] }"
        )
        #expect(try run.execute() == ["act undrain on zk1"])
        #expect(try run.execute() == ["act drain on zk2"])
        #expect(try run.execute() == ["act undrain on zk2"])
        try run.execute()
        #expect(run.finish?.outcome == .notNeeded && run.acts.last?.step == "cleanup/each[1]/drain")
    }

    @Test func `a cleanup goes only to the targets on which its step happened`() throws {
        var run = try Self.started(Self.cleaned("drain", on: "ensemble"))
        try run.execute()
        #expect(try run.execute(.exited(status: 1)) == ["act undrain on zk1"])
        #expect(try run.execute().first?.hasPrefix("finish failed") == true)

        var none = try Self.started(Self.cleaned("drain"))
        #expect(try none.execute(.exited(status: 1)).first?.hasPrefix("finish failed") == true)
    }

    @Test func `a cancellation and a deadline start the cleanups`() throws {
        for isCancelled in [true, false] {
            var run = try Self.working(head: "deadline: 30s")
            let work = try run.begin()
            let effects = try isCancelled ? run.cancel() : run.clock(after: .seconds(30))
            #expect(effects == ["stop"])
            #expect(try run.ended(work, .stopped) == ["act undrain on b1"])
            try run.execute()
            try run.execute()
            #expect(run.finish?.outcome == (isCancelled ? .cancelled : .failed))
        }
    }

    @Test func `neither a cancellation, a deadline nor a crash stops a cleanup`() throws {
        var run = try Self.working(head: "deadline: 30s")
        try run.execute(.exited(status: 1))
        let undrain = try run.begin()
        #expect(try run.restart(after: .minutes(1)) == ["inquire undrain on b1"])
        #expect(try run.cancel() == [])
        #expect(try run.ended(undrain, .exited(status: 0)) == ["act unmute on b1"])
    }

    @Test func `a failed cleanup skips no other, and escalates the run`() throws {
        var run = try Self.working()
        try run.execute()
        #expect(try run.execute(.exited(status: 3)) == ["act unmute on b1"])
        try run.execute()
        let reason = "the cleanup of 'drain' failed: b1: exit status 3"
        #expect(run.finish?.outcome == .escalated && run.finish?.reason == reason)
        #expect(run.notes.contains(.cleanupStopped("cleanup/drain", reason: reason, channels: [])))
        #expect(run.machine.leftovers.cleanup == ["drain"])
    }

    @Test func `a refused cleanup stops its loop`() throws {
        let drain = Self.cleaned("drain", on: "[node]", "require: node.serving")
        var run = try Self.started("{ id: each, for_each: { as: node, in: ensemble }, steps: [\(drain)] }")
        #expect(try run.execute() == ["observe zk1"])
        try run.observed(["zk1": ["serving": .bool(false)]])
        #expect(run.finish?.outcome == .escalated && run.acts.count == 1)
        #expect(run.finish?.reason.ranges(of: "the cleanup of 'drain' for zk1 (1 of 3) was refused").count == 1)
    }

    @Test func `cleanups wait until a command in doubt is settled, also after a cancellation`() throws {
        var run = try Self.working()
        try run.execute(.inDoubt(reason: "the link broke"))
        #expect(try run.cancel() == [])
        #expect(try run.restart() == [])
        #expect(run.machine.doubts.map(\.step) == ["work"] && run.finish == nil)
        #expect(try run.settle("work", happened: false) == ["act undrain on b1"])
        try run.execute()
        try run.execute()
        #expect(run.finish?.outcome == .cancelled && run.machine.leftInDoubt.isEmpty)
    }

    @Test(arguments: [true, false])
    func `a step in doubt is cleaned up only if it is settled as happened`(happened: Bool) throws {
        var run = try Self.started(Self.cleaned("drain"))
        try run.execute(.inDoubt(reason: "the link broke"))
        try run.cancel()
        try run.settle("drain", happened: happened)
        #expect(run.acts.map(\.step) == (happened ? ["drain", "cleanup/drain"] : ["drain"]))
    }

    @Test func `a cleanup sees its step's variables and later results`() throws {
        let cleanup = "cleanup: { run: { command: [rm, '${{ dir }}', '${{ steps.work.outcome }}'], effect: changes } }"
        var run = try Self.started(
            "{ id: first, set: { dir: \"'a'\" } }",
            Self.step("make", cleanup),
            "{ id: second, set: { dir: \"'b'\" } }",
            Self.step("work")
        )
        try run.execute()
        #expect(try run.execute(.exited(status: 1)) == ["act rm a failed on b1"])
    }

    @Test func `a called runbook cleans up at its own end, and fails its call if it cannot`() throws {
        var run = try Transcript(
            runbook("  [{ id: inner, call: { runbook: ./inner.yaml } }, \(Self.step("later"))]"),
            calling: ["inner.yaml": runbook("  [\(Self.cleaned("drain"))]").replacing("mend", with: "inner")]
        )
        try run.start()
        try run.execute()
        try run.execute(.exited(status: 1))
        #expect(run.acts.map(\.step) == ["inner/drain", "cleanup/inner/drain"] && run.finish?.outcome == .escalated)
    }

    @Test func `approvers see the cleanups of earlier and later steps`() throws {
        let gate = "{ id: ask, approve: { message: Go?, from: [role:sre], timeout: 5m, on_timeout: refused } }"
        var run = try Self.started(Self.cleaned("mute"), gate, Self.cleaned("drain", on: "ensemble"))
        try run.execute()
        expectTranscript(try #require(run.machine.openGates.first).gate.message, "approval-with-cleanups")
    }

    @Test func `the preview counts a cleanup after the run's deadline`() throws {
        let run = try Self.started(Self.cleaned("drain", "timeout: 10m"), head: "deadline: 30s")
        let preview = PlanPreview(of: run.binding)
        #expect(preview.steps.map(\.isCleanup) == [false, true] && preview.steps[1].targets?.candidates == ["b1"])
        #expect(preview.longest > .minutes(10))
    }

    @Test func `the report of a failed cleanup begins with the first error, and has no ids`() throws {
        let command = "run: { local: true, command: [x], effect: changes }"
        var run = try Transcript(
            runbook("  - { id: drain_it, \(command), cleanup: { \(command) } }\n  - { \(command) }")
        )
        try run.start()
        try run.execute()
        try run.execute(.exited(status: 1), output: "unknown directive")
        try run.execute(.exited(status: 2))
        let reason = try #require(run.finish?.reason)
        #expect(reason.hasPrefix("the engine's machine: exit status 1: unknown directive; the cleanup of 'drain it'"))
        #expect(run.notes.contains(.cleanupStopped("cleanup/drain_it", reason: reason, channels: [])))
    }
}
