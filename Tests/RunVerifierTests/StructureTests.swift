// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVerifier
import RunVocabulary
import Testing

/// Verifies runbooks with guards, branches and reports.
@Suite struct StructureTests {
    private static func runbook(guard condition: String, reporting: String = "report_to: [oncall]") -> String {
        """
        runbook: sample
        targets: { ensemble: { role: zookeeper } }
        \(reporting)
        properties:
          - never: { step: start, unless: has_quorum(ensemble) }
          - every_path: { notifies: oncall, unless: not_needed }
          - possible: { ends: succeeded }
        steps:
          - if: ensemble.all(n, n.serving)
            then: [{ finish: { outcome: not_needed } }]
          - ensure: \(condition)
          - { id: start, run: { targets: "ensemble.filter(n, !n.serving).slice(0, 1)", service: zookeeper, do: start } }
        """
    }

    @Test(arguments: [("has_quorum(ensemble)", true), ("size(ensemble) > 0", false)])
    func `a guard proves a property`(condition: String, isProved: Bool) throws {
        let report = try Prover(begin: ["ensemble": [.up, .down]]).report(on: Self.runbook(guard: condition))
        #expect(report.violated.count == (isProved ? 0 : 1), "\(report.violated)")
        #expect(report.areTracesReal)
    }

    @Test func `a report to another channel does not count`() throws {
        let text = Self.runbook(guard: "has_quorum(ensemble)", reporting: "report_to: [log]")
        let report = try Prover(begin: ["ensemble": [.up, .down]]).report(on: text)
        #expect(
            report.violated.count == 1 && report.violated.allSatisfy { $0.contains("oncall") },
            "\(report.violated)"
        )
    }
}
