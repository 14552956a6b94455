// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookTesting
import Testing

@Suite struct ParameterCaseTests {
    @Test func `a case gives a list of nodes, and its exit statuses are judged by the step`() throws {
        let plan = try TestFixture.plan(
            text: """
                runbook: sweep
                parameters: { hosts: { type: nodes, role: web } }
                steps:
                  - id: sweep
                    run: { targets: parameters.hosts, command: [sweep], effect: changes, expect_status: [0, 1], batch: { keep_going: true } }
                """
        )
        let tests = """
            tests: runbook.yaml
            given:
              cluster: { nodes: { web1: { roles: web }, web2: { roles: web }, web3: { roles: web } } }
              start: { at: 0s }
              parameters: { hosts: [web3, web1] }
            cases:
              - case: an accepted status
                commands: [{ step: sweep, exit_status: 1 }]
                expect: { outcome: succeeded, commands: [{ web3: sweep }, { web1: sweep }] }
              - case: a failure without a status
                commands: [{ step: sweep, on: web3, fails: always }]
                expect: { outcome: failed, commands: [{ web3: sweep }, { web1: sweep }] }
            """
        #expect(try TestFixture.run(tests, of: plan).cases.map(\.isPassed) == [true, true])
    }
}
