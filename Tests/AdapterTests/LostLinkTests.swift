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
import Testing

/// Tests stopping a command while the connection to its host is down, against a real sshd.
@Suite struct LostLinkTests {
    private let directory = "/tmp/selfheal-link-\(UUID().uuidString.prefix(8))"
    private let server: TestServer
    private let node: Node
    private let client: SSHClient
    private let memory = FakeIncarnations(isFresh: true)

    init() async throws {
        self.client = try SSHClient()
        try FileManager.default.createDirectory(atPath: self.directory, withIntermediateDirectories: true)
        self.server = try await TestServer(home: self.directory)
        var node = Node(name: "alpha", host: "127.0.0.1", roles: [])
        node.ssh = SSHAccess(
            address: "127.0.0.1",
            port: Int(self.server.port),
            user: NSUserName(),
            hostKeys: [try String(contentsOf: self.server.file("host_ed25519.pub"), encoding: .utf8)],
            identityFile: self.server.file("user").path
        )
        self.node = node
    }

    private func runner(stop: Duration = .seconds(60), slack: Duration = .seconds(60)) -> ReceiptCommandRunner {
        var timeLimit = ReceiptCommandRunner.RetrySettings()
        timeLimit.stop = stop
        timeLimit.slack = slack
        return ReceiptCommandRunner(
            client: self.client,
            term: Term(1),
            family: "link",
            localDirectory: "\(self.directory)/local",
            memory: self.memory,
            timeLimit: timeLimit
        )
    }

    private func act(timeout: Milliseconds) -> Action {
        Action(
            effect: "run.step.alpha.1.0",
            step: "step",
            target: "alpha",
            attempt: 1,
            command: .arguments(["sh", "-c", "echo $$ >'\(self.directory)/pid'; while :; do sleep 1; done"]),
            summary: "stay",
            effectClass: .changes,
            repeating: .guarded,
            timeout: timeout,
            requestedAt: SystemWallClock().now
        )
    }

    /// Logs in and prepares the receipts, so that a short timeout is not used up before its command begins.
    ///
    /// It uses a runner of its own, because `slack` also limits the login.
    private func connect() async throws {
        let runner = self.runner()
        var act = self.act(timeout: .minutes(2))
        (act.effect, act.command) = ("run.connect.alpha.1.0", .arguments(["true"]))
        try #require(await runner.run(act, on: self.node) { _ in }.ending == .exited(status: 0))
    }

    private func pid() async throws -> pid_t {
        let end = ContinuousClock.now + .seconds(90)
        while ContinuousClock.now < end {
            let text = try? String(contentsOfFile: "\(self.directory)/pid", encoding: .utf8)
            if let pid = text.flatMap({ pid_t($0.trimmingCharacters(in: .whitespacesAndNewlines)) }) {
                return pid
            }
            try await Task.sleep(for: .milliseconds(5))
        }
        throw TestServer.Failure(description: "the command did not begin")
    }

    private func clean() {
        try? FileManager.default.removeItem(atPath: self.directory)
    }

    @Test func `a stop is retried while the link is down, and confirmed when it is back`() async throws {
        defer { self.clean() }
        let runner = self.runner()
        let act = self.act(timeout: .minutes(10))
        async let report = runner.run(act, on: self.node) { _ in }
        let pid = try await self.pid()
        self.server.stop()
        async let stopped: Void = runner.stop(act.effect)
        // The command keeps running without the connection.
        #expect(kill(pid, 0) == 0)
        try await self.server.start()
        await stopped
        #expect(await report.ending == .stopped)
        #expect(kill(pid, 0) != 0)
    }

    @Test func `a stop is in doubt if the link stays down, and warns that the command may run`() async throws {
        defer { self.clean() }
        let runner = self.runner(stop: .seconds(3))
        let act = self.act(timeout: .minutes(10))
        async let report = runner.run(act, on: self.node) { _ in }
        let pid = try await self.pid()
        defer { kill(pid, SIGKILL) }
        self.server.stop()
        await runner.stop(act.effect)
        guard case .inDoubt(let reason, mayStillRun: true) = await report.ending else {
            Issue.record("nobody can know that it is gone")
            return
        }
        #expect(reason.contains("signalled to stop") && reason.contains("its exit could not be confirmed"))
        #expect(kill(pid, 0) == 0)
    }

    @Test func `a timeout while the link is down is confirmed when the link is back`()
        async throws
    {
        defer { self.clean() }
        let runner = self.runner()
        try await self.connect()
        let act = self.act(timeout: .seconds(8))
        async let report = runner.run(act, on: self.node) { _ in }
        let pid = try await self.pid()
        self.server.stop()
        // The host stops the command on its own.
        let end = ContinuousClock.now + .seconds(60)
        while kill(pid, 0) == 0 {
            try #require(ContinuousClock.now < end)
            try await Task.sleep(for: .milliseconds(20))
        }
        try await self.server.start()
        #expect(await report.ending == .timedOut)
    }

    @Test func `a timeout is in doubt if the link stays down`() async throws {
        defer { self.clean() }
        let runner = self.runner(stop: .seconds(1), slack: .seconds(1))
        try await self.connect()
        let act = self.act(timeout: .seconds(8))
        async let report = runner.run(act, on: self.node) { _ in }
        _ = try await self.pid()
        self.server.stop()
        guard case .inDoubt(let reason, mayStillRun: true) = await report.ending else {
            Issue.record("nobody could ask the host")
            return
        }
        #expect(reason.contains("could not be queried in time"))
    }
}
