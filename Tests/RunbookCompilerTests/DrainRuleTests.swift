// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookSource
import Testing

@Suite struct DrainRuleTests {
    private static let drain = "run: { targets: n, command: [drain], effect: changes, drains: n }"
    private static let undrain = "run: { targets: n, command: [undrain], effect: changes, returns: n }"
    private static let restart = "{ run: { targets: n, service: web, do: restart } }"

    private static let cases: [(String, String, Bool)] = [
        ("{ \(drain) }, \(restart)", "", true),
        ("{ \(drain), undo: { \(undrain) } }, \(restart)", "on_failure: undo", true),
        ("{ \(drain), cleanup: { \(undrain) } }, \(restart)", "", false),
        ("{ \(drain) }, \(restart), { \(undrain) }", "", false),
        ("{ \(drain) }, \(restart)", "assume: { left_stopped: [web] }", false),
        ("{ \(drain) }", "", false),
    ]

    @Test(arguments: cases) func `a drain without a return is reported`(steps: String, head: String, isReported: Bool) {
        let text = """
            runbook: job
            targets: { web: { role: web } }
            \(head)
            steps: [{ for_each: { as: n, in: web }, steps: [\(steps)] }]
            """
        let diagnostics = CheckedRunbook(path: "job.yaml", text: text).diagnostics
        #expect(diagnostics.allSatisfy { $0.severity != .error }, "\(diagnostics)")
        #expect(diagnostics.contains { $0.code.number == 487 } == isReported)
    }
}
