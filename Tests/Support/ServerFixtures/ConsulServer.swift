// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport

/// A real Consul agent in development mode on loopback ports, with its data in memory.
package final class ConsulServer {
    /// The program, from the `PATH` or from where `scripts/packages test` installs it.
    package static let program: String? = {
        let path = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":").map(String.init)
        return (path + ["\(Selfheal.repository)/.build/consul/bin"]).map { "\($0)/consul" }
            .first(where: FileManager.default.isExecutableFile)
    }()

    private let ports: [ClosedPort]
    private var process: TestProcess?

    package var url: String { "http://127.0.0.1:\(self.ports[0].port)" }

    /// Starts the agent, and waits until it has elected itself.
    ///
    /// With a token, it denies every request that does not have it.
    package init(token: String? = nil) async throws {
        self.ports = try (0..<3).map { _ in try ClosedPort() }
        let (http, server, gossip) = (self.ports[0].port, self.ports[1].port, self.ports[2].port)
        let settings = """
            disable_update_check = true
            connect { enabled = false }
            ports { dns = -1, grpc = -1, serf_wan = -1, http = \(http), server = \(server), serf_lan = \(gossip) }
            \(token.map { #"acl { enabled = true, default_policy = "deny", tokens { master = "\#($0)" } }"# } ?? "")
            """
        let options = [
            "agent", "-dev", "-node", "test", "-bind", "127.0.0.1", "-client", "127.0.0.1", "-hcl", settings,
        ]
        self.process = try TestProcess(Self.program ?? "consul", options)
        let login = token.map { ["-H", "X-Consul-Token: \($0)"] } ?? []
        let write = ["-fs", "--noproxy", "*", "-m", "5", "-X", "PUT", "\(self.url)/v1/kv/started"] + login
        try await waitUntil("Consul accepts a write") { try await runProgram("/usr/bin/curl", write) == 0 }
    }

    deinit {
        self.stop()
    }

    package func stop() {
        self.process.take()?.stop()
    }
}
