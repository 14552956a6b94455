// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

/// Tests maintenance on every route, with a real daemon and a real Alertmanager.
@Suite struct MaintenanceTests {
    private static let token = "example-token-0123456789"

    private static func site(watch: String = "", triggers: String = #"[{ cron: "0 0 29 2 *" }]"#) throws -> Site {
        let site = try Site(files: [
            "token": self.token,
            "heal.yaml": """
            runbook: heal
            targets: { web: { role: web } }
            parameters: { node: { type: node, default: web2 } }
            triggers: \(triggers)
            steps: [{ id: start, run: { local: true, command: ["true"], effect: changes } }]
            """,
        ])
        let text = """
            cluster:
              name: shop
              nodes:
                - { name: web1, host: web1.invalid, roles: [web], labels: { rack: r1 } }
                - { name: web2, host: web2.invalid, roles: [web], labels: { rack: r2 } }
            http: { listen: "127.0.0.1:\(site.port)", alertmanager: { token: "${file:token}" } }
            watch: { runbooks: [heal.yaml], ask: { from: ["role:sre"] }, \(watch) }
            \(Site.people)
            security: { rbac: { permissions: { sre: ["*:*"], starter: ["read:*", "maintain:heal"], viewer: ["read:greet"] } } }

            """
        _ = try Selfheal.write(text, "selfheal.yaml", in: site.project.directory)
        return site
    }

