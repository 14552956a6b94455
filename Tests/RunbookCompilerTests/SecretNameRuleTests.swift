// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookSource
import Testing

@Suite struct SecretNameRuleTests {
    private static let read = "run: { local: true, command: [issue], effect: reads }"

    @Test(arguments: [
        ("parameters: { api_token: { type: string } }", "", [454]),
        ("parameters: { api_token: { type: string } }  # selfheal: allow RB0454 because it is public", "", []),
        ("parameters: { api_token: { type: secret }, key_file: { type: string }, token: { type: int } }", "", []),
        ("settings: { db_password: { type: string, default: sesame } }", "", [454]),
        ("settings: { db_password: { type: string, default: '' } }", "", []),
        ("", ", outputs: { password: { type: string }, id: { type: string, from: auth.token } }", [455, 455]),
        ("", ", outputs: { token_count: { type: string } }", []),
    ])
    func `a plain text must not have a secret's name`(head: String, outputs: String, codes: [UInt16]) {
        let text = "runbook: job\n\(head)\nsteps:\n  - { id: issue, \(Self.read)\(outputs) }\n"
        let errors = CheckedRunbook(path: "job.yaml", text: text).diagnostics.filter { $0.severity == .error }
        #expect(errors.map(\.code.number) == codes)
    }
}
