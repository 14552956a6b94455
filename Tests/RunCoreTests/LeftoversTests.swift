// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunVocabulary
import Testing

/// Tests what a run says about the changes that it has not reversed, and the cancel that reverses them.
@Suite struct LeftoversTests {
    private static let stop = "  - { id: stop, run: { targets: brokers, service: kafka, do: stop } }\n"

    @Test func `a cancelled run lists the stopped nodes and the steps that were not undone`() throws {
        var run = try Transcript(runbook(UndoTests.stopAndFail) + "\non_failure: undo")
        try run.start()
        for _ in 1...3 {
            try run.execute()
        }
        try run.cancel()
        #expect(
            run.machine.leftovers.lines == [
                "kafka on b1 is stopped (by 'stop')", "kafka on b2 is stopped (by 'stop')",
                "no node of the role 'kafka_broker' is in service",
                "not undone: 'stop', 'mark' for zk1 (1 of 3)",
            ]
        )
        #expect(run.notes.last == run.machine.summary.map(RunNote.summary))
    }

    @Test func `a cancel with an undo rolls back in reverse order, and skips on_failure`() throws {
        var run = try Transcript(runbook(UndoTests.stopAndFail) + "\n" + UndoTests.ending)
        try run.start()
        for _ in 1...3 {
            try run.execute()
        }
        let running = try run.begin()
        #expect(try run.send(.undoRequested(by: "lin", because: "", at: run.now)) == ["stop"])
        try run.ended(running, .stopped)
        #expect(try run.drain() == ["unmark zk1 on zk1", "start kafka on b2", "start kafka on b1"])
        #expect(run.finish?.outcome == .cancelled && run.machine.leftovers.isEmpty)
    }

    @Test func `a rollback that fails escalates`() throws {
        var run = try Transcript(runbook(UndoTests.stopAndFail) + "\non_failure: undo")
        try run.start()
        try run.execute()
        try run.send(.undoRequested(by: "lin", because: "", at: run.now))
        try run.drain(failing: "start kafka on b1")
        #expect(run.finish?.outcome == .escalated && run.machine.leftovers.stopped.map(\.node) == ["b1"])
    }

    @Test func `a run whose purpose is a stop succeeds, and says that the nodes are stopped`() throws {
        var run = try Transcript(runbook(Self.stop))
        try run.start()
        try run.drain()
        #expect(run.finish?.outcome == .succeeded && run.machine.leftovers.stopped.count == 2)
    }

    @Test func `a run that tolerates a failed start has not succeeded`() throws {
        let start =
            "  - { id: start, run: { targets: brokers, service: kafka, do: start, batch: { max_failures: 1 } } }"
        var run = try Transcript(runbook(Self.stop + start))
        try run.start()
        try run.drain(failing: "start kafka on b1")
        #expect(run.finish?.outcome == .escalated)
        #expect(run.finish?.reason == "kafka on b1 is stopped (by 'stop'), and its start did not succeed")
        #expect(run.notes.contains(.returned("b2")) && !run.notes.contains(.returned("b1")))
    }

    @Test func `a stop that was never sent leaves nothing behind`() throws {
        var run = try Transcript(runbook(Self.stop))
        try run.start()
        try run.execute(.notSent(reason: "no quorum"))
        #expect(run.machine.leftovers.isEmpty && run.notes.contains(.returned("b1")))
    }
}
