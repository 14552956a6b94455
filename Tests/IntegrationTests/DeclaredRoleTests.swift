// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// A configuration or a scenario declares a role of its own, and the quorum guard rail protects it.
@Suite struct DeclaredRoleTests {
    private static let runbook = """
        runbook: stop_member
        targets: { first: { role: etcd, nodes: [etcd1] } }
        steps:
          - { id: stop, run: { targets: first, service: etcd, do: stop }, timeout: 1m }
        """

    /// Three members that answer `/health` with these statuses.
    ///
    /// Their SSH port is closed, so a command that the guard rail admits fails without running anywhere.
    private static func withMembers(
        _ statuses: [Int],
        more: String = "",
        _ body: (Project) async throws -> Void
    ) async throws {
        let servers = try statuses.map { status in
            try ScriptedServer { connection, _ in
                if let request = connection.request() {
                    connection.answer(request.head[0].contains("/health") ? "\(status) Status" : "500 Error")
                }
            }
        }
        defer { for server in servers { server.stop() } }
        let key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI" + String(repeating: "A", count: 43)
        let nodes = servers.enumerated().map {
            "{ name: etcd\($0 + 1), host: 127.0.0.1, port: \($1.port), roles: [etcd], ssh: { host_key: \(key) } }"
        }
        let closed = try ClosedPort()
        let configuration = """
            cluster: { nodes: [\(nodes.joined(separator: ", "))] }
            ssh: { user: ops, port: \(closed.port), identity_file: key }
            services: { etcd: systemctl }
            roles:
              etcd: { service: etcd, quorum: true, monitor: { http: { port: main, path: /health }, timeout: 9s } }
            \(more)
            """
        try await body(Project(["selfheal.yaml": configuration, "stop.yaml": Self.runbook]))
        withExtendedLifetime(closed) {}
    }

    @Test(arguments: [[], ["--dry-run", "--expressions"]])
    func `a voter is not stopped while another one is down`(flags: [String]) async throws {
        try await Self.withMembers([200, 200, 503]) { project in
            let run = try await Selfheal.run(project.arguments(["run", "stop.yaml"] + flags))
            #expect("\(run)".contains("no quorum") && "\(run)".contains("etcd3"), "\(run)")
            #expect(run.status == (flags.isEmpty ? 1 : 0), "\(run)")
        }
    }

    @Test(arguments: [[200, 200, 200], [503, 200, 503]])
    func `a voter may be stopped if the quorum does not need it`(statuses: [Int]) async throws {
        try await Self.withMembers(statuses) { project in
            let run = try await project.run("run", "stop.yaml", "--dry-run", "--expressions")
            #expect(run.status == 0 && !"\(run)".contains("no quorum"), "\(run)")
        }
    }

    @Test func `a failing monitor of something else does not make a voter expendable`() async throws {
        let disk = "monitoring: { monitors: [{ name: disk, http: { port: main, path: /disk } }] }"
        try await Self.withMembers([200, 200, 503], more: disk) { project in
            let run = try await project.run("run", "stop.yaml", "--dry-run", "--expressions")
            #expect("\(run)".contains("no quorum"), "\(run)")
        }
    }

    @Test(arguments: [("true", "down", 1), ("true", "up", 0), ("false", "down", 0)])
    func `the simulator applies the guard rail`(quorum: String, state: String, status: Int32) async throws {
        let scenario = """
            scenario: one_down
            cluster:
              roles: { etcd: { service: etcd, quorum: \(quorum) } }
              nodes: { etcd1: { roles: etcd }, etcd2: { roles: etcd }, etcd3: { roles: etcd, state: \(state) } }
            start: { at: 1s }
            """
        let project = try Project(["stop.yaml": Self.runbook, "scenario.yaml": scenario])
        let paths = ["stop", "scenario"].map { "\(project.directory)/\($0).yaml" }
        let run = try await Selfheal.run("simulate", paths[0], "--scenario", paths[1])
        #expect(run.status == status && run.output.contains("no quorum") == (status == 1), "\(run)")
        withExtendedLifetime(project) {}
    }
}
