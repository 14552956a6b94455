// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunTestSupport
import RunVerifier
import RunVocabulary
import Testing

/// A property is not checked if the search did not exercise its steps, unless the user's own value rules them out.
@Suite struct NotCheckedTests {
    private static let approved = Property.dataLossIsApproved.text
    private static let promote = "id: promote, run: { targets: db, command: [promote], effect: promotes }"
    private static let ask = "id: ask, approve: { message: m, from: [role:sre], timeout: 1m, on_timeout: refused }"
    private static let ping =
        "id: ping, run: { targets: db, command: [ping, \"${{ target.labels['port'] }}\"], effect: reads }"

    private static func runbook(_ steps: [String]) -> String {
        """
        runbook: sample
        parameters: { node: { type: string, default: db1 }, force: { type: bool, default: false } }
        settings: { wipe: { type: bool, default: false } }
        targets: { db: { role: db } }
        steps:
        \(steps.map { "  - { \($0) }" }.joined(separator: "\n"))
        on_failure: [{ id: tell, notify: { channels: [oncall], message: failed } }]
        """
    }

    private static func verify(
        _ steps: [String],
        given: [String: Fact] = ["node": .string("db9")],
        on nodes: [Node]? = nil,
        faults: Int = 0
    ) throws -> (report: VerificationReport, text: String) {
        var prover = Prover(faults: faults)
        prover.parameters = given
        prover.configured = nodes
        let plan = try Prover.plan(self.runbook(steps))
        let report = try prover.report(on: plan)
        return (report, report.text(of: plan, took: .seconds(1)))
    }

    private static var configured: [Node] {
        var node = Node(name: "db1", host: "192.0.2.1", roles: ["db"])
        node.labels = ["port": "6379"]
        node.ports = ["main": 6379]
        node.monitor = .tcp(port: "main")
        return [node]
    }

    @Test(arguments: [
        (
            ["\(ping), require: 'size(db) > 2', if_refused: ask, next: promote", ask, promote],
            "'ping' (line 6) never succeeded"
        ),
        (["\(promote), when: 'size(db) > 2'"], "needs 'size(db) > 2', which was never true"),
        (["\(promote), when: 'parameters.force && settings.wipe'"], "'--param force=VALUE' and '--setting wipe=VALUE'"),
        (
            ["id: each, for_each: { as: n, in: 'db.filter(n, n.name == parameters.node)' }, steps: [{ \(promote) }]"],
            "was always empty"
        ),
        (
            [
                "id: fix, run: { targets: db, command: [fix], effect: changes }, "
                    + "undo: { run: { command: [back], effect: promotes } }"
            ], "the undo of 'fix' (line 6) never ran"
        ),
    ])
    func `a promotion that was not exercised is not checked`(steps: [String], hint: String) throws {
        var prover = Prover()
        prover.parameters = ["node": .string("db9")]
        let text = Self.runbook(steps).replacing(/on_failure: (.*)/) { "on_failure: { undo: true, steps: \($0.1) }" }
        let report = try prover.report(on: text)
        let shown = report.text(of: try Prover.plan(text), took: .seconds(1))
        #expect(!report.isProved && report.notChecked.contains(Self.approved), "\(shown)")
        #expect(shown.contains(hint), "\(shown)")
    }

    @Test(arguments: [
        [ping, promote], ["\(promote), when: \"db[0].labels['role'] == 'replica'\""],
        ["\(promote), when: settings.wipe"],
        ["\(ask), when: '!parameters.force'", promote],
    ])
    func `a promotion behind a label or a default is found`(steps: [String]) throws {
        let (report, text) = try Self.verify(steps)
        #expect(report.violated == [Self.approved], "\(text)")
    }

    @Test func `the JSON report has the verdict, the step and the fix`() throws {
        let steps = ["\(Self.promote), when: 'size(db) > 4'"]
        let json = try Self.verify(steps).report.json(of: Prover.plan(Self.runbook(steps)), took: .seconds(1))
            .prettyText
        #expect(json.contains("\"proved\": false") && json.contains("\"verdict\": \"not_checked\""))
        #expect(json.contains("\"step\": \"promote\"") && json.contains("'--config FILE'"))
    }

