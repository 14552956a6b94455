// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Runs `examples/roll_web.yaml` over a real sshd on three nginx servers behind HAProxy.
@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "make test runs it"))
struct RollingRetryTests {
    private static let servers = ["web1", "web2", "web3"]

    private static func write(nginx name: String, port: UInt16, isBroken: Bool = false, on host: ServiceHost) throws {
        let paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map {
            "\($0)_temp_path \(host.directory)/\($0);"
        }
        let text = """
            daemon off; master_process off; pid \(host.directory)/\(name).nginx; error_log stderr;
            events {}
            http { access_log off; \(paths.joined()) server { listen 127.0.0.1:\(port); \(isBroken ? "retrun" : "return") 200 \(name); } }
            """
        _ = try Selfheal.write(text, "\(name).conf", in: host.directory)
    }

    private static func output(of script: String) async throws -> String {
        try await Running(["-c", script], program: "/bin/sh").end().output
    }

    /// Returns the servers that HAProxy does not have in the state `ready`.
    private static func drained(on host: ServiceHost) async throws -> [String] {
        let state = try await self.output(
            of: "echo 'show servers state web' | socat - UNIX-CONNECT:\(host.directory)/admin"
        )
        let lines: [Substring] = state.split(separator: "\n")
        let table: [[Substring]] = lines.map { $0.split(separator: " ") }
        let rows = table.filter { $0.count > 6 && $0[1] == "web" }
        try #require(rows.count == 3, "\(state)")
        return rows.filter { $0[6] != "0" }.map { String($0[3]) }
    }

    /// Starts the servers and the load balancer, whose port is the last one.
    private static func startSite(on host: ServiceHost, ports: [UInt16]) async throws {
        let directory = host.directory
        for (name, port) in zip(self.servers, ports) {
            try self.write(nginx: name, port: port, on: host)
            try await host.add(
                name,
                role: "web",
                port: port,
                command: ["/usr/sbin/nginx", "-e", "stderr", "-c", "\(directory)/\(name).conf"]
            )
        }
        let backend = zip(self.servers, ports).map { "  server \($0) 127.0.0.1:\($1)\n" }.joined()
        let balancer = """
            global
              stats socket \(directory)/admin level admin
            defaults
              mode http
              timeout connect 5s
              timeout client 5s
              timeout server 5s
            listen web
              bind 127.0.0.1:\(ports[3])
              balance roundrobin
            \(backend)
            """
        let file = try Selfheal.write(balancer, "haproxy.cfg", in: directory)
        try await host.add("lb", role: "balancer", port: ports[3], command: ["/usr/sbin/haproxy", "-db", "-f", file])
        // As under systemd, a restart fails if the configuration is invalid. It also waits while the file `hold` exists.
        let checks =
            "\nwhile [ -e hold ]; do sleep 0.05; done\n[ \"$1\" != restart ] || /usr/sbin/nginx -e stderr -qt -c \"$PWD/$2.conf\"\n"
        _ = try Selfheal.write(host.text(of: "service") + checks, "service", in: directory)
        try host.configure(
            """
            roles: { web: { service: web, monitor: { http: { port: main, path: / } } } }
            monitoring: { interval: 1s, timeout: 900ms }
            watch: { channels: [oncall], manual: ["\(Selfheal.repository)/examples/roll_web.yaml"] }
            """
        )
        try await waitUntil("all servers to answer") { try await self.answers(at: ports[3]) == self.servers }
    }

    /// Returns the names of the servers that answer six requests to the load balancer.
    private static func answers(at port: UInt16) async throws -> [String] {
        let text = try await self.output(
            of: "for n in 1 2 3 4 5 6; do curl -fs --noproxy '*' -m 9 127.0.0.1:\(port); echo; done"
        )
        return Set(text.split(separator: "\n", omittingEmptySubsequences: false).dropLast().map(String.init)).sorted()
    }

    @Test func `a rolling restart that failed on the second server is finished by a retry, across a pause and a crash`()
        async throws
    {
        let (host, reserved) = (try await ServiceHost(), try (0..<4).map { _ in try ClosedPort() })
        defer { withExtendedLifetime(reserved) { host.stop() } }
        let (project, ports) = (host.project, reserved.map(\.port))
        try await Self.startSite(on: host, ports: ports)
        func serve() async throws -> Running {
            let daemon = try Running(project.arguments(["serve"]))
            try await waitUntil("the daemon") { try await project.run("why").status == 0 }
            return daemon
        }
        var daemon = try await serve()
        defer { daemon.signal(SIGKILL) }

        try Self.write(nginx: "web2", port: ports[1], isBroken: true, on: host)
        let failed = try await project.run(
            "run",
            "\(Selfheal.repository)/examples/roll_web.yaml",
            "--param",
            "socket=\(host.directory)/admin"
        )
        let first = String(failed.output.prefix { $0 != " " })
        try #require(failed.status == 1 && host.ledger == ["restart web1", "restart web2"], "\(failed)")
        #expect(
            failed.complaint.contains("web2 may be down")
                && failed.complaint.contains("not cleaned up: 'Drain the server' for web2"),
            "\(failed)"
        )
        #expect(try await Self.drained(on: host) == ["web2"])
        #expect(try await Self.answers(at: ports[3]) == ["web1", "web3"])

        try Self.write(nginx: "web2", port: ports[1], on: host)
        let hold = try Selfheal.write("", "hold", in: host.directory)
        let retry = try Running(project.arguments(["retry", first, "--yes"]))
        defer { retry.signal(SIGKILL) }
        try await retry.says("restart web on web2: started")
        try await waitUntil("the second restart of web2") { host.ledger.count == 3 }
        let second = String(try #require(retry.complaint.firstMatch(of: /\nrun (\S+):/)).1)
        #expect(try await project.run("pause", second, "--reason", "checking web2").status == 0)
        daemon.signal(SIGKILL)
        _ = try await daemon.end()
        try FileManager.default.removeItem(atPath: hold)

        daemon = try await serve()
        try await waitUntil("the restart's result") {
            try await project.run("show", second).output.contains("✓ Restart the server · web2")
        }
        #expect(try await project.run("runs").output.contains("paused"))
        #expect(try await Self.drained(on: host) == ["web2"] && host.ledger.count == 3)
        #expect(try await project.run("resume", second).status == 0)
        try await daemon.writes("ended as succeeded")
        try await waitUntil("the failure's problem to close") { try await project.run("status").status == 0 }

        #expect(host.ledger == ["restart web1", "restart web2", "restart web2", "restart web3"])
        #expect(try await Self.drained(on: host) == [])
        #expect(try await Self.answers(at: ports[3]) == Self.servers)
    }
}
