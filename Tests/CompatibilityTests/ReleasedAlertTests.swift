// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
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

    @Test func `each open alert is resolved with the key that opened it`() async throws {
        let fixture = try await ReleasedStore("paged_daemon", of: .fifth, setsClockBack: true)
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
