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

    @Test(arguments: [
        "{ run: { targets: web, command: [x], effect: changes, drains: target } }",
        "{ for_each: { as: n, in: web }, steps: [DRAIN] }",
        "{ set: { chosen: web } }, { for_each: { as: n, in: chosen }, steps: [DRAIN] }",
        "{ id: p, probe: { targets: web, tcp: { port: 80 } } }, { for_each: { as: n, in: 'steps.p.results.map(r, r.target)' }, steps: [DRAIN] }",
    ])
    func `a drained role gets three nodes, and its balancer one`(steps: String) throws {
        let all = steps.replacing("DRAIN", with: "{ run: { targets: lb, command: [x], effect: changes, drains: n } }")
        let plan = try Prover.plan("runbook: it\ntargets: { web: { role: web }, lb: { role: lb } }\nsteps: [\(all)]")
        let roles = SyntheticInventory.make(for: plan, parameters: [:], counts: [:]).nodes.flatMap(\.roles)
        #expect(roles.sorted() == ["lb", "web", "web", "web"])
    }
}
