// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVerifier
import RunbookCompiler
import RunbookLanguage
import RunbookSource
import Testing

/// The verifier follows values through the outputs of called runbooks and of `file` steps.
@Suite struct CallOutputProofTests {
    private static let callee = """
        runbook: measure
        steps:
          - id: read
            run: { local: true, command: [x], effect: reads }
            outputs: { percent: { type: int } }
        outputs:
          used: { type: int, value: steps.read.outputs.percent }
        """

    @Test(arguments: [
        ("call: { runbook: measure }", "steps.first.outputs.used > 90 && steps.first.outputs.used < 95", true),
        ("call: { runbook: measure }", "steps.first.outputs.used > 95 && steps.first.outputs.used < 90", false),
        ("file: { local: true, path: /x, content: a }", "steps.first.outputs.changed", true),
        ("file: { local: true, path: /x, content: a }", "!steps.first.outputs.changed", true),
    ])
    func `a violation is found if an output can lead to it`(verb: String, condition: String, isFound: Bool) throws {
        let text = Prover.runbook(
            """
              - { id: first, \(verb) }
              - { id: rest, pause: 1s }
              - { id: stop_all, when: "\(condition)", run: { targets: ensemble, service: zookeeper, do: stop } }
            """,
            properties: "  - at_most: { down_by_us: 1, of: ensemble }"
        )
        let loader = RunbookLoader { SourceFile(path: $0, text: Self.callee) }
        let plan = try #require(CheckedRunbook(path: "runbook.yaml", text: text, loader: loader).plan)
        let report = try Prover().report(on: plan)
        #expect(report.violated.contains("the run takes down at most 1 of 'ensemble'") == isFound)
        #expect(report.areTracesReal)
    }
}
