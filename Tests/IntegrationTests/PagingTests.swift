// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunVocabulary
import ServerFixtures
import TestSupport
import Testing

/// Tests what a pager, a phone and a chat get from a real daemon, with real web servers behind a real sshd.
@Suite struct PagingTests {
    private struct Site {
        let host: ServiceHost
        let pager: VendorMock
        let sms: VendorMock
        let chat: VendorMock
        let daemon: Running

        /// The pager's events, such as `trigger KEY`.
        var alerts: [String] {
            self.pager.accepted.map { "\($0["event_action"]?.stringValue ?? "") \($0["dedup_key"]?.stringValue ?? "")" }
        }
    }

    private static let runbooks = [
        "heal.yaml": """
        runbook: heal
        parameters: { node: { type: string } }
        targets:
          web: { role: web }
          chosen: { role: web, nodes: ["${{ parameters.node }}"] }
        triggers: [{ for_each: { as: n, in: web }, condition: n.health == 'down', parameters: { node: n.name }, for: 1s }]
        autonomy: automatic
        report_to: [pager, chat]
        steps:
          - { id: start, run: { targets: chosen, service: web, do: start } }
          - { id: back, wait: { targets: chosen, tcp: { port: main }, until: result.open, every: 1s }, timeout: 1m }
        """,
        "deploy.yaml": """
        runbook: deploy
        report_to: [pager]
        steps:
          - { id: ask, approve: { from: ["role:sre"], message: Deploy?, channels: [pager], timeout: 15m, on_timeout: refused } }
          - { id: push, run: { local: true, command: ["false"], effect: changes } }
        """,
        "look.yaml": """
        runbook: look
        report_to: [pager, sms, oncall]
        steps: [{ id: grep, run: { local: true, command: ["false"], effect: reads } }]
        """,
    ]

    private static func withSite(_ body: (Site) async throws -> Void) async throws {
        let (host, ports) = (try await ServiceHost(), try (0..<4).map { _ in try ClosedPort() })
        let (pager, sms, chat) = (try VendorMock.pagerDuty(), try VendorMock.gateway(), try VendorMock.gateway())
        defer {
            withExtendedLifetime(ports) { host.stop() }
            for mock in [pager, sms, chat] {
                mock.stop()
            }
        }
        for (name, port) in zip(["web1", "web2", "lb1"], ports) {
            let server = ["/usr/bin/busybox", "httpd", "-f", "-p", "127.0.0.1:\(port.port)", "-h", host.home]
            try await host.add(name, role: String(name.dropLast()), port: port.port, command: server)
        }
        for (name, text) in self.runbooks {
            _ = try Selfheal.write(text + "\n", name, in: host.directory)
        }
        try host.configure(
            """
            http: { listen: "127.0.0.1:\(ports[3].port)", url: "https://selfheal.example.org", metrics: { enabled: false } }
            monitoring: { interval: 1s, down_after: 1, up_after: 1 }
            watch: { runbooks: [heal.yaml], channels: [pager, chat], report_after: 2s }
            """
        )
        let notifications = """
            notifications:
              channels:
                oncall: { kind: file, path: notices }
                pager: { kind: pagerduty, routing_key: \(VendorMock.routingKey), url: "\(pager.url)/v2/enqueue" }
                sms: { kind: sms, url: "\(sms.url)/send", to: ["+15550100"] }
                chat: { kind: webhook, url: "\(chat.url)/hook", sources: [outage], body: { text: "{title}", more: ["{link}"] } }
              escalation: { policies: { sre: { levels: [{ channels: sms, remind_every: 1h }] } } }
            """
        let text = host.text(of: "selfheal.yaml").replacing(/notifications: .*/, with: notifications)
        _ = try Selfheal.write(text, "selfheal.yaml", in: host.directory)
        let daemon = try Running(host.project.arguments(["serve"]))
        defer { daemon.signal(SIGKILL) }
        try await daemon.writes("listening on")
        try await body(Site(host: host, pager: pager, sms: sms, chat: chat, daemon: daemon))
    }

