// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Tests `selfheal library` and `builtin:NAME`, in a directory that has none of the repository's files.
@Suite struct LibraryTests {
    private static let name = "rolling_restart_zookeeper"

    private static func configuration(watching runbook: String, ports: [ClosedPort]) -> String {
        """
        cluster:
          name: test
          id: q1Xk2hBTQ8aR7xEw0L5c3A
          zookeeper_nodes: [{ name: zk1, host: 127.0.0.1, port: \(ports[0].port), data_dir: /var/lib/zookeeper }]
          kafka_brokers: [{ name: kafka1, host: 127.0.0.1, port: \(ports[1].port) }]
        ssh: { user: nobody, port: \(ports[2].port), identity_file: id, known_hosts: known_hosts }
        monitoring: { interval: 2s, timeout: 1s }
        services: { zookeeper: systemctl, kafka: systemctl }
        people: [{ name: ada, roles: [sre] }]
        notifications: { channels: { oncall: { kind: file, path: notices } } }
        watch: { runbooks: [\(runbook)], ask: { from: [role:sre] } }
        """
    }

    private static func run(_ words: String..., in project: Project) async throws -> Selfheal.Outcome {
        try FileManager.default.createDirectory(atPath: project.directory, withIntermediateDirectories: true)
        return try await Running(["-C", project.directory, Selfheal.path] + words, program: "/usr/bin/env").end()
    }

    private static func shipped(_ file: String) throws -> String {
        try String(contentsOfFile: "\(Selfheal.repository)/runbooks/\(file)", encoding: .utf8)
    }

    @Test func `the list has every shipped runbook with its title`() async throws {
        let outcome = try await Self.run("library", "list", "--format", "json", in: Project([:]))
        let entries = try #require(JSONSerialization.jsonObject(with: Data(outcome.output.utf8)) as? [[String: Any]])
        let files = try FileManager.default.contentsOfDirectory(atPath: "\(Selfheal.repository)/runbooks")
            .filter { $0.hasSuffix(".yaml") }
        let names = entries.map { "\($0["name"] as? String ?? "").yaml" }
        let otherNames = ["multi_dc_switchover.yaml"]
        #expect(names == (files.filter { !$0.hasSuffix(".test.yaml") } + otherNames).sorted())
        #expect(entries.allSatisfy { ($0["title"] as? String)?.isEmpty == false })
        #expect(entries.first { $0["name"] as? String == "restart_service" }?["has_triggers"] as? Bool == true)
    }

    @Test(arguments: [name, "builtin:\(name)"]) func `show prints the shipped text`(name: String) async throws {
        let outcome = try await Self.run("library", "show", name, in: Project([:]))
        #expect(try outcome.output == Self.shipped("\(Self.name).yaml"))
    }

    @Test func `a mistyped name gets a suggestion and exit status 2`() async throws {
        let project = try Project([:])
        for outcome in [
            try await Self.run("library", "show", "restart_servce", in: project),
            try await Self.run("library", "copy", "restart_servce", in: project),
            try await Self.run("graph", "builtin:restart_servce", in: project),
            try await Self.run("test", "builtin:restart_servce", in: project),
        ] {
            #expect(outcome.status == 2 && outcome.complaint.contains("'restart_service'"), "\(outcome)")
        }
        #expect(try FileManager.default.contentsOfDirectory(atPath: project.directory) == [])
    }

    @Test func `copy writes the runbook and its test, and can be repeated`() async throws {
        let project = try Project([:])
        let files = ["\(Self.name).yaml", "\(Self.name).test.yaml"]
        let first = try await Self.run("library", "copy", Self.name, "--folder", "a/b", in: project)
        #expect(first.output == files.map { "a/b/\($0)\n" }.joined(), "\(first)")
        for file in files {
            #expect(
                try String(contentsOfFile: "\(project.directory)/a/b/\(file)", encoding: .utf8) == Self.shipped(file)
            )
        }
        let second = try await Self.run("library", "copy", Self.name, "--folder", "a/b", in: project)
        #expect(second.status == 0 && second.output.isEmpty, "\(second)")
    }

    @Test func `copy writes nothing if one file exists with other contents`() async throws {
        let test = "\(Self.name).test.yaml"
        let project = try Project([test: "mine"])
        let outcome = try await Self.run("library", "copy", Self.name, "--folder", ".", in: project)
        #expect(outcome.status == 1 && outcome.complaint.contains(test), "\(outcome)")
        #expect(try FileManager.default.contentsOfDirectory(atPath: project.directory) == [test])
        #expect(try String(contentsOfFile: "\(project.directory)/\(test)", encoding: .utf8) == "mine\n")
    }

    @Test func `a built-in runbook is tested with its embedded test, whatever the directory holds`() async throws {
        let project = try Project(["zookeeper_fence_retired.yaml": "not a runbook"])
        let outcome = try await Self.run("test", "builtin:zookeeper_fence_retired", in: project)
        #expect(outcome.status == 0 && outcome.output.contains("none failed"), "\(outcome)")
    }

    @Test func `a runbook can call a built-in one`() async throws {
        let project = try Project([
            "outer.yaml": """
            runbook: outer
            steps:
              - { id: inner, call: { runbook: "builtin:restart_service", with: { node: "'zk1'" } } }
            """
        ])
        let outcome = try await Self.run("graph", "./outer.yaml", in: project)
        #expect(outcome.status == 0, "\(outcome)")
    }

    @Test func `the daemon can watch a built-in runbook`() async throws {
        let closed = try (0..<3).map { _ in try ClosedPort() }
        defer { withExtendedLifetime(closed) {} }
        let project = try Project([
            "selfheal.yaml": Self.configuration(watching: "builtin:restart_service", ports: closed),
            "bad.yaml": Self.configuration(watching: "builtin:restart_servce", ports: closed),
        ])
        let daemon = try Running(project.arguments(["serve"]))
        try await daemon.writes("restart_service: ")
        daemon.signal(SIGTERM)
        _ = try await daemon.end()
        let bad = try await Self.run("config", "check", "--config", "bad.yaml", in: project)
        #expect(bad.status == 1 && (bad.output + bad.complaint).contains("'restart_service'"), "\(bad)")
    }

    @Test func `the incidents use the embedded files, even beside the user's own runbooks`() async throws {
        let project = try Project(["mine.yaml": "runbook: mine"])
        try FileManager.default.createSymbolicLink(atPath: "\(project.directory)/runbooks", withDestinationPath: ".")
        let outcome = try await Self.run("incidents", "--only", "bitnami", in: project)
        #expect(outcome.status == 0 && outcome.output.contains("bitnami"), "\(outcome)")
    }
}
