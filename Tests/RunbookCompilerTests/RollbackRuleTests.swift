// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookSource
import Testing

@Suite struct RollbackRuleTests {
    private static let file = "{ file: { targets: n, path: /f, content: x } }"
    private static let drain = "run: { targets: n, command: [drain], effect: changes, drains: n }"
    private static let undrain = "run: { targets: n, command: [undrain], effect: changes, returns: n }"

    private static func service(_ verb: String) -> String {
        "run: { targets: n, service: web, do: \(verb) }"
    }

    private static let cases: [(String, Int)] = [
        ("\(file), { \(service("reload")) }", 1),
        ("\(file), { \(service("reload")), undo: { \(service("reload")) } }", 0),
        ("{ \(service("stop")) }, \(file), { \(service("start")) }", 1),
        ("{ \(service("stop")) }, \(file), { \(service("start")), undo: { \(service("stop")) } }", 0),
        ("{ \(drain), cleanup: { \(undrain) } }, \(file)", 1),
        ("{ \(drain), undo: { \(undrain) } }, \(file), { \(undrain), undo: { \(drain) } }", 0),
        ("{ \(drain), undo: { \(undrain) } }, { \(undrain) }, \(file)", 0),
    ]

    @Test(arguments: cases) func `a missing undo is reported`(steps: String, count: Int) {
        let text = """
            runbook: job
            targets: { web: { role: web } }
            steps: [{ for_each: { as: n, in: web }, steps: [\(steps)] }]
            on_failure: undo
            """
        let diagnostics = CheckedRunbook(path: "job.yaml", text: text).diagnostics
        #expect(diagnostics.allSatisfy { $0.severity != .error })
        #expect(diagnostics.count { $0.code.number == 499 } == count)
    }
}
