// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunSimulator
import RunVocabulary
import RunbookSource
import Testing

/// Scenarios give the outputs of steps and the inputs of approvers.
@Suite struct DeclaredValueSimulationTests {
    private static let runbook = """
        runbook: sample
        targets: { web: { role: web } }
        steps:
          - { id: command, run: { targets: web, command: [x], effect: reads }, outputs: { a: { type: int, from: x.y } } }
          - { id: fetch, request: { url: "http://a/" }, outputs: { b: { type: list } } }
          - { id: look, probe: { targets: web, ssh: { command: [x] } }, outputs: { c: { type: bool } } }
          - id: ask
            approve:
              { message: m, from: [role:sre], needed: 2, timeout: 1h, on_timeout: refused, inputs: { d: { type: int } } }
          - id: act
            run:
              local: true
              effect: changes
              command:
                - echo
                - ${{ steps.command.outputs.a }}-${{ steps.fetch.outputs.b[1] }}-${{ steps.look.outputs.c }}-${{ steps.ask.inputs.d }}
        """
    private static let outputs = "{ command: { a: 7 }, fetch: { b: [p, q] }, look: { c: true } }"

    private func scenario(outputs: String = Self.outputs, inputs: String = "{ d: 4 }") throws -> Scenario {
        try SimulationFixture.scenario(
            text: """
                scenario: sample
                cluster: { nodes: { web1: { roles: web } } }
                start: { at: 0s }
                outputs: \(outputs)
                people: { ada: { roles: [sre], inputs: \(inputs) }, lin: { roles: [sre], after: 2m } }
                """
        )
    }

    @Test func `the run reads the given values, and a second approver agrees with the first`() throws {
        let result = try SimulationFixture.run(SimulationFixture.plan(text: Self.runbook), in: self.scenario())
        #expect(result.commands.last == "engine: echo 7-q-true-4")
        #expect(result.assumptions == [])
    }

    @Test func `values that the scenario leaves out are reported as assumed`() throws {
        let scenario = try self.scenario(outputs: "{ fetch: { b: [p, q] }, look: { c: true } }", inputs: "{}")
        #expect(
            try SimulationFixture.run(SimulationFixture.plan(text: Self.runbook), in: scenario).assumptions.count == 2
        )
    }

    @Test(arguments: [
        ("{ act: { a: 1 } }", "{}"), ("{ command: { z: 1 } }", "{}"), ("{ command: { a: many } }", "{}"),
        ("{}", "{ z: 1 }"), ("{}", "{ d: many }"),
    ])
    func `a value that does not fit the runbook is an error`(outputs: String, inputs: String) throws {
        let found = Simulation.mismatches(
            of: try self.scenario(outputs: outputs, inputs: inputs),
            with: try SimulationFixture.plan(text: Self.runbook)
        )
        #expect(found.map(\.code.number) == [700])
    }
}
