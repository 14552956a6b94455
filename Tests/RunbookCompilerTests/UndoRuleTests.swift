// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookSource
import Testing

@Suite struct UndoRuleTests {
    private static let test = "run: { local: true, command: [test], effect: reads }"
    private static let condition = "'web.all(n, n.serving)'"
    private static let write = "file: { targets: web, path: /etc/app.conf, content: new }"

    /// Returns the lines of RB0471; `head` is line 3, and the steps begin in line 5.
    private static func lines(_ steps: String..., head: String = "") throws -> [Int] {
        let list = steps.map { "  - { \($0) }\n" }.joined()
        let text = "runbook: job\ntargets: { web: { role: web } }\n\(head)\nsteps:\n\(list)on_failure: undo\n"
        let checked = CheckedRunbook(path: "job.yaml", text: text)
        try #require(checked.plan != nil, "\(checked.diagnostics)")
        return checked.diagnostics.filter { $0.code.number == 471 }.map { Int($0.span.start.line) }
    }

    @Test(arguments: [
        "\(test), if_failed: escalate", "\(test), if_timed_out: { escalate: Slow }", "ensure: \(condition)",
        "ensure: \(condition), else: fail", "if: \(condition), then: [{ pause: 1s }]",
        "\(test), if_failed: [{ finish: { outcome: escalated } }]",
        "for_each: { as: node, in: web }, steps: [{ ensure: node.serving }]",
        "title: Check, if_failed: escalate, steps: [{ \(test) }, { pause: 1s }]",
    ])
    func `an ending is reported only after a step with an undo`(step: String) throws {
        #expect(try Self.lines(Self.write, step) == [6])
        #expect(try Self.lines(step, Self.write) == [])
    }

    @Test(arguments: ["escalate", "{ escalate: Stopped }", "[{ pause: 1s }]"])
    func `a default is reported once, beside the other endings`(route: String) throws {
        let lines = try Self.lines(Self.write, Self.test, "ensure: \(Self.condition)", head: "if_failed: \(route)")
        #expect(lines.sorted() == [3, 7])
    }

    @Test func `an undo that no failure reaches is reported`() throws {
        let write = Self.write.replacing("targets: web", with: "targets: 'web[0]'")
        #expect(try Self.lines("title: All, if_failed: continue, steps: [{ \(write) }]") == [6])
    }

    @Test(arguments: [
        test, "\(test), if_failed: continue", "ensure: \(condition), else: fail, if_unknown: fail",
        "finish: { outcome: succeeded }", "\(test), if_failed: [{ finish: { outcome: failed } }]",
    ])
    func `failures and successes are not reported`(step: String) throws {
        #expect(try Self.lines(Self.write, step) == [])
    }
}
