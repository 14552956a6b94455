// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Runs `examples/roll_web.yaml` over a real sshd on three nginx servers behind HAProxy.
@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct RollingRetryTests {
    @Test func `a rolling restart that failed on the second server is finished by a retry, across a pause and a crash`()
        async throws
    {
        let (host, reserved) = (try await ServiceHost(), try (0..<4).map { _ in try ClosedPort() })
        defer { withExtendedLifetime(reserved) { host.stop() } }
        let (project, ports) = (host.project, reserved.map(\.port))
        try await BalancedSite.startSite(on: host, ports: ports)
        func serve() async throws -> Running {
            let daemon = try Running(project.arguments(["serve"]))
            try await waitUntil("the daemon") { try await project.run("why").status == 0 }
            return daemon
        }
        var daemon = try await serve()
        defer { daemon.signal(SIGKILL) }

        try BalancedSite.write(nginx: "web2", port: ports[1], isBroken: true, on: host)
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
        #expect(try await BalancedSite.drained(on: host) == ["web2"])
        #expect(try await BalancedSite.answers(at: ports[3]) == ["web1", "web3"])

        try BalancedSite.write(nginx: "web2", port: ports[1], on: host)
        let hold = try Selfheal.write("", "hold", in: host.directory)
        let retry = try Running(project.arguments(["retry", first, "--yes"]))
        defer { retry.signal(SIGKILL) }
        try await retry.says("restart web on web2: sending")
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
        #expect(try await BalancedSite.drained(on: host) == ["web2"] && host.ledger.count == 3)
        #expect(try await project.run("resume", second).status == 0)
        try await daemon.writes("ended as succeeded")
        try await waitUntil("the failure's problem to close") { try await project.run("status").status == 0 }

        #expect(host.ledger == ["restart web1", "restart web2", "restart web2", "restart web3"])
        #expect(try await BalancedSite.drained(on: host) == [])
        #expect(try await BalancedSite.answers(at: ports[3]) == BalancedSite.servers)
    }
}
