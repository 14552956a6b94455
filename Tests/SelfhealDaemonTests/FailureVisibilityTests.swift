// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import Foundation
import Monitoring
import Outbox
import ProblemTracking
import RunCore
import RunStorage
import RunVocabulary
import SQLiteStorage
import SelfhealConfiguration
import SelfhealEngine
import ServerFixtures
import Testing

@testable import SelfhealDaemon

/// Lost alerts, failed runs and failed notices are visible to an operator.
@Suite(.serialized) struct FailureVisibilityTests {
    private static func alert(
        _ event: String,
        _ status: String = "firing",
        more: String = #","startsAt":"t""#
    ) -> String {
        #"{"status":"\#(status)","labels":{"alertname":"Down","event_id":"\#(event)"}\#(more)}"#
    }

    private static func post(_ alerts: String..., to service: Service) async throws -> String {
        try await RawClient.post(port: service.port, "/api/v2/alerts", "[\(alerts.joined(separator: ","))]").text
    }

    private static func notices(_ directory: String) -> [Substring] {
        ((try? String(contentsOfFile: "\(directory)/notices.jsonl", encoding: .utf8)) ?? "").split(separator: "\n")
    }

    private static func waitForNotice(_ words: String, in directory: String) async throws {
        _ = try await Service.wait("notifies of '\(words)'") { self.notices(directory).first { $0.contains(words) } }
    }

    private static func withService(
        watch: String = "",
        body: String? = nil,
        _ test: (Service, _ directory: String) async throws -> Void
    ) async throws {
        let directory = try Service.directory()
        let service = try await Service(directory, watch: "channels: [record]\n  \(watch)", people: true, body: body)
        try await test(service, directory)
        try await service.stop()
        try FileManager.default.removeItem(atPath: directory)
    }

    /// A maintenance window that suppresses every alert.
    private static let maintenance = "maintenance: [{ from: 2020-01-01 00:00, to: 2099-01-01 00:00 }]"

    @Test func `a group larger than one transaction and than 1 MiB is taken`() async throws {
        try await Self.withService(watch: Self.maintenance) { service, _ in
            let note = #","annotations":{"a":"\#(String(repeating: "x", count: 1_100))"}"#
            let alerts = (0...1_000).map { Self.alert("e\($0)", more: note) }.joined(separator: ",")
            let answer = try await Self.post(alerts, to: service)
            #expect(answer == "accepted 1001, duplicate 0, resolved 0\n")
        }
    }

    @Test func `refusals and truncation are logged, counted and reported once`() async throws {
        try await Self.withService { service, directory in
            let huge =
                "POST /alertmanager HTTP/1.1\r\nHost: a\r\nContent-Length: \(AlertReader.messageBytes + 1)\r\n\r\n"
            let tooLarge = try await RawClient.exchange(port: service.port, huge)
            #expect(tooLarge.hasPrefix("HTTP/1.1 413"))
            for path in ["/webhooks/told", "/webhooks/told", "/wrong"] {
                _ = try await RawClient.post(port: service.port, path, "{}")
            }
            _ = try await RawClient.post(
                port: service.port,
                "/alertmanager",
                #"{"truncatedAlerts":9,"alerts":[{},{}]}"#
            )
            let statuses = service.lines.filter { $0.event == "alert_refused" }.map {
                $0.message.firstMatch(of: /status (\d+)/)?.1
            }
            #expect(statuses == ["413", "401", "401", "404", "400"])
            let metrics = try await RawClient.get(port: service.port, "/metrics").text
            #expect(metrics.contains(#"{result="refused"} 6"#) && metrics.contains(#"{result="truncated"} 9"#))
            for words in ["status 413", "status 401", "status 400", "truncatedAlerts"] {
                try await Self.waitForNotice(words, in: directory)
            }
            #expect(Self.notices(directory).count == 4)
        }
    }

    @Test func `an expired alert is accepted again until it resolves`() async throws {
        try await Self.withService(watch: "alert_expiry: 1s\n  \(Self.maintenance)") { service, _ in
            for round in 1...2 {
                let answer = try await Self.post(Self.alert("a"), to: service)
                #expect(answer == "accepted 1, duplicate 0, resolved 0\n")
                _ = try await Service.wait("expires") { try await service.engine.waitingAlerts().isEmpty ? true : nil }
                #expect(service.lines.count { $0.event == "alert_expired" } == round)
            }
            _ = try await Self.post(Self.alert("a", "resolved"), to: service)
            let late = try await Self.post(Self.alert("a"), to: service)
            #expect(late == "accepted 0, duplicate 1, resolved 0\n")
        }
    }

    @Test func `a repeat is stored, and an alert without startsAt can fire again`() async throws {
        try await Self.withService(watch: Self.maintenance) { service, _ in
            let alert = Self.alert("a", more: "")
            _ = try await Self.post(alert, to: service)
            _ = try await Service.wait("stores a later repeat") {
                _ = try await Self.post(alert, to: service)
                return try await service.engine.waitingAlerts().first { $0.lastSeen > $0.at }
            }
            _ = try await Self.post(Self.alert("a", "resolved", more: ""), to: service)
            let again = try await Self.post(alert, to: service)
            #expect(again == "accepted 1, duplicate 0, resolved 0\n")
        }
    }

