// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunReports
import RunTestSupport
import RunVocabulary
import Testing

/// Tests the waits whose timeout the runbook expects.
@Suite struct ExpectedTimeoutTests {
    /// Returns a run whose wait for zk1 has timed out.
    private static func run(_ routes: String) throws -> Transcript {
        let steps = """
              - id: each
                for_each: { as: node, in: "ensemble.slice(0, 1)" }
                steps:
                  - id: up
                    wait: { targets: node, tcp: { port: client }, until: result.open, every: 40s }
                    timeout: 1m
                    \(routes.replacing(", ", with: "\n        "))
                  - { id: seen, ensure: "steps.up.outcome == 'timed_out'" }
            """
        var run = try Transcript(runbook(steps))
        try run.start()
        for _ in 1...2 {
            try run.probed(serving(down: ["zk1"]))
            try run.wake()
        }
        return run
    }

    private static func timeline(of run: Transcript) throws -> [Timeline.Line] {
        try RunReport(.stored(run.events, of: run.binding)).timeline(width: 120)
    }

    @Test(arguments: ["if_timed_out: continue", "if_timed_out: continue, if_failed: continue"])
    func `an expected timeout keeps its outcome, and is no failure`(routes: String) throws {
        let run = try Self.run(routes)
        #expect(run.machine.outcome == .succeeded)
        #expect(run.left.first?.contains("up timed_out") == true)
        #expect(run.machine.summary?.results.isEmpty == true)
        let lines = try Self.timeline(of: run)
        #expect(lines.contains { $0.text.contains("timed_out as expected") })
        #expect(!lines.contains { $0.weight == .alarm }, "\(lines.map(\.text))")
    }

    @Test func `any other timeout is a tolerated failure`() throws {
        let run = try Self.run("if_failed: continue")
        #expect(run.machine.summary?.toleratedFailure == "a failure on zk1 was tolerated")
        #expect(try !Self.timeline(of: run).contains { $0.text.contains("as expected") })
    }
}
