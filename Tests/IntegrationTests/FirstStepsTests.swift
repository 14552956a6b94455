// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import LabBrokers
import ServerFixtures
import TestSupport
import Testing

/// The commands that a new user runs first, in a directory without a configuration.
@Suite struct FirstStepsTests {
    private static let local = """
        runbook: mark
        steps: [{ id: mark, run: { local: true, command: [touch, marked], effect: changes } }]
        """
    private static let restart = """
        runbook: restart
        targets: { web: { role: web } }
        steps:
          - { id: probe, probe: { targets: web, tcp: { port: main } } }
          - { id: restart, run: { targets: web, service: nginx, do: restart } }
          - { id: wait, wait: { targets: web, http: { port: main }, until: result.status == 200 }, timeout: 1m }
        """

    private let project: Project

    init() throws {
        self.project = try Project(["mark.yaml": Self.local, "restart.yaml": Self.restart])
    }

    @discardableResult
    private func run(_ line: String, status: Int32 = 0) async throws -> Selfheal.Outcome {
        let words = ["-C", self.project.directory, Selfheal.path] + line.split(separator: " ").map(String.init)
        let outcome = try await Running(words, program: "/usr/bin/env").end()
        #expect(outcome.status == status, "\(line): \(outcome)")
        return outcome
    }

    private func write(_ text: String, to name: String, in subdirectory: String = ".") throws {
        _ = try Selfheal.write(text, name, in: "\(self.project.directory)/\(subdirectory)")
    }

    private func read(_ name: String) -> String? {
        try? String(contentsOfFile: "\(self.project.directory)/\(name)", encoding: .utf8)
    }

    @Test func `a new project runs, and passes its tests and verification`() async throws {
        try await self.run("init")
        let run = try await self.run("run runbooks/hello.yaml")
        #expect("\(run)".contains("Hello, world"), "\(run)")
        try await self.run("test --strict")
        try await self.run("verify runbooks/hello.yaml")
        try await self.run("check --strict selfheal.yaml runbooks/hello.yaml")
        try await self.run("new web")
        #expect(self.read("web.yaml")?.lowercased().contains("zookeeper") == false)
    }

    @Test func `init writes nothing if one of its files exists`() async throws {
        try self.write("mine", to: "hello.yaml", in: "runbooks")
        try await self.run("init", status: 1)
        #expect(self.read("runbooks/hello.yaml") == "mine" && self.read("selfheal.yaml") == nil)
    }

    @Test func `only a runbook without targets runs without a configuration`() async throws {
        try await self.run("runs", status: 2)
        try await self.run("run restart.yaml", status: 2)
        try await self.run("run mark.yaml --config missing.yaml", status: 2)
        try await self.run("plan mark.yaml")
        #expect(self.read("marked") == nil)
        try await self.run("run mark.yaml")
        #expect(self.read("marked") == "")
        #expect(try await self.run("runs").output.contains("mark"))
        try await self.run("freeze --because test", status: 2)
    }

    @Test(arguments: [
        "[web]\r\nweb1 ansible_password=hunter2\r\n", "web:\n  hosts:\n    web1: { ansible_password: hunter2 }",
    ])
    func `an Ansible inventory is recognised and imported without its password`(text: String) async throws {
        try self.write(text, to: "hosts")
        try self.write("tier: front", to: "main.yml", in: "group_vars/web")
        let check = try await self.run("config check --config hosts", status: 1)
        #expect(check.output.contains("RB0569") && check.output.contains("selfheal inventory import hosts"), "\(check)")
        let imported = try await self.run("inventory import hosts --output nodes.yaml")
        let nodes = try #require(self.read("nodes.yaml"))
        #expect(imported.complaint.contains("ansible_password") && nodes.contains("tier: front"))
        #expect(!"\(check) \(imported) \(nodes)".contains("hunter2"))
        try await self.run("inventory import hosts --output hosts", status: 1)
        #expect(self.read("hosts") == text)
        try await self.run("init")
        try self.write(self.read("selfheal.yaml")?.replacing("# include", with: "include") ?? "", to: "selfheal.yaml")
        try await self.run("config check --strict")
        #expect(try await self.run("config show").output.contains("web1"))
    }

    @Test func `brokers are imported from the first bootstrap address that responds`() async throws {
        let cluster = try ScriptedBroker(ScriptedCluster(alive: [1, 2, 3], controller: 1), brokers: [1, 2, 3])
        defer { cluster.stop() }
        let closed = try ClosedPort()
        let source = "inventory import --timeout 1m --from kafka 127.0.0.1:\(closed.port)"
        try await self.run(source, status: 1)
        try await self.run("\(source),127.0.0.1:\(cluster.port(2)) --output selfheal.yaml")
        #expect(self.read("selfheal.yaml")?.contains("port: \(cluster.port(3))\n      id: 3") == true)
        try await self.run("probe kafka kafka1 kafka2 kafka3 --timeout 1m")
        withExtendedLifetime(closed) {}
    }

    @Test(arguments: [
        ("chekc", "check"), ("stauts", "status"), ("inv", "inventory"), ("import", "inventory import"),
        ("inventory scan", "inventory scan-keys"), ("help rnu", "run"), ("mark.yaml", "run mark.yaml"),
    ])
    func `a mistyped command gets one suggestion`(typed: String, meant: String) async throws {
        let outcome = try await self.run(typed, status: 2)
        #expect(outcome.complaint.hasSuffix("\nhelp: did you mean 'selfheal \(meant)'?\n"), "\(outcome)")
    }

    private func codes(_ text: String) async throws -> [String] {
        try self.write(text, to: "it.yaml")
        let output = try await self.project.run("check", "--format", "json", "it.yaml").output
        let all = try #require(try JSONSerialization.jsonObject(with: Data(output.utf8)) as? [[String: Any]])
        return all.compactMap { $0["code"] as? String }
    }

    @Test func `the last wait needs a notification only if the run is unattended or about Kafka`() async throws {
        #expect(try await self.codes(Self.restart) == ["RB0438"])
        let triggered = Self.restart + "\ntriggers: [{ condition: \"web.exists(n, n.health == 'down')\" }]"
        #expect(try await self.codes(triggered).contains("RB0442"))
        #expect(
            try await self.codes(Self.restart.replacing("role: web", with: "role: kafka_broker")).contains("RB0442")
        )
    }

    @Test func `common first mistakes get one error with the fix`() async throws {
        #expect(try await self.codes(Self.local.replacing("true", with: "\"yes\"")) == ["RB0101"])
        try self.write("cluster: { nodes: [{ host: a, port: 6379, monitors: [redis] }] }", to: "selfheal.yaml")
        #expect(try await self.run("config check", status: 1).output.contains("write 'redis: {}'"))
        try self.write("cluster: { nodes: [{ host: a, port: 6379, monitors: [redis: {}] }] }", to: "selfheal.yaml")
        try await self.run("config check")
    }
}
