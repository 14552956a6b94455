// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Runs the commands against PostgreSQL, with one directory for each machine.
@Suite struct SharedStoreTests {
    private let project: Project

    init() throws {
        self.project = try Project(["key": String(repeating: "a1", count: 32)])
    }

    private static func database() async throws -> String {
        let server = try await SharedServer.shared.value
        return server.url(try await server.createDatabase())
    }

    private func path(_ name: String) -> String {
        "\(self.project.directory)/\(name)"
    }

    private var ledger: String { (try? String(contentsOfFile: self.path("ledger"), encoding: .utf8)) ?? "" }

    private func configure(_ url: String, folder: String, keys: String = "keys") throws {
        let text = """
            cluster: { nodes: [] }
            store: { folder: \(folder), postgres: "\(url)" }
            people: [{ name: ada, unix_user: \(NSUserName()), roles: [sre] }]
            security: { requester_may_approve: true, audit: { key_directory: \(keys) } }

            """
        _ = try Selfheal.write(text, "selfheal.yaml", in: self.project.directory)
    }

    /// Lets the killed engine's lease expire, and configures another directory.
    private func changeMachine(of url: String) async throws {
        try await SharedServer.updateLease(at: url, set: "renewed_at = now() - interval '1 hour'")
        try self.configure(url, folder: "b")
    }

    /// Writes a runbook, in which `NOTE name` adds the name to the ledger and waits while `hold-name` exists.
    private func write(steps: String) throws {
        let note = "cd \"${0%/*}\"; echo $1 >>ledger; while [ -e hold-$1 ]; do sleep 0.05; done"
        let script = try Selfheal.write(note, "note", in: self.project.directory)
        let text = steps.replacing(/NOTE (\w+)/) {
            "run: { local: true, command: [sh, \(script), \($0.1)], effect: changes }"
        }
        _ = try Selfheal.write("runbook: work\nsteps:\n\(text)\n", "work.yaml", in: self.project.directory)
    }

    @discardableResult
    private func output(_ words: String...) async throws -> String {
        let outcome = try await Selfheal.run(self.project.arguments(words))
        try #require(outcome.status == 0, "\(words): \(outcome)")
        return outcome.output.trimmingCharacters(in: .newlines)
    }

    /// Starts a run, which must pause under a freeze with this reason.
    private func expectPause(because reason: String) async throws {
        let run = try Running(self.project.arguments(["run", "work.yaml"]))
        try await run.says("paused: frozen by")
        run.signal(SIGKILL)
        #expect(try await run.end().complaint.contains(reason))
    }

    @Test func `a backup is restored into an empty database, and into no other`() async throws {
        let (old, new) = (try await Self.database(), try await Self.database())
        try self.configure(old, folder: "a")
        try self.write(steps: "- { id: one, NOTE one }")
        try await self.output("run", "work.yaml")
        let (runs, auditKey) = (try await self.output("runs"), try await self.output("audit", "key"))
        let records = try await self.output("audit", "export").split(separator: "\n").filter { $0.contains("run.") }
        let key = self.path("key")
        let backup = try await self.output("backup", "create", "--to", self.path("backups"), "--key-file", key)

        try self.configure(old, folder: "b", keys: "new-keys")
        let refused = try await self.project.run("restore", backup, "--key-file", key, "--files", self.path("files"))
        #expect(refused.status == 1 && refused.complaint.contains("create a new database"), "\(refused)")
        #expect(!refused.description.contains("p%40ss"))
        #expect(!["files", "new-keys"].contains { FileManager.default.fileExists(atPath: self.path($0)) })
        #expect(try await self.output("runs") == runs)

        try self.configure(new, folder: "b", keys: "new-keys")
        try await self.output("restore", backup, "--key-file", key)
        #expect(try await SharedServer.term(at: new) > SharedServer.term(at: old))
        #expect(try await self.output("runs").contains(runs))
        let export = try await self.output("audit", "export")
        #expect(!records.isEmpty && records.allSatisfy { export.contains($0) } && export.contains("store.history_lost"))
        let file = try Selfheal.write(export + "\n", "audit.jsonl", in: self.project.directory)
        #expect(try await Selfheal.run("audit", "verify", file, "--key", auditKey).status == 0)
        try await self.expectPause(because: "restored from a backup")
        #expect(self.ledger == "one\n")
    }

