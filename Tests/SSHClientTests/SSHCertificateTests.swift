// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import ServerFixtures
import Testing

@testable import SSHClient

extension TestServer {
    /// Signs `KEY.pub` with the key `authority`, which is created if it is missing.
    fileprivate func sign(
        _ key: String,
        by authority: String = "ca",
        type: String = "ed25519",
        _ options: [String]
    ) async throws {
        if !FileManager.default.fileExists(atPath: self.file(authority).path) {
            try await self.makeKey(authority, type: type)
        }
        let arguments =
            ["-q", "-s", self.file(authority).path, "-I", "test"] + options + [self.file("\(key).pub").path]
        try await Self.run("/usr/bin/ssh-keygen", arguments)
    }

    fileprivate func restart(adding line: String) async throws {
        self.stop()
        let text = try String(contentsOf: self.file("sshd_config"), encoding: .utf8)
        try (text + line + "\n").write(to: self.file("sshd_config"), atomically: true, encoding: .utf8)
        try await self.start()
    }

    /// Returns the server as a host that is trusted only through these known-hosts lines.
    fileprivate func host(knownBy lines: [String]) throws -> SSHHost {
        try lines.joined(separator: "\n").write(to: self.file("known_hosts"), atomically: true, encoding: .utf8)
        var host = try self.host(type: "ed25519")
        host.hostKeys = []
        host.knownHosts = self.file("known_hosts").path
        return host
    }

    fileprivate func certificate(_ key: String) throws -> SSHCertificate {
        try #require(SSHCertificate(line: String(contentsOf: self.file("\(key)-cert.pub"), encoding: .utf8)))
    }
}

/// Tests user and host certificates from ssh-keygen against a real sshd.
@Suite struct SSHCertificateTests {
    private func failure(_ host: SSHHost) async throws -> SSHError? {
        let client = try SSHClient()
        let error = await sshError { () throws(SSHError) in
            try await client.run("true", on: host, timeout: .seconds(60))
        }
        await client.shutDown()
        return error
    }

    @Test(arguments: ["ed25519", "ecdsa", "rsa"])
    func `a user certificate logs in from beside the key and from an agent`(type: String) async throws {
        let server = try await TestServer()
        try await server.makeKey("mine", type: type)
        try await server.sign("mine", ["-n", NSUserName()])
        try await server.restart(adding: "TrustedUserCAKeys \(server.file("ca.pub").path)")
        var host = try server.host(key: "mine")
        #expect(try await self.failure(host) == nil)

        let agent = try await TestAgent(in: server.directory)
        try await agent.add(server.file("mine").path)
        let line = try String(contentsOf: server.file("mine-cert.pub"), encoding: .utf8)
        #expect(try SSHPublicKey(keyOrCertificate: line) == server.publicKey("mine"))
        host.identity = .agent(socket: agent.socket, publicKey: try server.publicKey("mine"))
        #expect(try await self.failure(host) == nil)
    }

    @Test func `an expired user certificate is named, and does not keep an authorized key out`() async throws {
        let server = try await TestServer()
        try await server.makeKey("mine", type: "ed25519")
        try await server.sign("mine", ["-n", NSUserName(), "-V", "-2h:-1h"])
        try await server.restart(adding: "TrustedUserCAKeys \(server.file("ca.pub").path)")
        var host = try server.host(key: "mine")
        #expect(try await self.failure(host)?.message.contains("mine-cert.pub' expired") == true)
        try server.authorize("mine")
        #expect(try await self.failure(host) == nil)
        let agent = try await TestAgent(in: server.directory)
        try await agent.add(server.file("mine").path)
        host.identity = .agent(socket: agent.socket, publicKey: try server.publicKey("mine"))
        #expect(try await self.failure(host) == nil)
    }

