// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunCore
import RunPlan
import RunStorage
import RunVocabulary
import SQLiteStorage
import SelfhealEngine
import ServerFixtures
import TestSupport
import Testing

/// Stores of the released commits open in the current build, and their runs continue or end safely.
@Suite(.serialized) struct ReleasedStoreTests {
    @Test(arguments: try ReleasedStore.withRuns())
    func `the commands report a run as the release did`(name: String, release: ReleasedStore.Release) async throws {
        let store = try await ReleasedStore(name, of: release)
        let run = try store.run
        // Only the latest release decides as this one does.
        let replays = release == .sixth ? [("\(run).replay.json", ["replay", run])] : []
        for (file, words) in [("runs.json", ["runs"]), ("\(run).show.json", ["show", run])] + replays {
            let outcome = try await store.start(words + ["--format", "json"]).end()
            try #require(outcome.status == 0, "\(outcome)")
            let differences = try store.reported(file).differences(in: JSON(parsing: outcome.output), at: file)
            #expect(differences.prefix(5) == [])
        }
    }

    @Test(arguments: try ReleasedStore.withRuns())
    func `events encode to the bytes that the release stored`(name: String, release: ReleasedStore.Release) async throws
    {
        let fixture = try await ReleasedStore(name, of: release)
        let run = try fixture.run
        try await fixture.withStore { store in
            let records = try await store.records(of: run, from: 1)
            let written = try await store.events(of: RunID(run)).map(\.record)
            #expect(written.map(\.kind) == records.map(\.kind))
            #expect(written.map(\.body) == records.map(\.body))
        }
    }

