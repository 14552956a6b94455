// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests the summary of a run whose `finally` reverses its changes.
@Suite struct DeclaredRollbackTests {
    @Test(arguments: [
        ("rollback: [open]", "true", "nothing", "Undone: b1, b2"),
        ("rollback: [open]", "true", "open on b1", "Left half done: b1"),
        ("rollback: [open]", "false", "nothing", "Left half done: b1"),
        ("faults: 1", "true", "nothing", "Left half done: b1"),
    ])
    func `only a declared rollback that succeeds undoes the changes`(
        assumption: String,
        condition: String,
        failing: String,
        summary: String
    ) throws {
        let steps = """
              - { id: block, run: { targets: brokers, command: [block], effect: changes } }
              - { id: ask, approve: { message: 'Go on?', from: [role:sre], timeout: 15m, on_timeout: refused } }
              - { id: move, run: { targets: brokers, command: [move], effect: changes } }
            finally:
              - { id: open, when: '\(condition)', run: { targets: brokers, command: [open], effect: changes } }
            assume: { \(assumption) }
            """
        var run = try Transcript(runbook(steps))
        try run.start()
        try run.drain()
        try run.vote("lin", .denied)
        try run.drain(failing: failing)
        #expect(try #require(run.machine.summary).text.hasPrefix(summary))
    }

    private static let gate = "{ approve: { message: 'Go on?', from: [role:sre], timeout: 15m, on_timeout: refused } }"
    private static let put = "run: { targets: brokers, command: [put], effect: changes }"

    @Test(arguments: [
        (
            "- { for_each: { as: n, in: brokers }, steps: [{ \(put.replacing("brokers", with: "n")) }, \(gate)] }",
            "Done: b1. Not tried: b2"
        ),
        (
            "- { \(put), cleanup: { run: { command: [drop], effect: changes } } }\n- \(gate)\n- { \(put) }",
            "Undone: b1, b2"
        ),
        (
            "- run: { targets: brokers, service: kafka, do: stop }\n- \(gate)\nfinally: [{ id: back, \(put) }]\n"
                + "assume: { rollback: [back], left_stopped: [brokers] }", "Left half done: b1, b2"
        ),
    ])
    func `a denial is no failure, and hides no stopped node`(steps: String, summary: String) throws {
        var run = try Transcript(runbook(steps))
        try run.start()
        try run.drain()
        try run.vote("lin", .denied)
        try run.drain()
        let text = try #require(run.machine.summary).text
        #expect(text.hasPrefix(summary), "\(text)")
    }

    @Test(arguments: [("", "Undone: b1, b2"), ("- { \(put) }\n", "Left half done: b1, b2")])
    func `the rollback of a called runbook covers only its own changes`(before: String, summary: String) throws {
        let called = """
            runbook: inner
            targets: { brokers: { role: kafka_broker } }
            steps: [{ \(Self.put) }, \(Self.gate), { \(Self.put) }]
            finally: [{ id: back, \(Self.put) }]
            assume: { rollback: [back] }
            """
        var run = try Transcript(runbook(before + "- call: { runbook: inner.yaml }"), calling: ["inner.yaml": called])
        try run.start()
        try run.drain()
        try run.vote("lin", .denied)
        try run.drain()
        let ending = try #require(run.machine.summary)
        #expect(ending.text.hasPrefix(summary) && ending.isRolledBack == before.isEmpty, "\(ending.text)")
    }
}
