// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests the retry of a run whose undo is a call.
@Suite struct CalledUndoRetryTests {
    private static let steps = [
        "call: { runbook: forth, with: { n: node } }", "run: { targets: node, command: [install], effect: changes }",
    ]

    private static func called(_ name: String, _ commands: String...) -> String {
        "runbook: \(name)\nparameters: { n: { type: node } }\nsteps:\n"
            + commands.map { "  - run: { targets: parameters.n, command: [\($0)], effect: changes }\n" }.joined()
    }

    /// Returns a run that has failed on b2, and is about to roll back b1.
    private static func failed(_ step: String) throws -> Transcript {
        let body = "{ id: go, \(step), undo: { call: { runbook: back, with: { n: node } } } }"
        var run = try Transcript(
            runbook("  - { id: each, for_each: { as: node, in: brokers }, steps: [\(body)] }") + "on_failure: undo",
            calling: [
                "forth.yaml": self.called("forth", "install"), "back.yaml": self.called("back", "save", "remove"),
            ]
        )
        try run.start()
        try run.execute()
        try run.execute(.exited(status: 1))
        return run
    }

    @Test(arguments: steps) func `each retry repeats the node that was rolled back`(step: String) throws {
        var run = try Self.failed(step)
        try run.drain()
        var retry = try run.retry()
        let installs = ["install on b1", "install on b2"]
        #expect(try retry.drain(failing: "install on b2") == installs + ["save on b1", "remove on b1"])
        var second = try retry.retry()
        #expect(try second.drain() == installs && second.finish?.outcome == .succeeded)
    }

    @Test(arguments: steps) func `a call that stopped halfway is a question`(step: String) throws {
        var run = try Self.failed(step)
        try run.drain(failing: "remove on b1")
        #expect(try run.retry().question.contains("its failed undo may have reversed it"))
    }
}
