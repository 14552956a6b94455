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
    private static func site(watch: String = "") throws -> Site {
        let site = try Site(files: [
            "heal.yaml": """
            runbook: heal
            targets: { web: { role: web } }
            triggers: [{ cron: "0 0 29 2 *" }]
            steps: [{ id: start, run: { local: true, command: ["true"], effect: changes } }]
            """
        ])
        let text = """
            cluster:
              name: shop
              nodes:
                - { name: web1, host: web1.invalid, roles: [web], labels: { rack: r1 } }
                - { name: web2, host: web2.invalid, roles: [web], labels: { rack: r2 } }
            http: { listen: "127.0.0.1:\(site.port)" }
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

        let file = try Selfheal.write(
            "route: { receiver: none }\nreceivers: [{ name: none }]\n",
            "am.yml",
            in: site.project.directory
        )
        let manager = try Running(
            [
                "--config.file=\(file)", "--storage.path=\(site.project.directory)/am",
                "--web.listen-address=127.0.0.1:\(port.port)", "--cluster.listen-address=",
            ],
            program: "/usr/bin/prometheus-alertmanager"
        )
        defer { manager.signal(SIGKILL) }
        func call(_ path: String, _ body: JSON? = nil) async throws -> JSON {
            let request = HTTPRequest(
                method: body == nil ? "GET" : "POST",
                url: "\(url)/api/v2/\(path)",
                headers: [HTTPHeader("Content-Type", "application/json")],
                body: body?.bytes
            )
            return (try? JSON(parsing: try await transfer.perform(request).body)) ?? .null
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
}
