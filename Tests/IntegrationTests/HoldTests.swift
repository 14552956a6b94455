// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Tests the holds of runs with a real sshd and web servers, by the commands that the host receives.
@Suite struct HoldTests {
    private static let runbooks = [
        "swap.yaml": """
        runbook: swap
        targets: { server: { nodes: [web1] } }
        steps:
          - { id: stop, run: { targets: server, service: web, do: stop } }
          - { id: ask, approve: { from: ["role:sre"], message: Swapped?, timeout: 15m, on_timeout: refused } }
          - { id: start, run: { targets: server, service: web, do: start } }
        """,
        "bounce.yaml": """
        runbook: bounce
        targets: { web: { role: web } }
        steps: [{ id: restart, run: { targets: web, service: web, do: restart } }]
        """,
        "gated.yaml": """
        runbook: gated
        targets: { web: { role: web } }
        steps:
          - { id: ask, approve: { from: ["role:sre"], message: Go?, timeout: 15m, on_timeout: refused } }
          - { id: stop, run: { targets: web, service: web, do: stop } }
          - { id: start, run: { targets: web, service: web, do: start } }
        """,
        "heal.yaml": """
        runbook: heal
        parameters: { node: { type: string } }
        targets:
          web: { role: web }
          chosen: { role: web, nodes: ["${{ parameters.node }}"] }
        triggers: [{ for_each: { as: n, in: web }, condition: n.health == 'down', parameters: { node: n.name }, for: 1s }]
        autonomy: automatic
        steps: [{ id: start, run: { targets: chosen, service: web, do: start } }]
        on_failure: [{ id: page, notify: { channels: [oncall], message: Failed. } }]
        """,
    ]

    private static func withSite(_ body: (ServiceHost) async throws -> Void) async throws {
        let (host, ports) = (try await ServiceHost(), [try ClosedPort(), try ClosedPort()])
        defer { withExtendedLifetime(ports) { host.stop() } }
        for (name, port) in zip(["web1", "web2"], ports) {
            let server = ["/usr/bin/busybox", "httpd", "-f", "-p", "127.0.0.1:\(port.port)", "-h", host.home]
            try await host.add(name, role: "web", port: port.port, command: server)
        }
        for (name, text) in self.runbooks {
            _ = try Selfheal.write(text + "\n", name, in: host.directory)
        }
        let listener = try ClosedPort()
        defer { withExtendedLifetime(listener) {} }
        try host.configure(
            """
            http: { listen: "127.0.0.1:\(listener.port)" }
            monitoring: { interval: 1s, down_after: 1, up_after: 1 }
            watch:
              runbooks: [heal.yaml]
              channels: [oncall]
              ask: { from: ["role:sre"] }
              panic_threshold: 100
              report_after: 1s
            """
        )
        try await body(host)
    }

    private static func serve(_ host: ServiceHost) async throws -> Running {
        let daemon = try Running(host.project.arguments(["serve"]))
        try await daemon.writes("listening on")
        return daemon
    }

