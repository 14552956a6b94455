// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// `check`, `simulate`, `test` and `verify` protect a declared quorum as they protect ZooKeeper's.
@Suite struct DeclaredQuorumTests {
    private static let assumption = "assume: { quorums: [etcd], faults: 0, lies: 0, crashes: 0 }"
    private static let configuration = """
        cluster:
          nodes:
            - { name: etcd1, host: 127.0.0.1, port: 1, roles: [etcd] }
            - { name: etcd2, host: 127.0.0.1, port: 2, roles: [etcd] }
            - { name: etcd3, host: 127.0.0.1, port: 3, roles: [etcd] }
        ssh: { user: ops, identity_file: key, known_hosts: known_hosts }
        services: { etcd: systemctl }
        roles: { etcd: { service: etcd, quorum: true } }
        """
    private static let restart = """
        { id: restart, run: { targets: members, service: etcd, do: restart, batch: { size: SIZE } }, timeout: 1m,
          when: "members.all(n, n.serving)", verify: { http: { port: main, path: /health }, expect: result.answered } }
        """
    private static let twoAtOnce = restart.replacing("SIZE", with: "2")
    private static let oneAtATime = restart.replacing("SIZE", with: "1").replacing("when:", with: "require:")

    private static func runbook(_ steps: String..., head: String = assumption) -> String {
        """
        runbook: roll
        targets: { members: { role: etcd }, others: { role: consul } }
        \(head)
        steps: [\(steps.joined(separator: ", ").replacing("\n", with: " "))]
        """
    }

    private static func cluster(quorum: Bool = true, third: String = "") -> String {
        """
        cluster:
          roles: { etcd: { service: etcd, quorum: \(quorum) } }
          nodes: { etcd1: { roles: etcd }, etcd2: { roles: etcd }, etcd3: { roles: etcd, \(third) } }
        start: { at: 1s }
        """
    }

    /// Runs a command on files of a temporary directory.
    private static func run(_ words: String..., files: [String: String]) async throws -> Selfheal.Outcome {
        let project = try Project(files)
        defer { withExtendedLifetime(project) {} }
        return try await Selfheal.run(words.map { files[$0] == nil ? $0 : "\(project.directory)/\($0)" })
    }

    private static func codes(_ outcome: Selfheal.Outcome) throws -> [String] {
        let all = try JSONSerialization.jsonObject(with: Data(outcome.output.utf8)) as? [[String: Any]]
        return try #require(all, "\(outcome)").compactMap { $0["code"] as? String }
    }

    private static func check(_ runbook: String) async throws -> [String] {
        try await self.codes(self.run("check", "roll.yaml", "--format", "json", files: ["roll.yaml": runbook]))
    }

    // MARK: Lint rules

    private static let stopFirst = #"{ id: a, run: { targets: "[members[0]]", service: etcd, do: stop }, timeout: 1m }"#
    private static let waitForHealth = """
        { id: back, wait: { targets: members, http: { port: main, path: /health }, until: result.status == 200 }, timeout: 1m }
        """
    private static let mistakes: [(code: String, steps: String)] = [
        ("RB0410", twoAtOnce),
        ("RB0413", "{ id: a, run: { targets: members, service: etcd, do: restart }, timeout: 1m }"),
        ("RB0415", inParallel(stopFirst, stopFirst.replacing("id: a", with: "id: b").replacing("[0]", with: "[1]"))),
        ("RB0416", "{ id: a, run: { targets: members, service: etcd, do: stop }, timeout: 1m }"),
        (
            "RB0417",
            "{ id: each, for_each: { as: m, in: members }, steps: [\(oneAtATime.replacing("s: members", with: "s: '[m]'"))] }"
        ),
        ("RB0431", "{ id: a, wait: { targets: members, tcp: { port: main }, until: result.open }, timeout: 1m }"),
        ("RB0442", "\(oneAtATime), \(waitForHealth)"),
    ]

