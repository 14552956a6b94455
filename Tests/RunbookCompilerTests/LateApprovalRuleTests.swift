// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookSource
import Testing

@Suite struct LateApprovalRuleTests {
    private static let ask = "approve: { message: Switch?, from: [role:dba], timeout: 5m, on_timeout: refused }"
    private static let stop = "run: { targets: old, service: db, do: stop }"
    private static let start = "run: { targets: old, service: db, do: start }"
    private static let read = "run: { targets: new, command: [lag], effect: reads }"
    private static let promote = "run: { targets: new, command: [promote], effect: promotes }"

    private static let cases: [([String], Bool)] = [
        ([stop, ask, promote], true), ([stop, "pause: 5s", ask, read, promote], true), ([ask, stop, promote], false),
        ([ask, stop, ask, promote], false), ([stop, read, ask, promote], false), ([stop, ask, start], false),
    ]

    @Test(arguments: cases) func `a first approval after the stop is reported`(steps: [String], isReported: Bool) {
        let lines = steps.enumerated().map { "  - { id: s\($0), \($1) }\n" }.joined()
        let text = "runbook: job\ntargets: { old: { role: primary }, new: { role: standby } }\nsteps:\n\(lines)"
        let diagnostics = CheckedRunbook(path: "job.yaml", text: text).diagnostics
        #expect(diagnostics.allSatisfy { $0.severity != .error }, "\(diagnostics)")
        #expect(diagnostics.contains { $0.code.number == 488 } == isReported)
    }
}
