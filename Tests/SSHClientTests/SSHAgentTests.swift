// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import SSHClient
import ServerFixtures
import TestSupport
import Testing

/// A real ssh-agent, which is stopped on deinitialization.
final class TestAgent: Sendable {
    let socket: String
    private let process: TestProcess

    init(in directory: URL) async throws {
        self.socket = directory.appending(path: "agent").path
        self.process = try TestProcess("/usr/bin/ssh-agent", ["-D", "-a", self.socket])
        // The socket file exists shortly before the agent listens. Once it does, 'ssh-add -l' exits with 1, meaning no
        // keys.
        let question = ["SSH_AUTH_SOCK=\(self.socket)", "ssh-add", "-l"]
        try await waitUntil("the ssh-agent to answer") { try await runProgram("/usr/bin/env", question) == 1 }
    }

    deinit {
        self.stop()
    }

    func add(_ path: String) async throws {
        try await TestServer.run("/usr/bin/env", ["SSH_AUTH_SOCK=\(self.socket)", "ssh-add", "-q", path])
    }

    func signal(_ signal: Int32) {
        self.process.signal(signal)
    }

    func stop() {
        self.process.stop()
    }
}

@Suite struct SSHAgentTests {
    let client: SSHClient

    init() throws {
        self.client = try SSHClient()
    }

    private func refusal(by host: SSHHost) async throws -> SSHError {
        let error = await sshError { () throws(SSHError) in
            try await self.client.run("true", on: host, timeout: .seconds(30))
        }
        let refusal = try #require(error)
        #expect(!refusal.commandMayHaveStarted)
        return refusal
    }

    @Test(arguments: ["ed25519", "ecdsa", "rsa"])
    func `an agent authenticates with only the named key`(type: String) async throws {
        let server = try await TestServer()
        let agent = try await TestAgent(in: server.directory)
        try await server.makeKey("stranger", type: "ed25519")
        try await server.makeKey("mine", type: type)
        try server.authorize("mine")
        try await agent.add(server.file("stranger").path)
        try await agent.add(server.file("mine").path)
        var host = try server.host()
        host.identity = .agent(socket: agent.socket, publicKey: try server.publicKey("mine"))
        for _ in 0..<3 {
            #expect(try await self.client.run("true", on: host, timeout: .seconds(30)).succeeded)
        }
        #expect(self.client.counters.sessionsOpened == 1)
        #expect(try !server.log().contains(try server.publicKey("stranger").fingerprint))
        #expect(try server.log().contains(try server.publicKey("mine").fingerprint))
    }

    @Test func `a key that the agent does not have is named`() async throws {
        let server = try await TestServer()
        let agent = try await TestAgent(in: server.directory)
        var host = try server.host()
        host.identity = .agent(socket: agent.socket, publicKey: try server.publicKey("user"))
        let error = try await self.refusal(by: host)
        #expect(error.code == .agentUnavailable)
        #expect(error.message.contains(try server.publicKey("user").fingerprint), "\(error.message)")
        try await agent.add(server.file("user").path)
        #expect(try await self.client.run("true", on: host, timeout: .seconds(30)).succeeded)
    }

    @Test func `an unavailable agent is reported`() async throws {
        let server = try await TestServer()
        var host = try server.host()
        host.identity = .agent(socket: "/nonexistent/agent", publicKey: try server.publicKey("user"))
        let error = try await self.refusal(by: host)
        #expect(error.code == .agentUnavailable)
        #expect(error.message.contains("/nonexistent/agent"), "\(error.message)")
    }

    @Test func `a key that the host does not know is refused with the agent, too`() async throws {
        let server = try await TestServer()
        let agent = try await TestAgent(in: server.directory)
        try await server.makeKey("stranger", type: "ed25519")
        try await agent.add(server.file("stranger").path)
        var host = try server.host()
        host.identity = .agent(socket: agent.socket, publicKey: try server.publicKey("stranger"))
        let error = try await self.refusal(by: host)
        #expect(error.code == .authenticationRefused)
    }

    @Test func `an agent that hangs delays no other host`() async throws {
        let server = try await TestServer()
        let agent = try await TestAgent(in: server.directory)
        try await agent.add(server.file("user").path)
        var slow = try server.host()
        slow.name = "slow"
        slow.identity = .agent(socket: agent.socket, publicKey: try server.publicKey("user"))
        slow.connectTimeout = .seconds(60)
        let quick = try server.host()
        agent.signal(SIGSTOP)
        let host = slow
        async let waiting = self.client.run("true", on: host, timeout: .seconds(60))
        #expect(try await self.client.run("true", on: quick, timeout: .seconds(10)).succeeded)
        agent.signal(SIGCONT)
        #expect(try await waiting.succeeded)
    }
}
