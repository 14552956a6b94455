// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

@Suite struct EndingSummaryTests {
    private static let rotate = "id: rotate, run: { targets: ensemble, command: [rotate], effect: changes }"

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

    @Test func `a node is done only if no change was left`() throws {
        #expect(try Self.report("{ \(Self.rotate) }").hasSuffix("(failed at 'rotate'). Done: zk1. Not tried: zk3."))
        let report = try Self.report("{ \(Self.rotate) }, { \(Self.rotate.replacing("rotate", with: "expire")) }")
        #expect(report.contains("Left half done: zk1 (changed by 'rotate')"))
    }
}
