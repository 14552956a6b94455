// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

/// Starts a daemon of which one part is refused, and checks what its pager gets.
@Suite struct RefusedPartTests {
    struct Fault: Sendable, CustomTestStringConvertible {
        let testDescription: String
        /// The lines of the configuration from line 4 on, with the error and without it.
        let broken: String
        let corrected: String
        /// The phrases of the page.
        let page: [String]
    }

    private static let job = "triggers: [{ cron: '0 3 * * *' }]\nautonomy: observe\nsteps: [{ id: a, pause: 1s }]"
    private static let watch = "watch: { channels: [pager], runbooks: [good.yaml] }"
    private static let brokers = "cluster: { kafka_brokers: [{ name: k1, host: 127.0.0.1, port: 1 }] }"

    private static func watching(_ path: String, in list: String = "runbooks", _ rest: String = "cluster: {}") -> String
    {
        let lists = list == "runbooks" ? "runbooks: [good.yaml, \(path)]" : "runbooks: [good.yaml], \(list): [\(path)]"
        return "watch: { channels: [pager], \(lists) }\n\(rest)"
    }

    private static func backup(_ storage: String) -> String {
        "disaster_recovery: { backup: { storage: { \(storage) } } }\n\(self.watch)\ncluster: {}"
    }

    private static let sitePrograms = "cluster: { nodes: [{ name: c, host: 127.0.0.1, roles: [failover_control] }] }"
    private static let ownClusters =
        "clusters: { east: { watch: { channels: [pager] }, nodes: [{ name: e, host: 127.0.0.1 }] } }"
    private static let ownMonitor = "{ name: own, kafka: { ask: [process] }, symptoms: { hung: result.hung } }"

    static let faults = [
        Fault(
            testDescription: "a runbook with an error",
            broken: watching("bad.yaml"),
            corrected: watching("other.yaml"),
            page: ["bad.yaml, line 4", "pause"]
        ),
        Fault(
            testDescription: "two runbooks with one name, and channels only in a cluster",
            broken: "watch: { runbooks: [good.yaml, twin.yaml] }\n\(ownClusters)",
            corrected: "watch: { runbooks: [good.yaml] }\n\(ownClusters)",
            page: ["selfheal.yaml, line 4", "rename one of them"]
        ),
        Fault(
            testDescription: "a removed runbook",
            broken: watching("builtin:site_failover", "cluster: {}\nmulti_datacenter: { failover: {} }"),
            corrected: watching("other.yaml"),
            page: ["selfheal.yaml, line 4", "selfheal library show site_failover"]
        ),
        Fault(
            testDescription: "the built-in failback at a site with its own programs",
            broken: watching("builtin:multi_dc_failback", in: "manual", sitePrograms),
            corrected: watching("other.yaml", in: "manual", sitePrograms),
            page: ["selfheal.yaml, line 4", "selfheal library show site_failback"]
        ),
        Fault(
            testDescription: "a copy under a name that no longer gets the site's values",
            broken: watching("site.yaml", "cluster: {}\nmulti_datacenter: { coordination: { primary_dc: east } }"),
            corrected: watching("site.yaml"),
            page: ["selfheal.yaml, line 4", "runbook: multi_dc_failover"]
        ),
        Fault(
            testDescription: "a trigger whose symptom no monitor reports",
            broken: "monitoring: { monitors: [\(ownMonitor)] }\n" + watching("hung.yaml", brokers),
            corrected: "monitoring: { monitors: [kafka_cluster, \(ownMonitor)] }\n" + watching("hung.yaml", brokers),
            page: ["selfheal.yaml, line 4", "monitors: [kafka_cluster]"]
        ),
        Fault(
            testDescription: "a listener with an invalid address",
            broken: "http: { listen: nowhere }\n\(watch)\ncluster: {}",
            corrected: "http: { listen: '127.0.0.1:PORT' }\n\(watch)\ncluster: {}",
            page: ["selfheal.yaml, line 4", "The HTTP listener is off"]
        ),
        Fault(
            testDescription: "a destination of backups with an error",
            broken: backup("type: s3, encryption: false"),
            corrected: backup("type: directory, directory: backups, encryption: false"),
            page: ["selfheal.yaml, line 4", "store/local-backups", "add 'bucket:'"]
        ),
    ]

    private static func configuration(_ pager: VendorMock, _ rest: String) -> String {
        """
        store: { folder: store }
        notifications:
          channels: { pager: { kind: pagerduty, routing_key: \(VendorMock.routingKey), url: "\(pager.url)" } }
        \(rest)
        """
    }

    private static func project(_ pager: VendorMock, _ rest: String) throws -> Project {
        try Project([
            "selfheal.yaml": self.configuration(pager, rest), "good.yaml": "runbook: good\n\(self.job)",
            "other.yaml": "runbook: other\n\(self.job)", "twin.yaml": "runbook: good\n\(self.job)",
            "site.yaml": "runbook: site_failover\n\(self.job)",
            "bad.yaml": "runbook: bad\n\(self.job.replacing("pause", with: "pauze"))",
            "hung.yaml": """
            runbook: hung
            targets: { brokers: { role: kafka_broker } }
            autonomy: observe
            triggers: [{ condition: "brokers.exists(b, symptom(b, 'repair') == 'restart' && has_symptom(b, 'hung'))", for: 1m }]
            steps: [{ id: a, pause: 1s }]
            """,
        ])
    }

