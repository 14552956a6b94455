// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

@Suite struct PauseTests {
    private static let stop = "  - { id: stop, run: { targets: brokers, service: kafka, do: stop } }\n"
    private static let start = "  - { id: start, run: { targets: brokers, service: kafka, do: start } }\n"
    private static let gate =
        "  - { id: ask, approve: { message: Go?, from: ['role:sre'], timeout: 10m, on_timeout: refused } }\n"

    @Test func `the running command ends, and no further one is sent until the run continues`() throws {
        var run = try Transcript(runbook(Self.stop + Self.start))
        try run.start()
        let first = try run.begin()
        #expect(try run.pause().isEmpty)
        #expect(try run.ended(first, .exited(status: 0)).isEmpty)
        #expect(run.machine.pause?.text == "requested by lin: looking. Out of service: b1")
        #expect(try run.restart().isEmpty && run.machine.pause != nil)
        #expect(try run.unpause(.unfreeze).isEmpty)
        #expect(try run.unpause() == ["act stop kafka on b2"])
        #expect(try run.drain().count == 3 && run.finish?.outcome == .succeeded)
    }

    @Test func `guards are checked again with fresh facts`() throws {
        let step =
            "  - { id: stop, run: { targets: brokers, service: kafka, do: stop }, require: 'ensemble.all(n, n.serving)' }"
        var run = try Transcript(runbook(step))
        try run.start()
        try run.pause()
        #expect(try run.observed(serving("zk1", "zk2", "zk3")).isEmpty)
        #expect(try run.unpause() == ["observe zk1 zk2 zk3"])
        try run.observed(serving("zk1", "zk2", down: ["zk3"]))
        #expect(run.acts.isEmpty && run.finish?.outcome == .failed)
    }

    @Test func `deadlines stop, and people are reminded`() throws {
        let step = "  - { id: stop, run: { targets: brokers, service: kafka, do: stop }, deadline: 4m }\n"
        var run = try Transcript(runbook(step, head: "deadline: 5m"))
        try run.start()
        let first = try run.begin()
        try run.clock(after: .minutes(1))
        try run.pause()
        try run.ended(first, .exited(status: 0))
        #expect(run.machine.wakeAt == run.now + .minutes(30))
        try run.wake()
        guard case .paused(let report) = run.notes.last else {
            throw ReplayError("no reminder: \(run.notes)")
        }
        #expect(report.occasion == .reminder(1) && report.stopped == ["b1"])
        try run.restart(after: .minutes(20))
        #expect(try run.unpause() == ["act stop kafka on b2"])
        #expect(run.machine.wakeAt == run.now + .minutes(3))
        #expect(run.machine.clocks.deadlines.first?.at == run.now + .minutes(4))
    }

    private static func pausedAfterApproval() throws -> (Transcript, digest: String) {
        var run = try Transcript(runbook(Self.gate + Self.stop))
        try run.start()
        let digest = try #require(run.machine.openGates.first?.gate.digest)
        try run.vote("bob")
        try run.pause()
        try run.execute()
        return (run, digest)
    }

    @Test func `an approval outlasts a short pause`() throws {
        var (run, _) = try Self.pausedAfterApproval()
        #expect(try run.unpause(after: .minutes(10)) == ["act stop kafka on b2"])
    }

    @Test func `after a pause longer than the gate's timeout, the approval is asked again`() throws {
        var (run, old) = try Self.pausedAfterApproval()
        #expect(try run.unpause(after: .minutes(11)).map { $0.prefix(16) } == ["ask ask#again1 1"])
        #expect(try run.vote("bob", digest: old).isEmpty)
        #expect(try run.vote(Transcript.requester).isEmpty)
        #expect(try run.vote("bob", .denied) == ["close ask#again1"])
        #expect(run.machine.pause?.pauses.map(\.cause) == [.approval])
        try run.unpause()
        #expect(try run.restart().map { $0.prefix(16) } == ["ask ask#again2 1"])
        #expect(try run.vote("bob") == ["close ask#again2", "act stop kafka on b2"])
        #expect(try RunJournal.stored(run.events, of: run.binding).difference == nil)
    }

