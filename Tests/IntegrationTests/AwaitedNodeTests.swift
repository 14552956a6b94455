// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import TestSupport
import Testing

/// Restarts an nginx server that then listens on another port than its monitor asks.
@Suite(.enabled(if: getenv("SELFHEAL_INTEGRATION") != nil, "scripts/test runs it"))
struct AwaitedNodeTests {
    private static let runbook = """
        runbook: move
        targets: { web: { role: web } }
        steps: [{ run: { targets: "[web[0]]", service: web, do: restart } }]
        """

    @Test(arguments: [true, false])
    func `the wait names the monitor, and ends when that is corrected or the node is accepted`(
        corrects: Bool
    ) async throws {
        let (host, reserved) = (try await ServiceHost(), try (0..<5).map { _ in try ClosedPort() })
        defer { withExtendedLifetime(reserved) { host.stop() } }
        let (project, ports) = (host.project, reserved.map(\.port))
        try await BalancedSite.startSite(on: host, ports: ports)
        let daemon = try Running(project.arguments(["serve"]))
        defer { daemon.signal(SIGKILL) }
        try await waitUntil("the daemon") { try await project.run("why").status == 0 }

        try BalancedSite.write(nginx: "web1", port: ports[4], on: host)
        let run = try Running(
            project.arguments(["run", Selfheal.write(Self.runbook, "move.yaml", in: host.directory)])
        )
        defer { run.signal(SIGKILL) }
        try await run.says("web1 must be back first (monitor web")
        if corrects {
            let text = host.text(of: "selfheal.yaml").replacing("port: \(ports[0]),", with: "port: \(ports[4]),")
            _ = try Selfheal.write(text, "selfheal.yaml", in: host.directory)
        } else {
            let id = String(try #require(run.complaint.firstMatch(of: /resume (\S+) --skip/)).1)
            #expect(try await project.run("resume", id, "--skip").status == 0)
        }
        let ended = try await run.end()
        #expect(ended.status == 0 && "\(ended)".contains("not verified: web1") == !corrects, "\(ended)")
    }
}
