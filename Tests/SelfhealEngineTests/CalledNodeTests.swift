// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import SelfhealEngine
import Testing

/// Tests the preflight of calls whose node is decided only when they are reached.
@Suite struct CalledNodeTests {
    private func preflight(
        _ step: String,
        port: String = "app"
    ) throws -> (nodes: [NodeName]?, problems: [PreflightProblem]) {
        let head = "runbook: one\nparameters: { node: { type: node } }\n"
        let binding = try PlanFixture.binding(
            head + "targets: { two: { nodes: [n1, n2] } }\nsteps:\n  - \(step)\n",
            calling: [
                "one.yaml": head + "steps: [{ probe: { targets: parameters.node, tcp: { port: \(port) } } }]",
                "outer.yaml": head + "steps: [{ call: { runbook: one, with: { node: parameters.node } } }]",
            ]
        )
        let preview = PlanPreview(of: binding)
        return (
            preview.steps.last?.targets?.candidates,
            Preflight(preview, of: binding, people: [], channels: []).mismatches
        )
    }

    private static func loop(calling runbook: String, with node: String) -> String {
        "for_each: { as: n, in: two }\n    steps:\n      - call: { runbook: \(runbook), with: { node: \"\(node)\" } }"
    }

    @Test(arguments: ["one", "outer"], ["n", "n.name", "two.filter(m, m.serving)[0]"])
    func `a called runbook may reach exactly the caller's candidates`(runbook: String, node: String) throws {
        let found = try self.preflight(Self.loop(calling: runbook, with: node))
        #expect(found.problems == [])
        #expect(found.nodes == ["n1", "n2"])
    }

    @Test func `a node that a trigger will supply is not missing`() throws {
        #expect(try self.preflight("call: { runbook: outer, with: { node: parameters.node } }").problems == [])
    }

    @Test func `a problem in a called runbook is reported at the call`() throws {
        let problems = try self.preflight(Self.loop(calling: "outer", with: "n"), port: "admin").problems
        #expect(problems.map(\.message) == ["there is no port 'admin' on n1, n2 (in the called runbook 'one')"])
        #expect(problems.first?.place?.line == 7)
    }

    @Test func `a node that is certainly wrong is refused before the start`() throws {
        let problems = try self.preflight(Self.loop(calling: "one", with: "'n9'")).problems
        #expect(
            problems.map(\.message) == [
                "the parameter 'node' names 'n9', which is not a node; available nodes: n1, n2, n3"
            ]
        )
    }
}
