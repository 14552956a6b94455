// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunbookCompiler
import RunbookLanguage
import RunbookSource
import Testing

/// Tests the diagnostics and the plans of `cleanup`, `ask` and `confirm`.
@Suite struct OperatorFormTests {
    private static let command = "run: { local: true, command: [x], effect: changes }"
    private static let wipe = "run: { local: true, command: [x], effect: wipes }"

    private static func checked(_ steps: String) -> CheckedRunbook {
        CheckedRunbook(
            path: "a.yaml",
            text: "runbook: a\nsteps: [\(steps)]\n",
            loader: RunbookLoader { SourceFile(path: $0, text: "runbook: b\nsteps: [{ id: b, pause: 1s }]\n") }
        )
    }

    @Test(arguments: [
        ("{ id: a, \(command), if_in_doubt: { ask: anyone } }", 273),
        ("{ id: a, call: { runbook: ./b.yaml }, if_failed: { ask: anyone } }", 273),
        ("{ id: a, confirm: { message: m }, if_failed: { ask: anyone } }", 273),
        ("{ id: a, \(command), if_failed: { ask: [] } }", 101), ("{ id: a, confirm: { message: m, from: [] } }", 101),
        ("{ id: a, pause: 1s, cleanup: { \(command) } }", 234),
        ("{ id: a, confirm: { message: m }, timeout: 1m }", 234),
        ("{ id: a, \(command), cleanup: { \(command) } }, { id: cleanup, call: { runbook: ./b.yaml } }", 108),
    ])
    func `a misplaced form is an error`(steps: String, code: Int) {
        let checked = Self.checked(steps)
        #expect(checked.plan == nil && checked.diagnostics.map { Int($0.code.number) } == [code])
    }

    @Test func `a call may be named cleanup if no step has a cleanup`() {
        #expect(Self.checked("{ id: a, \(Self.command) }, { id: cleanup, call: { runbook: ./b.yaml } }").plan != nil)
    }

    @Test func `a manual step is no gate before data loss, and a cleanup needs one too`() {
        func isUngated(_ steps: String) -> Bool {
            Self.checked(steps).diagnostics.contains { $0.code.number == 401 }
        }
        let gate = "{ id: a, approve: { message: m, from: [role:sre], timeout: 5m, on_timeout: refused } }"
        #expect(!isUngated("\(gate), { id: b, \(Self.wipe) }"))
        #expect(isUngated("{ id: a, confirm: { message: m } }, { id: b, \(Self.wipe) }"))
        #expect(isUngated("{ id: b, \(Self.command), cleanup: { \(Self.wipe) } }"))
    }

    @Test func `a cleanup that starts a member needs a check, and then the loop has no warning`() {
        func codes(_ more: String) -> [UInt16] {
            let text = """
                runbook: a
                targets: { ensemble: { role: zookeeper } }
                steps:
                  - id: each
                    for_each: { as: node, in: ensemble }
                    steps:
                      - id: stop
                        run: { targets: "[node]", service: zookeeper, do: stop }
                        cleanup: { run: { service: zookeeper, do: start }, \(more) }
                """
            return CheckedRunbook(SourceFile(path: "a.yaml", text: text)).diagnostics.map(\.code.number)
        }
        #expect(codes("title: Start") == [414])
        #expect(codes("verify: { zookeeper: { ask: [srvr] }, expect: result.serving }") == [])
    }

    @Test func `a cleanup that ends a cordon silences the warning about it`() {
        let cordon = "id: a, run: { local: true, command: [kubectl, cordon, n1], effect: stops }"
        let cleanup = "cleanup: { run: { local: true, command: [kubectl, uncordon, n1], effect: changes } }"
        #expect(Self.checked("{ \(cordon) }").diagnostics.map(\.code.number) == [428])
        #expect(Self.checked("{ \(cordon), \(cleanup) }").diagnostics == [])
    }
}
