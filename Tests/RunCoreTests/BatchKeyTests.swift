// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests computed batches, `keep_going` and `expect_status`.
@Suite struct BatchKeyTests {
    private static let head = "parameters: { width: { type: int }, rest: { type: duration } }"

    private static func command(_ keys: String) -> String {
        runbook("  - { id: go, run: { targets: ensemble, command: [go], effect: changes, \(keys) } }", head: self.head)
    }

    private static func loop(_ keys: String) -> String {
        runbook(
            """
              - id: each
                for_each: { as: n, in: ensemble, \(keys) }
                steps: [{ id: go, run: { targets: n, command: [go], effect: changes }, if_in_doubt: fail }]
            """,
            head: self.head
        )
    }

    private static func started(_ text: String, width: Int64 = 2) throws -> Transcript {
        var run = try Transcript(text, parameters: ["width": .int(width), "rest": .span(.seconds(30))])
        try run.start()
        return run
    }

    @Test func `size, pause and max_failures can be computed`() throws {
        let keys = "batch: { size: parameters.width, pause: parameters.rest, max_failures: parameters.width - 1 }"
        var run = try Self.started(Self.command(keys))
        #expect(run.openLines == ["act go on zk1", "act go on zk2"])
        try run.execute(.exited(status: 1))
        #expect(try run.execute() == [] && run.machine.wakeAt == run.now + .seconds(30))
        #expect(try run.wake() == ["act go on zk3"])
        #expect(try run.execute() == ["finish succeeded: a failure on zk1 was tolerated"])
        let step = PlanPreview(of: run.binding).steps[0]
        #expect(step.batch?.summary == "2 at once, 30s between batches, stops when more than 1 have failed")
        #expect(step.best == .seconds(30))
    }

    @Test func `serial can be computed, also as a percentage`() throws {
        #expect(try Self.started(Self.loop("serial: parameters.width")).acts.count == 2)
        #expect(try Self.started(Self.loop("serial: \"'100%'\"")).acts.count == 3)
    }

    @Test(arguments: [command("batch: { size: parameters.width }"), loop("serial: parameters.width")])
    func `a computed size below one refuses the step`(text: String) throws {
        let run = try Self.started(text, width: 0)
        #expect(run.acts.isEmpty && run.left.first?.contains("refused: ") == true)
        #expect(PlanPreview(of: run.binding).steps[0].refusal?.contains("('parameters.width') is 0") == true)
    }

    @Test func `a size from facts is probed first, and an unknown one refuses the step`() throws {
        var run = try Self.started(Self.command("batch: { size: \"size(brokers.filter(b, b.serving))\" }"))
        #expect(run.openLines == ["observe b1 b2"])
        try run.observed(serving("b1"))
        #expect(run.acts.isEmpty && run.left.first?.contains("is unknown") == true)
    }

    @Test(arguments: [
        (command("batch: { keep_going: true }"), "2 of 3 targets failed: zk1: exit status 1; zk3: exit status 2"),
        (
            loop("keep_going: true"),
            "2 of 3 elements failed (zk1, zk3); zk1 (1 of 3), step 'go': exit status 1"
        ),
    ])
    func `keep_going tries all, and then fails`(text: String, reason: String) throws {
        var run = try Self.started(text)
        for status in [1, 0, 2] {
            try run.execute(.exited(status: status))
        }
        #expect(run.finish?.outcome == .failed && run.finish?.reason == reason)
        run = try Self.started(text)
        for _ in 1...3 {
            try run.execute()
        }
        #expect(run.finish?.outcome == .succeeded)
    }

    @Test(arguments: [command("batch: { keep_going: true }"), loop("keep_going: true")])
    func `a guard rail, a doubt or a cancel stops keep_going`(text: String) throws {
        var run = try Self.started(text)
        try run.send(.ended(try run.begin().effect, .refused(because: "the quorum would be lost"), at: run.now))
        #expect(run.acts.count == 1 && run.finish?.outcome == .failed)
        run = try Self.started(text)
        try run.execute(.inDoubt(reason: "the connection broke"))
        #expect(run.acts.count == 1)
        run = try Self.started(text)
        let act = try run.begin()
        try run.cancel()
        try run.ended(act, .stopped)
        #expect(run.acts.count == 1 && run.finish?.outcome == .cancelled)
    }

    @Test func `expect_status decides success, also for a result that is recovered after a crash`() throws {
        var run = try Self.started(Self.command("expect_status: [1, 3..4]"))
        #expect(try run.execute(.exited(status: 4)) == ["act go on zk2"])
        let act = try run.begin()
        #expect(try run.restart() == ["inquire go on zk2"])
        #expect(try run.ended(act, .exited(status: 1)) == ["act go on zk3"])
        #expect(try run.execute(.exited(status: 0)) == ["finish failed: zk3: exit status 0"])
    }

    @Test(arguments: [
        (command("batch: { keep_going: true, max_failures: 1 }"), 143),
        (loop("keep_going: true, stop_after_failures: 2"), 143), (command("expect_status: [256]"), 144),
        (command("expect_status: 0..255"), 144),
    ])
    func `contradictory keys are errors`(text: String, code: Int) {
        #expect(Transcript.errors(in: text) == [code])
    }
}