    @Test func `a failed approval request is journaled and reported, and a resolved alert cancels the run`()
        async throws
    {
        let directory = try Service.directory()
        let watch = "channels: [record, broken]\n  ask: { from: [role:sre] }"
        let body = "autonomy: approve\nsteps: [{ id: a, finish: { outcome: succeeded } }]"
        let service = try await Service(directory, watch: watch, people: true, body: body)
        _ = try await Self.post(Self.alert("a"), to: service)
        try await Self.waitForNotice(
            "but the request did not reach all its recipients. 'broken': cannot open",
            in: directory
        )
        let run = try #require(try await service.engine.unfinished().first).id
        let store = try SQLiteStore.open(directory: "\(directory)/store", mode: .readOnly)
        // The report can arrive before the run has journaled the result.
        let kinds: [String] = try await Service.wait("the third record") {
            let records = try await store.records(of: run, from: 1)
            return records.count > 2 ? records.map(\.kind) : nil
        }
        #expect(kinds == ["run.started", "gate.forecasted", "notice.told"])
        await store.close()
        _ = try await Self.post(Self.alert("a", "resolved"), to: service)
        #expect(try await service.logs("run_ended") == "run \(run) ended as cancelled")
        try await Self.waitForNotice("A notification of run \(run)", in: directory)
        let metrics = try await RawClient.get(port: service.port, "/metrics").text
        #expect(metrics.contains(#"selfheal_notice_failures_total{channel="broken"} 2"#))
        #expect(metrics.contains(#"selfheal_channel_failing{channel="broken"} 1"#))
        try await service.stop()
        try FileManager.default.removeItem(atPath: directory)
    }

    @Test(arguments: [
        ("", true), ("{ id: a, notify: { channels: [record], message: m } },", false),
        ("{ id: a, notify: { channels: [broken], message: m } },", true),
        ("{ id: a, notify: { channels: [record], message: m } }, { id: b, pause: 1ms },", true),
    ])
    func `a failed run is reported unless it ended with a delivered notice`(
        steps: String,
        isReported: Bool
    ) async throws {
        let body = "autonomy: automatic\nsteps: [\(steps) { id: z, finish: { outcome: failed, message: no luck } }]"
        var service: Service?
        try await Self.withService(body: body) { running, directory in
            service = running
            _ = try await Self.post(Self.alert("a"), to: running)
            _ = try await running.logs("run_ended")
            if isReported {
                try await Self.waitForNotice("of 'write_down' failed: no luck", in: directory)
            }
        }
        #expect(service?.lines.contains { $0.event == "notice" && $0.message.contains("no luck") } == isReported)
    }

    @Test func `a notice that expired while the daemon was down is logged, counted and reported`() async throws {
        let directory = try Service.directory()
        let store = try SQLiteStore.open(directory: "\(directory)/store", mode: .engine)
        let old = Instant(milliseconds: 0)
        let message = OutboxMessage(id: "m", incident: "m", runbook: "r", title: "", severity: .info, text: "", at: old)
        try await store.changeOutbox(OutboxChanges(added: [OutboxRow(message, to: "broken", origin: .daemon)]))
        await store.close()
        let service = try await Service(directory, watch: "channels: [record]")
        _ = try await service.logs("notice_expired")
        try await Self.waitForNotice("for channel 'broken' was given up", in: directory)
        let metrics = try await RawClient.get(port: service.port, "/metrics").text
        #expect(metrics.contains(#"selfheal_notice_deliveries_total{channel="broken",result="expired"} 1"#))
        #expect(try await service.engine.channelHealth().map(\.expired) == [1, 0])
        try await service.stop()
        try FileManager.default.removeItem(atPath: directory)
    }

    @Test func `counters start at 0`() async throws {
        try await Self.withService { service, _ in
            let metrics = try await RawClient.get(port: service.port, "/metrics").text
            for series in [
                #"selfheal_runs_total{runbook="write_down",outcome="failed"}"#,
                #"kafka_healing_recovery_attempts_total{node_id="k1",action_type="changes"}"#,
                #"kafka_healing_recovery_success_total{node_id="engine",action_type="changes"}"#,
                #"selfheal_notice_failures_total{channel="record"}"#,
                #"selfheal_notice_deliveries_total{channel="record",result="expired"}"#,
                #"selfheal_notices_queued{channel="record"}"#, #"selfheal_channel_failing{channel="record"}"#,
            ] {
                #expect(metrics.contains("\(series) 0\n"), "\(series)")
            }
        }
    }

    @Test func `after a checkpoint the database file alone holds the store`() async throws {
        let directory = try Service.directory()
        let engine = try Engine.open(try Service.configuration(directory))
        try await engine.setWatchedUntil(Instant(milliseconds: 7))
        let failure = await withCheckedContinuation { done in engine.checkpoint { done.resume(returning: $0) } }
        #expect(failure == nil)
        #expect(
            try FileManager.default.attributesOfItem(atPath: "\(directory)/store/selfheal.db-wal")[.size] as? UInt64
                == 0
        )
        await engine.close()
        try FileManager.default.removeItem(atPath: directory)
    }

    @Test func `previews assume the longest wait for a first result`() {
        let attempts = OutboxLimits.attemptTimeout * OutboxLimits.firstAttempts
        #expect(attempts + OutboxLimits.maxWait == RunCore.Notice.maxDeliveryTime)
    }
}
