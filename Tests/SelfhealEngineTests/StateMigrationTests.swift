// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Outbox
import RunStorage
import RunVocabulary
import SQLiteStorage
import SelfhealConfiguration
import Testing

@testable import Monitoring
@testable import ProblemTracking
@testable import SelfhealEngine

@Suite final class StateMigrationTests {
    private static let settings = [
        "freeze":
            #"{"by":"ada","because":"one","since":1,"isPausing":true,"later":[{"by":"lin","because":"two","since":2}]}"#,
        "east/conditions": #"{"flaps: n2":{"since":5,"comings":[]}}"#,
        "east/problems": """
        {"at":9,"recent_runs":[],"problems":[
        {"key":{"source":"node","subject":"n1"},"incident":"p","since":3,"severity":"critical","summary":"n1 is down",
        "nodes":["n1"],"recovered_nodes":[],"runs":[],"ended_runs":[],"was_covered":false,
        "obstacle":{"kind":"unhandled","text":"","since":4,"reported_at":4}},
        {"key":{"source":"symptom","subject":"blind: ssh"},"incident":"q","since":3,"severity":"warning","summary":"",
        "nodes":[],"recovered_nodes":[],"runs":[],"ended_runs":[],"was_covered":false,
        "outage":{"since":3,"confirmed_at":3,"harm_since":3,"reported":"warning","is_unplanned":true},
        "finding":{"symptom":"(blind)","is_shared":true,"reporters":[],"is_stale":false}}]}
        """,
    ]
    private static let posts = #"[{"to":"ops","channel":"C1","ts":"1.2","root":true}]"#
    private static let threads: [String: String?] = [
        "chat": posts, "pager": #"{"count":2,"severity":"critical","worsenings":["failure"]}"#, "first pager": nil,
    ]
    private static let page = OutboxMessage(
        id: "m",
        incident: "p",
        runbook: "watch",
        title: "down",
        severity: .critical,
        text: "",
        at: Instant(milliseconds: 4)
    )

    private var configuration = SelfhealConfiguration()

    init() async throws {
        self.configuration.storeDirectory = NSTemporaryDirectory() + "selfheal-state-\(UUID().uuidString)"
        let store = try SQLiteStore.open(directory: self.configuration.storeDirectory, mode: .engine)
        for (key, value) in Self.settings {
            try await store.setSetting(key, to: value)
        }
        var row = OutboxRow(Self.page, to: "pager", origin: .daemon, escalation: nil)
        row.cluster = "east"
        var changes = OutboxChanges(added: [row])
        changes.threads = Self.threads.map { OutboxThread(channel: $0.key, incident: "p", state: $0.value) }
        try await store.changeOutbox(changes)
        let body = #"{"kind":"alert","name":"Down","labels":{}}"#
        _ = try await store.acceptAlerts([AlertRow(runbook: "heal", subject: "s", began: "", at: 1, body: body)])
        await store.close()
    }

    deinit {
        try? FileManager.default.removeItem(atPath: self.configuration.storeDirectory)
    }

    @Test(arguments: [StoreAccess.Purpose.reading, .writing])
    func `a reader sees the same freezes and problems as the program that migrates them`(
        purpose: StoreAccess.Purpose
    ) async throws {
        try await StoreAccess.using(self.configuration, for: purpose) { store in
            let freezes = try await FreezeStore(store: store).current().all
            #expect(freezes.map(\.because) == ["one", "two"])
            let outages = try await store.value(for: StateKeys.problems(.cluster("east")))?.problems.compactMap(
                \.outage
            )
            #expect(outages?.map(\.subject) == [.node(identity: nil), .blindness])
            #expect(outages?.map(\.report) == [.paged(.degraded), .warned])
            for key in ["freeze", "east/problems"] {
                #expect(try await (store.setting(key) == Self.settings[key]) == (purpose == .reading))
            }
        }
    }

    @Test func `nodes, clusters and waiting alerts get the records that their releases lacked`() async throws {
        try await StoreAccess.using(self.configuration, for: .writing) { store in
            let entries = try #require(try await store.value(for: StateKeys.nodes(.cluster("east")))).entries
            #expect(entries.map(\.name) == ["n2", "n1"] && entries.map(\.record.isFlapping) == [true, false])
            #expect(entries.map(\.record.health) == [.up, .down] && entries.map(\.record.hasOutage) == [false, true])
            #expect(try await store.value(for: StateKeys.watchedClusters) == ["east"])
            let alerts = try await store.waitingAlerts().map { try JSON(parsing: $0.row.body)["last_seen"]?.intValue }
            #expect(alerts.count == 1 && alerts[0] ?? 0 > 1)
        }
    }

    @Test func `threads keep their alerts and their posts`() async throws {
        try await StoreAccess.using(self.configuration, for: .writing) { store in
            func sent(_ channel: String) async throws -> SentMessages {
                SentMessages(state: try await store.outboxThread(channel: channel, incident: "p")?.state)
            }
            var (pager, first, end) = (try await sent("pager"), try await sent("first pager"), Self.page)
            end.kind = .resolved
            #expect(try await sent("chat").channelState == Self.posts)
            #expect(pager.tell(end, as: .pager(threshold: .critical), from: "site")?.alerts == ["p", "p-2"])
            let keys = [Self.page, end, Self.page].map {
                first.tell($0, as: .pager(threshold: .critical), from: "site")?.alerts
            }
            #expect(keys == [["p"], ["p"], ["site-p"]])
        }
    }

    @Test func `a migration that was killed before its mark changes nothing when it is repeated`() async throws {
        func contents() async throws -> [[[String?]]] {
            try await StoreAccess.open(self.configuration, for: .writing).close()
            let source = try SQLiteCopySource(directory: self.configuration.storeDirectory)
            var tables: [[[String?]]] = []
            for table in StoreTable.all {
                tables.append(try await source.rows(of: table, after: []))
            }
            return tables
        }
        let first = try await contents()
        try await StoreAccess.using(self.configuration, for: .writing) { store in
            #expect(try await store.value(for: StateKeys.format) == 1)
            try await store.set(StateKeys.format, to: nil)
        }
        #expect(try await contents() == first)
    }
}