    @Test func `a healed node sends one message, and a lost role pages until it is acknowledged`() async throws {
        try await Self.withSite { site in
            try await site.host.control("stop", "web2")
            try await waitUntil("the report") { site.chat.accepted.count == 1 }
            try await waitUntil("the end of the problem") {
                try await site.host.project.run("status").output.hasPrefix("No open problems")
            }
            #expect(site.sms.accepted.isEmpty && !site.alerts.contains { $0.hasPrefix("trigger") })

            try await site.host.control("stop", "lb1")
            try await waitUntil("the pages") { site.sms.accepted.count == 1 && site.chat.accepted.count == 2 }
            let title = "test: lb1 is down; the role lb has no serving node"
            let link = "https://selfheal.example.org/nodes/lb1?cluster=test"
            #expect(site.chat.accepted.last == ["text": .string(title), "more": [.string(link)]])
            let text = try #require(site.sms.accepted.first?["text"]?.stringValue)
            #expect(text.hasPrefix("Critical: \(title)") && text.hasSuffix(link), "\(text)")
            let status = try await site.host.project.run("status")
            #expect(status.status == 1 && status.output.contains("selfheal ack"), "\(status)")
            let problem = String(try #require(text.firstMatch(of: /selfheal ack (\w+)/)).1)
            #expect(try await site.host.project.run("ack", problem).output.hasPrefix("acknowledged"))
            #expect(try await site.host.project.run("ack", problem).output.contains("no pending pages"))

            try await site.host.control("start", "lb1")
            try await waitUntil("the resolution") {
                site.alerts.suffix(2).map { $0.prefix(7) } == ["trigger", "resolve"]
            }
            try await waitUntil("both outages in the report") {
                try await site.host.project.run("report", "--since", "1h").output
                    .contains("2 outages: 1 healed alone, 1 recovered without an automatic repair")
            }
        }
    }

    @Test func `a vote ends its alert, and only a failure that has changed something pages`() async throws {
        try await Self.withSite { site in
            #expect(try await site.host.project.run("run", "look.yaml").status == 1)
            #expect(
                site.host.notices.contains("look needs an operator") && site.alerts == [] && site.sms.accepted.isEmpty
            )
            #expect(try await site.host.project.run("status").status == 0)

            let deploy = try Running(site.host.project.arguments(["run", "deploy.yaml"]))
            try await deploy.says("--digest ")
            let run = String(try #require(deploy.complaint.firstMatch(of: /approve (\S+) \w+ --digest/)).1)
            let own = { site.alerts.filter { $0.contains(run) } }
            try await waitUntil("the request") { own().count == 1 }
            #expect(try await site.host.project.run("approve", run).status == 0)
            try await waitUntil("the failure") { own().count == 3 }
            let key = try #require(own()[0].firstMatch(of: /[0-9a-f]{8}-/)).0 + run
            #expect(own() == ["trigger \(key)", "resolve \(key)", "trigger \(key)"])
            #expect(try await deploy.end().status == 1 && site.chat.accepted.isEmpty)
        }
    }

    @Test func `a failure is reported if its starter has gone`() async throws {
        try await Self.withSite { site in
            let script = "until [ -e \(site.host.directory)/go ]; do echo waiting; sleep 0.1; done; exit 1"
            let runbook =
                "runbook: slow\nsteps: [{ id: a, run: { local: true, script: \"\(script)\", effect: reads } }]\n"
            _ = try Selfheal.write(runbook, "slow.yaml", in: site.host.directory)
            let run = try Running(site.host.project.arguments(["run", "slow.yaml"]))
            try await site.daemon.writes("of 'slow' started")
            run.signal(SIGKILL)
            _ = try await run.end()
            _ = try await site.host.project.run("status")
            _ = try Selfheal.write("", "go", in: site.host.directory)
            try await waitUntil("the page") {
                site.pager.accepted.contains { $0.text.contains("slow needs an operator") }
            }
        }
    }
}
