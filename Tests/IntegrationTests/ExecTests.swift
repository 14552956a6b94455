// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// `selfheal exec` on a real sshd.
@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct ExecTests {
    /// Nodes that all log in to one sshd.
    private struct Fleet {
        let host: ServiceHost
        let listener: ClosedPort

        var project: Project { self.host.project }
        var server: String { "http://127.0.0.1:\(self.listener.port)" }
        /// The number of times that ``mark`` has run.
        var marks: Int { self.host.text(of: "marks").count { $0 == "\n" } }
        var mark: [String] { ["sh", "-c", "echo ran >>\(self.host.directory)/marks"] }

        /// Each node is its name and further keys.
        func configure(_ nodes: [String], _ more: String = "") throws {
            let key = self.host.text(of: "host_key.pub").trimmingCharacters(in: .newlines)
            let entries = nodes.map { "{ name: \($0), host: 127.0.0.1, ssh: { host_key: \(key) } }" }
            let text = """
                cluster: { name: shop, nodes: [\(entries.joined(separator: ", "))] }
                ssh: { user: \(NSUserName()), port: \(self.host.port.port), identity_file: user_key }
                http: { listen: "127.0.0.1:\(self.listener.port)" }
                \(more)

                """
            _ = try Selfheal.write(text, "selfheal.yaml", in: self.host.directory)
        }

        func words(_ options: String, _ command: [String]) -> [String] {
            self.project.arguments(["exec"] + options.split(separator: " ").map(String.init)) + ["--"] + command
        }

        func exec(_ options: String, _ command: [String]) async throws -> Selfheal.Outcome {
            try await Selfheal.run(self.words(options, command))
        }

        func token(for person: String) async throws -> String {
            try await self.project.run("token", "create", "--for", person).output
        }

        func exec(_ options: String, _ command: [String], as token: String) async throws -> Selfheal.Outcome {
            let words = "exec \(options) --server \(self.server) --".split(separator: " ").map(String.init) + command
            return try await Selfheal.run(words, environment: ["SELFHEAL_TOKEN": token])
        }

        func serve() async throws -> Running {
            let daemon = try Running(self.project.arguments(["serve"]))
            try await daemon.writes("listening on")
            return daemon
        }
    }

    private static let nodes = [
        "web1, roles: [web], labels: { tier: front }", "web2, roles: [web], labels: { tier: back }", "db1, roles: [db]",
    ]
    private static let permissions = """
        people:
          - { name: root_user, unix_user: \(NSUserName()), roles: [admin] }
          - { name: wild, unix_user: daemon, roles: [admin] }
          - { name: lin, unix_user: nobody, roles: [shell] }
          - { name: far, roles: [elsewhere] }
        clusters: { other: { nodes: [{ name: other1, host: 127.0.0.1 }] } }
        security:
          rbac:
            permissions:
              admin: ["*:*", "start:*", "*:@exec"]
              shell: ["start:@exec", "read:@exec"]
              elsewhere: ["start:@exec:other", "read:*"]
        """

    private static func withFleet(_ body: (Fleet) async throws -> Void) async throws {
        let fleet = Fleet(host: try await ServiceHost(), listener: try ClosedPort())
        defer { fleet.host.stop() }
        try await body(fleet)
    }

    @Test(arguments: [false, true])
    func `the words reach the selected nodes literally, and are audited`(hasDaemon: Bool) async throws {
        try await Self.withFleet { fleet in
            _ = try Selfheal.write("planted-value-123", "secret", in: fleet.host.directory)
            chmod("\(fleet.host.directory)/secret", 0o600)
            try fleet.configure(Self.nodes, "settings: { api_token: '${file:secret}' }")
            let daemon = hasDaemon ? try await fleet.serve() : nil
            defer { daemon?.signal(SIGKILL) }
            let words = [
                "${{ run.id }}", "$${{", "<secret:settings.api_token>", "${file:secret}", "$HOME; `id`", "",
                "a\"\\\n'é\u{85}",
                "--effect",
            ]
            let file = "\(fleet.host.directory)/words"
            let script = ["sh", "-c", #"printf '[%s]' "$@" >>"$0"; echo out; echo err >&2"#, file]
            let run = try await fleet.exec("--role web --label tier=back --effect changes", script + words)
            #expect(run.status == 0 && run.complaint.contains("the daemon executes") == hasDaemon, "\(run)")
            #expect(fleet.host.text(of: "words") == words.map { "[\($0)]" }.joined())
            #expect(run.complaint.contains("web2 │ out") && run.complaint.contains("web2 │ err"), "\(run)")

            let read = try await fleet.exec("--node web1 --node db1 --effect reads", ["sh", "-c", "echo seen; false"])
            #expect(read.status == 1 && read.complaint.contains("web1 │ seen"), "\(read)")
            #expect(read.complaint.contains("db1 │ seen") && !read.complaint.contains("web2"), "\(read)")
            let audit = try await fleet.project.run("audit", "export")
            #expect(audit.output.contains("@exec") && audit.output.contains("echo seen; false"), "\(audit)")
            let listed = try await fleet.project.run("runs", "--node", "web2")
            #expect(listed.output.components(separatedBy: "@exec").count == 2, "\(listed)")
            #expect(listed.output.contains("succeeded"), "\(listed)")
            if hasDaemon {
                try await waitUntil("the failed query to leave no problem") {
                    try await !fleet.project.run("status").output.contains("follow-up")
                }
            }
        }
    }

    @Test func `a wrong request starts nothing`() async throws {
        try await Self.withFleet { fleet in
            try fleet.configure(Self.nodes)
            for (options, message) in [
                ("--node web1", "--effect"), ("--node web1 --effect breaks", "'breaks'"),
                ("--effect reads", "no nodes are selected"), ("--node wbe1 --effect reads", "did you mean 'web1'"),
                ("--role db --label tier=front --effect reads", "no node of cluster shop matches"),
                ("--node web1 --effect reads --batch 1},local:true", "size"),
                ("--node web1 --effect reads --timeout soon", "timeout"),
            ] {
                let run = try await fleet.exec(options, fleet.mark)
                #expect(run.status == 2 && run.complaint.contains(message), "\(options): \(run)")
            }
            #expect(fleet.marks == 0)
            #expect(try await fleet.project.run("runs").complaint.contains("no runs yet"))
        }
    }

    @Test func `a restart that would cost the quorum is refused, even if it is declared as reading`() async throws {
        let servers = try [200, 200, 503].map { status in
            try ScriptedServer { connection, _ in
                if connection.request() != nil {
                    connection.answer("\(status) Status")
                }
            }
        }
        defer { for server in servers { server.stop() } }
        try await Self.withFleet { fleet in
            try fleet.configure(
                servers.enumerated().map { "etcd\($0 + 1), port: \($1.port), roles: [etcd]" },
                "roles: { etcd: { quorum: true, monitor: { http: { port: main, path: /health }, timeout: 9s } } }"
            )
            let program = "\(fleet.host.directory)/systemctl"
            try await writeProgram("#!/bin/sh\necho \"$1\" >>\(fleet.host.directory)/marks\n", to: program)
            for (effect, command) in [("restarts", fleet.mark), ("reads", [program, "restart", "etcd"])] {
                let run = try await fleet.exec("--node etcd1 --effect \(effect)", command)
                #expect(run.status == 1 && run.complaint.contains("without etcd1 there would be no quorum"), "\(run)")
            }
            #expect(fleet.marks == 0)
            let spare = try await fleet.exec("--node etcd3 --effect restarts", [program, "restart", "etcd"])
            #expect(spare.status == 0 && fleet.host.text(of: "marks") == "restart\n", "\(spare)")
        }
    }

    @Test func `the limits of a triggered run apply, also after a crash`() async throws {
        try await Self.withFleet { fleet in
            try fleet.configure((10...30).map { "n\($0), roles: [all, \($0 < 20 ? "a" : $0 < 29 ? "b" : "c")]" })
            let tooMany = try await fleet.exec("--role all --effect changes", fleet.mark)
            #expect(tooMany.status == 2 && tooMany.complaint.contains("10 targets per run"), "\(tooMany)")
            for role in ["a", "b"] {
                let run = try await fleet.exec("--role \(role) --effect changes --batch 5", fleet.mark)
                #expect(run.status == 0, "\(run)")
            }
            #expect(fleet.marks == 19)

            let gate = "\(fleet.host.directory)/go"
            let script =
                "\(fleet.mark[2]); until [ -e \(gate) ] || [ ! -d \(fleet.host.directory) ]; do sleep 0.05; done"
            let crashing = try Running(fleet.words("--role c --effect changes --timeout 3m", ["sh", "-c", script]))
            try await waitUntil("the command to run on n29") { fleet.marks == 20 }
            crashing.signal(SIGKILL)
            _ = try await crashing.end()
            let second = try await fleet.exec("--node n10 --effect changes", fleet.mark)
            #expect(second.status == 2 && second.complaint.contains("unfinished runs"), "\(second)")
            _ = try Selfheal.write("", "go", in: fleet.host.directory)
            let resumed = try await fleet.project.run("resume")
            #expect(resumed.status == 1 && resumed.complaint.contains("blast-radius limit is 20"), "\(resumed)")
            #expect(fleet.marks == 20)
        }
    }

    @Test(arguments: [false, true])
    func `a retry continues the command, with the same permission`(hasDaemon: Bool) async throws {
        try await Self.withFleet { fleet in
            try fleet.configure(Self.nodes, Self.permissions)
            let (wild, lin) = (try await fleet.token(for: "wild"), try await fleet.token(for: "lin"))
            let daemon = hasDaemon ? try await fleet.serve() : nil
            defer { daemon?.signal(SIGKILL) }
            let directory = fleet.host.directory
            let script = "[ ! -e \(directory)/marks ] || [ -e \(directory)/repaired ] && \(fleet.mark[2])"
            let failed = try await fleet.exec("--role web --effect changes", ["sh", "-c", script])
            #expect(failed.status == 1 && fleet.marks == 1, "\(failed)")
            _ = try Selfheal.write("", "repaired", in: directory)
            let words = ["retry", String(failed.output.prefix { $0 != " " }), "--yes"]
            let remote = hasDaemon ? words + ["--server", fleet.server] : fleet.project.arguments(words)
            if hasDaemon {
                let refused = try await Selfheal.run(remote, environment: ["SELFHEAL_TOKEN": wild])
                #expect(refused.status == 1 && refused.complaint.contains("'start:@exec'"), "\(refused)")
            }
            let retried = try await Selfheal.run(remote, environment: ["SELFHEAL_TOKEN": lin])
            #expect(retried.status == 0 && fleet.marks == 2, "\(retried)")
        }
    }

    @Test func `a remote caller needs the explicit permission`() async throws {
        try await Self.withFleet { fleet in
            try fleet.configure(Self.nodes, "people: [{ name: lin, roles: [sre] }]")
            let first = try await fleet.serve()
            defer { first.signal(SIGKILL) }
            let byDefault = try await fleet.exec("--node web1 --effect reads", fleet.mark, as: fleet.token(for: "lin"))
            #expect(byDefault.status == 1 && byDefault.complaint.contains("lacks the permission"), "\(byDefault)")
            first.signal(SIGTERM)
            _ = try await first.end()

            try fleet.configure(Self.nodes, Self.permissions)
            let daemon = try await fleet.serve()
            defer { daemon.signal(SIGKILL) }
            for person in ["wild", "root_user", "far"] {
                let run = try await fleet.exec("--node web1 --effect reads", fleet.mark, as: fleet.token(for: person))
                #expect(run.status == 1 && run.complaint.contains("lacks the permission 'start:@exec"), "\(run)")
            }
            #expect(fleet.marks == 0)
            let lin = try await fleet.token(for: "lin")
            let run = try await fleet.exec(
                "--role web --effect changes",
                ["sh", "-c", "\(fleet.mark[2]); seq 9"],
                as: lin
            )
            #expect(run.status == 0 && fleet.marks == 2, "\(run)")
            #expect(run.complaint.contains("web1 │ 1\n") && run.complaint.contains("web2 │ 9\n"), "\(run)")

            // A file with an error is not loaded, but its removals apply.
            let removed = Self.permissions.replacing(#"shell: ["start:@exec""#, with: #"shell: ["start:*""#)
            try fleet.configure(Self.nodes, removed + "\nmonitoring: { interval: soon }")
            try await waitUntil("the permission to end") {
                try await fleet.exec("--node none --effect reads", ["true"], as: lin).complaint.contains("lacks")
            }
        }
    }

    @Test(.enabled(if: geteuid() == 0, "only root can act as another user"), arguments: [false, true])
    func `a member of the group needs the explicit permission`(hasPermissions: Bool) async throws {
        try await Self.withFleet { fleet in
            let people = hasPermissions ? Self.permissions : "people: [{ name: wild, unix_user: daemon }]"
            try fleet.configure(Self.nodes, "store: { group: \(OtherUser.group) }\n\(people)")
            let daemon = try await fleet.serve()
            defer { daemon.signal(SIGKILL) }
            let words = fleet.words("--node web1 --effect reads", fleet.mark)
            let refused = try await OtherUser.secondMember.start(words).end()
            #expect(refused.status == 1 && refused.complaint.contains("'start:@exec'"), "\(refused)")
            #expect(try await fleet.project.run("audit", "export").output.contains("wild lacks the permission"))
            let second = try await OtherUser.member.start(words).end()
            #expect(second.status == (hasPermissions ? 0 : 1) && fleet.marks == (hasPermissions ? 1 : 0), "\(second)")
            let own = try await Selfheal.run(words)
            #expect(own.status == 0 && fleet.marks == (hasPermissions ? 2 : 1), "\(own)")
            let failed = try await fleet.exec("--node web1 --effect changes", ["sh", "-c", "\(fleet.mark[2]); false"])
            let (run, marks) = (String(failed.output.prefix { $0 != " " }), fleet.marks)
            let wild = try await OtherUser.secondMember.run("retry", run, "--yes", in: fleet.project)
            #expect(wild.complaint.contains("'start:@exec'") && fleet.marks == marks, "\(wild)")
            let retried = try await OtherUser.member.run("retry", run, "--yes", in: fleet.project)
            #expect(fleet.marks == marks + (hasPermissions ? 1 : 0), "\(retried)")
        }
    }
}
