// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

extension Project {
    /// Turns a run into a test, requires that `selfheal test` passes it, and returns its text.
    func passingTest(of run: String) async throws -> String {
        let written = try await self.run("report", run, "--as-test")
        try #require(written.status == 0, "\(written)")
        let tested = try await Selfheal.run("test", Selfheal.write(written.output, "run.test.yaml", in: self.directory))
        try #require(tested.status == 0 && tested.output.contains("1 of 1"), "\(tested)\n\(written.output)")
        return written.output
    }

    fileprivate func json(_ words: String...) async throws -> JSON {
        try JSON(parsing: try await Selfheal.run(self.arguments(words + ["--json"])).output)
    }

    fileprivate func newestRun() async throws -> String {
        try #require(try await self.json("report")["run"]?.stringValue)
    }
}

@Suite struct ReportTests {
    private static let repair = """
        runbook: repair
        parameters: { status: { type: int, default: 0 } }
        targets: { web: { role: web } }
        steps:
          - { id: look, probe: { targets: web, tcp: { port: main } } }
          - id: fix
            run:
              local: true
              command: [sh, -c, 'printf "a|b: \\\\033[1m # \\\\303\\\\251"; exit $0', "${{ parameters.status }}"]
              effect: changes
          - id: route
            choose:
              - { when: "steps.look.results.all(r, !r.open)", next: done }
              - otherwise: odd
              - if_unknown: odd
          - { id: done, finish: { outcome: succeeded } }
          - { id: odd, finish: { outcome: escalated } }
        """

    private static let gates = """
        runbook: gates
        steps:
          - { id: first, approve: { message: One?, from: ["role:sre"], timeout: 10m, on_timeout: refused } }
          - { id: rest, pause: 300ms }
          - id: second
            approve: { message: Two?, from: ["role:sre"], timeout: 10m, on_timeout: refused }
            if_refused: stop
          - { id: done, finish: { outcome: succeeded } }
          - { id: stop, finish: { outcome: escalated, message: "${{ run.reason }}" } }
        """

    private let port: ClosedPort
    private let project: Project

    init() throws {
        self.port = try ClosedPort()
        let configuration = """
            cluster: { name: shop, nodes: [{ name: web1, host: 127.0.0.1, port: \(self.port.port), roles: [web] }] }
            security: { requester_may_approve: true }
            \(Site.people)
            """
        self.project = try Project([
            "selfheal.yaml": configuration, "repair.yaml": Self.repair, "gates.yaml": Self.gates,
        ])
    }

