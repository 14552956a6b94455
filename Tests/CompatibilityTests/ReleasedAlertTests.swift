// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Outbox
import RunStorage
import RunVocabulary
import SQLiteStorage
import ServerFixtures
import TestSupport
import Testing

/// PagerDuty closes an alert only by its deduplication key, so an upgraded daemon must use the keys of the release.
@Suite struct ReleasedAlertTests {
    /// Returns the keys whose last event is a trigger.
    private static func openKeys(after events: [JSON]) -> Set<String> {
        var keys: Set<String> = []
        for event in events {
            let key = event["dedup_key"]?.stringValue ?? ""
            if event["event_action"]?.stringValue == "trigger" {
                keys.insert(key)
            } else {
                keys.remove(key)
            }
        }
        return keys
    }

    /// That release remembered only that a channel had accepted a message of the incident.
    @Test func `an alert that version 0.2.0 opened for a node keeps its key through another page`() async throws {
        let fixture = try await ReleasedStore("sqlite_daemon", of: .third, setsClockBack: true)
        let incident = "problem-d98a7317-1798687267096"
        // The recording's channels were down, so this adds what the release wrote when PagerDuty accepted a message.
        try await fixture.withStore { store in
            var changes = OutboxChanges()
            changes.threads = [OutboxThread(channel: "pager", incident: incident, state: nil)]
            try await store.changeOutbox(changes)
        }
        let pager = try VendorMock.pagerDuty()
        defer { pager.stop() }
        func serve(port: UInt16) throws -> Running {
            let text = """
                cluster: { name: fixture, nodes: [{ name: kafka2, host: 127.0.0.1, port: \(port), roles: [web] }] }
                notifications:
                  channels:
                    pager: { kind: pagerduty, routing_key: R0123456789abcdef0123456789abcde, url: "\(pager.url)/v2/enqueue" }
                store: { folder: store }
                monitoring: { interval: 1s, timeout: 500ms, down_after: 1, up_after: 1 }
                watch: { report_after: 1s, channels: [pager] }

                """
            return try fixture.start(["serve", "--config", Selfheal.write(text, "pager.yaml", in: fixture.directory)])
        }
        func events() -> [JSON] {
            pager.accepted.filter { $0["dedup_key"]?.stringValue?.contains(incident) == true }
        }

        let closed = try ClosedPort()
        let first = try serve(port: closed.port)
        defer { first.signal(SIGKILL) }
        try await waitUntil("the page about the node") { !events().isEmpty }
        try #require(Self.openKeys(after: events()) == [incident])
        // The incident also has the problem of an alert from Alertmanager.
        let closing = try await fixture.start(["close", "1a72d71b", "--config", "\(fixture.directory)/pager.yaml"])
            .end()
        try #require(closing.status == 0, "\(closing)")
        first.signal(SIGKILL)
        _ = try await first.end()

        let nodes = try ScriptedServer { connection, _ in connection.waitUntilClosed() }
        defer { nodes.stop() }
        let second = try serve(port: nodes.port)
        defer { second.signal(SIGKILL) }
        try await waitUntil("the resolution") { Self.openKeys(after: events()).isEmpty }
        #expect(events().allSatisfy { $0["dedup_key"]?.stringValue == incident })
        withExtendedLifetime(closed) {}
    }

    @Test(arguments: [ReleasedStore.Release.fifth, .sixth])
    func `each open alert is resolved with the key that opened it`(release: ReleasedStore.Release) async throws {
        let fixture = try await ReleasedStore("paged_daemon", of: release, setsClockBack: true)
        let released: [JSON] = try fixture.reported("pagerduty.json").arrayValue ?? []
        let alerts = try fixture.reported("alerts.json")
        let outage = try #require(alerts["outage"]?["key"]?.stringValue)
        let question = try #require(alerts["question"]?["key"]?.stringValue)
        let drain = try #require(alerts["drain"]?["key"]?.stringValue)
        let waitingRun = try #require(alerts["question"]?["run"]?.stringValue)
        let failedRun = try #require(alerts["drain"]?["run"]?.stringValue)
        let opened = Self.openKeys(after: released)
        try #require(opened.count == 3 && opened == [outage, question, drain])

        let pager = try VendorMock.pagerDuty()
        defer { pager.stop() }
        // All nodes serve, including the one that was down.
        let web1 = try ScriptedServer { connection, _ in connection.waitUntilClosed() }
        defer { web1.stop() }
        let web2 = try ScriptedServer { connection, _ in connection.waitUntilClosed() }
        defer { web2.stop() }
        let db1 = try ScriptedServer { connection, _ in connection.waitUntilClosed() }
        defer { db1.stop() }
        let environment: [String: String] = [
            "SELFHEAL_CONFIG": "\(fixture.fixtures)/paged.yaml", "FIXTURE_PAGER": pager.url,
            "FIXTURE_WEB1": "\(web1.port)", "FIXTURE_WEB2": "\(web2.port)", "FIXTURE_DB1": "\(db1.port)",
        ]
        @discardableResult
        func selfheal(_ words: String..., status: Int32 = 0) async throws -> String {
            let outcome = try await fixture.start(words, environment: environment).end()
            try #require(outcome.status == status, "\(words): \(outcome)")
            return outcome.output
        }
        func expectResolution(of key: String, leaving others: Set<String>) async throws {
            try await waitUntil("the resolution of \(key)") {
                !Self.openKeys(after: released + pager.accepted).contains(key)
            }
            #expect(Self.openKeys(after: released + pager.accepted) == others)
        }

        let daemon = try fixture.start(["serve"], environment: environment)
        defer { daemon.signal(SIGKILL) }
        try await daemon.writes("listening on")
        try await expectResolution(of: outage, leaving: [question, drain])

        let status = try await selfheal("status", status: 1)
        #expect(status.contains("web1") && status.contains("drained"), "\(status)")
        try await selfheal("approve", waitingRun, "ask", "--as", "lin")
        try await expectResolution(of: question, leaving: [drain])
        try await waitUntil("the approved command") { fixture.ledger == "change\n" }

        // The retry finishes the node that the failed run has left drained, and does not drain it again.
        try await selfheal("retry", failedRun, "--yes")
        #expect(fixture.ledger == "change\ninstall web1\nundrain web1\ndrain web2\ninstall web2\nundrain web2\n")
        try await expectResolution(of: drain, leaving: [])
    }
}
