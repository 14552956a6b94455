// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVerifier
import Testing

/// Without a configuration, the verifier chooses the number of nodes.
@Suite struct GeneratedNodesTests {
    private static func report(roles: Int = 1, _ step: String) throws -> (report: VerificationReport, text: String) {
        let targets = (1...roles).map { "r\($0): { role: r\($0) }" }.joined(separator: ", ")
        let steps = (1...roles).map { "{ \(step.replacing("ROLE", with: "r\($0)")) }" }.joined(separator: ", ")
        let plan = try Prover.plan("runbook: sample\ntargets: { \(targets) }\nreport_to: [oncall]\nsteps: [\(steps)]")
        let report = try GeneratedNodes(plan, parameters: [:], counts: [:], assumptions: Prover().assumptions).report()
        return (report, report.text(of: plan, took: .seconds(1)))
    }

    @Test(arguments: [
        (1, "run: { targets: ROLE, command: [x], effect: changes }", 1),
        (1, "run: { targets: ROLE, command: [x], effect: changes }, when: 'size(ROLE) > 1'", 3),
        (1, "run: { targets: ROLE, command: [x], effect: stops }", 3),
        (6, "run: { targets: ROLE, command: [x], effect: stops }", 12),
    ])
    func `a role gets the nodes that it needs, within the model's limit`(roles: Int, step: String, nodes: Int) throws {
        let (report, text) = try Self.report(roles: roles, step)
        #expect(report.isProved && report.nodes == nodes, "\(text)")
    }

    @Test func `a proof that holds only for one node says so`() throws {
        let (report, text) = try Self.report(
            "run: { targets: ROLE, command: [x], effect: stops }, require: 'ROLE[0].serving'"
        )
        #expect(report.isProved && report.nodes == 1 && text.contains("not proved with 3 nodes"), "\(text)")
        #expect(text.contains("· every path ends, except for a model of 3 nodes"), "\(text)")
    }
}
