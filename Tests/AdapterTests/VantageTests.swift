// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import Foundation
import MonitorProbes
import Probes
import RunActions
import RunCore
import RunPlan
import RunVocabulary
import SSHClient
import ServerFixtures
import TestSupport
import Testing

@testable import LiveProbes

/// Tests nodes that do not answer the daemon, and are probed from a vantage host over a real sshd.
@Suite struct VantageTests {
    @Test(
        .enabled("it needs a network namespace") { await canFilterInPrivateNetwork() },
        arguments: ["perl", "python3", "bash"]
    )
    func `a vantage host tells a refusal from its own lack of a route`(tool: String) async throws {
        let server = try ScriptedServer { _, _ in }
        defer { server.stop() }
        let closed = try ClosedPort()
        try await ProbeFixture.inDirectory { directory in
            for name in [tool, "timeout"] {
                try FileManager.default.createSymbolicLink(
                    atPath: "\(directory)/\(name)",
                    withDestinationPath: "/usr/bin/\(name)"
                )
            }
            func answer(_ port: UInt16, through wrapper: [String] = []) async throws -> String {
                let shell = ["/usr/bin/env", "PATH=\(directory)", "/bin/sh", "-c", LiveProbeRunner.vantageScript]
                let words = wrapper + shell + ["sh", "127.0.0.1", "\(port)", "30"]
                return try await Running(Array(words.dropFirst()), program: words[0]).end().output
            }
            #expect(try await answer(server.port) == "open\n")
            #expect(try await answer(closed.port) == (tool == "bash" ? "" : "refused\n"))
            #expect(try await answer(closed.port, through: ["/usr/bin/unshare", "--net"]) == "")
        }
    }

    @Test func `a node that accepts connections but does not respond stays unknown`() async throws {
        let silent = try ScriptedServer { connection, _ in connection.waitUntilClosed() }
        defer { silent.stop() }
        var node = ProbeFixture.node()
        node.ports["http"] = Int(silent.port)
        let question = HTTPProbeSpec(url: nil, port: "http", path: nil)
        node.monitors = [NodeMonitor(probe: .http(question), timeout: Milliseconds(300))]
        var inventory = Inventory(clusterName: "practice", clusterID: "", nodes: [node], services: [])
        inventory.vantage = ["nobody"]
        let (prober, client, transfer) = (try SocketProber(), try SSHClient(), CurlTransfer())
        let runner = LiveProbeRunner(prober: prober, client: client, transfer: transfer)
        // On the prober's thread, the timeout cannot pass while that thread waits to be woken.
        let facts = await Task(executorPreference: prober.executor) { [node, inventory] in
            await runner.healthCheck(at: node.name, by: "", in: inventory).facts
        }.value
        await transfer.shutdown()
        await client.shutDown()
        await prober.shutdown()
        #expect(facts["serving"] == nil && facts["health"] == nil, "\(facts)")
        #expect(facts.problemText.hasSuffix("; it accepts connections but does not respond"), "\(facts)")
    }
}
