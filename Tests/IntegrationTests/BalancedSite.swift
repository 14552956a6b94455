// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Three nginx servers behind HAProxy, each of which answers with its name.
enum BalancedSite {
    static let servers = ["web1", "web2", "web3"]

    static func write(nginx name: String, port: UInt16, isBroken: Bool = false, on host: ServiceHost) throws {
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
    static func drained(on host: ServiceHost) async throws -> [String] {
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
    static func startSite(on host: ServiceHost, ports: [UInt16]) async throws {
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
    static func answers(at port: UInt16) async throws -> [String] {
        let text = try await self.output(
            of: "for n in 1 2 3 4 5 6; do curl -fs --noproxy '*' -m 9 127.0.0.1:\(port); echo; done"
        )
        return Set(text.split(separator: "\n", omittingEmptySubsequences: false).dropLast().map(String.init)).sorted()
    }
}