    @Test(arguments: [
        ["\(promote), when: parameters.force"], ["\(promote), require: parameters.force"],
        ["id: name, set: { forced: parameters.force }", "\(promote), when: 'forced && db[0].serving'"],
    ])
    func `a branch that a given parameter rules out is excused and named`(steps: [String]) throws {
        let (report, text) = try Self.verify(steps, given: ["force": .bool(false)])
        #expect(report.isProved, "\(text)")
        #expect(text.contains("· every step can be reached, except for 'promote'"), "\(text)")
        #expect(text.contains("- \(Self.approved): does not apply"), "\(text)")
        #expect(try Self.verify(steps, given: ["force": .bool(true)]).report.violated == [Self.approved])
    }

    @Test func `configured labels let the search reach the promotion`() throws {
        let report = try Self.verify([Self.ping, Self.promote], on: Self.configured).report
        #expect(report.violated == [Self.approved] && report.areTracesReal)
        #expect(try Self.verify([Self.ping, Self.ask, Self.promote], on: Self.configured).report.isProved)
    }

    @Test(arguments: [("main", true), ("admin", false)])
    func `a port that the configured node lacks is reported`(port: String, isProved: Bool) throws {
        let wait = "id: up, wait: { targets: db, tcp: { port: \(port) }, until: result.open }, timeout: 1m"
        let (report, text) = try Self.verify([wait, Self.ask, Self.promote], on: Self.configured)
        #expect(report.isProved == isProved, "\(text)")
    }

    @Test(arguments: [
        ("tcp: { port: main }", "db[0].health == 'down'"), ("tcp: { port: main }", "!steps.look.results[0].open"),
        ("http: { port: main }", "!steps.look.results[0].answered"),
    ])
    func `a node of any role is down after it dies`(probe: String, condition: String) throws {
        let steps = ["id: look, probe: { targets: db, \(probe) }", "\(Self.promote), when: \"\(condition)\""]
        #expect(try Self.verify(steps).report.notChecked.contains(Self.approved))
        let report = try Self.verify(steps, faults: 1).report
        #expect(report.violated == [Self.approved] && report.areTracesReal)
    }

    @Test func `a called runbook selects the node that its caller names`() throws {
        let inner = """
            runbook: inner
            parameters: { replica: { type: string } }
            targets: { db: { nodes: ["${{ parameters.replica }}"] } }
            steps: [{ \(Self.promote) }]
            """
        let outer = Self.runbook(["id: sub, call: { runbook: inner, with: { replica: parameters.node } }"])
        let plan = try PlanFixture.binding(outer, calling: ["inner.yaml": inner]).plan
        #expect(try Prover().report(on: plan).violated == [Self.approved])
    }

    @Test(arguments: [
        (", when: 'size(db) < 3'", "{ \(ask) }"),
        (
            "",
            "{ id: which, choose: [{ when: 'size(db) > 2', next: over }, { otherwise: ask }, { if_unknown: ask }] }, "
                + "{ \(ask) }, { id: over, finish: { outcome: succeeded } }"
        ),
    ])
    func `an untried path around the approval of a called runbook is not checked`(when: String, steps: String) throws {
        let inner = "runbook: inner\ntargets: { db: { role: db } }\nsteps: [\(steps)]\n"
        let outer = Self.runbook(["id: sub, call: { runbook: inner }\(when)", Self.promote])
        let plan = try PlanFixture.binding(outer, calling: ["inner.yaml": inner]).plan
        #expect(try Prover().report(on: plan).notChecked.contains(Self.approved))
        #expect(try Prover(nodes: ["db": 3]).report(on: plan).violated.contains(Self.approved))
    }

    @Test func `an incomplete search proves no time limit`() throws {
        var prover = Prover(faults: 1)
        prover.assumptions.stateLimit = 2
        let text = Self.runbook([Self.ask, Self.promote]) + "\nproperties: [{ every_path: { ends_within: 1h } }]"
        let shown = try prover.report(on: text).text(of: Prover.plan(text), took: .seconds(1))
        #expect(!shown.contains("✓"), "\(shown)")
    }
}
