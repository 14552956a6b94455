// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookSource
import TestSupport
import Testing

/// Tests the parameters that a condition passes to its run.
@Suite struct TriggerParameterTests {
    @Test(arguments: [
        ("node", "node: ❶size(nodes)❶"), ("node", "❶nod❶: nodes[0].name"), ("node", "node: nodes[0].❶nam❶"),
        ("❶node❶", "{}"),
    ])
    func `an invalid trigger parameter is one error at its position`(declared: String, given: String) {
        let source = MarkedSource(
            """
            runbook: tell
            parameters: { \(declared): { type: string } }
            targets: { nodes: { role: web } }
            triggers:
              - condition: nodes.exists(n, n.health == 'down')
                parameters:
                  \(given)
            steps:
              - id: tell
                notify: { channels: [oncall], message: "${{ parameters.node }}" }
            """
        )
        #expect(compile(source).diagnostics.map(\.span) == [source["❶"]])
    }
}
