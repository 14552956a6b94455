// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunActions
import RunCore
import RunPlan
import RunStorage
import RunVocabulary
import SQLiteStorage
import ServerFixtures
import TestSupport
import Testing

/// An unfinished run that this version would have decided differently ends without sending anything.
@Suite(.serialized) struct AbandonedRunTests {
    /// Returns the critical messages that the channel `oncall` has got.
    private static func pages(of fixture: ReleasedStore) throws -> [String] {
        let text = (try? String(contentsOfFile: "\(fixture.directory)/notices.jsonl", encoding: .utf8)) ?? ""
        return try text.split(separator: "\n").map { try JSON(parsing: String($0)) }
            .filter { $0["severity"]?.stringValue == "critical" }.compactMap { $0["message"]?.stringValue }
    }

    /// Whether the run has a problem of its own; those of a down node and of a failed notification may mention it too.
    private static func hasProblem(_ run: String, in fixture: ReleasedStore) async throws -> Bool {
        let status = try JSON(parsing: try await fixture.start(["status", "--format", "json"]).end().output)
        return try #require(status["problems"]?.arrayValue).contains {
            $0["source"]?.stringValue == "run" && $0["run"]?.stringValue == run
        }
    }

    @Test(arguments: [
        (ReleasedStore.Release.third, "mid_rollback", nil, "not cleaned up: 'silence'; not undone: 'stop'"),
        (.fourth, "paused_in_hook", "kafka1", "kafka1 is drained"),
        (.fifth, "mid_roll", "kafka1", "not undone: 'drain' for kafka1, 'install' for kafka1"),
        (.fifth, "mid_roll_rollback", "kafka2", "kafka2 is drained (by the undo of 'undrain' for kafka2)"),
    ])
    func `it holds its nodes, and pages with what it owes`(
        release: ReleasedStore.Release,
        name: String,
        node: String?,
        owed: String
    ) async throws {
        let fixture = try await ReleasedStore(name, of: release)
        let run = try fixture.run
        #expect(try await fixture.selfheal("cancel", run, status: 1).complaint.contains("selfheal resume \(run)"))
        #expect(try await fixture.selfheal("resume", run, status: 1).output == "\(run) escalated\n")
        #expect(fixture.ledger == "")
        let pages = try Self.pages(of: fixture)
        #expect(pages.count == 1 && pages.first?.contains(owed) == true, "\(pages)")
        let holds = try await fixture.selfheal("maintenance", "list").output
        #expect(node.map { holds.contains("\($0) was left drained by run \(run)") } ?? !holds.contains(run), "\(holds)")
        try await fixture.selfheal("retry", run, "--yes", status: 1)
        #expect(fixture.ledger == "")
    }

    @Test func `it ends although one of its secrets is gone`() async throws {
        let project = try Project([
            "selfheal.yaml": "cluster: {}\nstore: { folder: store }", "token": "a-token-of-the-test",
            "job.yaml": """
            runbook: job
            parameters: { token: { type: secret } }
            steps:
              - { id: one, run: { local: true, command: ["true"], effect: changes } }
              - { id: two, run: { local: true, command: ["true"], env: { T: "${{ parameters.token }}" }, effect: changes } }
            """,
        ])
        let words = project.arguments(["run", "job.yaml", "--param-file", "token=\(project.directory)/token"])
        try #require(
            try await Selfheal.run(words, environment: ["SELFHEAL_CRASH_AFTER_RECORD": "2"]).status == -SIGKILL
        )
        try FileManager.default.removeItem(atPath: "\(project.directory)/token")
        #expect(try await project.run("resume").complaint.contains("a secret that the run needs is unavailable"))

        // This record claims that the end of the first command decided nothing.
        let store = try SQLiteStore.open(directory: "\(project.directory)/store", mode: .engine)
        let run = try #require(try await store.runs(.unfinished).first).id
        var record = try #require(try await store.records(of: run, from: 2).first)
        let effect = EffectID(try #require(JSON(parsing: record.body)["effect"]?.stringValue))
        let event = RunEvent.ended(effect, CommandReport(.exited(status: 0)), at: Instant(milliseconds: record.at))
        (record.sequence, record.kind, record.body) = (3, event.record.kind, event.record.body)
        try await store.append([record], runUpdate: nil, audit: [])
        await store.close()
        let ending = try await project.run("resume")
        #expect(ending.output == "\(run) escalated\n", "\(ending)")
    }

    @Test func `doctor lists it before the upgrade, and changes nothing`() async throws {
        for (release, isListed) in [(ReleasedStore.Release.fifth, true), (.sixth, false)] {
            let fixture = try await ReleasedStore("mid_roll", of: release)
            let report = try await fixture.start(["doctor", "--format", "json"]).end().output
            #expect(report.contains("would end this run of 'rollout'") == isListed, "\(report)")
            #expect(try StoreFile.olderSchema(in: "\(fixture.directory)/store") == 5)
        }
    }

    @Test func `a daemon ends it and opens a problem, and a retry skips the finished work on request`() async throws {
        let fixture = try await ReleasedStore("mid_roll", of: .fifth, setsClockBack: true)
        let run = try fixture.run
        let daemon = try fixture.start(["serve", "\(fixture.fixtures)/runbooks/alerted.yaml", "--format", "json"])
        defer { daemon.signal(SIGKILL) }
        try await waitUntil("the page") { try Self.pages(of: fixture).contains { $0.contains("kafka1 is drained") } }
        try await waitUntil("the problem") { try await Self.hasProblem(run, in: fixture) }
        #expect(fixture.ledger == "")

        // A retry asks only at a terminal.
        let command = "printf 'skip\\ny\\n' | SHELL=/bin/sh script -qec '\(Selfheal.path) retry \(run)' /dev/null"
        let terminal = try await fixture.start(["sh", "-c", command], program: "/usr/bin/env").end()
        #expect(terminal.status == 0 && terminal.output.contains("cannot compare it"), "\(terminal)")
        #expect(fixture.ledger == "undrain kafka1\ndrain kafka2\ninstall kafka2\nundrain kafka2\naccept\n")
        try await waitUntil("the end of the problem") { try await !Self.hasProblem(run, in: fixture) }
    }

    @Test(arguments: ["half_approved", "stale_vote"])
    func `it wakes no one if it has changed nothing`(name: String) async throws {
        let fixture = try await ReleasedStore(name, of: .first, setsClockBack: true)
        let run = try fixture.run
        let daemon = try fixture.start(["serve", "\(fixture.fixtures)/runbooks/alerted.yaml", "--format", "json"])
        defer { daemon.signal(SIGKILL) }
        try await daemon.writes("run_ended")
        let shown = try await fixture.selfheal("show", run).output
        #expect(shown.contains("outcome      escalated") && shown.contains("vote of dana at ask: granted"))
        #expect(!(try await fixture.start(["status", "--format", "json"]).end().output.contains(run)))
        let queued = try await fixture.selfheal("notify", "queue", "--format", "json").output
        let pages = try Self.pages(of: fixture)
        #expect(!queued.contains("escalated") && !pages.contains { $0.contains(run) }, "\(queued)")
        #expect(fixture.ledger == "")
    }
}
