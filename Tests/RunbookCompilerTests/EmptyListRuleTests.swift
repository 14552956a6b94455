// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunbookSource
import TestSupport
import Testing

@Suite struct EmptyListRuleTests {
    private static func waiting(until condition: String, then more: String = "") -> String {
        runbook(
            """
              - id: ask
                wait:
                  http: { url: "http://connect:8083/status" }
                  until: "\(condition)"
                timeout: 1m
                if_failed: done
            \(more)
            """
        )
    }

    @Test(arguments: [
        ("result.json.tasks.❶all❶(t, t.up)", "tasks"),
        ("result.json['tasks'].filter(t, t.id > 0).❶all❶(t, t.up)", "tasks"),
        ("size(result.json.workers) > 0 && result.json.?tasks.orValue([]).❶all❶(t, t.up)", "tasks"),
        ("result.status == 404 ? size(result.json.tasks) == 0 : result.json.tasks.❶all❶(t, t.up)", "tasks"),
        ("result.body.split(',').filter(l, l != '').❶all❶(l, l == 'up')", "body"),
        ("fromJSON(result.body).❶all❶(t, t.up)", "body"),
    ])
    func `all over a list from a server is reported`(condition: String, list: String) {
        expectProblem(
            469,
            "'all' is true if '\(list)' is empty, and the runbook never checks for that",
            help: "put 'size(LIST) > 0 &&' before it, or 'size(LIST) == 0 ||' if an empty list is acceptable",
            severity: .warning,
            in: Self.waiting(until: condition)
        )
    }

    @Test func `a guard that reads the list through a variable is reported`() {
        let guarded = """
              - { id: note, set: { found: "steps.ask.results[0].json.tasks" } }
              - { id: act, run: { local: true, command: [go], effect: changes }, require: "found.❶all❶(t, t.up)" }
            """
        expectProblems([469], in: Self.waiting(until: "result.status == 200", then: guarded))
    }

    @Test(arguments: [
        "size(result.json.tasks) > 0 && result.json.tasks.all(t, t.up)",
        "result.json.tasks.size() == 0 || result.json.tasks.all(t, t.up)",
        "result.json.tasks.exists(t, t.up) && result.json.tasks.all(t, t.up)",
        "result.body.split(',').all(l, l == 'up')", "results.all(r, r.json.up)",
    ])
    func `a list that is tested or never empty is not reported`(condition: String) throws {
        _ = try plan(of: Self.waiting(until: condition))
    }

    @Test func `a later step may test the list`() throws {
        let later = """
              - { id: none, when: "size(steps.ask.results[0].json.tasks) == 0", pause: 1s }
            """
        _ = try plan(of: Self.waiting(until: "result.json.tasks.all(t, t.up)", then: later))
    }
}
