// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Makes dry runs of the six ported procedures, with a real sshd and PostgreSQL, and stand-ins for the other programs.
@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct PortedDryRunTests {
    /// The procedures with their parameters.
    private static let procedures = [
        ("cert_rotate", []), ("disk_cleanup", ["host=web1", "limit=0"]), ("es_watermark", []), ("pg_locks", []),
        ("pg_switchover", []), ("web_rollout", ["version=2.0"]),
    ]
    private static let lineLimit = 34

    private static let files = [
        "certs/new/cert.pem", "certs/new/key.pem", "certs/live/cert.pem", "nginx/nginx.conf", "data/log/a",
        "data/tmp/a",
        "haproxy/admin.sock", "pgbouncer/databases.ini", "releases/2.0/version",
    ]
    private static let programs = [
        "nginx": "", "lsof": "", "openssl": "", "socat": "echo shop,web1,,,0",
        "psql": #"case $2 in *json*) echo '{"pid": 7, "state": "active"}' ;; *) echo 1 ;; esac"#,
    ]

    private static func prepare(_ directory: String) throws {
        let scripts = self.programs.map { ("bin/\($0.key)", "#!/bin/sh\n\($0.value)\n") }
        for (name, text) in self.files.map({ ($0, "") }) + scripts {
            let file = URL(filePath: "\(directory)/\(name)")
            try FileManager.default.createDirectory(
                at: file.deletingLastPathComponent(),
                withIntermediateDirectories: true
            )
            try text.write(to: file, atomically: false, encoding: .utf8)
            chmod(file.path, 0o755)
        }
    }

    /// Returns a procedure that runs as the login user, in this directory.
    private static func text(of name: String, in directory: String, port: UInt16) throws -> String {
        let path = "\(Selfheal.repository)/Tests/Fixtures/ports/\(name).yaml"
        return try String(contentsOfFile: path, encoding: .utf8)
            .replacing("/srv", with: directory).replacing(/become: \w+(, )?/, with: "")
            .replacing(/(\[|\| |- |  |\()(nginx|lsof|openssl|socat|psql)\b/) { "\($0.1)\(directory)/bin/\($0.2)" }
            .replacing("user: selfheal", with: "password: '${PASSWORD}'")
            // The directory's random name may contain these digits too.
            .replacing(/(\W)9200(?!\w)/) { "\($0.1)\(port)" }
    }

    @Test func `a correct procedure has no objection and is short`() async throws {
        let servers = try (1...3).map { _ in
            try ScriptedServer { connection, _ in
                while connection.request() != nil {
                    let indices = (1...5).map { #"{"disk.percent": "93", "index": "logs-\#($0)"}"# }
                    connection.answer("200 OK", body: "[\(indices.joined(separator: ", "))]")
                }
            }
        }
        defer {
            for server in servers {
                server.stop()
            }
        }
        let primary = try await PostgresServer(password: ProbedDatabase.password)
        defer { primary.stop() }
        try await primary.start()
        let replica = try await PostgresServer(password: ProbedDatabase.password, replicaOf: primary)
        defer { replica.stop() }
        try await replica.start()
        let site = try ProbedDatabase("postgres", ports: [replica.port], arguments: "password: '${PASSWORD}'")
        _ = try await site.waitUntil("db1", has: "link_up", "true")

        let host = try await ServiceHost()
        defer { host.stop() }
        try Self.prepare(host.directory)
        let nodes =
            servers.enumerated().map { ("web\($0 + 1)", "web", $1.port) }
            + [
                ("db1", "postgres", primary.port), ("db2", "postgres", replica.port),
                ("lb1", "lb, pgbouncer", host.port.port),
            ]
        let key = host.text(of: "host_key.pub").trimmingCharacters(in: .newlines)
        let entries = nodes.map { name, roles, port in
            "{ name: \(name), host: 127.0.0.1, port: \(port), ports: { https: \(port) }, roles: [\(roles)], "
                + "machine: \(name), ssh: { host_key: \(key) } }"
        }
        let configuration = """
            cluster: { name: shop, nodes: [\(entries.joined(separator: ", "))] }
            ssh: { user: \(NSUserName()), port: \(host.port.port), identity_file: user_key }
            services:
              nginx: &service { start: [uname], stop: [uname], restart: [uname], reload: [uname] }
              postgres: *service
              pgbouncer: *service
            people: [{ name: ada, unix_user: \(NSUserName()), roles: [sre, dba] }]
            security: { requester_may_approve: true }
            notifications: { channels: { oncall: { kind: file, path: notices } } }
            """
        _ = try Selfheal.write(configuration, "selfheal.yaml", in: host.directory)
        for (name, parameters) in Self.procedures {
            let text = try Self.text(of: name, in: host.directory, port: servers[0].port)
            _ = try Selfheal.write(text, "it.yaml", in: host.directory)
            for flags in [[], ["--run-reads"]] {
                let words = ["run", "--dry-run", "it.yaml"] + flags + parameters.flatMap { ["--param", $0] }
                let run = try await Selfheal.run(host.project.arguments(words), environment: ProbedDatabase.environment)
                let prose = run.output.split(whereSeparator: \.isWhitespace).joined(separator: " ")
                #expect(prose.contains("would end as succeeded") && prose.contains("no objection"), "\(run)")
                #expect(run.output.count { $0 == "\n" } <= Self.lineLimit, "\(run)")
            }
        }
    }
}
