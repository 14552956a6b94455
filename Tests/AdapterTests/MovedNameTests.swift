// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import HostCommands
import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import SSHClient
import ServerFixtures
import Synchronization
import SystemIO
import TestSupport
import Testing

/// Tests a name that moves between two machines, which are two addresses of a real sshd with separate homes.
@Suite final class MovedNameTests: Sendable {
    private let directory = "/tmp/selfheal-moved-\(UUID().uuidString.prefix(8))"
    private let server: TestServer
    /// The address of `db.test`, or `nil` while DNS is down.
    private let address = Mutex<String?>("127.0.0.1")
    private let memory = FakeIncarnations()

    init() async throws {
        try FileManager.default.createDirectory(atPath: "\(self.directory)/other", withIntermediateDirectories: true)
        self.server = try await TestServer(
            options: [
                "MaxStartups 100", "ListenAddress 127.0.0.2", "ListenAddress 127.0.0.3", "Match LocalAddress 127.0.0.2",
                "SetEnv SHLVL=2 HOME=\(self.directory)/other",
            ],
            home: self.directory
        )
    }

    deinit {
        try? FileManager.default.removeItem(atPath: self.directory)
    }

    private func move(to address: String?) {
        self.address.withLock { $0 = address }
    }

    private func client() throws -> SSHClient {
        var configuration = SSHClient.Configuration()
        configuration.lookup = { [weak self] _ in
            self?.address.withLock { $0 }.map { NameLookup.resolve($0, port: 0, limit: 1) } ?? .failed("DNS is down")
        }
        return try SSHClient(configuration)
    }

    private func runner(_ client: SSHClient, isNewRun: Bool = false) -> ReceiptCommandRunner {
        ReceiptCommandRunner(
            client: client,
            term: Term(1),
            family: "moved",
            localDirectory: "\(self.directory)/local",
            memory: isNewRun ? FakeIncarnations() : self.memory
        )
    }

    private func node() throws -> Node {
        var node = Node(name: "db", host: "db.test", roles: [])
        node.ssh = SSHAccess(
            address: "db.test",
            port: Int(self.server.port),
            user: NSUserName(),
            hostKeys: [try String(contentsOf: self.server.file("host_ed25519.pub"), encoding: .utf8)],
            identityFile: self.server.file("user").path
        )
        return node
    }

    /// Returns a command that prints the server's address.
    private func act(
        _ effect: EffectClass = .changes,
        repeating: RepeatPolicy = .guarded,
        then rest: String = ""
    ) -> Action {
        Action(
            effect: EffectID("run.step.db.1.\(UUID().uuidString.prefix(8))"),
            step: "step",
            target: "db",
            attempt: 1,
            command: .arguments(["sh", "-c", "set -- $SSH_CONNECTION; printf %s $3; \(rest)"]),
            summary: "where",
            effectClass: effect,
            repeating: repeating,
            timeout: .minutes(2),
            requestedAt: SystemWallClock().now
        )
    }

    @Test(arguments: [RepeatPolicy.guarded, .never])
    func `a change follows the name at once, and otherwise keeps its connection`(repeating: RepeatPolicy) async throws {
        let client = try self.client()
        for address in ["127.0.0.1", "127.0.0.1", "127.0.0.2"] {
            self.move(to: address)
            let report = try await self.runner(client, isNewRun: true).run(
                self.act(repeating: repeating),
                on: self.node()
            ) { _ in }
            #expect(report.standardOutput == address)
        }
        #expect(client.counters.sessionsOpened == 2)
    }

    @Test func `without DNS a change is refused, and reading goes on`() async throws {
        let (runner, node) = try (self.runner(self.client()), self.node())
        #expect(await runner.run(self.act(), on: node) { _ in }.ending == .exited(status: 0))
        self.move(to: nil)
        let refused = "\(await runner.run(self.act(), on: node) { _ in }.ending)"
        #expect(refused.hasPrefix("notSent") && refused.contains("DNS is down"))
        #expect(await runner.run(self.act(.reads), on: node) { _ in }.standardOutput == "127.0.0.1")
    }

    @Test func `a running command is stopped where it runs, and its run does not continue elsewhere`() async throws {
        let (runner, node) = try (self.runner(self.client()), self.node())
        let act = self.act(then: "touch ~/began; sleep 100")
        async let report = runner.run(act, on: node) { _ in }
        try await waitUntil("the command") { FileManager.default.fileExists(atPath: "\(self.directory)/began") }
        self.move(to: "127.0.0.2")
        #expect("\(await runner.run(self.act(), on: node) { _ in }.ending)".hasPrefix("notSent"))
        self.server.killConnections()
        await runner.stop(act.effect)
        #expect(await report.ending == .stopped)
    }

    @Test func `a restarted engine reads the receipt where the command ran`() async throws {
        let (act, node) = (self.act(), try self.node())
        _ = try await self.runner(self.client()).run(act, on: node) { _ in }
        self.move(to: "127.0.0.2")
        #expect(try await self.runner(self.client()).inquire(act, on: node).standardOutput == "127.0.0.1")
    }

    @Test func `a machine that has lost its old address is asked at the new one`() async throws {
        let (act, node) = (self.act(), try self.node())
        self.move(to: "127.0.0.3")
        _ = try await self.runner(self.client()).run(act, on: node) { _ in }
        self.server.stop()
        let file = self.server.file("sshd_config")
        try String(contentsOf: file, encoding: .utf8).replacing("ListenAddress 127.0.0.3", with: "")
            .write(to: file, atomically: true, encoding: .utf8)
        try await self.server.start()
        self.move(to: "127.0.0.1")
        #expect(try await self.runner(self.client()).inquire(act, on: node).standardOutput == "127.0.0.3")
    }

    @Test func `a change opens a new tunnel to a name, and follows the name of the jump host`() async throws {
        let client = try self.client()
        var (jump, host) = try (self.server.host(), self.server.host())
        jump.address = "db.test"
        (host.address, host.jumps) = ("localhost", [jump])
        func connection(isChange: Bool) async throws -> [UInt8] {
            let located = try await client.locate(host, forChange: isChange)
            return try await client.run("echo $SSH_CONNECTION", on: located, timeout: .seconds(60)).standardOutput
        }
        let (probe, change) = try await (connection(isChange: false), connection(isChange: true))
        #expect(probe != change)
        #expect(try await connection(isChange: false) == change)
        try await waitUntil("the end of the old tunnel") { client.counters.sessionsClosed == 1 }
        #expect(client.counters.sessionsOpened == 3)
        self.move(to: "127.0.0.2")
        _ = try await connection(isChange: true)
        #expect(try self.server.log().contains(" on 127.0.0.2 port"))
    }
}