    /// Waits for a page with the phrases, and then for its resolution after the correction.
    private static func expectPage(
        _ phrases: [String],
        on pager: VendorMock,
        until correct: () async throws -> Void
    ) async throws {
        func events(_ action: String) -> [JSON] {
            pager.accepted.filter {
                $0["event_action"]?.stringValue == action && $0["dedup_key"] == page()?["dedup_key"]
            }
        }
        func page() -> JSON? {
            pager.accepted.first { $0["payload"]?["summary"]?.stringValue?.contains(phrases[0]) == true }
        }
        try await waitUntil("the page") { page() != nil }
        let payload = try #require(page()?["payload"])
        let summary = payload["summary"]?.stringValue ?? ""
        #expect(payload["severity"]?.stringValue == "critical" && phrases.allSatisfy(summary.contains), "\(summary)")
        #expect(events("resolve").isEmpty)
        try await correct()
        try await waitUntil("the page is resolved") { !events("resolve").isEmpty }
        #expect(events("trigger").count == 1)
    }

    @Test(arguments: faults)
    func `the daemon starts without the part, and pages until it is corrected`(fault: Fault) async throws {
        let (pager, port) = (try VendorMock.pagerDuty(), try ClosedPort())
        defer { pager.stop() }
        let project = try Self.project(pager, fault.broken)
        let daemon = try Running(project.arguments(["serve"]))
        defer { daemon.signal(SIGKILL) }
        try await daemon.says("watched runbooks: good")
        #expect(try await project.run("config", "check").status != 0)
        try await Self.expectPage(fault.page, on: pager) {
            let text = Self.configuration(pager, fault.corrected.replacing("PORT", with: "\(port.port)"))
            _ = try Selfheal.write(text, "selfheal.yaml", in: project.directory)
        }
        if fault.corrected.contains("PORT") {
            #expect(try await RawClient.get(port: Int(port.port), "/metrics").text.contains("selfheal_"))
        }
    }

    @Test func `a listener without protection serves only its health until it has some`() async throws {
        let (pager, port) = (try VendorMock.pagerDuty(), try ClosedPort())
        defer { pager.stop() }
        func listener(_ keys: String) -> String {
            "http: { listen: '0.0.0.0:\(port.port)', \(keys) }\n\(Self.watch)\ncluster: {}"
        }
        func statuses() async throws -> [Int] {
            var found: [Int] = []
            for path in ["/health", "/api/v1/openapi.json", "/metrics"] {
                found.append(try await RawClient.get(port: Int(port.port), path).status)
            }
            return found
        }
        let project = try Self.project(pager, listener(""))
        let daemon = try Running(project.arguments(["serve"]))
        defer { daemon.signal(SIGKILL) }
        try await daemon.writes("listening on")
        let token = "a-token-for-the-scraper"
        try await Self.expectPage(["selfheal.yaml, line 4", "allow_plain_http: true", "metrics: { token"], on: pager) {
            #expect(try await statuses() == [200, 503, 503])
            #expect(try await project.run("freeze", "--reason", "a test").status == 0)
            #expect(try await project.run("unfreeze").status == 0)
            let text = Self.configuration(pager, listener("allow_plain_http: true, metrics: { token: \(token) }"))
            _ = try Selfheal.write(text, "selfheal.yaml", in: project.directory)
        }
        #expect(try await statuses() == [200, 200, 401])
        let request = "GET /metrics HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer \(token)\r\nConnection: close\r\n\r\n"
        #expect(try await RawClient.exchange(port: Int(port.port), request).contains("selfheal_leader"))
    }

    @Test func `the listener opens when its port is free`() async throws {
        let (pager, taken) = (try VendorMock.pagerDuty(), try ScriptedServer { _, _ in })
        defer { pager.stop() }
        let project = try Self.project(pager, "http: { listen: '127.0.0.1:\(taken.port)' }\n\(Self.watch)\ncluster: {}")
        let daemon = try Running(project.arguments(["serve"]))
        defer { daemon.signal(SIGKILL) }
        try await Self.expectPage(["selfheal.yaml, line 4", "in use"], on: pager) { taken.stop() }
        #expect(try await RawClient.get(port: Int(taken.port), "/metrics").text.contains("selfheal_"))
    }

    @Test func `backups go on locally until their key is there`() async throws {
        let pager = try VendorMock.pagerDuty()
        defer { pager.stop() }
        let project = try Self.project(pager, Self.backup("type: directory, directory: backups, key_file: key"))
        let daemon = try Running(project.arguments(["serve"]))
        defer { daemon.signal(SIGKILL) }
        try await Self.expectPage(["selfheal.yaml, line 4", "unencrypted", "store/local-backups"], on: pager) {
            let key = try Selfheal.write(String(repeating: "3c5a7e90", count: 8), "new", in: project.directory)
            try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: key)
            try FileManager.default.moveItem(atPath: key, toPath: "\(project.directory)/key")
        }
    }
}