    private static func inParallel(_ first: String, _ second: String) -> String {
        "{ id: both, parallel: { branches: { one: [\(first)], two: [\(second)] } } }"
    }

    @Test(arguments: mistakes)
    func `a lint rule applies only if the role is a quorum`(code: String, steps: String) async throws {
        let found = try await Self.check(Self.runbook(steps))
        #expect(found.contains(code), "\(found)")
        #expect(try await !Self.check(Self.runbook(steps, head: "")).contains(code))
    }

    @Test func `check takes the quorums from a configuration`() async throws {
        let files = ["roll.yaml": Self.runbook(Self.twoAtOnce, head: ""), "selfheal.yaml": Self.configuration]
        let outcome = try await Self.run("check", "roll.yaml", "selfheal.yaml", "--format", "json", files: files)
        #expect(try Self.codes(outcome).count { $0 == "RB0410" } == 1, "\(outcome)")
    }

    @Test func `members of two quorums may be stopped together`() async throws {
        let other = #"{ id: b, run: { targets: "[others[0]]", service: consul, do: stop }, timeout: 1m }"#
        for steps in [Self.inParallel(Self.stopFirst, other), "\(Self.stopFirst), \(other)"] {
            let found = try await Self.check(Self.runbook(steps, head: "assume: { quorums: [etcd, consul] }"))
            #expect(found.allSatisfy { $0.hasPrefix("RB04") && $0 != "RB0415" && $0 != "RB0416" }, "\(found)")
        }
    }

    @Test(arguments: ["ectd", "members", "kafka_broker"])
    func `a role that cannot be a quorum is an error`(role: String) async throws {
        let runbook = Self.runbook(Self.oneAtATime, head: "assume: { quorums: [\(role)] }")
        #expect(try await Self.check(runbook) == ["RB0650"])
    }

    // MARK: Simulation and tests

    private static func simulate(_ steps: String, in scenario: String) async throws -> Selfheal.Outcome {
        let files = ["roll.yaml": Self.runbook(steps), "scenario.yaml": "scenario: one\n" + scenario]
        return try await Self.run("simulate", "roll.yaml", "--scenario", "scenario.yaml", "--verbose", files: files)
    }

    @Test(arguments: [("", 0), (assumption, 1)] as [(String, Int32)])
    func `a runbook's own quorum is protected, also when it is called`(head: String, status: Int32) async throws {
        let files = [
            "roll.yaml": Self.runbook(Self.twoAtOnce, head: head),
            "outer.yaml": "runbook: outer\nsteps: [{ id: inner, call: { runbook: roll.yaml } }]",
            "scenario.yaml": "scenario: one\n" + Self.cluster(quorum: false),
        ]
        for file in ["roll.yaml", "outer.yaml"] {
            let outcome = try await Self.run("simulate", file, "--scenario", "scenario.yaml", "--verbose", files: files)
            #expect(outcome.status == status && outcome.output.contains("no quorum") == (status == 1), "\(outcome)")
        }
    }

    @Test(arguments: [(twoAtOnce, true, 1), (twoAtOnce, false, 1), (oneAtATime, true, 0)])
    func `simulate and test refuse to restart two of three`(steps: String, quorum: Bool, status: Int32) async throws {
        let simulation = try await Self.simulate(steps, in: Self.cluster(quorum: quorum))
        #expect(simulation.status == status, "\(simulation)")
        #expect(simulation.output.contains("no quorum") == (status == 1), "\(simulation)")

        let given = Self.cluster(quorum: quorum).replacing("\n", with: "\n  ")
        let tests = "tests: roll.yaml\ngiven:\n  \(given)\ncases: [{ case: all, expect: { outcome: succeeded } }]"
        let files = ["roll.yaml": Self.runbook(steps), "roll.test.yaml": tests]
        let test = try await Self.run("test", "roll.test.yaml", files: files)
        #expect(test.status == status && test.output.contains("no quorum") == (status == 1), "\(test)")
    }