    @Test func `a local command that began on another machine is in doubt`() async throws {
        let url = try await Self.database()
        try self.configure(url, folder: "a")
        try self.write(
            steps: "- { id: one, NOTE one, if_in_doubt: doubt, next: done }\n- { id: doubt, NOTE doubt }\n"
                + "- { id: done, finish: { outcome: succeeded } }"
        )
        let hold = try Selfheal.write("", "hold-one", in: self.project.directory)
        let first = try Running(self.project.arguments(["run", "work.yaml"]))
        try await waitUntil("the command") { !self.ledger.isEmpty || first.complaint.contains("error") }
        first.signal(SIGKILL)
        let killed = try await first.end()
        try FileManager.default.removeItem(atPath: hold)

        try await self.changeMachine(of: url)
        let resumed = try await self.project.run("resume")
        #expect(resumed.complaint.contains("its receipt is not on this machine"), "\(killed)\n\(resumed)")
        #expect(self.ledger == "one\ndoubt\n")
    }

    @Test func `a run that is between local commands continues on another machine`() async throws {
        let url = try await Self.database()
        try self.configure(url, folder: "a")
        try self.write(
            steps: """
                - { id: one, NOTE one }
                - { id: ask, approve: { message: Go, from: [role:sre], timeout: 15m, on_timeout: refused } }
                - { id: two, NOTE two }
                """
        )
        let first = try Running(self.project.arguments(["run", "work.yaml"]))
        try await first.says("--digest ")
        first.signal(SIGKILL)
        let id = try #require(try await first.end().complaint.firstMatch(of: /approve (\S+) \w+ --digest/)).1

        try await self.changeMachine(of: url)
        try await self.output("approve", String(id))
        try await self.output("resume")
        #expect(self.ledger == "one\ntwo\n")
    }

    @Test func `a pause, a hold and a retry carry over to another machine`() async throws {
        let url = try await Self.database()
        try self.configure(url, folder: "a")
        try self.write(
            steps: """
                - { id: one, NOTE one }
                - { id: ask, approve: { message: Go, from: [role:sre], timeout: 15m, on_timeout: refused } }
                - { id: two, NOTE two }
                """
        )
        let first = try Running(self.project.arguments(["run", "work.yaml"]))
        try await first.says("--digest ")
        let id = String(try #require(first.complaint.firstMatch(of: /approve (\S+) \w+ --digest/)).1)
        try await self.output("pause", id, "--reason", "looking")
        try await self.output("approve", id)
        try await self.output("maintenance", "start", "--runbook", "work", "--for", "1h", "--reason", "noisy")
        first.signal(SIGKILL)
        _ = try await first.end()

        try await self.changeMachine(of: url)
        #expect(try await self.project.run("resume").complaint.contains("requested by ada: looking"))
        #expect(try await self.output("maintenance", "list").contains("noisy"))
        try await self.output("cancel", id)
        let retry = try Running(self.project.arguments(["retry", id, "--yes"]))
        defer { retry.signal(SIGKILL) }
        try await retry.says("--digest ")
        try await self.output(
            "approve",
            String(try #require(retry.complaint.firstMatch(of: /approve (\S+) \w+ --digest/)).1)
        )
        #expect(try await retry.end().status == 0 && self.ledger == "one\ntwo\n")
    }

    @Test func `a migration after a promotion that may have lost commits freezes the store`() async throws {
        let url = try await Self.database()
        try self.configure(url, folder: "a")
        try self.write(steps: "- { id: one, NOTE one }")
        try await self.output("run", "work.yaml")
        try await SharedServer.updateLease(at: url, set: "timeline = timeline + 1, is_synchronous = false")
        try await self.output("store", "migrate", "--to", "sqlite")
        _ = try Selfheal.write("cluster: { nodes: [] }\nstore: { folder: a }\n", "selfheal.yaml", in: self.path(""))
        try await self.expectPause(because: "may have lost commits")
        #expect(self.ledger == "one\n")
    }
}