    /// Starts `swap`, and returns it with its id once it has stopped web1.
    private static func swap(on host: ServiceHost) async throws -> (process: Running, id: String) {
        let run = try Running(host.project.arguments(["run", "swap.yaml"]))
        try await run.says("--digest ")
        return (run, String(try #require(run.complaint.firstMatch(of: /approve (\S+) \w+ --digest/)).1))
    }

    @Test func `the daemon heals other nodes, but not one that a run has stopped, even after a crash`() async throws {
        try await Self.withSite { host in
            let (foreground, run) = try await Self.swap(on: host)
            foreground.signal(SIGKILL)
            _ = try await foreground.end()
            let refused = try await host.project.run("run", "bounce.yaml")
            #expect(refused.status == 1 && "\(refused)".contains("web1 is held by run \(run)"), "\(refused)")
            #expect(try await host.project.run("maintenance", "end", "web1").status == 1)

            let daemon = try await Self.serve(host)
            defer { daemon.signal(SIGKILL) }
            try await daemon.writes("web1 is down")
            try await host.control("stop", "web2")
            try await daemon.writes("web2 is up")
            #expect(
                host.ledger == ["stop web1", "start web2"] && !host.notices.contains("web1 is down"),
                "\(host.notices)"
            )
            #expect(try await host.project.run("why", "heal").output.contains("web1 is held by run \(run) of 'swap'"))
            let declined = try await host.project.run("run", "bounce.yaml")
            #expect(declined.status != 0 && "\(declined)".contains("--force"), "\(declined)")

            #expect(try await host.project.run("approve", run).status == 0)
            try await daemon.writes("web1 is up")
            #expect(host.ledger == ["stop web1", "start web2", "start web1"])
            #expect(try await host.project.run("runs").output.components(separatedBy: " heal ").count == 2)
        }
    }

    @Test func `a node that a cancelled run has left down pages, and is started only with approval`() async throws {
        try await Self.withSite { host in
            let (foreground, run) = try await Self.swap(on: host)
            foreground.signal(SIGKILL)
            _ = try await foreground.end()
            let daemon = try await Self.serve(host)
            defer { daemon.signal(SIGKILL) }
            #expect(try await host.project.run("cancel", run).status == 0)
            try await waitUntil("a request for approval") { host.notices.contains("may be half upgraded") }
            try await waitUntil("the page") { host.notices.contains("and has been for") }
            #expect(host.notices.contains(". web1 was left down by run \(run)"), "\(host.notices)")
            #expect(host.notices.contains("'selfheal retry \(run)' continues that run"), "\(host.notices)")
            #expect(host.ledger == ["stop web1"])

            try await host.control("start", "web1")
            try await waitUntil("the hold is forgotten") {
                try await host.project.run("maintenance", "list").output.hasPrefix("no node is held")
            }
            #expect(host.ledger == ["stop web1"])
        }
    }

    @Test func `a run under way pauses at a node that another run has stopped, and goes on when it is back`()
        async throws
    {
        try await Self.withSite { host in
            let daemon = try await Self.serve(host)
            defer { daemon.signal(SIGKILL) }
            let gated = try Running(host.project.arguments(["run", "gated.yaml"]))
            try await gated.says("--digest ")
            let (swap, run) = try await Self.swap(on: host)
            try await host.approve(gated)
            try await gated.says("web1 is held by run \(run)")
            #expect(host.ledger == ["stop web1"])

            #expect(try await host.project.run("approve", run).status == 0)
            let (first, second) = (try await swap.end(), try await gated.end())
            #expect(first.status == 0 && second.status == 0, "\(gated.complaint)")
            #expect(host.ledger == ["stop web1", "start web1", "stop web1", "stop web2", "start web1", "start web2"])
        }
    }

    @Test func `a run can leave out the held nodes, and refuses to leave out an unknown one`() async throws {
        try await Self.withSite { host in
            try #require(
                try await host.project.run("maintenance", "start", "web1", "--for", "1h", "--reason", "disk").status
                    == 0
            )
            let unknown = try await host.project.run("run", "gated.yaml", "--exclude", "web9")
            #expect(unknown.status == 2 && "\(unknown)".contains("has no node 'web9'"), "\(unknown)")
            let run = try Running(host.project.arguments(["run", "gated.yaml", "--skip-held"]))
            try await host.approve(run)
            #expect(try await run.end().status == 0 && run.complaint.contains("left out: web1"), "\(run.complaint)")
            #expect(host.ledger == ["stop web2", "start web2"])
        }
    }

    @Test func `an operator's own hold does not block their run, and outlasts it`() async throws {
        try await Self.withSite { host in
            #expect(
                try await host.project.run("maintenance", "start", "web1", "--for", "1h", "--reason", "patch").status
                    == 0
            )
            let run = try await host.project.run("run", "bounce.yaml")
            #expect(run.status == 0 && host.ledger.sorted() == ["restart web1", "restart web2"], "\(run)")
            #expect(try await host.project.run("maintenance", "list").output.hasPrefix("web1 is held by ada"))
        }
    }
}
