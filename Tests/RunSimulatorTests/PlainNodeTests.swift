// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunSimulator
import RunVocabulary
import Testing

/// Nodes that are neither ZooKeeper nor Kafka have health, labels and ports, and a scenario can give any command's output.
@Suite struct PlainNodeTests {
    private static let cluster = """
        cluster:
          nodes:
            web1: { roles: web, service: nginx, labels: { tier: gold }, ports: { http: 80 } }
            web2: { roles: web, service: nginx }
        """
    private static let trigger = "triggers: [{ condition: \"web.exists(n, n.health == 'down')\", for: 5s }]"

    private static func simulate(_ steps: [String], _ scenario: String, head: String = "") throws -> SimulationResult {
        let plan = try SimulationFixture.plan(
            text: """
                runbook: sample
                targets: { web: { role: web } }
                \(head)
                steps:
                \(steps.map { "  - { \($0) }" }.joined(separator: "\n"))
                """
        )
        let start = head.isEmpty ? "start: { at: 1m }" : "until: 10m"
        let text = "scenario: s\n\(self.cluster)\n\(start)\n\(scenario)"
        return try #require(Simulation.run(plan, in: SimulationFixture.scenario(text: text), seed: 1).result)
    }

    /// Returns the value of an expression, read from a message that is sent after the steps.
    private static func value(of expression: String, after steps: [String], _ scenario: String) throws -> String {
        let notify = "id: tell, notify: { channels: [oncall], message: \"=${{ \(expression) }}\" }"
        let text = try self.simulate(steps + [notify], scenario).entry(.notice, "=").text
        return String(text.drop { $0 != "=" }.dropFirst())
    }

    @Test func `a killed node fires a trigger and is restarted`() throws {
        let restart =
            "id: restart, run: { targets: \"web.filter(n, n.health == 'down')\", service: nginx, do: restart }"
        let result = try Self.simulate([restart], "timeline: [{ at: 10s, kill: web1 }]", head: Self.trigger)
        #expect(result.outcome == .succeeded && result.commands == ["web1: restart nginx"], "\(result.text)")
    }

    @Test(arguments: ["", "watch: {}"])
    func `an unknown trigger condition is reported with its reason`(watch: String) throws {
        let scenario = "timeline: [{ at: 10s, cut: web1 }]\n\(watch)"
        let verdict = try Self.simulate(["id: rest, pause: 1s"], scenario, head: Self.trigger).verdict
        #expect(verdict.contains("web1") && !verdict.contains("does not hold"), "\(verdict)")
    }

    @Test(arguments: [
        ("tcp: { port: http }", "", "open", "true"), ("tcp: { port: http }", "kill", "open", "false"),
        ("http: { port: http }", "", "status", "200"), ("http: { port: http }", "kill", "answered", "false"),
        ("http: { url: 'http://web1/' }", "kill", "problem", "connection refused"),
        ("tcp: { port: admin }", "", "problem", "web1 has no port 'admin'"),
        ("tcp: { port: http }", "", "target.labels['tier']", "gold"),
    ])
    func `probes agree with the node`(probe: String, fault: String, field: String, expected: String) throws {
        let scenario = "answers: [{ http: / }]\n" + (fault.isEmpty ? "" : "timeline: [{ at: 10s, \(fault): web1 }]")
        let targets = probe.contains("url") ? "" : "targets: web, "
        let healthCheck = "id: look, probe: { \(targets)\(probe) }"
        #expect(try Self.value(of: "steps.look.results[0].\(field)", after: [healthCheck], scenario) == expected)
    }

    @Test(arguments: [
        "run: { targets: web, command: [role], effect: reads }", "run: { targets: web, script: role, effect: changes }",
        "run: { local: true, command: [role], effect: reads }", "probe: { targets: web, ssh: { command: [role] } }",
    ])
    func `a scenario gives the output of any command`(action: String) throws {
        let scenario =
            "commands: [{ step: role, on: web2, stdout: replica }, { step: role, stdout: primary, stderr: e }]"
        let expression = "steps.role.results.map(r, r.stdout + '/' + r.stderr + '/' + string(r.exit_status)).join(' ')"
        let expected = action.contains("local") ? "primary/e/0" : "primary/e/0 replica//0"
        #expect(try Self.value(of: expression, after: ["id: role, \(action)"], scenario) == expected)
    }

    @Test(arguments: [
        "run: { local: true, command: [sync], effect: reads }, retry: { attempts: 3 }",
        "wait: { targets: '[web[0]]', ssh: { command: [sync] }, until: 'result.exit_status == 0' }, timeout: 5m",
    ])
    func `each attempt can have its own output`(action: String) throws {
        let scenario = "commands: [{ step: sync, attempt: 3, stdout: third }, { step: sync, exit_status: 7 }]"
        #expect(try Self.value(of: "steps.sync.results[0].stdout", after: ["id: sync, \(action)"], scenario) == "third")
    }

    @Test(arguments: [
        ["id: rest, pause: 1s, when: \"steps.role.results[0].stdout == 'primary'\""],
        ["id: keep, set: { all: steps.role.results }", "id: rest, pause: 1s, when: \"all[0].stdout == 'primary'\""],
    ])
    func `an output that a condition reads and the scenario lacks is reported`(readers: [String]) throws {
        let steps = ["id: role, run: { targets: web, command: [role], effect: reads }"] + readers
        let result = try Self.simulate(steps, "")
        #expect(result.text.contains("assumed: 'rest' reads stdout of 'role'"), "\(result.text)")
        #expect(result.json.prettyText.contains("\"assumed\""))
        #expect(try Self.simulate(steps, "commands: [{ step: role, stdout: '' }]").assumptions.isEmpty)
    }
}
