// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookCompiler
import RunbookSource
import TestSupport
import Testing

/// Tests strings that are valid but almost certainly unintended.
@Suite struct ArgumentListRuleTests {
    // MARK: Commands

    @Test func `shell syntax in an argument list is reported`() throws {
        expectProblem(
            407,
            "'systemctl start zookeeper' is treated as the name of a single program",
            help: "write each argument separately: [systemctl, start, zookeeper]",
            in: runbook(
                "  - id: act\n    run: { targets: ensemble, command: [❶systemctl start zookeeper❶], effect: starts }"
            )
        )
        expectProblem(
            407,
            "'ps' receives '|' as an argument, because no shell interprets the command",
            help: "replace 'command', as in: script: 'date > /tmp/started'",
            in: runbook("  - id: look\n    probe: { targets: ensemble, ssh: { command: [ps, aux, ❶\"|\"❶, wc] } }")
        )
    }

    @Test func `a glob pattern in an argument list is reported`() {
        expectProblem(
            407,
            "'rm' receives '/tmp/*.gz' literally, because no shell expands wildcards here",
            help: "use 'script:', or list the files",
            in: runbook(
                "  - id: act\n    run: { targets: ensemble, command: [rm, -f, ❶\"/tmp/*.gz\"❶], effect: changes }"
            )
        )
    }

    @Test(arguments: [
        "[find, /tmp, -name, \"*.gz\"]",
        "[test, a, \">\", b]", "[cut, -d, \"|\", -f, \"1\"]", "[sh, -c, \"ps aux | wc\"]", "[\"${{ run.id }} x\"]",
        "[head, -n, \"${{ 2 * 3 }}\"]", "[find, ., -exec, ls, \"{}\", \";\"]",
    ])
    func `arguments that the program interprets are not reported`(command: String) throws {
        _ = try plan(of: runbook("  - id: act\n    run: { targets: ensemble, command: \(command), effect: reads }"))
    }

    // MARK: Braces

    @Test(arguments: ["{{ run.elapsed }}", "${ run.elapsed }", "{{run.elapsed}}", "${run.elapsed}"])
    func `template braces of other tools are reported as sent literally`(text: String) {
        expectProblem(
            452,
            "this is sent as literal text, not as the value of 'run.elapsed'",
            help: "write ${{ run.elapsed }}",
            in: runbook("  - id: tell\n    notify: { channels: [c], message: \"${{ run.id }}: ❶\(text)❶.\" }")
        )
    }

    @Test(arguments: ["{{ $labels.job }}", "{{.Names}}", "${HOME}", "{ run.id }", "$${{ run.id }}", "{{ run"])
    func `template syntax that is meant for another tool is not reported`(text: String) throws {
        _ = try plan(of: runbook("  - id: tell\n    notify: { channels: [c], message: \"\(text)\" }"))
    }

    // MARK: Comparisons

    private static func decide(_ condition: String) -> String {
        runbook(
            """
              - id: look
                probe: { targets: ensemble, zookeeper: { ask: [srvr, disk_epoch] } }
              - id: ask
                request: { url: "http://control/state" }
              - id: route
                choose:
                  - when: "\(condition)"
                    next: done
                  - otherwise: done
            """,
            head: "parameters:\n  pace: { type: enum, values: [slow, fast], default: slow }"
        )
    }

    private static let read = " && parameters.pace == 'slow'"

    @Test func `a value that a field never has gets a suggestion`() {
        expectProblem(
            453,
            "'mode' is never 'laeder'",
            help: "did you mean 'leader'?",
            in: Self.decide("steps.look.results.exists(r, r.mode == '❶laeder❶')" + Self.read)
        )
        expectProblem(
            453,
            "'pace' is never 'gentle'",
            help: "its possible values are 'slow', 'fast'",
            in: Self.decide("parameters.pace != '❶gentle❶'")
        )
    }

    @Test(arguments: [
        "steps.look.outcome == '❶success❶'", "ensemble.exists(n, n.health in ['down', '❶dead❶'])",
        "ensemble.filter(n, n.serving).map(n, n.health).exists(h, h == 'x') || '❶Up❶' == ensemble[0].health",
        "cel.bind(first, steps.look.results[0], first.data == '❶gone❶')",
    ])
    func `an impossible value is found wherever the field comes from`(condition: String) {
        expectProblems([453], in: Self.decide(condition + Self.read))
    }

    @Test(arguments: [
        "steps.look.results.exists(r, r.mode == 'read-only' || r.mode == '')",
        "steps.ask.result.json.mode == 'careful'",
        "steps.ask.result.json.all.exists(x, x.health == 'green')", "ensemble[0].labels.mode == 'careful'",
        "steps.look.results[0].version == '3.8'",
    ])
    func `a possible value is not reported`(condition: String) throws {
        _ = try plan(of: Self.decide(condition + Self.read))
    }

    @Test(arguments: [
        ("has_quorum(ensemble.filter(n, n.serving))", true),
        ("quorum(steps.look.results.filter(r, r.problem == '').map(r, r.target)) > 0", true),
        ("size(ensemble.filter(n, n.serving)) >= quorum(ensemble)", false),
        ("has_quorum(ensemble.filter(n, n.datacenter == 'north').sortBy(n, n.serving))", false),
    ])
    func `a quorum of the healthy members is an error`(condition: String, isError: Bool) {
        let checked = CheckedRunbook(path: "job.yaml", text: Self.decide(condition))
        #expect(checked.diagnostics.filter { $0.severity == .error }.map(\.code.number) == (isError ? [497] : []))
    }
}