    @Test func `runs become tests, and a period counts them`() async throws {
        for status in ["0", "0", "3"] {
            let run = try await self.project.run("run", "repair.yaml", "--param", "status=\(status)")
            #expect(run.status == (status == "0" ? 0 : 1), "\(run)")
        }
        let failed = try await self.project.newestRun()
        let test = try await self.project.passingTest(of: failed)
        #expect(test.contains("exit_status: 3") && test.contains("outcome: failed"), "\(test)")
        let report = try await self.project.run("report", failed).output
        #expect(report.contains(#"a\|b"#) && report.contains("| exit status 3 |"), "\(report)")
        #expect(report.contains("only a run that succeeded") && report.contains("started manually by ada"))

        let period = try await self.project.json("report", "--since", "30d")
        #expect(period["runbooks"]?["repair"]?["success_percent"]?.intValue == 66, "\(period)")
        #expect(period["failing_nodes"]?[0]?["runs"]?.intValue == 3)
        #expect(period["failing_nodes"]?[0]?["last_run"]?.stringValue == failed)
        let table = try await self.project.run("report", "--since", "1h").output
        #expect(table.contains("| repair | 3 | 66% | 2 | 1 | 0 | 0 | 0 | 0 |"), "\(table)")
        #expect(
            try await self.project.run("report", "--since", "2020-01-02T03:04+01:00").output.contains(
                "2020-01-02 02:04"
            )
        )
        #expect(try await self.project.run("report", "--since", "1ms").output.contains("No run started"))
    }

    @Test func `the test of a run fails when the runbook decides otherwise`() async throws {
        #expect(try await self.project.run("run", "repair.yaml").status == 0)
        _ = try await self.project.passingTest(of: self.project.newestRun())
        _ = try Selfheal.write(
            Self.repair.replacing("!r.open", with: "r.open"),
            "repair.yaml",
            in: self.project.directory
        )
        let tested = try await Selfheal.run("test", "\(self.project.directory)/run.test.yaml")
        #expect(tested.status == 1 && tested.output.contains("but it was escalated"), "\(tested)")
    }

    @Test func `calls, branches, long output, timeouts and undo are reproduced`() async throws {
        let called = """
            runbook: sub
            targets: { web: { role: web } }
            steps: [{ id: inner, probe: { targets: web, http: { port: main, path: /x } } }]
            """
        let runbook = """
            runbook: mix
            targets: { web: { role: web } }
            steps:
              - { id: called, call: { runbook: sub.yaml } }
              - id: both
                parallel:
                  branches:
                    a: [{ id: look, probe: { targets: web, tcp: { port: main } } }]
                    b: [{ id: other, run: { local: true, command: [echo], effect: reads } }]
              - { id: long, run: { local: true, command: [seq, "400"], effect: reads } }
              - id: change
                run: { local: true, command: [echo, "${{ size(steps.long.results[0].stdout) }}"], effect: changes }
                undo: { run: { local: true, command: [echo, undone], effect: changes } }
              - id: opens
                wait: { targets: web, tcp: { port: main }, until: result.open, every: 1s }
                timeout: 1s
                if_timed_out: hang
              - { id: hang, run: { local: true, command: [sleep, "60"], effect: reads }, timeout: 1s }
            on_failure: { undo: true, steps: [{ id: give_up, finish: { outcome: escalated } }] }
            """
        for (name, text) in [("sub.yaml", called), ("mix.yaml", runbook)] {
            _ = try Selfheal.write(text, name, in: self.project.directory)
        }
        _ = try await self.project.run("run", "mix.yaml")
        let test = try await self.project.passingTest(of: self.project.newestRun())
        #expect(test.contains("{ engine: echo 1492 }") && test.contains("hang, undo/change"), "\(test)")
    }

    @Test func `votes are reported and reproduced, and the times add up`() async throws {
        let running = try Running(self.project.arguments(["run", "gates.yaml"]))
        defer { running.signal(SIGKILL) }
        try await running.says("One?")
        let run = try await self.project.newestRun()
        let early = try await self.project.run("report", run, "--as-test")
        #expect(early.status == 1 && early.output.isEmpty && early.complaint.contains("has not ended"), "\(early)")
        #expect(try await self.project.run("approve", run).status == 0)
        try await running.says("Two?")
        #expect(try await self.project.run("deny", run, "--comment", "<too> risky").status == 0)
        _ = try await running.end()

        let report = try await self.project.json("report", run)
        let decisions = report["approvals"]?.arrayValue?.compactMap { $0["decision"]?.stringValue }
        #expect(decisions == ["granted", "denied"], "\(report)")
        let times = report["time_ms"]?.members?.compactMap(\.value.intValue) ?? []
        #expect(times.reduce(0, +) == report["duration_ms"]?.intValue)
        #expect((report["time_ms"]?["pauses"]?.intValue ?? 0) >= 300)
        #expect(try await self.project.run("report", run).output.contains(#"\<too\> risky"#))
        #expect(try await self.project.passingTest(of: run).contains("at_gates: { second: deny }"))
    }

    @Test(arguments: [
        ["--since", "30"], ["--since", "-1d"], ["--since", "1d", "--as-test"], ["x", "--since", "1d"],
    ])
    func `a wrong period is refused`(words: [String]) async throws {
        let outcome = try await Selfheal.run(self.project.arguments(["report"] + words))
        #expect(outcome.status == 2 && outcome.complaint.contains("--since"), "\(outcome)")
    }

    @Test(arguments: [
        ("probe_results: [{ step: lok, result: {} }]", "did you mean 'look'?"),
        ("probe_results: [{ step: look, result: { opn: true } }]", "'opn'"),
        ("probe_results: [{ step: look, result: { open: [[1]] } }]", "'open' needs"),
        ("probe_results: [{ step: look }]", "needs 'result'"),
        ("people: { ada: { at_gates: { ask: deny } } }", "no step 'ask'"),
    ])
    func `a wrong recorded input is refused`(keys: String, complaint: String) async throws {
        let text = """
            tests: repair.yaml
            given: { cluster: { nodes: { web1: { roles: web } } }, start: { at: 0s }, \(keys) }
            cases: [{ case: c, expect: { outcome: escalated } }]
            """
        let tested = try await Selfheal.run("test", Selfheal.write(text, "x.test.yaml", in: self.project.directory))
        #expect(tested.status == 2 && tested.complaint.contains(complaint), "\(tested)")
    }
}
