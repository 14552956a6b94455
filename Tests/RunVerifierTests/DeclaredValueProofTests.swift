// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVerifier
import Testing

/// The verifier tries the values that the declared types of outputs and inputs allow.
@Suite struct DeclaredValueProofTests {
    private static let limit = "  - at_most: { down_by_us: 1, of: ensemble }"

    private static func stopsAll(after step: String, when condition: String) -> String {
        Prover.runbook(
            """
            \(step)
              - { id: stop_all, when: "\(condition)", run: { targets: ensemble, service: zookeeper, do: stop } }
            """,
            properties: self.limit
        )
    }

    @Test(arguments: [
        "run: { local: true, command: [x], effect: reads }", "request: { url: 'http://a/' }",
        "probe: { targets: '[ensemble[0]]', ssh: { command: [x] } }",
    ])
    func `a violation behind one combination of outputs is found`(verb: String) throws {
        let step = """
              - id: read
                \(verb)
                outputs:
                  used: { type: int, from: disk.used }
                  mode: { type: enum, values: [a, b, c] }
                  leader: { type: string }
            """
        let values = "steps.read.outputs"
        let condition =
            "\(values).used > 90 && \(values).used < 95 && \(values).mode == 'c' && \(values).leader == ensemble[2].name"
        let report = try Prover().report(on: Self.stopsAll(after: step, when: condition))
        #expect(
            report.violated.contains("the run takes down at most 1 of 'ensemble'") && report.areTracesReal,
            "\(report.violated)"
        )
    }

    @Test func `a violation behind an approver's inputs is found, and the counterexample names them`() throws {
        let step = """
              - id: ask
                approve:
                  message: Which?
                  from: [role:sre]
                  needed: 2
                  timeout: 5m
                  on_timeout: refused
                  inputs:
                    member: { type: enum, values_from: "ensemble.map(n, n.name)" }
                    force: { type: bool, default: false }
            """
        let condition = "steps.ask.inputs.force && steps.ask.inputs.member == ensemble[1].name"
        let report = try Prover().report(on: Self.stopsAll(after: step, when: condition))
        let trace = try #require(report.violated.first.flatMap(report.trace))
        #expect(trace.lines.contains { $0.text.contains("force=true, member=zk2") })
        #expect(report.areTracesReal)
    }

    @Test func `outputs with too many combinations are guessed`() throws {
        func verify(flags: Int) throws -> VerificationReport {
            let names = (1...flags).map { "f\($0)" }
            let steps = """
                  - id: read
                    run: { local: true, command: [x], effect: reads }
                    outputs: { \(names.map { "\($0): { type: bool }" }.joined(separator: ", ")) }
                  - id: stop_one
                    when: "\(names.map { "steps.read.outputs.\($0)" }.joined(separator: " || "))"
                    run: { targets: "[ensemble[0]]", service: zookeeper, do: stop }
                """
            return try Prover().report(on: Prover.runbook(steps, properties: Self.limit))
        }
        for flags in [2, 7] {
            let report = try verify(flags: flags)
            let isGuessed = try report.text(of: Prover.plan(Prover.runbook("  - pause: 1s")), took: .zero).contains(
                "guessed"
            )
            #expect(report.notChecked == [] && isGuessed == (flags == 7))
        }
    }
}
