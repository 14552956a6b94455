// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Runs `examples/roll_web.yaml` again on three nginx servers behind HAProxy, after it has left one drained.
@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct LeftDrainedTests {
    @Test func `a drain outlives its run and the daemon, and a second run asks before it drains the last server`()
        async throws
    {
        let (host, reserved) = (try await ServiceHost(), try (0..<4).map { _ in try ClosedPort() })
        defer { withExtendedLifetime(reserved) { host.stop() } }
        let (project, ports) = (host.project, reserved.map(\.port))
        try await BalancedSite.startSite(on: host, ports: ports)
        let roll = [
            "run", "\(Selfheal.repository)/examples/roll_web.yaml", "--param", "socket=\(host.directory)/admin",
        ]

        try BalancedSite.write(nginx: "web2", port: ports[1], isBroken: true, on: host)
        let failed = try await Selfheal.run(project.arguments(roll))
        try #require(failed.status == 1, "\(failed)")
        try BalancedSite.write(nginx: "web2", port: ports[1], on: host)
        try await host.control("start", "web2")
        try await host.control("stop", "web3")

        let daemon = try Running(project.arguments(["serve"]))
        defer { daemon.signal(SIGKILL) }
        try await waitUntil("the daemon") { try await project.run("why").status == 0 }
        let status = try await project.run("status")
        #expect(status.output.contains("web2") && status.output.contains("drained"), "\(status)")

        let second = try Running(project.arguments(roll + ["--exclude", "web3"]))
        defer { second.signal(SIGKILL) }
        try await second.says("web1 is the last node of the role 'web' in service")
        #expect(try await BalancedSite.drained(on: host) == ["web2"])
        let id = String(try #require(second.complaint.firstMatch(of: /run (\S+):/)).1)
        let asking = try await project.run("status")
        #expect(asking.output.contains("Take it out anyway? To go on: selfheal resume \(id)"), "\(asking)")
        #expect(try await project.run("resume", id).status == 0)
        let ended = try await second.end()
        #expect(ended.status == 0, "\(ended)")
        #expect(try await BalancedSite.drained(on: host) == [])
        #expect(try await !project.run("maintenance", "list").output.contains("web2"))
    }
}