    @Test func `a freeze defers a command without failing it, and only its end continues the run`() throws {
        var run = try Transcript(runbook(Self.stop))
        try run.start()
        let report = CommandReport(deferredBy: .freeze, reason: "frozen by lin: change")
        let event = RunEvent.ended(try run.begin().effect, report, at: run.now)
        #expect(try RunEvent(event.record) == event)
        try run.send(event)
        #expect(run.machine.pause?.isOnlyFrozen == true && run.machine.leftovers.isEmpty)
        try run.pause()
        #expect(try run.unpause(.unfreeze).isEmpty)
        #expect(try run.unpause() == ["act stop kafka on b1 #2"])
    }

    @Test func `a stepwise run shows each command and sends one for each answer`() throws {
        let step =
            "  - { id: mark, run: { targets: brokers, command: [mark, a b], effect: changes, batch: { size: 2 } } }"
        var binding = try Transcript(runbook(step)).binding
        binding.isStepwise = true
        var run = Transcript(binding: binding)
        #expect(try run.start().isEmpty)
        #expect(run.machine.pause?.text == "the next command is mark 'a b' on b1 (step 'mark')")
        #expect(try run.unpause() == ["act mark a b on b1"])
        #expect(run.machine.pause?.text.contains("on b2") == true)
        #expect(try run.unpause() == ["act mark a b on b2"])
    }

    @Test func `a cancel ends the steps of a stepwise run, so that its rollback is not held up`() throws {
        var binding = try Transcript(runbook(UndoTests.stopAndFail) + "\non_failure: undo").binding
        binding.isStepwise = true
        var run = Transcript(binding: binding)
        try run.start()
        try run.unpause()
        try run.execute()
        #expect(try run.send(.undoRequested(by: "lin", because: "", at: run.now)) == ["act start kafka on b1"])
    }

    @Test func `a cancel ends a pause in finally, where it has nothing else to stop`() throws {
        var run = try Transcript(runbook(Self.stop) + "finally:\n" + Self.start)
        try run.start()
        try run.execute()
        try run.pause()
        #expect(try run.execute().isEmpty)
        #expect(try run.cancel() == ["act start kafka on b1"] && run.machine.pause == nil)
    }

    @Test func `a paused run can be cancelled, and then runs its finally`() throws {
        var run = try Transcript(runbook(Self.stop) + "finally:\n" + Self.start)
        try run.start()
        try run.pause()
        try run.execute()
        #expect(try run.cancel() == ["act start kafka on b1"])
        try run.drain()
        #expect(run.finish?.outcome == .cancelled && run.machine.leftovers.isEmpty)
    }

    @Test func `a cleanup waits for the end of the pause, and a confirmed manual step does not expire`() throws {
        let steps = """
              - { id: swap, confirm: { message: Swap the disk., timeout: 5m } }
              - id: stop
                run: { targets: "[brokers[0]]", service: kafka, do: stop }
                cleanup: { run: { service: kafka, do: start } }
            """
        var run = try Transcript(runbook(steps))
        try run.start()
        try run.vote(Transcript.requester, .done)
        try run.pause()
        #expect(try run.execute().isEmpty)
        #expect(try run.unpause(after: .minutes(20)) == ["act start kafka on b1"])
    }

    @Test func `the events of operators survive the journal`() throws {
        let at = Instant(milliseconds: 5)
        for event: RunEvent in [
            .pauseRequested(Pause(.restore, reason: "restored"), at: at),
            .continued(Continuation(.skip, by: "lin"), at: at),
            .undoRequested(by: "lin", because: "wrong", at: at),
        ] {
            #expect(try RunEvent(event.record) == event)
        }
    }
}