    @Test func `a simulated roll waits until a restarted member has rejoined`() async throws {
        let hasty = "{ id: a, run: { targets: members, service: etcd, do: restart }, timeout: 1m }"
        let outcome = try await Self.simulate(hasty, in: Self.cluster())
        #expect(outcome.status == 0 && outcome.output.contains("etcd1 must be back first"), "\(outcome)")
    }

    @Test(arguments: [("", "kill", 0), ("", "cut", 0), ("observer: true", "kill", 1)])
    func `a member serves only while a majority of the voters runs`(
        third: String,
        fault: String,
        status: Int32
    ) async throws {
        let serves = #"{ id: a, when: "members[0].serving", finish: { outcome: succeeded } }"#
        let steps = "\(serves), { id: b, finish: { outcome: escalated } }"
        let scenario = Self.cluster(third: third) + "\ntimeline: [{ at: 0s, \(fault): etcd2 }]"
        let outcome = try await Self.simulate(steps, in: scenario)
        #expect(outcome.status == status && outcome.output.contains("escalated") == (status == 1), "\(outcome)")
    }

    @Test func `a simulation that ends without the quorum fails`() async throws {
        let scenario = Self.cluster(third: "state: down") + "\ntimeline: [{ at: 0s, kill: etcd2 }]"
        let outcome = try await Self.simulate("{ id: a, finish: { outcome: succeeded } }", in: scenario)
        #expect(outcome.status == 1 && outcome.output.contains("etcd has lost its quorum"), "\(outcome)")
    }

    @Test func `an observer needs a quorum`() async throws {
        let outcome = try await Self.simulate(Self.oneAtATime, in: Self.cluster(quorum: false, third: "observer: true"))
        #expect(outcome.status == 1 && "\(outcome)".contains("RB0700"), "\(outcome)")
    }

    // MARK: Verification

    private static func quorumProperty(_ outcome: Selfheal.Outcome) throws -> [String: Any] {
        let report = try JSONSerialization.jsonObject(with: Data(outcome.output.utf8)) as? [String: Any]
        let properties = report?["properties"] as? [[String: Any]]
        return try #require(properties?.first { "\($0)".contains("never breaks a quorum") }, "\(outcome)")
    }

    @Test(arguments: [(twoAtOnce, "violated"), (oneAtATime, "holds")], [true, false])
    func `verify finds the restart of two of three`(row: (String, String), isConfigured: Bool) async throws {
        let head = isConfigured ? "assume: { faults: 0, lies: 0, crashes: 0 }" : Self.assumption
        let files = ["roll.yaml": Self.runbook(row.0, head: head), "selfheal.yaml": Self.configuration]
        let outcome =
            isConfigured
            ? try await Self.run("verify", "roll.yaml", "--format=json", "--config", "selfheal.yaml", files: files)
            : try await Self.run("verify", "roll.yaml", "--format=json", files: files)
        let property = try Self.quorumProperty(outcome)
        #expect(property["verdict"] as? String == row.1, "\(outcome)")
        #expect(outcome.output.contains(#""replays_in_simulator": false"#) == false, "\(outcome)")
    }

    @Test(arguments: [("up", 0), ("down", 1)])
    func `in verify a member serves only with a majority`(second: String, status: Int32) async throws {
        let serves = #"{ id: a, when: "members[0].serving", finish: { outcome: succeeded } }"#
        let head = Self.assumption + "\nproperties: [{ possible: { ends: succeeded } }]"
        let outcome = try await Self.run(
            "verify",
            "roll.yaml",
            "--begin=etcd1=up",
            "--begin=etcd2=\(second)",
            "--begin=etcd3=down",
            files: ["roll.yaml": Self.runbook(serves, "{ id: b, finish: { outcome: not_needed } }", head: head)]
        )
        #expect(outcome.output.contains("✗") == (status == 1), "\(outcome)")
    }
}
