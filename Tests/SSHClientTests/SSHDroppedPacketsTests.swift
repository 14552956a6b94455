// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import SSHClient
import ServerFixtures
import Testing

/// Tests a network that drops packets, so that a peer disappears silently and nothing is acknowledged.
///
/// Each test has its own network namespace, with an sshd and a packet filter. If namespaces cannot be
/// created, the tests are reported as skipped, and `SSHLivenessTests` covers the same behaviour with a frozen sshd.
@Suite(
    .enabled("a network of its own needs root, and the programs unshare, nsenter, ip and nft") {
        await canFilterInPrivateNetwork()
    }
)
struct SSHDroppedPacketsTests {
    // Drop all packets under a running command. The allowed time is far longer than detection takes, and far shorter
    // than the command's timeout.
    @Test(arguments: DroppingNetwork.Direction.allCases)
    func `a peer behind dropped packets is disconnected, and reconnected when they pass`(
        direction: DroppingNetwork.Direction
    ) async throws {
        let network = try await DroppingNetwork()
        let server = try await TestServer(network: network)
        var configuration = SSHClient.Configuration()
        configuration.deadPeerAfter = .seconds(3)
        // The client's thread opens its sockets, so it must start in the namespace.
        let client = try await network.enter { [configuration] in try SSHClient(configuration) }
        let host = try server.host()
        let watch = OutputWaiter()
        async let error = sshError { () throws(SSHError) in
            try await client.run(
                "echo here; exec sleep 600",
                on: host,
                timeout: .seconds(600),
                onOutput: watch.handler
            )
        }
        _ = await watch.first()
        let start = ContinuousClock.now
        try await network.drop(direction, port: server.port)
        let doubt = try #require(await error)
        #expect(ContinuousClock.now - start < .seconds(60))
        #expect(doubt.code == .connectionLost)
        #expect(doubt.commandMayHaveStarted)
        #expect(client.counters.sessionsClosed == 1)
        // A new connection times out, which is distinguished from a refused one.
        var patient = host
        patient.connectTimeout = .seconds(2)
        let unreached = await sshError { () throws(SSHError) in
            try await client.run("true", on: patient, timeout: .seconds(30))
        }
        #expect(unreached?.code == .timedOut(.connect))
        #expect(unreached?.commandMayHaveStarted == false)
        try await network.pass()
        #expect(try await client.run("true", on: host, timeout: .seconds(60)).succeeded)
        await client.shutDown()
        server.stop()
    }
}
