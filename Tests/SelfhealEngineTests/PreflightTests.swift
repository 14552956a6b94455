// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import Testing

/// Tests the preflight checks for anything that a runbook needs and a configuration lacks.
@Suite struct PreflightTests {
    private static let people = [
        Person(name: "ada", unixUser: "ada", roles: ["sre"]), Person(name: "lin", roles: ["sre"]),
        Person(name: "bo", roles: ["manager"]),
    ]

    private func mismatches(
        _ steps: String,
        targets: String = "all: { role: node }",
        by requester: PersonName = "nobody",
        isReachable: Bool = true,
        parameters: [String: Fact] = [:]
    ) throws -> [PreflightProblem] {
        let text = """
            runbook: test
            title: A test
            severity: warning
            owner: us
            targets:
              \(targets)
            steps:
            \(steps)

            """
        var binding = try PlanFixture.binding(text, requestedBy: requester)
        binding.parameters = parameters
        if isReachable {
            for index in binding.inventory.nodes.indices {
                binding.inventory.nodes[index].ssh = SSHAccess(
                    address: "127.0.0.1",
                    port: 22,
                    user: "root",
                    hostKeys: [],
                    identityFile: "/k"
                )
            }
        }
        let preview = PlanPreview(of: binding)
        return Preflight(preview, of: binding, people: Self.people, channels: ["oncall"]).mismatches
    }

    private func gate(_ rest: String) -> String {
        "  - id: ask\n    approve: { message: May we?, \(rest), timeout: 5m, on_timeout: refused }"
    }

    private func run(_ service: String, on targets: String = "all") -> String {
        "  - id: act\n    run: { targets: \"\(targets)\", service: \(service), do: start }\n    timeout: 10s"
    }

    @Test func `a valid plan has no problems`() throws {
        let steps = self.run("app") + "\n" + self.gate("from: [role:sre], needed: 2, channels: [oncall]")
        #expect(try self.mismatches(steps) == [])
    }

    @Test func `a service without a command is reported with the available services`() throws {
        let mismatch = try #require(try self.mismatches(self.run("solr")).first)
        #expect(mismatch.message == "there is no command to start 'solr' on n1, n2, n3")
        #expect(mismatch.help.hasSuffix("available services: app"))
        #expect(mismatch.place == Place(line: 8, column: 9))
        #expect(mismatch.word == "solr")
        #expect(!mismatch.isWarning)
    }

    @Test func `a node without SSH access cannot be a command's target`() throws {
        let mismatches = try self.mismatches(self.run("app"), isReachable: false)
        #expect(mismatches.map(\.message) == ["commands cannot be sent to n1, n2, n3: SSH access is not configured"])
    }

    @Test func `computed targets are an error only if no candidate fits`() throws {
        let healthCheck = "  - id: look\n    probe: { targets: all, tcp: { port: app } }\n"
        let targets = "steps.look.results.filter(r, r.open).map(r, r.target)"
        #expect(try self.mismatches(healthCheck + self.run("app", on: targets)) == [])
        #expect(try self.mismatches(healthCheck + self.run("solr", on: targets)).count == 1)
    }

    @Test(arguments: [
        "probe: { targets: all, tcp: { port: ap } }", "probe: { targets: all, http: { port: ap, path: /health } }",
        "wait: { targets: all, tcp: { port: ap }, until: result.open, every: 1s }",
        "run: { targets: all, service: app, do: start }\n    verify: { tcp: { port: ap }, expect: result.open }",
    ])
    func `a port that no target has is reported in advance`(verb: String) throws {
        let mismatch = try #require(try self.mismatches("  - id: look\n    \(verb)\n    timeout: 10s").first)
        #expect(mismatch.message == "there is no port 'ap' on n1, n2, n3")
        #expect(mismatch.help == "available ports: app; you can also use a number up to 65535")
    }