    @Test(arguments: [("ed25519", "ed25519"), ("ecdsa", "rsa"), ("rsa", "ecdsa")])
    func `a host certificate is trusted, also behind a jump host`(authority: String, key: String) async throws {
        let server = try await TestServer(keyTypes: Array(Set(["ed25519", key])))
        try await server.sign("host_\(key)", type: authority, ["-h", "-n", "other,127.0.0.1", "-V", "-5m:+1h"])
        try await server.restart(adding: "HostCertificate \(server.file("host_\(key)-cert.pub").path)")
        let trust = "@cert-authority 127.0.0.* \(try server.publicKey("ca"))"
        var host = try server.host(knownBy: [trust])
        #expect(try await self.failure(host) == nil)
        host.jumps = [host]
        #expect(try await self.failure(host) == nil)
        // A stale pin does not hide the certificate.
        #expect(try await self.failure(server.host(knownBy: [trust, "127.0.0.1 \(server.publicKey("user"))"])) == nil)
    }

    @Test func `a host certificate that is revoked or from another authority is refused before login`() async throws {
        let server = try await TestServer(options: ["KexAlgorithms ecdh-sha2-nistp256"])
        try await server.sign("host_ed25519", ["-h", "-n", "127.0.0.1"])
        try await server.restart(adding: "HostCertificate \(server.file("host_ed25519-cert.pub").path)")
        let trust = "@cert-authority * \(try server.publicKey("ca"))"
        for name in ["ca.pub", "host_ed25519.pub", "host_ed25519-cert.pub"] {
            let line = try String(contentsOf: server.file(name), encoding: .utf8)
            #expect(
                try await self.failure(server.host(knownBy: [trust, "@revoked * \(line)"]))?.code == .revokedHostKey
            )
        }
        let unexpected = try server.host(knownBy: ["@cert-authority * \(server.publicKey("user"))"])
        #expect(try await self.failure(unexpected)?.message.contains("does not list as @cert-authority") == true)
        #expect(try !server.log().contains("Accepted publickey"))
    }

    @Test func `principals, validity, type and options of a host certificate are checked`() async throws {
        let server = try await TestServer()
        let cases: [(options: [String], problem: String?)] = [
            (["-h", "-n", "127.0.0.1"], nil), (["-h", "-n", "127.0.*"], nil), (["-h"], nil),
            (["-h", "-n", "127.0.0.11,alpha"], "not for '127.0.0.1'"), (["-h", "-V", "-2h:-1h"], "expired"),
            (["-h", "-V", "+1h:+2h"], "is not valid for another"), (["-n", "127.0.0.1"], "is a user certificate"),
            (["-h", "-O", "critical:future@example.com"], "critical options"),
        ]
        for (options, problem) in cases {
            try await server.sign("host_ed25519", options)
            let pins = HostKeyPins(authorities: [try server.publicKey("ca")])
            let refusal = HostCertificateCheck.refusal(
                of: try server.certificate("host_ed25519"),
                for: try server.host(),
                pins
            )
            #expect(problem.map { refusal?.message.contains($0) == true } ?? (refusal == nil), "\(options)")
        }
    }

    @Test(arguments: ["ed25519", "ecdsa", "rsa"])
    func `a certificate with any byte changed or missing is refused`(type: String) async throws {
        let server = try await TestServer()
        try await server.sign("host_ed25519", type: type, ["-h", "-n", "127.0.0.1"])
        let (host, blob) = (try server.host(), try server.certificate("host_ed25519").blob)
        let pins = HostKeyPins(authorities: [try server.publicKey("ca")])
        func isTrusted(_ blob: [UInt8]) -> Bool {
            SSHCertificate(blob: blob).map { HostCertificateCheck.refusal(of: $0, for: host, pins) == nil } ?? false
        }
        #expect(isTrusted(blob))
        for index in blob.indices {
            var changed = blob
            changed[index] ^= 1
            #expect(!isTrusted(changed) && !isTrusted(Array(blob[..<index])), "byte \(index)")
        }
    }

    @Test func `a server that never finishes its response is abandoned`() {
        var fetch = HostCertificateFetch()
        #expect(fetch.receive(Array("SSH-2.0-test\r\n".utf8) + [0xFF, 0xFF, 0xFF, 0xFF]) == .send([]))
        #expect(fetch.receive([UInt8](repeating: 0, count: 1 << 20)) == .failed("it sent more than 262144 bytes"))
    }
}
