// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import TestSupport
import Testing

/// Tests the quorum arithmetic for the number of members that a runbook takes down.
@Suite struct MarginRuleTests {
    private static let help =
        "start each member and wait until it is serving before you stop the next, or 'require' that more than a quorum is serving ('>', not '>=')"

    private static func act(_ name: String, _ verb: String, _ targets: String) -> String {
        "  - id: \(name)\n    run: { targets: \"\(targets)\", service: zookeeper, do: \(verb) }\n"
    }

    @Test func `stopping members one at a time eventually stops all of them`() throws {
        expectProblem(
            416,
            "'halt' stops every member of 'ensemble', but an ensemble of three tolerates the loss of only one",
            help: Self.help,
            severity: .warning,
            in: runbook(Self.act("❶halt❶", "stop", "ensemble"))
        )
        expectProblems([416], in: runbook(Self.act("❶halt❶", "stop", "ensemble.sortBy(n, n.zxid)")))
        let guarded = Self.act("halt", "stop", "ensemble") + "    require: size(ensemble.filter(n, n.serving)) > 2"
        _ = try plan(of: runbook(guarded))
        _ = try plan(of: runbook(Self.act("halt", "stop", "ensemble.filter(n, !n.serving)")))
    }

    @Test func `a second step can exceed the quorum margin`() throws {
        let first = Self.act("❷one❷", "stop", "[ensemble[0]]")
        let second = Self.act("❶two❶", "stop", "[ensemble[1]]")
        expectProblem(
            416,
            "'two' stops a member while the one stopped by 'one' is still down, but an ensemble of three tolerates the loss of only one",
            help: Self.help,
            severity: .warning,
            note: "the first is stopped here",
            in: runbook(first + second)
        )
        let steps = (first + Self.act("back", "start", "[ensemble[0]]") + second)
            .replacing("❶", with: "").replacing("❷", with: "")
        _ = try plan(of: runbook(steps))
        _ = try plan(of: runbook(Self.act("one", "stop", "[ensemble[0]]") + Self.act("again", "stop", "[ensemble[0]]")))
    }

    @Test func `named nodes count regardless of their selection`() throws {
        let pair = "  pair: { nodes: [zk1, zk2] }\n"
        let text = runbook(Self.act("❶halt❶", "stop", "pair")).replacing("steps:\n", with: "\(pair)steps:\n")
        expectProblems([416], in: text)
        expectProblems([416], in: runbook(Self.act("❶halt❶", "stop", "[ensemble[0], ensemble[1]]")))
        let other = text.replacing("❶", with: "").replacing("service: zookeeper", with: "service: proxy")
        _ = try plan(of: other)
    }

    @Test func `a loop that restarts no member stops them all`() throws {
        let loop = "  - id: each\n    for_each: { as: node, in: ensemble, serial: 1 }\n    steps:\n"
        let halt = "      - id: ❶halt❶\n        run: { targets: \"[node]\", service: zookeeper, do: stop }\n"
        let start = "      - id: start\n        run: { targets: \"[node]\", service: zookeeper, do: start }\n"
        expectProblems([416], in: runbook(loop + halt))
        let chosen = halt.replacing("❶", with: "") + "        when: node.id == 3\n"
        _ = try plan(of: runbook(loop + chosen))
        let wait = "      - id: wait\n        wait: { targets: \"[node]\", zookeeper: {}, until: result.serving }\n"
        let again = (halt + start).replacing("❶", with: "")
        let end = "        timeout: 5m\n    if_failed: done"
        _ = try plan(of: runbook(loop + again + wait + end))
        // The missing check between nodes is a different error.
        expectProblems([414], in: runbook(loop + again.replacing("id: start", with: "id: ❶start❶")))
    }

    @Test func `a script that restarts what it stops leaves no member down`() throws {
        let script = "set -e; systemctl stop zookeeper; rsync -a /a /b; systemctl start zookeeper"
        _ = try plan(of: runbook("  - id: act\n    run: { targets: ensemble, script: \"\(script)\", effect: stops }"))
    }

    // One mistake causes one diagnostic. Stopping all members is not also reported as stopping two at a time.
    @Test func `stopping all members at once is one error`() {
        let batch = "service: zookeeper, do: stop, batch: { size: 2, max_failures: 1 }"
        expectProblems([416], in: runbook("  - id: ❶halt❶\n    run: { targets: ensemble, \(batch) }"))
    }
}
