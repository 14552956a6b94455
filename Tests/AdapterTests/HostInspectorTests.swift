// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Doctor
import DoctorChecks
import Foundation
import HostCommands
import RunPlan
import RunVocabulary
import SSHClient
import ServerFixtures
import Testing

/// Tests hosts in every bad state that can be reproduced, each with a real sshd.
@Suite struct HostInspectorTests {
    private func node(
        _ server: TestServer,
        name: NodeName = "alpha",
        port: UInt16? = nil,
        hostKey: String = "host_ed25519",
        identity: String = "user"
    ) throws -> Node {
        let key = try String(contentsOf: server.file("\(hostKey).pub"), encoding: .utf8)
        var node = Node(name: name, host: "127.0.0.1", roles: [])
        node.ssh = SSHAccess(
            address: "127.0.0.1",
            port: Int(port ?? server.port),
            user: NSUserName(),
            hostKeys: [key.split(separator: " ").prefix(2).joined(separator: " ")],
            identityFile: server.file(identity).path
        )
        return node
    }

    private func visit(_ nodes: [Node], limit: Milliseconds = .seconds(30)) async throws -> [HostFinding] {
        let client = try SSHClient()
        let facts = await HostInspector(client: client, limit: limit).visit(nodes, family: nil)
        await client.shutDown()
        return facts.map { HostFinding($0) }
    }

    private func visit(_ node: Node) async throws -> HostFinding {
        try #require(await self.visit([node]).first)
    }

    /// Returns the first check that failed.
    ///
    /// Earlier checks passed, and later ones are unknown.
    private func stop(_ host: HostFinding) -> HostCheck? {
        HostCheck.allCases.first { host.marks[$0]?.grade == .wrong }
    }

