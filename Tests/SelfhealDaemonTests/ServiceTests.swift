// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import Monitoring
import Notifications
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import ServerFixtures
import TestSupport
import Testing
import WatchSettings

@testable import SelfhealDaemon

/// Tests the daemon's HTTP interface.
@Suite(.serialized) struct ServiceTests {
    private static func message(_ events: [String], status: String = "firing") -> String {
        let alerts = events.map { event in
            #"{"status":"\#(status)","labels":{"alertname":"Down","event_id":"\#(event)"},"startsAt":"t"}"#
        }
        return #"{"version":"4","status":"\#(status)","alerts":[\#(alerts.joined(separator: ","))]}"#
    }

    private static func wait(for ledger: [String], in directory: String) async throws {
        _ = try await Service.wait("wrote \(ledger)") { Service.ledger(directory).count >= ledger.count ? true : nil }
        #expect(Service.ledger(directory) == ledger.sorted())
    }

    @Test func `a repeated alert starts one run`() async throws {
        let directory = try Service.directory()
        let service = try await Service(directory)
        for round in 0..<3 {
            let answer = try await RawClient.post(port: service.port, "/alertmanager", Self.message(["a", "b"]))
            #expect(answer.status == 200)
            #expect(
                answer.text
                    == (round == 0 ? "accepted 2, duplicate 0, resolved 0\n" : "accepted 0, duplicate 2, resolved 0\n")
            )
        }
        let strange = #"{"version":"4","alerts":[{"status":"firing","labels":{"alertname":"Other"}}]}"#
        #expect(try await RawClient.post(port: service.port, "/alertmanager", strange).status == 200)
        try await Self.wait(for: ["a", "b"], in: directory)
        try await service.stop()
        #expect(Service.ledger(directory) == ["a", "b"])
        try FileManager.default.removeItem(atPath: directory)
    }

    @Test func `an alert after its resolution starts nothing, and one next to invalid alerts does`() async throws {
        let directory = try Service.directory()
        let service = try await Service(directory)
        _ = try await RawClient.post(port: service.port, "/alertmanager", Self.message(["a"], status: "resolved"))
        let mixed = Self.message(["a", "b"]).replacing("]}", with: ",{}]}")
        #expect(try await RawClient.post(port: service.port, "/alertmanager", mixed).status == 400)
        try await Self.wait(for: ["b"], in: directory)
        try await service.stop()
        #expect(Service.ledger(directory) == ["b"])
        try FileManager.default.removeItem(atPath: directory)
    }

    @Test func `a runbook with a long queue leaves room for the others`() {
        let health = MonitorHealth()
        health.update { ($0.waitingAlerts, $0.crowdedRunbooks) = (MonitorSettings.alertLimit, ["loud"]) }
        #expect(!health.admit(["loud"]))
        #expect(health.admit(["quiet"]))
    }

    // An alert that was acknowledged with 200 is handled exactly once across a restart. The test only persists the
    // alerts, as the first daemon does before responding, which is the state after a kill at the worst moment.
    @Test func `the next daemon handles an accepted alert exactly once`() async throws {
        let directory = try Service.directory()
        let alerts = ["a", "b", "c"].map { event in
            let labels = ["alertname": "Down", "event_id": event]
            return (
                runbook: "write_down",
                alert: Alert(kind: .alert, name: "Down", labels: labels, isFiring: true, began: "t")
            )
        }
        let engine = try Engine.open(try Service.configuration(directory))
        _ = try await engine.take(alerts)
        await engine.close()
        for _ in 0..<2 {
            let service = try await Service(directory)
            try await Self.wait(for: ["a", "b", "c"], in: directory)
            let answer = try await RawClient.post(port: service.port, "/alertmanager", Self.message(["a", "b", "c"]))
            #expect(answer.text == "accepted 0, duplicate 3, resolved 0\n")
            try await service.stop()
        }
        #expect(Service.ledger(directory) == ["a", "b", "c"])
        try FileManager.default.removeItem(atPath: directory)
    }

    @Test func `an alert that must come three times is counted over restarts`() async throws {
        let directory = try Service.directory()
        let triggers = "- { alert: Down, parameters: { event: event_id }, times: 3 per 1h, cooldown: 0s }"
        for (number, event) in ["a", "b", "a", "a", "a"].enumerated() {
            let service = try await Service(directory, triggers: triggers)
            let message = Self.message([event]).replacing(#""t""#, with: #""t\#(number)""#)
            let answer = try await RawClient.post(port: service.port, "/alertmanager", message)
            #expect(answer.text == "accepted 1, duplicate 0, resolved 0\n")
            if number == 3 {
                try await Self.wait(for: ["a"], in: directory)
            }
            try await service.stop()
        }
        #expect(Service.ledger(directory) == ["a"])
        try FileManager.default.removeItem(atPath: directory)
    }

    @Test func `a recovery with other labels ends a waiting webhook for good, and counts once`() async throws {
        let directory = try Service.directory()
        let window = "maintenance: [{ from: 2020-01-01 00:00, to: 2099-01-01 00:00 }]"
        let first = try await Service(directory, watch: window)
        let messages = [
            ("a", "Triggered", "accepted 1, duplicate 0, resolved 0"),
            ("b", "Triggered", "accepted 1, duplicate 0, resolved 0"),
            ("c", "Recovered", "accepted 0, duplicate 0, resolved 0"),
            ("a", "Recovered", "accepted 0, duplicate 0, resolved 1"),
            ("a", "Recovered", "accepted 0, duplicate 0, resolved 0"),
        ]
        func post(_ event: String, _ state: String, to service: Service) async throws -> String {
            let body = #"{"event_id":"\#(event)","alert_transition":"\#(state)","date":"\#(UUID())"}"#
            let headers = ["Authorization": "Bearer \(Service.token)"]
            return try await RawClient.post(port: service.port, "/webhooks/told", body, headers: headers).text
        }
        for (event, state, answer) in messages {
            #expect(try await post(event, state, to: first).hasPrefix(answer + "\n"))
        }
        try await first.stop()
        let second = try await Service(directory)
        try await Self.wait(for: ["b"], in: directory)
        for count in [1, 0] {
            #expect(try await post("b", "Recovered", to: second) == "accepted 0, duplicate 0, resolved \(count)\n")
        }
        try await second.stop()
        #expect(Service.ledger(directory) == ["b"])
        try FileManager.default.removeItem(atPath: directory)
    }

    @Test func `a webhook requires its token`() async throws {
        let directory = try Service.directory()
        let service = try await Service(directory)
        let body = #"{"event_id":"w"}"#
        func post(_ path: String, _ headers: [String: String]) async throws -> Int {
            try await RawClient.post(port: service.port, path, body, headers: headers).status
        }
        #expect(try await post("/webhooks/told", [:]) == 401)
        #expect(try await post("/webhooks/told", ["Authorization": "Bearer \(Service.token)x"]) == 401)
        #expect(try await post("/webhooks/told", ["Authorization": "Bearer "]) == 401)
        #expect(try await post("/webhooks/nobody", ["Authorization": "Bearer \(Service.token)"]) == 404)
        let right = ["Authorization": "Bearer \(Service.token)", "Idempotency-Key": "one"]
        #expect(try await post("/webhooks/told", right) == 200)
        #expect(try await post("/webhooks/told", right) == 200)
        // The same delivery is a duplicate, whatever its body.
        let other = #"{"event_id":"another"}"#
        let again = try await RawClient.post(port: service.port, "/webhooks/told", other, headers: right)
        #expect(again.text == "accepted 0, duplicate 1, resolved 0\n")
        try await Self.wait(for: ["w"], in: directory)
        // A resolution is deduplicated too, or it would resolve an alert that has started since.
        let (end, key) = (#"{"event_id":"w","status":"resolved"}"#, right.merging(["Idempotency-Key": "two"]) { $1 })
        for over in [1, 0] {
            let answer = try await RawClient.post(port: service.port, "/webhooks/told", end, headers: key)
            #expect(answer.text == "accepted 0, duplicate 0, resolved \(over)\n")
        }
        try await service.stop()
        try FileManager.default.removeItem(atPath: directory)
    }

    @Test func `a signed message counts once, and is refused if it is old or altered`() async throws {
        let directory = try Service.directory()
        let service = try await Service(directory)
        let body = #"{"event_id":"s"}"#
        let now = Int64(Date.now.timeIntervalSince1970)
        func post(_ seconds: Int64, signing text: String) async throws -> (status: Int, text: String) {
            let signature = MessageSignature.header(
                key: Secret(Service.signingKey),
                unixSeconds: seconds,
                body: Array(text.utf8)
            )
            let headers = ["X-Selfheal-Timestamp": "\(seconds)", "X-Selfheal-Signature": signature]
            return try await RawClient.post(port: service.port, "/webhooks/signed", body, headers: headers)
        }
        #expect(try await post(now, signing: "{}").status == 401)
        #expect(try await post(now - 3_600, signing: body).text.contains("check both clocks"))
        #expect(try await post(now, signing: body).text.hasPrefix("accepted 1, duplicate 0, resolved 0\n"))
        #expect(try await post(now, signing: body).text == "accepted 0, duplicate 1, resolved 0\n")
        #expect(try await RawClient.post(port: service.port, "/webhooks/signed", body).status == 401)
        try await Self.wait(for: ["s"], in: directory)
        try await service.stop()
        try FileManager.default.removeItem(atPath: directory)
    }

    @Test func `oversized, deeply nested and invalid bodies are refused without affecting others`() async throws {
        let directory = try Service.directory()
        let service = try await Service(directory)
        let port = service.port
        let deep = #"{"version":"4","alerts":"# + String(repeating: "[", count: 100_000)
        #expect(try await RawClient.post(port: port, "/alertmanager", deep).status == 400)
        #expect(try await RawClient.post(port: port, "/alertmanager", "\u{1}\u{2}").status == 400)
        let long = String(repeating: "x", count: 2 << 20)
        #expect(try await RawClient.post(port: port, "/webhooks/told", long).status == 413)
        #expect(try await RawClient.get(port: port, "/alertmanager").status == 405)
        #expect(try await RawClient.get(port: port, "/nothing").status == 404)
        #expect(try await RawClient.get(port: port, "/health").status == 200)
        let metrics = try await RawClient.get(port: port, "/metrics").text
        #expect(metrics.contains("selfheal_alerts_total{result=\"refused\"} 4\n"))
        try await service.stop()
        try FileManager.default.removeItem(atPath: directory)
    }

    @Test func `the daemon is healthy, is ready after the first round, and exports metrics`() async throws {
        let directory = try Service.directory()
        let service = try await Service(directory)
        _ = try await Service.wait("is ready") {
            try await RawClient.get(port: service.port, "/ready").status == 200 ? true : nil
        }
        #expect(try await RawClient.get(port: service.port, "/health").status == 200)
        _ = try await RawClient.post(port: service.port, "/alertmanager", Self.message(["m"]))
        let metrics = try await Service.wait("counted the command") {
            let text = try await RawClient.get(port: service.port, "/metrics").text
            return text.contains("outcome=\"succeeded\"} 1") ? text : nil
        }
        for line in [
            #"kafka_healing_health_checks_total{node_id="k1",node_type="kafka_broker",method="socket"}"#,
            #"kafka_healing_health_check_duration_seconds_bucket{node_id="k1",method="socket",le="+Inf"}"#,
            #"kafka_healing_node_health_status{node_id="k1",node_type="kafka_broker"} 0"#,
            #"kafka_healing_recovery_attempts_total{node_id="engine",action_type="changes"} 1"#,
            #"kafka_healing_recovery_success_total{node_id="engine",action_type="changes"} 1"#,
            "kafka_healing_active_monitors 1", #"selfheal_runs_total{runbook="write_down",outcome="succeeded"} 1"#,
            #"selfheal_alerts_total{result="accepted"} 1"#, "selfheal_frozen 0",
            #"selfheal_node_flapping{node_id="k1"} 0"#,
            "selfheal_round_timestamp_seconds ",
        ] {
            #expect(metrics.contains(line), "\(line) is not in\n\(metrics)")
        }
        #expect(try await Self.promtool(metrics) == "")
        try await service.stop()
        try FileManager.default.removeItem(atPath: directory)
    }

    /// Returns the output of `promtool` for a metrics page.
    private static func promtool(_ page: String) async throws -> String {
        let input = TestProcess.Input.bytes(Array(page.utf8))
        return try await TestProcess("/usr/bin/promtool", ["check", "metrics"], input: input, output: .merged).end()
            .output
    }

    @Test func `a valid change applies without a restart, and an invalid one is only reported`() async throws {
        let directory = try Service.directory()
        let service = try await Service(directory)
        service.change { throw Service.EventNotLogged(description: "it is wrong") }
        #expect(try await service.logs("configuration_kept").contains("the previous one stays in use"))
        _ = try await RawClient.post(port: service.port, "/alertmanager", Self.message(["a"]))
        try await Self.wait(for: ["a"], in: directory)
        service.change {
            (
                try Service.configuration(directory, watch: "cooldown: 1m"),
                [try Service.runbook(directory, named: "other")]
            )
        }
        #expect(try await service.logs("configuration").contains("watched runbooks: other"))
        #expect(service.engine.configuration.watch.cooldown == .minutes(1))
        // The runbook is different, so the same alert is new to it.
        _ = try await RawClient.post(port: service.port, "/alertmanager", Self.message(["a"]))
        try await Self.wait(for: ["a", "a"], in: directory)
        try await service.stop()
        try FileManager.default.removeItem(atPath: directory)
    }

    @Test func `alerts are refused unless authentication is configured`() async throws {
        let directory = try Service.directory()
        let service = try await Service(directory)
        service.change {
            var configuration = try Service.configuration(directory)
            configuration.http?.alertmanager = nil
            return (configuration, [try Service.runbook(directory)])
        }
        _ = try await service.logs("configuration")
        #expect(try await RawClient.post(port: service.port, "/alertmanager", Self.message(["a"])).status == 403)
        #expect(try await RawClient.get(port: service.port, "/metrics").status == 200)
        try await service.stop()
        #expect(Service.ledger(directory).isEmpty)
        try FileManager.default.removeItem(atPath: directory)
    }

    @Test func `changing the store is refused while the engine runs`() async throws {
        let directory = try Service.directory()
        let service = try await Service(directory)
        service.change {
            (try Service.configuration("\(directory)/elsewhere"), [try Service.runbook(directory)])
        }
        #expect(try await service.logs("configuration_kept").contains("needs a restart"))
        try await service.stop()
        try FileManager.default.removeItem(atPath: directory)
    }

    @Test func `strings are compared in full`() {
        #expect(MessageSignature.areEqual("abc", "abc"))
        for other in ["", "ab", "abd", "abcd", "ABC"] {
            #expect(!MessageSignature.areEqual("abc", other))
        }
    }

    @Test func `a daemon without progress or probe results is unhealthy`() {
        var reading = MonitorHealth.Reading()
        reading.handled = Instant(milliseconds: 100_000)
        reading.healthChecked = Instant(milliseconds: 100_000)
        func healthProblem(_ seconds: Int64, nodes: Int = 1) -> String? {
            reading.healthProblem(at: Instant(milliseconds: seconds * 1_000), nodes: nodes, staleAfter: .seconds(30))
        }
        #expect(healthProblem(105) == nil)
        #expect(healthProblem(111) == "the daemon has made no progress for 11s")
        reading.handled = Instant(milliseconds: 145_000)
        #expect(healthProblem(145) == "no probe has completed for 45s")
        #expect(healthProblem(145, nodes: 0) == nil)
    }

    @Test func `a listener that closes unexpectedly is reopened and reported`() async throws {
        let directory = try Service.directory()
        let service = try await Service(directory)
        let before = try RawClient(port: service.port)
        #expect(ListeningSocket.fail(port: service.port))
        let ended = try await service.logs("listening_ended")
        #expect(ended.contains("server stopped listening on 127.0.0.1, port \(service.port)"))
        let answer = try await Service.wait("listens again") {
            try? await RawClient.get(port: service.port, "/metrics")
        }
        #expect(answer.text.contains("selfheal_listener_closings_total 1\n"))
        #expect(try await RawClient.post(port: service.port, "/alertmanager", Self.message(["late"])).status == 200)
        try await Self.wait(for: ["late"], in: directory)
        _ = before
        try await service.stop()
        try FileManager.default.removeItem(atPath: directory)
    }

    // A scheduled time that passed while no daemon ran is caught up exactly once, as is the following run. The test
    // leaves the state of a daemon that stopped an hour ago, with a catch-up runbook scheduled every minute.
    @Test func `a missed scheduled time is caught up once across restarts`() async throws {
        let directory = try Service.directory()
        let engine = try Engine.open(try Service.configuration(directory))
        let longAgo = Int64(Date.now.timeIntervalSince1970) - 400 * 86_400
        try await engine.setWatchedUntil(Instant(milliseconds: longAgo * 1_000))
        await engine.close()
        for _ in 0..<2 {
            let service = try await Service(
                directory,
                triggers: "- { cron: \"0 0 1 1 *\", catch_up: once, cooldown: 0s }"
            )
            try await Self.wait(for: ["none"], in: directory)
            // Until the monitoring checkpoint is persisted, the next daemon finds the same time again and deduplicates
            // it.
            try await service.stop()
        }
        #expect(Service.ledger(directory) == ["none"])
        try FileManager.default.removeItem(atPath: directory)
    }

    @Test func `systemd is notified through its socket`() throws {
        let path = "/tmp/selfheal-notify-\(UUID().uuidString.prefix(8))"
        let descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue), 0)
        defer {
            close(descriptor)
            unlink(path)
        }
        var address = sockaddr_un()
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path.utf8) }
        let result = withUnsafePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
            }
        }
        #expect(result == 0)
        let manager = SystemdNotifier(
            environment: ["NOTIFY_SOCKET": path, "WATCHDOG_USEC": "30000000", "WATCHDOG_PID": "17"],
            process: 17
        )
        #expect(manager.watchdog == .seconds(30))
        #expect(manager.send("READY=1"))
        var bytes = [UInt8](repeating: 0, count: 64)
        let count = recv(descriptor, &bytes, bytes.count, 0)
        #expect(String(decoding: bytes.prefix(max(0, count)), as: UTF8.self) == "READY=1")
        #expect(!SystemdNotifier(environment: [:], process: 17).send("READY=1"))
        #expect(SystemdNotifier(environment: ["WATCHDOG_USEC": "1", "WATCHDOG_PID": "4"], process: 17).watchdog == nil)
    }
}
