// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunSimulator
import RunVocabulary
import RunbookSource
import RunbookTesting
import Testing

/// Simulates and tests runbooks without the keys that can be derived.
@Suite struct DefaultScenarioTests {
    private static func plan(_ steps: String, role: String = "web", head: String = "") throws -> Plan {
        try TestFixture.plan(text: "runbook: r\ntargets: { all: { role: \(role) } }\n\(head)\nsteps:\n\(steps)\n")
    }

    private static func simulate(_ plan: Plan) throws -> SimulationResult {
        let (scenario, mistakes, _) = DefaultScenario(for: plan, given: [:], configured: nil).read()
        #expect(mistakes == [])
        let read = try #require(scenario)
        return try #require(Simulation.run(plan, in: read, seed: 1, countsToll: true).result)
    }

    private static func test(_ cases: String, of plan: Plan) throws -> (report: TestReport, codes: [UInt16]) {
        let (file, mistakes) = TestFixture.read(SourceFile(path: "t", text: "tests: r.yaml\n\(cases)"), for: plan)
        #expect(mistakes == [])
        var report = TestReport()
        let diagnostics = report.run(try #require(file), at: "t", of: plan)
        return (report, diagnostics.map(\.code.number))
    }

    private static let approvedRestart = """
          - { id: ok, approve: { message: Go?, from: [role:sre], needed: 2, timeout: 1m, on_timeout: refused } }
          - { id: restart, run: { targets: all, service: nginx, do: restart } }
        """

    @Test(arguments: [
        ("restart_service", "kills zk1 so that the trigger fires"),
        ("kraft_quorum_loss", "kills controller1, controller2 so that the trigger fires"),
        ("redis_failover", "the parameter 'primary' is redis1"),
        ("zookeeper_member_lost", "kills zk1 to make the runbook act"),
        ("ansible", "starts kafka1"), ("free_disk_space", "is false"), ("reboot_host", "is true"),
        ("awx_job", "the parameter 'nodes' is host1"), ("scale_statefulset", "the parameter 'replicas' is 1"),
    ])
    func `a built-in runbook acts and succeeds, and the assumptions are stated`(name: String, stated: String) throws {
        let result = try Self.simulate(TestFixture.plan(text: TestFixture.text("runbooks/\(name).yaml")))
        #expect(result.outcome == .succeeded && result.isSuccessful && result.hasActed, "\(result.text)")
        #expect(result.assumptions.contains { $0.contains(stated) }, "\(result.assumptions)")
    }

    @Test(arguments: [
        "postgres: {} } }\n  - set: { one: \"steps.look.results.filter(r, r.role == 'primary')",
        "http: { port: api, path: /primary } } }\n  - set: { one: \"steps.look.results.filter(r, r.status == 200)",
    ])
    func `a probe finds one primary`(selection: String) throws {
        let steps = """
              - { id: look, probe: { targets: all, \(selection).map(r, r.target)" }
              - { id: switch, run: { targets: one, expect_targets: 1, command: [switch], effect: changes } }
            """
        let result = try Self.simulate(Self.plan(steps, role: "db"))
        #expect(result.outcome == .succeeded && result.timeline.count { $0.text == "switch" } == 1, "\(result.text)")
    }

    @Test func `a wait for output lets a restarted member return`() throws {
        let steps = """
              - for_each: { as: node, in: all }
                steps:
                  - run: { targets: node, service: zookeeper, do: restart }
                  - wait: { targets: node, ssh: { command: [ruok] }, until: "result.stdout == 'imok'", every: 1s }
                    timeout: 1m
            """
        let result = try Self.simulate(Self.plan(steps, role: "zookeeper"))
        #expect(
            result.isSuccessful && result.text.contains("`result.stdout == 'imok'` is true"),
            "\(result.text)"
        )
    }

    @Test func `no assumption hides a refusal by a guard rail`() throws {
        let steps = """
              - { id: read, run: { local: true, command: [version], effect: reads } }
              - if: steps.read.results[0].stdout == 'old'
                then:
                  - run: { targets: all, service: zookeeper, do: stop }
            """
        let result = try Self.simulate(Self.plan(steps, role: "zookeeper"))
        #expect(result.failureReason?.contains("quorum") == true, "\(result.text)")
    }

    @Test func `a server that is left stopped fails its health check`() throws {
        let steps = """
              - run: { targets: all, service: nginx, do: stop }
              - { wait: { targets: all, http: { port: main }, until: "result.json.ok == true" }, timeout: 1m }
            """
        #expect(try Self.simulate(Self.plan(steps)).outcome == .failed)
    }

    @Test func `a case needs only an expectation, and its own keys take precedence`() throws {
        let cases = """
            cases:
              - { case: bare, expect: { outcome: succeeded, commands: [..., { web3: restart nginx }] } }
              - { case: own nodes, cluster: { nodes: { a: { roles: web } } }, expect: { commands: [{ a: restart nginx }] } }
              - { case: no approvers, people: {}, expect: { outcome: failed, commands: [] } }
              - { case: failure, commands: [{ on: web1, fails: always }], expect: { outcome: failed } }
            """
        let (report, codes) = try Self.test(
            cases,
            of: Self.plan(Self.approvedRestart, head: "parameters: { a: { type: int } }")
        )
        #expect(report.failed == 0 && report.cases.count == 4 && codes == [], "\(report.text())")
    }

    @Test(arguments: [
        ("service: nginx } } }", "add 'people: { ada: { roles: [sre] } }'"),
        (
            "service: other } } }\n    people: { a: { roles: sre, after: 1s }, b: { roles: sre, after: 1s } }",
            "add 'service: nginx'"
        ),
    ])
    func `a complete case assumes nothing, and its failure names the missing key`(keys: String, help: String) throws {
        let cases = """
            cases:
              - case: a
                start: { at: 0s }
                expect: { outcome: succeeded }
                cluster: { nodes: { a: { roles: web, \(keys)
            """
        let (report, _) = try Self.test(cases, of: Self.plan(Self.approvedRestart))
        #expect(report.failed == 1 && report.text().contains(help), "\(report.text())")
    }

    @Test func `an injected result is reported only if no case uses it`() throws {
        let denied = """
            given: { commands: [{ step: restart, fails: always }] }
            cases:
              - { case: denied, people: { a: { roles: sre, answer: deny, after: 1s } }, expect: { outcome: failed } }

            """
        let plan = try Self.plan(Self.approvedRestart)
        #expect(try Self.test(denied, of: plan).codes == [665])
        #expect(try Self.test(denied + "  - { case: granted, expect: { outcome: failed } }", of: plan).codes == [])
    }
}
