// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import SSHClient
import ServerFixtures
import Testing

/// Tests peers that die silently.
@Suite struct SSHLivenessTests {
    private func client(deadPeerAfter limit: Duration) throws -> SSHClient {
        var configuration = SSHClient.Configuration()
        configuration.deadPeerAfter = limit
        return try SSHClient(configuration)
    }

    @Test func `a frozen sshd is disconnected although TCP still acknowledges`() async throws {
        let server = try await TestServer()
        let client = try self.client(deadPeerAfter: .seconds(3))
        let host = try server.host()
        let watch = OutputWaiter()
        async let error = sshError { () throws(SSHError) in
            try await client.run("echo here; exec sleep 60", on: host, timeout: .seconds(60), onOutput: watch.handler)
        }
        _ = await watch.first()
        server.signalAll(SIGSTOP)
        defer { server.signalAll(SIGCONT) }
        let start = ContinuousClock.now
        let doubt = try #require(await error)
        #expect(doubt.code == .connectionLost)
        #expect(doubt.commandMayHaveStarted)
        #expect(doubt.message.contains("did not respond"))
        #expect(ContinuousClock.now - start < .seconds(30))
    }

    @Test func `a long silent command is not mistaken for a dead peer`() async throws {
        let server = try await TestServer()
        let client = try self.client(deadPeerAfter: .milliseconds(600))
        let result = try await client.run("sleep 2; echo done", on: server.host(), timeout: .seconds(30))
        #expect(result.standardOutput == Array("done\n".utf8))
        #expect(client.counters.sessionsOpened == 1)
    }

    // Avoid a time limit, which a busy machine would miss. The other hosts must finish while the frozen one is still
    // pending.
    @Test func `a frozen host delays no other`() async throws {
        let frozen = try await TestServer()
        let other = try await TestServer()
        let client = try self.client(deadPeerAfter: .seconds(600))
        let host = try frozen.host()
        #expect(try await client.run("true", on: host, timeout: .seconds(60)).succeeded)
        frozen.signalAll(SIGSTOP)
        defer { frozen.signalAll(SIGCONT) }
        let waiting = Task {
            await sshError { () throws(SSHError) in
                try await client.run("true", on: host, timeout: .seconds(600))
            }
        }
        for _ in 0..<20 {
            #expect(try await client.run("true", on: other.host(), timeout: .seconds(120)).succeeded)
        }
        waiting.cancel()
        #expect(await waiting.value?.code == .cancelled)
    }
}
