// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import Synchronization
import TestSupport
import Testing

/// A released daemon's tokens, outbox, audit log and unfinished run carry over, from either database and from a backup.
@Suite(.serialized) struct ReleasedDaemonTests {
    enum Origin: CaseIterable {
        case sqlite
        case postgres
        case backup
    }

    @Test(arguments: Origin.allCases, [ReleasedStore.Release.second, .third, .fourth, .fifth, .sixth])
    func `the daemon continues where the release stopped`(origin: Origin, release: ReleasedStore.Release) async throws {
        let fixture = try await ReleasedStore(
            origin == .postgres ? "postgres_daemon" : "sqlite_daemon",
            of: release,
            setsClockBack: true
        )
        let reported = "\(fixture.directory)/reported"
        let notices = Mutex<[String]>([])
        let hook = try ScriptedServer { connection, _ in
            guard let request = connection.request() else { return }
            notices.withLock { $0.append(request.text) }
            connection.answer("200 OK", headers: ["Connection: close"])
        }
        defer { hook.stop() }
        var environment = ["FIXTURE_HOOK": "127.0.0.1:\(hook.port)"]
        var options: [String] = []
        @discardableResult
        func selfheal(_ words: String...) async throws -> String {
            let outcome = try await fixture.start(words + options, environment: environment).end()
            try #require(outcome.status == 0, "\(words): \(outcome)")
            return outcome.output
        }
        let database = origin == .postgres ? try await PostgresServer(password: "fixture") : nil
        defer { database?.stop() }
        if let database {
            try await database.start()
            let dump = try fixture.reportedText("dump.sql").split(separator: "\n", omittingEmptySubsequences: false)
            try await database.execute(dump.filter { !$0.hasPrefix("\\") }.joined(separator: "\n"))
            options = ["--set", "store.postgres=postgres://postgres:fixture@127.0.0.1:\(database.port)/postgres"]
        } else if origin == .backup {
            try FileManager.default.removeItem(atPath: "\(fixture.directory)/store")
            try await selfheal("restore", "\(reported)/backup", "--key-file", "\(reported)/backup.key")
        }

        let run = try fixture.run
        for (file, output) in [
            ("runs.json", try await selfheal("runs", "--format", "json")),
            ("tokens.json", try await selfheal("token", "list", "--format", "json")),
            ("queue.json", try await selfheal("notify", "queue", "--format", "json")),
        ] {
            #expect(
                try fixture.reported(file).differences(in: JSON(parsing: output), at: file, allowsNewElements: true)
                    == []
            )
        }
        // The rules of earlier releases differ from today's, which `replay` applies.
        if release == .sixth {
            let replay = try JSON(parsing: await selfheal("replay", run, "--format", "json"))
            #expect(
                try fixture.reported("\(run).replay.json").differences(
                    in: replay,
                    at: "replay",
                    allowsNewElements: true
                ) == []
            )
        }

        let daemon = try fixture.start(
            ["serve", "\(fixture.fixtures)/runbooks/alerted.yaml", "--format", "json"] + options,
            environment: environment
        )
        defer { daemon.signal(SIGKILL) }
        try await daemon.writes("run_resumed")
        if release != .second {
            let holds = try JSON(parsing: await selfheal("maintenance", "list", "--format", "json"))
            #expect(try fixture.reported("holds.json").differences(in: holds, at: "holds") == [])
            let status = try await fixture.start(["status", "--format", "json"] + options).end()
            // The daemon's own problems are about channels that work again.
            let problems = try fixture.reported("status.json")["problems"]?.arrayValue ?? []
            let lasting = problems.filter { $0["source"]?.stringValue != "daemon" }.compactMap { $0["id"]?.stringValue }
            #expect(lasting.count >= 3)
            for problem in lasting {
                #expect(status.output.contains(problem), "\(status)")
            }
        }
        // A restored store is frozen.
        if origin == .backup {
            _ = try await fixture.start(["unfreeze"], environment: environment).end()
        }
        environment["SELFHEAL_TOKEN"] = try fixture.reportedText("token").trimmingCharacters(in: .newlines)
        let vote = try await fixture.start(
            ["approve", run, "ask", "--server", "http://\(fixture.listen)"],
            environment: environment
        ).end()
        #expect(vote.status == 0, "\(vote)")
        if origin == .backup {
            // The command may have run after the backup was made.
            try await daemon.writes("Run \(run) needs an operator")
            #expect(fixture.ledger == "")
        } else {
            try await waitUntil("the run's command") { fixture.ledger == "change\n" }
        }
        try await waitUntil("the queued notice") { notices.withLock { $0.contains { $0.contains("truncatedAlerts") } } }

        let released = try fixture.reportedText("audit.jsonl").split(separator: "\n").dropLast()
        let export = try await selfheal("audit", "export")
        #expect(export.split(separator: "\n").starts(with: released))
        let key = try fixture.reportedText("audit.key").trimmingCharacters(in: .newlines)
        let exported = try Selfheal.write(export, "export.jsonl", in: fixture.directory)
        // The backup comes with the same released export as the SQLite store.
        for file in origin == .backup ? [exported] : [exported, "\(reported)/audit.jsonl"] {
            try await fixture.selfheal("audit", "verify", file, "--key", key)
        }
    }
}