    @Test func `holds are placed on an idle store, survive a crash, and end on every route`() async throws {
        let site = try Self.site()
        let start = try await site.project.run(
            "maintenance",
            "start",
            "--label",
            "rack=r1",
            "--for",
            "1h",
            "--reason",
            "<b>disk"
        )
        #expect(
            start.status == 0 && start.output.hasPrefix("maintenance started: web1 is held by ada until"),
            "\(start)"
        )
        let first = try await site.serve()
        defer { first.signal(SIGKILL) }
        let (sre, owner, viewer) = (
            try await site.token(for: "lin"), try await site.token(for: "oli"), try await site.token(for: "vic")
        )
        #expect(
            try await site.remote(
                "maintenance",
                "start",
                "--runbook",
                "heal",
                "--for",
                "1h",
                "--reason",
                "noisy",
                as: owner
            ).status == 0
        )
        let visitor = try await site.signIn("lin")
        #expect(
            try await site.page("/maintenance/start", ["nodes": "web2", "for": "2h", "reason": "fan"], as: visitor)
                .status == 303
        )
        first.signal(SIGKILL)
        _ = try await first.end()

        let second = try await site.serve()
        defer { second.signal(SIGKILL) }
        let overview = try await site.page("/", as: visitor).html
        for text in [try await site.project.run("status").output, try await site.project.run("why").output, overview] {
            #expect(
                ["web1 is held by ada", "web2 is held by lin", "is silenced by oli"].allSatisfy { text.contains($0) },
                "\(text)"
            )
        }
        #expect(!overview.contains("<b>disk"))
        #expect(try await site.call("/maintenance", as: viewer).json == [])
        let holds = try await site.call("/maintenance", as: sre).json
        let refusals: [(JSON, String, Int)] = [
            (["nodes": ["web1"]], sre, 409), (["nodes": ["web9"]], sre, 404), (["labels": ["rack": "r9"]], sre, 404),
            (["runbook": "other"], sre, 404), (["nodes": ["web2"], "runbook": "heal"], sre, 400), ([:], sre, 400),
            (["nodes": ["web2"]], owner, 403),
        ]
        for (subject, token, status) in refusals {
            let body = JSON.object((subject.members ?? []) + [JSONMember("for", "1h"), JSONMember("reason", "test")])
            #expect(try await site.call("/maintenance/start", body, as: token).status == status, "\(subject)")
        }
        #expect(
            try await site.call("/maintenance/start", ["nodes": ["web2"], "for": "91d", "reason": "x"], as: sre).status
                == 400
        )
        #expect(try await site.call("/maintenance", as: sre).json == holds)

        #expect(try await site.project.run("maintenance", "end", "web1").output == "maintenance ended: released web1\n")
        #expect(try await site.page("/maintenance/end", ["nodes": "web2", "runbook": ""], as: visitor).status == 303)
        #expect(try await site.remote("maintenance", "end", "--runbook", "heal", as: owner).status == 0)
        #expect(try await site.project.run("maintenance", "end", "web1").status == 1)
        #expect(try await site.remote("maintenance", "list", as: sre).output.hasPrefix("no node is held"))
        let audit = try await site.project.run("audit", "export").output
        for kind in ["maintenance.started", "maintenance.ended"] {
            #expect(audit.components(separatedBy: kind).count == 4, "\(audit)")
        }
    }

    @Test func `a hold is a silence in Alertmanager, and a failure to place it is shown`() async throws {
        let (port, transfer) = (try ClosedPort(), CurlTransfer())
        let url = "http://127.0.0.1:\(port.port)"
        let site = try Self.site(watch: "alertmanager: { url: '\(url)' }")
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        let start = try await site.project.run("maintenance", "start", "web1", "--for", "1h", "--reason", "disk")
        #expect(
            start.status == 0 && start.output.contains("warning: the silences in Alertmanager do not match"),
            "\(start)"
        )
        try await waitUntil("the failure is a problem") {
            try await site.project.run("status").output.contains("Alerts of held nodes may page")
        }

        let manager = try Self.alertmanager(at: port.port, for: site)
        defer { manager.signal(SIGKILL) }
        func call(_ path: String, _ body: JSON? = nil) async throws -> JSON {
            try await Self.call("\(url)/api/v2/\(path)", body, over: transfer)
        }
        func silenced() async throws -> [String] {
            let alerts = try await call("alerts?active=false").arrayValue ?? []
            return alerts.compactMap { $0["labels"]?["instance"]?.stringValue }.sorted()
        }
        try await waitUntil("Alertmanager is ready") { try await call("silences").arrayValue != nil }
        let instances = ["web1.invalid:9100", "web1xinvalid", "web2.invalid"]
        _ = try await call(
            "alerts",
            .array(instances.map { ["labels": ["alertname": "Down", "instance": .string($0)]] })
        )
        try await waitUntil("a retry places the silence") { try await silenced() == ["web1.invalid:9100"] }
        try await waitUntil("the problem closes") { try await site.project.run("status").status == 0 }

        daemon.signal(SIGKILL)
        _ = try await daemon.end()
        #expect(
            try await site.project.run("maintenance", "start", "web2", "--for", "1h", "--reason", "fan").status == 0
        )
        #expect(try await silenced() == ["web1.invalid:9100", "web2.invalid"])
        #expect(try await call("silences").arrayValue?.count == 2)
        #expect(try await site.project.run("maintenance", "end", "web1").status == 0)
        #expect(try await silenced() == ["web2.invalid"])
        await transfer.shutdown()
    }

    @Test func `an alert that recovers under our silence starts no run when the hold ends`() async throws {
        let (port, transfer) = (try ClosedPort(), CurlTransfer())
        let alerts = "http://127.0.0.1:\(port.port)/api/v2/alerts"
        let site = try Self.site(
            watch: "alertmanager: { url: 'http://127.0.0.1:\(port.port)' }",
            triggers: "[{ alert: Down, parameters: { node: instance } }]"
        )
        let manager = try Self.alertmanager(at: port.port, for: site)
        defer { manager.signal(SIGKILL) }
        let daemon = try await site.serve()
        defer { daemon.signal(SIGKILL) }
        try await waitUntil("Alertmanager is ready") { try await Self.call(alerts, over: transfer).arrayValue != nil }

        let labels: JSON = ["alertname": "Down", "instance": "web1.invalid:9100"]
        let firing: JSON = [["labels": labels, "startsAt": "2020-01-01T00:00:00.123456Z"]]
        _ = try await Self.call(alerts, firing, over: transfer)
        #expect(
            try await site.project.run("maintenance", "start", "web1", "--for", "1h", "--reason", "disk").status == 0
        )
        _ = try await Self.call("http://127.0.0.1:\(site.port)/alertmanager", firing, over: transfer, token: Self.token)
        try await waitUntil("the alert waits") {
            try await site.project.run("why", "heal").output.contains("web1 is held")
        }

        let ended: JSON = [
            ["labels": labels, "startsAt": "2020-01-01T00:00:00.123456Z", "endsAt": "2020-01-02T00:00:00Z"]
        ]
        _ = try await Self.call(alerts, ended, over: transfer)
        try await waitUntil("the alert is gone") { try await Self.call(alerts, over: transfer) == [] }
        #expect(try await site.project.run("maintenance", "end", "web1").status == 0)
        try await daemon.writes("resolved before a run started")
        #expect(try await site.project.run("runs", "--format", "json").output.hasPrefix("[]"))
        await transfer.shutdown()
    }

    private static func alertmanager(at port: UInt16, for site: Site) throws -> Running {
        let directory = site.project.directory
        let file = try Selfheal.write(
            "route: { receiver: none }\nreceivers: [{ name: none }]\n",
            "am.yml",
            in: directory
        )
        return try Running(
            [
                "--config.file=\(file)", "--storage.path=\(directory)/am", "--web.listen-address=127.0.0.1:\(port)",
                "--cluster.listen-address=",
            ],
            program: "/usr/bin/prometheus-alertmanager"
        )
    }

    private static func call(
        _ url: String,
        _ body: JSON? = nil,
        over transfer: CurlTransfer,
        token: String? = nil
    ) async throws -> JSON {
        let request = HTTPRequest(
            method: body == nil ? "GET" : "POST",
            url: url,
            headers: [HTTPHeader("Content-Type", "application/json")]
                + (token.map { [HTTPHeader("Authorization", "Bearer \($0)")] } ?? []),
            body: body?.bytes
        )
        return (try? JSON(parsing: try await transfer.perform(request).body)) ?? .null
    }
}
