// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookSource
import Testing

@Suite struct IrreversibleRuleTests {
    private static let verify = ", verify: { tcp: { port: main }, expect: '!result.open' }"

    private static func codes(_ steps: [String], head: String = "") -> Set<Int> {
        let text = """
            runbook: job
            targets: { old: { role: primary }, new: { role: standby } }
            \(head)
            steps: [\(steps.map { "{ \($0) }" }.joined(separator: ", "))]
            """
        let diagnostics = CheckedRunbook(path: "job.yaml", text: text).diagnostics
        #expect(diagnostics.allSatisfy { $0.severity != .error }, "\(diagnostics)")
        return Set(diagnostics.map { Int($0.code.number) })
    }

    private static func switchover(check: String = Self.verify, effect: String = "promotes") -> Set<Int> {
        Self.codes(
            [
                "approve: { message: Switch?, from: [role:dba], timeout: 5m, on_timeout: refused }",
                "run: { targets: old, service: db, do: stop }, undo: { run: { service: db, do: start } }\(check)",
                "run: { targets: new, command: [promote], effect: \(effect) }",
                "file: { targets: new, path: /etc/pool, content: x }",
                "run: { targets: new, service: pool, do: reload }, if_failed: escalate",
            ],
            head: "on_failure: undo"
        )
    }

    @Test func `a stop counts as a fence only if it is verified`() {
        #expect(!Self.switchover().contains(423) && Self.switchover(check: "").contains(423))
    }

    @Test func `no rollback is recommended after a promotion`() {
        #expect(Self.switchover().isDisjoint(with: [471, 499]))
        #expect(Self.switchover(effect: "changes").isSuperset(of: [471, 499]))
    }

    @Test(arguments: [
        ("old", "changes", "", true), ("old", "starts", "", false), ("'[old[0]]'", "changes", "", false),
        ("old", "changes", "assume: { left_stopped: old }", false),
        ("old", "changes", "assume: { full_stop: old }", false),
    ])
    func `a loop that leaves its whole role stopped is reported`(
        nodes: String,
        effect: String,
        head: String,
        isReported: Bool
    ) {
        let body =
            "{ run: { targets: n, service: db, do: stop } }, { run: { targets: n, command: [go], effect: \(effect) } }"
        #expect(
            Self.codes(["for_each: { as: n, in: \(nodes) }, steps: [\(body)]"], head: head).contains(478) == isReported
        )
    }
}
