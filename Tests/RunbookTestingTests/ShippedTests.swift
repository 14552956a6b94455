// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookSource
import RunbookTesting
import Testing

/// Runs the shipped tests, both on the shipped runbooks and on runbooks with a planted mistake.
@Suite struct ShippedTests {
    @Test func `every shipped runbook has tests`() throws {
        #expect(try TestFixture.shipped().count >= 7)
    }

    @Test(arguments: try TestFixture.shipped())
    func `every case passes, and every transition is covered or exempt`(path: String) throws {
        let (report, diagnostics) = try Self.run(path)
        #expect(diagnostics == [])
        #expect(report.failed == 0, "\(report.text())")
        #expect(report.neverWalked == 0, "\(report.text())")
        #expect(report.refuted == [])
        #expect(report.cases.count >= 5)
    }

    @Test func `the same tests give the same bytes`() throws {
        let path = "runbooks/rolling_restart_zookeeper.test.yaml"
        let (first, _) = try Self.run(path)
        let (second, _) = try Self.run(path)
        #expect(first.text(isVerbose: true) == second.text(isVerbose: true))
        #expect(first.json.text == second.json.text)
        #expect(first.junit == second.junit)
    }

    /// A runbook with a text replacement.
    struct Mutant: Sendable, CustomTestStringConvertible {
        let runbook: String
        let original: String
        let planted: String

        var testDescription: String { "\(self.runbook): \(self.original) → \(self.planted)" }
    }

    // The shipped tests detect a broken runbook. Each mutant makes a realistic mistake, and a case must fail.
    @Test(arguments: [
        Mutant(
            runbook: "rolling_restart_zookeeper",
            original: "results.all(r, r.serving && r.cluster_id == cluster.id)\n",
            planted: "results.exists(r, r.serving && r.cluster_id == cluster.id)\n"
        ),
        Mutant(
            runbook: "rolling_restart_zookeeper",
            original: "        require: ensemble.all(n, n.serving)\n",
            planted: ""
        ),
        Mutant(
            runbook: "rolling_restart_zookeeper",
            original: "sortBy(r, r.mode == 'leader').map",
            planted: "sortBy(r, r.mode != 'leader').map"
        ),
        Mutant(runbook: "zookeeper_member_lost", original: "      needed: 2", planted: "      needed: 1"),
        Mutant(
            runbook: "zookeeper_member_lost",
            original: "all(s, s.epoch < r.epoch)",
            planted: "all(s, s.epoch > r.epoch)"
        ),
        Mutant(runbook: "cascade_failure", original: "in: fallen,", planted: "in: fallen, serial: 2,"),
        Mutant(
            runbook: "cascade_failure",
            original: "+ duration('3s')",
            planted: "- duration('17s')"
        ),
        Mutant(
            runbook: "zookeeper_quorum_loss",
            original: "            require: empty.all(e, !e.answered)\n",
            planted: ""
        ),
        Mutant(runbook: "restart_service", original: "    if_in_doubt: continue\n", planted: ""),
        Mutant(
            runbook: "multi_dc_failover",
            original: "!found.tolerated || is_overruled",
            planted: "!found.tolerated && is_overruled"
        ),
    ])
    func `a planted bug makes a case fail`(mutant: Mutant) throws {
        let path = "runbooks/\(mutant.runbook).yaml"
        let text = try TestFixture.text(path)
        try #require(text.contains(mutant.original))
        let planted = text.replacing(mutant.original, with: mutant.planted, maxReplacements: 1)
        let plan = try TestFixture.plan(text: planted, path: path)
        let tests = SourceFile(path: "x.test.yaml", text: try TestFixture.text("runbooks/\(mutant.runbook).test.yaml"))
        var report = TestReport()
        _ = report.run(try #require(TestFixture.read(tests, for: plan).file), at: tests.path, of: plan)
        #expect(report.failed > 0)
    }

    private static func run(_ path: String) throws -> (TestReport, [Diagnostic]) {
        let source = SourceFile(path: path, text: try TestFixture.text(path))
        let name = try #require(TestFixture.read(source).file).runbook.value
        let runbook = path.split(separator: "/").dropLast().joined(separator: "/") + "/\(name)"
        let plan = try TestFixture.plan(text: TestFixture.text(runbook), path: runbook)
        // Cases without a cluster get their nodes from the plan.
        let (tests, mistakes) = TestFixture.read(source, for: plan)
        var report = TestReport()
        let found = report.run(try #require(tests, "\(mistakes)"), at: path, of: plan)
        return (report, mistakes + found)
    }
}