    @Test func `a port may be a number`() throws {
        #expect(try self.mismatches("  - id: look\n    probe: { targets: all, tcp: { port: 8080 } }") == [])
    }

    @Test func `an unknown channel is reported`() throws {
        let steps = "  - id: tell\n    notify: { channels: [pager, oncall], message: hello }"
        let mismatches = try self.mismatches(steps)
        #expect(mismatches.map(\.message) == ["the configuration has no channel 'pager'"])
        #expect(mismatches.map(\.help) == ["available channels: oncall"])
        #expect(mismatches.map(\.word) == ["pager"])
    }

    @Test func `a Kubernetes probe needs a configured API`() throws {
        let mismatches = try self.mismatches(
            "  - id: look\n    probe: { kubernetes: { namespace: kafka, pod: kafka-0 } }"
        )
        #expect(mismatches.map(\.message) == ["the address of the Kubernetes API is not configured"])
    }

    @Test func `an empty selection is a warning, and one error for all steps that use it`() throws {
        let healthCheck = "  - id: look\n    probe: { targets: all, tcp: { port: app } }"
        let again = healthCheck.replacing("id: look", with: "id: look_again")
        let mismatches = try self.mismatches("\(healthCheck)\n\(again)", targets: "all: { role: nothing }")
        #expect(mismatches.map(\.isWarning) == [false])
        #expect(mismatches[0].selection == "all")
        #expect(
            mismatches[0].message
                == "'all' is empty: no node has the role 'nothing', but these steps need a target: look, look_again"
        )
        let guarded = try self.mismatches(healthCheck + "\n    when: size(all) > 0", targets: "all: { role: nothing }")
        #expect(guarded.map(\.isWarning) == [true])
    }

    @Test func `an unknown named node is an error`() throws {
        let healthCheck = "  - id: look\n    probe: { targets: all, tcp: { port: app } }"
        let mismatches = try self.mismatches(healthCheck, targets: "all: { nodes: [n1, n9] }")
        #expect(mismatches.map(\.message) == ["'all' names the node 'n9', which is not in the configuration"])
        #expect(!mismatches[0].isWarning)
    }

    @Test func `an unknown node in a parameter is an error too`() throws {
        let healthCheck = "  - id: look\n    probe: { targets: all, tcp: { port: app } }"
        let targets =
            "all: { nodes: [\"${{ parameters.host }}\"] }\nparameters: { host: { type: string } }"
        let mismatches = try self.mismatches(healthCheck, targets: targets, parameters: ["host": .string("n9")])
        #expect(
            try self.mismatches(healthCheck, targets: targets).allSatisfy {
                !$0.message.contains("which is not in the configuration")
            }
        )
        #expect(mismatches.map(\.message).first == "'all' names the node 'n9', which is not in the configuration")
        #expect(mismatches.first?.isWarning == false)
    }

    @Test func `an unassigned role and an unknown person are reported`() throws {
        #expect(
            try self.mismatches(self.gate("from: [role:boss]")).map(\.message) == [
                "no entry of 'people:' has the role 'boss'"
            ]
        )
        #expect(try self.mismatches(self.gate("from: [person:zoe]")).map(\.message) == ["'people:' has no 'zoe'"])
    }

    @Test func `needing more approvals than there are approvers is reported`() throws {
        let mismatches = try self.mismatches(self.gate("from: [role:sre], needed: 3"))
        #expect(
            mismatches.map(\.message) == [
                "the step needs 3 approvals from role:sre, but the configuration has 2 eligible approvers"
            ]
        )
        #expect(try self.mismatches(self.gate("from: [role:sre, role:manager], needed: 3")) == [])
    }

    @Test func `the requester does not count as an approver`() throws {
        let steps = self.gate("from: [role:sre], needed: 2")
        let mismatch = try #require(try self.mismatches(steps, by: "ada").first)
        #expect(mismatch.message.contains("the requester ada"))
        #expect(try self.mismatches(steps, by: "bo") == [])
    }
}
