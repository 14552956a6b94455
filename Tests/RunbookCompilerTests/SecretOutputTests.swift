// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunbookSource
import TestSupport
import Testing

@Suite struct SecretOutputTests {
    private static let maker = """
          - id: new
            run: { local: true, command: [generate], effect: reads }
            outputs: { password: { type: secret }, serial: { type: int } }
        """

    @Test func `a secret output is allowed wherever a secret parameter is`() throws {
        let steps = """
              - id: a
                request: { url: "http://x/", headers: { A: "b ${{ steps.new.outputs.password }}" }, body: "${{ steps.new.outputs.password }}" }
              - id: b
                run: { local: true, script: c, env: { A: "${{ steps.new.outputs.password }}" }, stdin: "${{ steps.new.outputs.password }}", effect: changes }
              - id: c
                file: { local: true, path: "/etc/${{ steps.new.outputs.serial }}", content: "${{ steps.new.outputs.password }}" }
              - id: d
                call: { runbook: with_secret, with: { token: steps.new.outputs.password } }
            """
        #expect(compile(.init(runbook("\(Self.maker)\n\(steps)"))).diagnostics.filter { $0.severity == .error } == [])
    }

    @Test(arguments: [
        #"notify: { channels: [a], message: "${{ steps.new.outputs.password }}" }"#,
        #"notify: { channels: [a], message: "${{ toJSON(steps.new.outputs) }}" }"#,
        #"run: { local: true, command: [c, "${{ steps.new.outputs.password }}"], effect: reads }"#,
        #"run: { local: true, command: [c], stdin: "${{ steps.new.outputs.password + 'x' }}", effect: reads }"#,
        #"run: { local: true, command: [c], stdin: "${{ steps.new.results[0].outputs.password }}", effect: reads }"#,
        #"run: { local: true, command: [c], stdin: "${{ steps.new.results[0].stdout }}", effect: reads }"#,
        "set: { copy: steps.new.outputs.password }",
        "call: { runbook: restart_one, with: { broker: steps.new.outputs.password } }",
        #"probe: { targets: brokers, ssh: { command: [c] } }, outputs: { key: { type: secret } }"#,
    ])
    func `any other use is an error`(step: String) {
        let found = compile(.init(runbook("\(Self.maker)\n  - { id: a, \(step) }"))).diagnostics
        #expect(found.filter { $0.severity == .error }.map(\.code.number) == [255])
    }

    @Test func `an approver cannot enter a secret`() {
        let step = "  - { id: a, confirm: { message: m, inputs: { word: { type: secret } }, timeout: 1h } }"
        #expect(compile(.init(runbook(step))).plan == nil)
    }
}
