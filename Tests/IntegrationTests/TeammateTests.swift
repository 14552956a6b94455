// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Users other than the store's owner read runs through its daemon.
@Suite(.enabled(if: geteuid() == 0, "only root can act as another user"))
struct TeammateTests {
    private static func runbook(_ name: String) -> String {
        "runbook: \(name)\nsteps: [{ id: done, finish: { outcome: succeeded } }]"
    }

    /// A project that belongs to ``OtherUser/member``, with a secret that only this user can read.
    private static func project(nodePort: UInt16, _ more: String = "") async throws -> Project {
        let project = try Project([
            "open.yaml": self.runbook("open"), "closed.yaml": self.runbook("closed"), "token": "0123456789abcdef",
            "selfheal.yaml": """
            cluster: { nodes: [{ name: web1, host: 127.0.0.1, port: \(nodePort) }] }
            store: { group: \(OtherUser.group) }
            settings: { api_token: "${file:token}" }
            watch: { manual: [open.yaml, closed.yaml] }
            \(more)
            """,
        ])
        chmod("\(project.directory)/token", 0o600)
        try #require(try await runProgram("/bin/chown", ["-R", OtherUser.member.name, project.directory]) == 0)
        return project
    }

    /// Starts the daemon, and returns it with the ids of a run of `open` and a later one of `closed`.
    private static func serve(_ project: Project) async throws -> (daemon: Running, runs: [String]) {
        var runs: [String] = []
        for file in ["open.yaml", "closed.yaml"] {
            let run = try await OtherUser.member.run("run", file, in: project)
            try #require(run.status == 0, "\(run)")
            runs.append(String(run.output.prefix { $0 != " " }))
        }
        let daemon = try OtherUser.member.start(project.arguments(["serve"]))
        try await daemon.says("monitoring 1 node")
        try await waitUntil("the daemon to answer") {
            try await project.run("why").complaint.contains("no daemon") == false
        }
        return (daemon, runs)
    }

    @Test func `a member of the group and root see what the owner sees`() async throws {
        let port = try ClosedPort()
        let project = try await Self.project(nodePort: port.port)
        let (daemon, runs) = try await Self.serve(project)
        defer { daemon.signal(SIGKILL) }
        for words in [["runs"], ["show", runs[0], "--format", "json"], ["report"], ["diagnose", "web1"]] {
            let owner = try await OtherUser.member.start(project.arguments(words)).end()
            let member = try await OtherUser.secondMember.start(project.arguments(words)).end()
            #expect(member.output == owner.output && !owner.output.isEmpty, "\(member)\n\(owner)")
            #expect(member.status == owner.status && member.complaint.isEmpty, "\(member)")
        }
        #expect(try await project.run("show").output.contains(runs[1]))
        let outsider = try await OtherUser.outsider.run("runs", in: project)
        #expect(outsider.status == 1 && outsider.complaint.contains("'store.group'"), "\(outsider)")
        let doctor = try await project.run("doctor")
        #expect(doctor.output.contains("2 runs") && !doctor.output.contains("cannot be used"), "\(doctor)")

        daemon.signal(SIGTERM)
        _ = try await daemon.end()
        let stopped = try await project.run("runs")
        #expect(stopped.status == 3 && stopped.complaint.contains("while its daemon runs"), "\(stopped)")
    }

    @Test func `a member who cannot read a secret starts and previews only what they may`() async throws {
        let port = try ClosedPort()
        let project = try await Self.project(
            nodePort: port.port,
            """
            people: [{ name: vic, unix_user: \(OtherUser.secondMember.name), roles: [dev] }]
            security: { rbac: { permissions: { dev: ["read:open", "start:open"] } } }
            """
        )
        let daemon = try await Self.serve(project).daemon
        defer { daemon.signal(SIGKILL) }
        let allowed = [["open"], ["open", "--dry-run"]]
        for words in allowed + [["closed"], ["closed", "--dry-run"], ["open", "--dry-run", "--run-reads"]] {
            let run = try await OtherUser.secondMember.start(project.arguments(["run"] + words)).end()
            #expect(run.status == (allowed.contains(words) ? 0 : 1), "\(words): \(run)")
        }
    }

    @Test func `a member reads only what their permissions allow`() async throws {
        let port = try ClosedPort()
        let project = try await Self.project(
            nodePort: port.port,
            """
            people: [{ name: vic, unix_user: \(OtherUser.secondMember.name), roles: [viewer] }]
            security: { rbac: { permissions: { viewer: ["read:open"] } } }
            """
        )
        let (daemon, runs) = try await Self.serve(project)
        defer { daemon.signal(SIGKILL) }
        for words in [["runs"], ["show"], ["report"], ["report", "--since", "1h"]] {
            let read = try await OtherUser.secondMember.start(project.arguments(words)).end()
            #expect(read.status == 0 && read.output.contains("open") && !read.output.contains("closed"), "\(read)")
        }
        let refused = [
            ["show", runs[1]], ["report", runs[1]], ["diagnose", runs[1]], ["runs", "--runbook", "closed"],
            ["diagnose", runs[0]], ["report", runs[0], "--as-test"],
        ]
        for words in refused {
            let read = try await OtherUser.secondMember.start(project.arguments(words)).end()
            #expect(
                read.status == 1 && read.output.isEmpty && read.complaint.contains("vic lacks"),
                "\(words): \(read)"
            )
        }
        #expect(try await project.run("runs").output.contains(runs[1]))
        #expect(try await OtherUser.member.run("audit", "export", in: project).output.contains("read:closed"))
    }

    /// The program and `/etc` are mounted in a private namespace, so the machine's own files play no part.
    @Test func `only an installed program falls back to the configuration in etc`() async throws {
        let project = try Project(["own.yaml": "cluster: { name: from_directory }"])
        let root = project.directory
        _ = try Selfheal.write("cluster: { name: from_etc }\n", "selfheal.yaml", in: "\(root)/etc/selfheal")
        _ = try Selfheal.write("", "selfheal", in: "\(root)/usr/bin")
        func shown() async throws -> Selfheal.Outcome {
            let script = """
                cd "$1" && mount --bind "$0" usr/bin/selfheal && mount --bind etc /etc &&
                unset SELFHEAL_CONFIG CONFIG_PATH && exec usr/bin/selfheal config show
                """
            let words = ["--mount", "/bin/sh", "-c", script, Selfheal.path, root]
            return try await Running(words, program: "/usr/bin/unshare").end()
        }
        let uninstalled = try await shown()
        #expect(uninstalled.status == 2 && uninstalled.complaint.contains("selfheal init"), "\(uninstalled)")
        _ = try Selfheal.write("", "selfheal.yaml", in: "\(root)/usr/share/selfheal")
        let installed = try await shown()
        #expect(installed.output.contains("from_etc"), "\(installed)")
        try FileManager.default.moveItem(atPath: "\(root)/own.yaml", toPath: "\(root)/selfheal.yaml")
        #expect(try await shown().output.contains("from_directory"))
    }
}
