// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunSimulator
import RunVocabulary
import RunbookSource
import Testing

/// Tests that a simulation refuses and reports what a real run does.
@Suite struct SimulatedDefaultTests {
    private static func scenario(_ more: String = "") throws -> Scenario {
        try SimulationFixture.scenario(text: "scenario: some\ncluster: { brokers: 3 }\nstart: { at: 0s }\n\(more)")
    }

    @Test func `a required text must not be empty`() throws {
        let plan = try SimulationFixture.plan(
            text: """
                runbook: greet
                parameters: { name: { type: string } }
                steps: [{ run: { local: true, command: [greet, "${{ parameters.name }}"], effect: changes } }]
                """
        )
        let (result, diagnostics) = try Simulation.run(plan, in: Self.scenario("parameters: { name: '' }"), seed: 1)
        #expect(result == nil)
        #expect(diagnostics.map(\.message) == ["the parameter 'name' is required, and must not be empty"])
    }

    @Test func `the ending names a skipped command`() throws {
        let plan = try SimulationFixture.plan(
            text: """
                runbook: tidy
                parameters: { files: { type: list, default: [] } }
                steps:
                  - { id: remove, run: { local: true, command: [rm, --, "${{ ...parameters.files }}"], effect: changes } }
                """
        )
        let ending = try SimulationFixture.run(plan, in: Self.scenario()).entry(.end, "succeeded")
        #expect(ending.text.contains("'remove' was skipped"), "\(ending)")
    }
}
