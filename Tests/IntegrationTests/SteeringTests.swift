// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Pauses, continues, retries and rolls back runs from the command line.
///
/// Each command appends its name to a ledger, waits while a file `NAME.wait` exists, and fails if `NAME.fail` exists.
@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct SteeringTests {
    private final class Site {
        let project: Project

        init() throws {
            self.project = try Project([
                "do":
                    #"cd "${0%/*}"; echo "$1" >>ledger; while [ -e "$1.wait" ]; do sleep 0.05; done; [ ! -e "$1.fail" ]"#,
                "selfheal.yaml": """
                cluster: { name: demo }
                people: [{ name: ada, unix_user: \(NSUserName()) }]
                notifications: { channels: { oncall: { kind: file, path: notices } } }
                watch: { channels: [oncall] }
                """,
            ])
        }

        func command(_ name: String) -> String {
            "run: { local: true, command: [sh, \(self.project.directory)/do, \(name)], effect: changes }, timeout: 10m"
        }

        func write(_ steps: [String], more: String = "") throws {
            let text = steps.map { "  - { id: \($0), \(self.command($0)), undo: { \(self.command("un\($0)")) } }\n" }
                .joined()
            _ = try Selfheal.write("runbook: work\nsteps:\n\(text)\(more)", "work.yaml", in: self.project.directory)
        }

        func set(_ file: String, _ isPresent: Bool) throws {
            let path = "\(self.project.directory)/\(file)"
            try isPresent
                ? "".write(toFile: path, atomically: true, encoding: .utf8)
                : FileManager.default.removeItem(atPath: path)
        }

        func text(of file: String) -> String {
            (try? String(contentsOfFile: "\(self.project.directory)/\(file)", encoding: .utf8)) ?? ""
        }

        var ledger: String { self.text(of: "ledger").split(separator: "\n").joined(separator: " ") }

        /// Starts a run of `a`, `b` and `c`, and returns once `b` is waiting.
        func startUntilB() async throws -> (Running, id: String) {
            try self.write(["a", "b", "c"])
            try self.set("b.wait", true)
            let run = try Running(self.project.arguments(["run", "work.yaml"]))
            try await waitUntil("the second command") { self.ledger == "a b" }
            return (run, try await Self.id(of: run))
        }

        /// Returns the id of a run that has failed at `b`, which then works.
        func failAtB(more: String = "") async throws -> String {
            try self.write(["a", "b", "c"], more: more)
            try self.set("b.fail", true)
            let run = try await self.project.run("run", "work.yaml")
            let id = try Self.id(in: run.complaint)
            try #require(run.status == 1 && run.complaint.contains("to continue: selfheal retry \(id)"), "\(run)")
            #expect(run.complaint.contains("left behind: not undone: 'a'"))
            try self.set("b.fail", false)
            return id
        }

        /// Waits for the first step's line, because the output can arrive later than the ledger's entries.
        static func id(of run: Running) async throws -> String {
            try await run.says("▶ a")
            return try self.id(in: run.complaint)
        }

        static func id(in text: String) throws -> String {
            String(try #require(text.firstMatch(of: /run (\d{8}-\d{6}-\w{4}):/)).1)
        }
    }

    @Test func `a pause survives a crash, and only a resume by name ends it`() async throws {
        let site = try Site()
        let (run, id) = try await site.startUntilB()
        let early = try await site.project.run("retry", id, "--yes")
        #expect(early.status == 1 && early.complaint.contains("has not ended"), "\(early)")
        #expect(try await site.project.run("resume", id).complaint.contains("is not paused"))
        #expect(try await site.project.run("pause", id, "--reason", "looking").status == 0)
        #expect(try await site.project.run("pause", id).complaint.contains("already paused"))
        try site.set("b.wait", false)
        try await run.says("✓ b succeeded")
        run.signal(SIGKILL)
        _ = try await run.end()

        let bare = try await site.project.run("resume")
        #expect(bare.status == 1 && bare.complaint.contains("looking") && site.ledger == "a b", "\(bare)")
        let named = try await site.project.run("resume", id)
        #expect(named.status == 0 && site.ledger == "a b c", "\(named)")
        let audit = try await site.project.run("audit", "export").output
        #expect(audit.contains("run.paused") && audit.contains("run.continued"), "\(audit)")
    }

    @Test(arguments: [[], ["--pause"]])
    func `a freeze names the run, and pauses it`(flags: [String]) async throws {
        let site = try Site()
        let (run, id) = try await site.startUntilB()
        defer { run.signal(SIGKILL) }
        let freeze = try await Selfheal.run(site.project.arguments(["freeze", "--reason", "change"] + flags))
        #expect(freeze.output.contains(id) && freeze.output.contains("runs pause"), "\(freeze)")
        try site.set("b.wait", false)
        try await waitUntil("the notice") { site.text(of: "notices").contains("is paused") }
        #expect(try await site.project.run("resume", id).complaint.contains("paused by a freeze"))
        #expect(site.ledger == "a b")
        #expect(try await site.project.run("unfreeze").output.contains(id))
        #expect(try await run.end().status == 0)
        #expect(site.ledger == "a b c")
    }

    @Test func `a run continues if its freeze was lifted while no engine was running`() async throws {
        let site = try Site()
        let (run, _) = try await site.startUntilB()
        _ = try await site.project.run("freeze", "--reason", "change")
        try site.set("b.wait", false)
        try await run.says("paused: frozen")
        run.signal(SIGKILL)
        _ = try await run.end()
        _ = try await site.project.run("unfreeze")
        #expect(try await site.project.run("resume").status == 0)
        #expect(site.ledger == "a b c")
    }

    @Test func `a stepwise run sends one command for each resume`() async throws {
        let site = try Site()
        try site.write(["a", "b"])
        let run = try Running(site.project.arguments(["run", "work.yaml", "--step"]))
        defer { run.signal(SIGKILL) }
        for (count, ledger) in [(1, ""), (2, "a")] {
            try await run.says("paused: the next command", times: count)
            #expect(site.ledger == ledger)
            #expect(try await site.project.run("resume", Site.id(in: run.complaint)).status == 0)
        }
        #expect(try await run.end().status == 0 && site.ledger == "a b")
    }

    @Test func `a cancel with an undo reverses the completed steps`() async throws {
        let site = try Site()
        let (run, id) = try await site.startUntilB()
        let answer = try await site.project.run("cancel", id, "--undo")
        #expect(answer.status == 0 && answer.output.contains("its undo can run too"), "\(answer)")
        #expect(try await run.end().output.contains("cancelled") && site.ledger == "a b una")
        let late = try await site.project.run("cancel", id, "--undo")
        #expect(late.status == 1 && late.complaint.contains("has ended"), "\(late)")
    }

    @Test(arguments: [false, true])
    func `a cancel with an undo stops a run that cannot be rolled back`(hasFailed: Bool) async throws {
        let site = try Site()
        let steps = ["a", "b", "c", "z"].map { "  - { id: \($0), \(site.command($0)) }\n" }
        let lists = steps[0] + (hasFailed ? "on_failure:\n" : "") + steps[1] + steps[2] + "finally:\n" + steps[3]
        _ = try Selfheal.write("runbook: work\nsteps:\n\(lists)", "work.yaml", in: site.project.directory)
        for file in hasFailed ? ["a.fail", "b.wait"] : ["b.wait"] {
            try site.set(file, true)
        }
        let run = try Running(site.project.arguments(["run", "work.yaml"]))
        defer { run.signal(SIGKILL) }
        try await waitUntil("the second command") { site.ledger == "a b" }
        let id = try await Site.id(of: run)
        let answer = try await site.project.run("cancel", id, "--undo")
        #expect(answer.output.contains(hasFailed ? "is paused" : "cancelled without a rollback"), "\(answer)")
        try site.set("b.wait", false)
        if hasFailed {
            try await run.says("b: succeeded")
            #expect(try await site.project.run("cancel", id).status == 0)
        }
        #expect(try await run.end().status != 0 && site.ledger == "a b z")
    }

    @Test func `a retry shows its plan, needs a confirmation, and happens once`() async throws {
        let site = try Site()
        let id = try await site.failAtB()
        let preview = try await site.project.run("retry", id, "--dry-run").output
        let parts = preview.components(separatedBy: "Sent, ")
        #expect(
            parts.count == 2 && parts[0].contains("/do a") && parts[1].contains("/do b")
                && parts[1].contains("/do c"),
            "\(preview)"
        )
        #expect(try await site.project.run("retry", id).complaint.contains("add --yes") && site.ledger == "a b")
        let retry = try await site.project.run("retry", id, "--yes")
        #expect(retry.status == 0 && site.ledger == "a b b c", "\(retry)")
        #expect(try await site.project.run("retry", id, "--yes").complaint.contains("has already retried"))
    }

    @Test func `an edited runbook is shown as a difference, and needs to be accepted`() async throws {
        let site = try Site()
        let id = try await site.failAtB()
        try site.write(["a", "b", "d"])
        let refused = try await site.project.run("retry", id, "--yes")
        #expect(
            refused.status == 1 && refused.complaint.contains("+   - { id: d") && site.ledger == "a b",
            "\(refused)"
        )
        let edited = site.text(of: "work.yaml")
        _ = try Selfheal.write(edited.replacing("/do, a]", with: "/do, e]"), "work.yaml", in: site.project.directory)
        let asking = try await site.project.run("retry", id, "--yes", "--accept-edit")
        #expect(
            asking.complaint.contains("it was a different command") && asking.complaint.contains("without --yes"),
            "\(asking)"
        )
        _ = try Selfheal.write(edited, "work.yaml", in: site.project.directory)
        #expect(try await site.project.run("retry", id, "--yes", "--accept-edit").status == 0)
        #expect(site.ledger == "a b b d")
    }

    @Test(arguments: [
        (["--from", "b"], "b c tidy"), (["--from", "a"], "a b c tidy"), (["--start-over"], "a b c tidy"),
    ])
    func `after a change in finally, the operator says where to continue`(flags: [String], sent: String) async throws {
        let site = try Site()
        let id = try await site.failAtB(more: "finally: [{ id: tidy, \(site.command("tidy")) }]")
        let refused = try await site.project.run("retry", id, "--yes")
        #expect(refused.status == 1 && refused.complaint.contains("--from") && site.ledger == "a b tidy", "\(refused)")
        #expect(try await Selfheal.run(site.project.arguments(["retry", id, "--yes"] + flags)).status == 0)
        #expect(site.ledger == "a b tidy \(sent)")
    }

    @Test func `a command in doubt is settled before a retry`() async throws {
        let site = try Site()
        try site.set("b.wait", true)
        let never = site.command("b").replacing("effect:", with: "repeat: never, effect:")
        try site.write(["a"], more: "  - { id: b, \(never) }\n  - { id: c, \(site.command("c")) }")
        let run = try Running(site.project.arguments(["run", "work.yaml"]))
        try await waitUntil("the second command") { site.ledger == "a b" }
        let id = try await Site.id(of: run)
        run.signal(SIGKILL)
        try site.set("b.wait", false)
        _ = try await run.end()
        _ = try await site.project.run("cancel", id)
        _ = try await site.project.run("resume", id)
        let refused = try await site.project.run("retry", id, "--yes")
        #expect(refused.status == 1 && refused.complaint.contains("selfheal settle \(id) b"), "\(refused)")
        _ = try await site.project.run("settle", id, "b", "--happened", "--reason", "it is in the ledger")
        #expect(try await site.project.run("retry", id, "--yes").status == 0 && site.ledger == "a b c")
    }
}