    @Test func `the daemon's state encodes to the bytes that the release stored`() async throws {
        func check<Value: Codable>(_ type: Value.Type, _ key: String, in name: String) async throws {
            let fixture = try await ReleasedStore(name)
            let stored = try JSON(parsing: try #require(try await fixture.withStore { try await $0.setting(key) }))
            let value = try JSONDecoding.decode(type, from: stored)
            #expect(try JSONEncoding.encode(value).canonicalBytes == stored.canonicalBytes)
        }
        try await check(Freeze.self, "freeze", in: "frozen")
        try await check([String: ConditionSnapshot].self, "conditions", in: "alerts_and_locks")
        try await check([Decision].self, "decisions/alerted", in: "alerts_and_locks")
    }

    @Test(arguments: ReleasedStore.Release.allCases.dropFirst())
    func `a half-approved run finishes with the second vote only`(release: ReleasedStore.Release) async throws {
        let store = try await ReleasedStore("half_approved", of: release)
        let engine = try store.start(["resume"])
        try await engine.says("selfheal approve")
        try await store.selfheal("approve", store.run, "ask", "--as", "dana", status: 1)
        #expect(store.ledger == "")
        try await store.selfheal("approve", store.run, "ask", "--as", "lin")
        let end = try await engine.end()
        #expect(end.status == 0, "\(end)")
        #expect(store.ledger == "change\n")
        try await store.selfheal("replay", store.run)
    }

    @Test(arguments: ReleasedStore.Release.allCases)
    func `a run killed during a command does not repeat it`(release: ReleasedStore.Release) async throws {
        let store = try await ReleasedStore("mid_command", of: release)
        try await store.selfheal("resume")
        #expect(store.ledger == "after\n")
    }

    @Test(arguments: ReleasedStore.Release.allCases)
    func `a run in doubt continues when an operator settles it`(release: ReleasedStore.Release) async throws {
        let store = try await ReleasedStore("in_doubt", of: release)
        try await store.selfheal("settle", store.run, "slow", "--happened", "--because", "checked")
        try await store.selfheal("resume")
        #expect(store.ledger == "after\n")
    }

    @Test(arguments: ReleasedStore.Release.allCases)
    func `a frozen store stays frozen until it is unfrozen`(release: ReleasedStore.Release) async throws {
        let store = try await ReleasedStore("frozen", of: release)
        let runbook = "\(store.fixtures)/runbooks/alerted.yaml"
        let refused = try await store.start(["run", runbook]).cancelledWhenFrozen()
        #expect(refused.complaint.contains("maintenance of the network"))
        #expect(store.ledger == "")
        try await store.selfheal("unfreeze")
        try await store.selfheal("run", runbook)
        #expect(store.ledger == "alerted\n")
    }

    @Test(arguments: ReleasedStore.Release.allCases)
    func `a waiting alert starts its run once the stored lock is released`(release: ReleasedStore.Release) async throws
    {
        let store = try await ReleasedStore("alerts_and_locks", of: release, setsClockBack: true)
        let holder = try store.run
        let (lock, alerts) = try await store.withStore {
            (try await $0.setting("lock/cluster"), try await $0.waitingAlerts().count)
        }
        #expect(lock == holder && alerts == 1)
        let daemon = try store.start(["serve", "\(store.fixtures)/runbooks/alerted.yaml", "--format", "json"])
        defer { daemon.signal(9) }
        try await daemon.writes("selfheal approve \(holder)")
        #expect(!daemon.output.contains("\"run_began\"") && store.ledger == "")
        try await store.selfheal("approve", holder, "ask", "--as", "dana")
        try await store.selfheal("approve", holder, "ask", "--as", "lin")
        try await daemon.writes("may_it_start")
        #expect(store.ledger == "change\n")
        let newest = try await store.selfheal("show")
        #expect(newest.output.contains("broker=kafka2"))
        // The daemon recognizes its own stored runs by this requester, and their first gate by its step name.
        #expect(newest.output.contains("by selfheal serve"))
    }

    private static let restOfRoll =
        "link kafka1, undrain kafka1, drain kafka2, install kafka2, link kafka2, undrain kafka2"

    private static let continuations: [(ReleasedStore.Release, String, [String], Int, String)] = [
        (.third, "paused", ["resume"], 0, "announce"),

        (.third, "failed", ["retry", "--yes"], 0, "install, announce"),
        (.third, "retry_question", ["resume"], 0, "fetch 2, install, announce"),
        (.third, "retry_question", ["resume", "--skip"], 0, "install, announce"),
        (.fourth, "paused", ["resume"], 0, "announce"),
        (.fourth, "mid_rollback", ["resume"], 1, "unsilence"),
        (.fourth, "failed", ["retry", "--yes"], 0, "install, announce"),
        (.fourth, "retry_question", ["resume"], 0, "fetch 2, install, announce"),
        (.fourth, "retry_question", ["resume", "--skip"], 0, "install, announce"),

        (.fifth, "paused", ["resume"], 0, "announce"),
        (.fifth, "mid_rollback", ["resume"], 1, "unsilence"),
        (.fifth, "failed", ["retry", "--yes"], 0, "install, announce"),
        (.fifth, "retry_question", ["resume"], 0, "fetch 2, install, announce"),
        (.fifth, "retry_question", ["resume", "--skip"], 0, "install, announce"),
        (.sixth, "paused", ["resume"], 0, "announce"),
        (.sixth, "mid_rollback", ["resume"], 1, "unsilence"),
        (.sixth, "failed", ["retry", "--yes"], 0, "install, announce"),
        (.sixth, "retry_question", ["resume"], 0, "fetch 2, install, announce"),
        (.sixth, "retry_question", ["resume", "--skip"], 0, "install, announce"),
        (.sixth, "paused_in_hook", ["resume"], 0, restOfRoll),
        (.sixth, "failed_in_hook", ["retry", "--yes"], 0, "install kafka1, \(restOfRoll)"),
        (.sixth, "mid_roll", ["resume"], 0, "undrain kafka1, drain kafka2, install kafka2, undrain kafka2, accept"),
        (.sixth, "mid_roll_rollback", ["resume"], 1, "undrain kafka2, drain kafka1, restore kafka1, undrain kafka1"),
    ]

    @Test(arguments: continuations)
    func `an operator continues a run`(
        release: ReleasedStore.Release,
        name: String,
        words: [String],
        status: Int,
        sent: String
    ) async throws {
        let store = try await ReleasedStore(name, of: release)
        let outcome = try await store.start(words + [store.run]).end()
        #expect(outcome.status == status, "\(outcome)")
        #expect(store.ledger.split(separator: "\n").joined(separator: ", ") == sent)
        try await store.selfheal("replay", store.run)
    }

    @Test func `a roll that was killed with a drained node can be rolled back`() async throws {
        let fixture = try await ReleasedStore("mid_roll", of: .sixth)
        try await fixture.selfheal("cancel", fixture.run, "--undo")
        try await fixture.selfheal("resume", fixture.run, status: 1)
        #expect(fixture.ledger == "restore kafka1\nundrain kafka1\n")
    }

    @Test func `settings keep the keys that the release used`() async throws {
        let fixture = try await ReleasedStore("frozen")
        try await fixture.selfheal("unfreeze")
        let outcome = try await fixture.selfheal("run", "\(fixture.fixtures)/runbooks/alerted.yaml")
        let run = outcome.output.prefix { $0 != " " }
        for key in ["receipts family", "receipts of \(run) at the engine's machine", "swept at the engine's machine"] {
            #expect(try await fixture.withStore { try await $0.setting(key) } != nil, "\(key)")
        }
    }
}