    /// Returns a server with its own home directory, so that the account's real receipts are not inspected.
    private func server(saying words: String = "") async throws -> (TestServer, home: URL) {
        let directory = FileManager.default.temporaryDirectory.appending(path: "selfheal-home-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        let command = "ForceCommand \(words)HOME=\(directory.path) sh -c \"$SSH_ORIGINAL_COMMAND\""
        return (try await TestServer(options: [command]), directory)
    }

    @Test func `a healthy host passes, and nothing is created on it`() async throws {
        let (server, home) = try await self.server()
        defer { try? FileManager.default.removeItem(at: home) }
        let host = try await self.visit(try self.node(server))
        #expect(host.grade == .fine, "\(host)")
        #expect(host.marks.count == HostCheck.allCases.count)
        #expect(host.marks[.receipts]?.word == "not yet")
        #expect(try FileManager.default.contentsOfDirectory(atPath: home.path).isEmpty)
    }

    @Test func `a closed port fails the connection check`() async throws {
        let server = try await TestServer()
        let host = try await self.visit(try self.node(server, port: try ClosedPort.reserve()))
        #expect(self.stop(host) == .tcp)
        #expect(host.marks[.name]?.word == "ok")
        #expect(host.findings.first?.remedy?.contains("sshd is running there") == true, "\(host)")
    }

    @Test func `an unresolvable name fails the name check`() async throws {
        let server = try await TestServer()
        var node = try self.node(server)
        node.ssh?.address = "no-such-host.invalid"
        #expect(self.stop(try await self.visit(node)) == .name)
    }

    @Test func `a host key that differs from the pinned one fails the key check`() async throws {
        let server = try await TestServer()
        try await server.makeKey("stranger", type: "ed25519")
        let host = try await self.visit(try self.node(server, hostKey: "stranger"))
        #expect(self.stop(host) == .key)
        #expect(host.marks[.tcp]?.word == "ok" && host.marks[.login] == nil)
        #expect(host.findings.first?.detail.contains("differs from the pinned one") == true, "\(host)")
    }

    @Test func `a rejected key fails the login check`() async throws {
        let server = try await TestServer()
        try await server.makeKey("outsider", type: "ed25519")
        let host = try await self.visit(try self.node(server, identity: "outsider"))
        #expect(self.stop(host) == .login)
        #expect(host.findings.first?.remedy?.contains("authorized_keys") == true, "\(host)")
    }

    @Test func `a missing key file fails the login check`() async throws {
        let server = try await TestServer()
        #expect(self.stop(try await self.visit(try self.node(server, identity: "nothing"))) == .login)
    }

    @Test func `an account that runs no commands fails the shell check`() async throws {
        let server = try await TestServer(options: ["ForceCommand echo This account is not available; exit 1"])
        let host = try await self.visit(try self.node(server))
        #expect(self.stop(host) == .shell)
        #expect(host.findings.first?.detail.contains("This account is not available") == true, "\(host)")
    }

    @Test(arguments: ["fish", "tcsh"])
    func `a login shell that is not POSIX passes the shell check`(shell: String) async throws {
        let command = #"ForceCommand SHELL=/usr/bin/\#(shell) \#(shell) -c "$SSH_ORIGINAL_COMMAND""#
        let server = try await TestServer(options: [command])
        let host = try await self.visit(try self.node(server))
        #expect(self.stop(host) == nil, "\(host)")
    }

    @Test func `login output is not parsed as a response`() async throws {
        let (server, home) = try await self.server(saying: "echo hello 1; echo answer refused shell x; ")
        defer { try? FileManager.default.removeItem(at: home) }
        #expect(try await self.visit(try self.node(server)).grade == .fine)
    }

    @Test func `a receipt directory that cannot be created is reported`() async throws {
        let (server, home) = try await self.server()
        defer { try? FileManager.default.removeItem(at: home) }
        // A plain file prevents even root from creating the directory.
        try Data().write(to: home.appending(path: ".selfheal"))
        let host = try await self.visit(try self.node(server))
        #expect(self.stop(host) == .receipts)
        #expect(host.findings.first?.detail.contains(home.path) == true, "\(host)")
    }

    @Test func `a missing setsid is reported`() async throws {
        let bin = FileManager.default.temporaryDirectory.appending(path: "selfheal-bin-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: bin, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: bin) }
        for program in ["sh", "cat", "date", "df", "tail"] {
            try FileManager.default.createSymbolicLink(
                atPath: bin.appending(path: program).path,
                withDestinationPath: "/bin/\(program)"
            )
        }
        let server = try await TestServer(options: [#"ForceCommand PATH=\#(bin.path) sh -c "$SSH_ORIGINAL_COMMAND""#])
        let host = try await self.visit(try self.node(server))
        #expect(self.stop(host) == .needs)
        #expect(host.findings.first?.detail.contains("setsid") == true, "\(host)")
    }

    @Test func `an unresponsive host times out without delaying the others`() async throws {
        let (server, home) = try await self.server()
        defer { try? FileManager.default.removeItem(at: home) }
        let silent = try Listener(backlog: 8)
        let begin = ContinuousClock.now
        let hosts = try await self.visit(
            [
                try self.node(server, name: "silent", port: silent.port), try self.node(server, name: "good"),
            ],
            limit: .seconds(12)
        )
        #expect(hosts.map(\.node) == ["silent", "good"])
        #expect(hosts[1].grade == .fine)
        #expect(hosts[0].grade == .wrong)
        #expect(ContinuousClock.now - begin < .seconds(60))
    }

    @Test func `a node without SSH is skipped`() async throws {
        #expect(try await self.visit(Node(name: "bare", host: "127.0.0.1", roles: [])).grade == .note)
    }

    @Test func `hosts beyond the concurrency limit are all inspected`() async throws {
        let port = try ClosedPort.reserve()
        let server = try await TestServer()
        let nodes = try (0..<150).map { try self.node(server, name: NodeName("host\($0)"), port: port) }
        let hosts = try await self.visit(nodes)
        #expect(hosts.map(\.node) == nodes.map(\.name.text))
        #expect(hosts.allSatisfy { self.stop($0) == .tcp })
    }
}

@Suite struct LoadedLibraryTests {
    @Test(.enabled(if: FileManager.default.fileExists(atPath: "/usr/bin/dpkg-query"), "Debian has it"))
    func `the package of a loaded library is found, with its revision`() async throws {
        // This file reports no size, so it must be read to its end.
        let file = try #require(FileHandle(forReadingAtPath: "/proc/self/maps"))
        let maps = String(decoding: try #require(try file.readToEnd()), as: UTF8.self)
        let found = await LoadedLibraries(maps: maps).package(of: .libssh)
        guard case .debian(let name, let revision) = found else {
            Issue.record(
                "\(found)\n\(maps.split(separator: "\n").filter { $0.contains("libss") }.joined(separator: "\n"))"
            )
            return
        }
        #expect(name.hasPrefix("libssh"))
        #expect(!revision.text.isEmpty)
    }

    @Test func `a library that is not loaded has no package`() async {
        let facts = await LoadedLibraries(maps: "").package(of: .libyaml)
        #expect(facts == .unknown(because: "libyaml-0.so* is not loaded"))
    }

    @Test(.enabled(if: FileManager.default.fileExists(atPath: "/usr/bin/dpkg-query"), "Debian has it"))
    func `an unpackaged library is reported as such`() async {
        let maps = "7f0000000000-7f0000001000 r-xp 00000000 08:01 42  /opt/own/lib/libyaml-0.so.2.0.9\n"
        let facts = await LoadedLibraries(maps: maps).package(of: .libyaml)
        #expect(facts == .none(file: "/opt/own/lib/libyaml-0.so.2.0.9"))
    }
}
