// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Restores a store whose runs went on after the backup, against a real sshd.
@Suite struct ReconciliationTests {
    private static func host(steps: String) async throws -> ServiceHost {
        let host = try await ServiceHost()
        for number: UInt16 in [1, 2] {
            try await host.add("web\(number)", role: "web", port: number, command: ["true"])
        }
        try host.configure()
        let note = "cd \"${0%/*}\"; echo $1 >>ledger; while [ -e hold-$1 ]; do sleep 0.05; done"
        _ = try Selfheal.write(note, "note", in: host.directory)
        let text = steps.replacing(/NOTE (\w+)/) { "command: [sh, \(host.directory)/note, \($0.1)], effect: changes" }
            .replacing("HOME", with: host.home)
        let targets = "targets: { first: { nodes: [web1] }, second: { nodes: [web2] } }"
        _ = try Selfheal.write("runbook: work\n\(targets)\nsteps:\n\(text)\n", "work.yaml", in: host.directory)
        return host
    }

    private static func id(ofRunIn project: Project) async throws -> String {
        String(try await project.output("runs").split(separator: "\n")[1].prefix { $0 != " " })
    }

    @Test func `commands that ran after the backup are found by their receipts`() async throws {
        let retry = "retry: { attempts: 100, initial: 500ms }"
        let host = try await Self.host(
            steps: """
                - { id: one, run: { targets: first, NOTE one } }
                - { id: two, run: { targets: second, NOTE two, directory: HOME/late }, \(retry) }
                - { id: three, run: { targets: first, NOTE three } }
                - { id: four, run: { targets: second, NOTE four } }
                - { id: five, run: { local: true, NOTE five }, \(retry) }
                """
        )
        defer { host.stop() }
        let project = host.project
        let holds = try ["hold-one", "hold-three"].map { try Selfheal.write("", $0, in: host.directory) }
        let lost = try Running(project.arguments(["run", "work.yaml"]))
        defer { lost.signal(SIGKILL) }
        try await waitUntil("the first command") { host.ledger == ["one"] || lost.complaint.contains("error") }
        let backup = try await project.output("backup", "create", "--to", project.path("backups"))
        try FileManager.default.removeItem(atPath: holds[0])
        // The first attempt of the second step leaves no receipt, because its directory is missing.
        try await lost.says("working directory")
        try FileManager.default.createDirectory(atPath: "\(host.home)/late", withIntermediateDirectories: true)
        try await waitUntil("the third command") { host.ledger.count == 3 }
        lost.signal(SIGKILL)
        _ = try await lost.end()
        try FileManager.default.moveItem(atPath: project.path(".selfheal"), toPath: project.path("lost"))

        try await project.output("restore", backup)
        let frozen = try Running(project.arguments(["resume"]))
        defer { frozen.signal(SIGKILL) }
        try await frozen.says(".three.web1.1.")
        try FileManager.default.removeItem(atPath: holds[1])
        try await frozen.says("paused: the run was restored from a backup")
        let run = try await Self.id(ofRunIn: project)
        try await project.output("resume", run)
        try await frozen.says("paused: frozen by")
        frozen.signal(SIGKILL)
        _ = try await frozen.end()
        #expect(host.ledger == ["one", "two", "three"])

        try await project.output("restore", backup)
        try await project.output("unfreeze")
        let thawed = try Running(project.arguments(["resume", run]))
        defer { thawed.signal(SIGKILL) }
        try await thawed.says("may be on another machine")
        #expect(host.ledger == ["one", "two", "three", "four"])
        try await project.output("settle", run, "five", "--not-happened", "--reason", "checked")
        #expect(try await thawed.end().status == 0)

        // The hosts refuse the store that was lost.
        try FileManager.default.removeItem(atPath: project.path(".selfheal"))
        try FileManager.default.moveItem(atPath: project.path("lost"), toPath: project.path(".selfheal"))
        let stale = try Running(project.arguments(["resume"]))
        defer { stale.signal(SIGKILL) }
        try await stale.says("newer engine")
        #expect(host.ledger == ["one", "two", "three", "four", "five"])
    }

    @Test func `an action is in doubt if no receipt can rule it out`() async throws {
        let closed = try ClosedPort()
        let host = try await Self.host(
            steps: """
                - id: ask
                  approve: { message: Go, from: [role:sre], timeout: 15m, on_timeout: refused }
                  if_refused: other
                - { id: usual, run: { targets: first, NOTE usual }, next: done }
                - { id: other, run: { targets: first, NOTE other }, if_in_doubt: plain }
                - { id: plain, run: { targets: second, NOTE plain, repeat: never }, if_in_doubt: post }
                - { id: post, request: { method: POST, url: "http://127.0.0.1:\(closed.port)", effect: changes }, if_in_doubt: done }
                - { id: done, finish: { outcome: succeeded } }
                """
        )
        defer { host.stop() }
        let project = host.project
        let lost = try Running(project.arguments(["run", "work.yaml"]))
        defer { lost.signal(SIGKILL) }
        try await lost.says("--digest ")
        let backup = try await project.output("backup", "create", "--to", project.path("backups"))
        try await host.approve(lost)
        #expect(try await lost.end().status == 0)

        try await project.output("restore", backup)
        try await project.output("unfreeze")
        try await project.output("deny", Self.id(ofRunIn: project), "--reason", "take the other path")
        let resumed = try await project.run("resume")
        for reason in [".usual.web1.1.", "it leaves no receipt", "a request leaves no receipt"] {
            #expect(resumed.complaint.contains(reason), "\(resumed)")
        }
        #expect(host.ledger == ["usual"])
    }
}
