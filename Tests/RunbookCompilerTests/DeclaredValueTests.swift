// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunbookSource
import TestSupport
import Testing

/// The compiler checks declared outputs and inputs, and the expressions that read them.
@Suite struct DeclaredValueTests {
    private static func measure(_ outputs: String, then condition: String = "true") -> String {
        runbook(
            """
              - id: measure
                run: { local: true, command: [usage], effect: reads }
                outputs: { \(outputs) }
              - { id: rest, when: "\(condition)", pause: 1s }
            """
        )
    }

    private static func ask(_ inputs: String) -> String {
        runbook(
            """
              - id: ask
                approve: { message: m, from: [role:sre], timeout: 5m, on_timeout: refused, inputs: { \(inputs) } }
            """
        )
    }

    @Test(arguments: [
        "steps.measure.outputs.usde > 1", "steps.measure.outputs.used == 'full'", "steps.measure.outputs.mode == 'of'",
        "steps.measure.results.exists(r, r.outputs.mode > 1)", "steps.rest.outputs.used > 1",
    ])
    func `a wrong name, type or word is reported`(condition: String) throws {
        let outputs = "used: { type: int }, mode: { type: enum, values: [on, off] }"
        _ = try plan(
            of: Self.measure(outputs, then: "steps.measure.outputs.used > 1 && steps.measure.outputs.mode == 'on'")
        )
        #expect(compile(.init(Self.measure(outputs, then: condition))).diagnostics.count == 1)
    }

    @Test func `declarations are checked`() {
        expectProblems([211], in: Self.measure("mode: { type: ❶enum❶ }"))
        expectProblems([212], in: Self.measure("mode: { type: int, values: [❶1❶] }"))
        expectProblems([211], in: Self.ask("one: { type: enum, values: ❶steps.look.outputs.names❶ }"))
        expectProblems([210], in: Self.ask("limit: { type: int, default: ❶many❶ }"))
        expectProblems([234], in: Self.ask("one: { type: enum, values: [a], values_from: ❶cluster.name.split('-')❶ }"))
        expectProblems(
            [234],
            in: runbook(
                "  - { id: look, probe: { targets: brokers, tcp: { port: broker } }, outputs: { ❶a❶: { type: int } } }"
            )
        )
        for wrong in ["names: { type: list }", "one: { type: enum, values_from: brokers }"] {
            #expect(compile(.init(Self.ask(wrong))).plan == nil, "\(wrong)")
        }
    }
}
