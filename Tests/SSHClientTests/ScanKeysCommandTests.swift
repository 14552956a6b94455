// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import SSHClient
import ServerFixtures
import TestSupport
import Testing

/// Runs `selfheal inventory scan-keys` against a real sshd.
@Suite struct ScanKeysCommandTests {
    private static let scan = #""$SELFHEAL" inventory scan-keys --timeout 1m"#

    private let server: TestServer

    init() async throws {
        self.server = try await TestServer()
        try await self.importHosts("Host alpha\n Port \(self.server.port)")
    }

    private func importHosts(_ hosts: String) async throws {
        try self.write("\(hosts)\nHost *\n HostName 127.0.0.1\n IdentityFile user", to: "ssh_config")
        let imported = try await self.shell(#""$SELFHEAL" inventory import ssh_config > selfheal.yaml"#)
        try #require(imported.status == 0, "\(imported)")
    }

    private func write(_ text: String, to name: String) throws {
        try text.write(to: self.server.file(name), atomically: true, encoding: .utf8)
    }

    private func read(_ name: String) -> String? {
        try? String(contentsOf: self.server.file(name), encoding: .utf8)
    }

    private func shell(_ command: String) async throws -> (status: Int32, output: String) {
        let script = #"cd "$1" && export SELFHEAL="$2" && { \#(command); } </dev/null >output 2>&1"#
        let status = try await runProgram("/bin/sh", ["-c", script, "sh", self.server.directory.path, Selfheal.path])
        return (status, self.read("output") ?? "")
    }

    @Test func `a new key is pinned only after confirmation, and then commands run`() async throws {
        let fingerprint = try await self.shell("ssh-keygen -lf host_ed25519.pub").output.split(separator: " ")[1]
        let unattended = try await self.shell("echo y | \(Self.scan)")
        #expect(unattended.status == 1 && unattended.output.contains(fingerprint), "\(unattended)")
        let declined = try await self.shell("echo n | script -qec '\(Self.scan)' /dev/null")
        #expect(declined.status == 1 && self.read("known_hosts") == nil, "\(declined)")
        for _ in 0..<2 {
            let confirmed = try await self.shell("echo y | script -qec '\(Self.scan)' /dev/null")
            #expect(confirmed.status == 0, "\(confirmed)")
            #expect(self.read("known_hosts") == "[127.0.0.1]:\(self.server.port) \(try self.server.hostKey())\n")
        }
        #expect(try !self.server.log().contains("publickey"), "a scan does not log in")
        let probe = try await self.shell(#""$SELFHEAL" probe ssh alpha --command true --timeout 1m"#)
        #expect(probe.status == 0, "\(probe)")
    }

    @Test(arguments: [("", "ed25519"), ("", "ecdsa"), ("@revoked ", "")])
    func `a changed or revoked key is never pinned`(marker: String, type: String) async throws {
        if !type.isEmpty {
            try await self.server.makeKey("old", type: type)
        }
        let key = try type.isEmpty ? self.server.hostKey() : self.server.publicKey("old")
        let pinned = "\(marker)[127.0.0.1]:\(self.server.port) \(key)\n"
        try self.write(pinned, to: "known_hosts")
        let scan = try await self.shell("\(Self.scan) --yes")
        #expect(scan.status == 1 && scan.output.contains("CHANGED") && scan.output.contains(key.fingerprint), "\(scan)")
        #expect(self.read("known_hosts") == pinned)
    }

    @Test func `a host is scanned through its jump host, despite another that is down`() async throws {
        let (inner, closed) = (try await TestServer(), try ClosedPort())
        try await self.importHosts(
            "Host inner\n Port \(inner.port)\n ProxyJump gate:\(self.server.port)\nHost down\n Port \(closed.port)"
        )
        try self.write("# no newline", to: "known_hosts")
        let scan = try await self.shell("\(Self.scan) --yes")
        #expect(scan.status == 1 && scan.output.contains("failed   down"), "\(scan)")
        let lines = try [self.server, inner].map { "[127.0.0.1]:\($0.port) \(try $0.hostKey())\n" }
        #expect(self.read("known_hosts") == "# no newline\n" + lines.joined())
        withExtendedLifetime(closed) {}
    }
}
