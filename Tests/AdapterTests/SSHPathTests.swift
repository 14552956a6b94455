// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Doctor
import DoctorChecks
import Foundation
import HostCommands
import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import SSHClient
import ServerFixtures
import SystemIO
import TestSupport
import Testing

/// Probes, `doctor` and commands in every `repeat:` mode treat a real sshd alike.
@Suite struct SSHPathTests {
    private final class Host {
        let server: TestServer
        let home: URL
        let memory = FakeIncarnations()
        var node = Node(name: "alpha", host: "127.0.0.1", roles: [])

        /// `login` is what the account runs; `run` in it stands for the command that was sent.
        init(login: String = "run") async throws {
            self.home = FileManager.default.temporaryDirectory.appending(path: "selfheal-path-\(UUID().uuidString)")
            try FileManager.default.createDirectory(at: self.home, withIntermediateDirectories: true)
            let command = #"ForceCommand run() { PATH=$HOME:$PATH sh -c "$SSH_ORIGINAL_COMMAND"; }; "# + login
            self.server = try await TestServer(options: [command], home: self.home.path)
            self.node.ssh = SSHAccess(
                address: "127.0.0.1",
                port: Int(self.server.port),
                user: NSUserName(),
                hostKeys: [try self.server.hostKey().description],
                identityFile: self.server.file("user").path
            )
        }

        deinit {
            try? FileManager.default.removeItem(at: self.home)
        }

        func write(_ name: String, _ text: String) async throws {
            try await writeProgram(text, to: self.home.appending(path: name).path)
        }

        func engine() throws -> ReceiptCommandRunner {
            ReceiptCommandRunner(
                client: try SSHClient(),
                term: Term(1),
                family: "test",
                localDirectory: self.home.path + "/local",
                memory: self.memory
            )
        }

        func act(_ script: String, _ repeating: RepeatPolicy, timeout: Milliseconds = .seconds(60)) -> Action {
            Action(
                effect: EffectID("run.\(repeating).alpha.1.0"),
                step: "step",
                target: "alpha",
                attempt: 1,
                command: .script(text: script, environment: []),
                summary: "test",
                effectClass: .changes,
                repeating: repeating,
                timeout: timeout,
                requestedAt: SystemWallClock().now
            )
        }

        func run(_ act: Action) async throws -> CommandReport {
            try await self.engine().run(act, on: self.node) { _ in }
        }

        func probe(_ words: [String], timeout: Milliseconds = .seconds(60)) async throws -> [String: Fact] {
            try await ProbeFixture.healthCheck(.ssh(words), at: self.node, timeout: timeout)
        }

        func doctor() async throws -> String {
            let facts = try await HostInspector(client: SSHClient(), limit: .seconds(60)).visit(
                [self.node],
                family: nil
            )
            return "\(facts.flatMap { HostFinding($0).findings })"
        }
    }

    private static let modes = [RepeatPolicy.guarded, .safe, .never]

    @Test func `login noise is not output, and the login's status is not the command's`() async throws {
        let host = try await Host(login: "printf before; printf before >&2; run; echo after; echo after >&2")
        let script = "#!/bin/bash\n[[ 1 ]] && echo out; printf err >&2; exit 3"
        let facts = try await host.probe([script])
        #expect(
            [facts["stdout"], facts["stderr"], facts["exit_status"]] == [.string("out\n"), .string("err"), .int(3)]
        )
        for mode in Self.modes {
            for node in [host.node, nil] {
                let report = try await host.engine().run(host.act(script, mode), on: node) { _ in }
                #expect(report.ending == .exited(status: 3))
                #expect([report.standardOutput, report.standardError] == ["out\n", "err"])
            }
        }
    }

    @Test func `a login that runs nothing gives no exit status`() async throws {
        let host = try await Host(login: "echo Use another account.")
        let facts = try await host.probe(["false"])
        #expect(facts.keys.sorted() == ["failure", "problem"])
        #expect("\(facts)".contains("Use another account."))
        for mode in Self.modes {
            guard case .notSent = try await host.run(host.act("true", mode)).ending else {
                Issue.record("\(mode) counts as sent")
                continue
            }
        }
        #expect(try await host.doctor().contains("the login cannot run commands"))
    }

    @Test func `more output than the connection keeps does not hide the exit status`() async throws {
        let host = try await Host()
        let report = try await host.run(host.act("head -c 9000000 /dev/zero; echo last; exit 4", .never))
        #expect(report.ending == .exited(status: 4))
        #expect(report.isOutputCut && report.standardOutput.hasSuffix("last\n"))
    }

    @Test func `a timeout kills a probe and a command without a receipt on the host`() async throws {
        let host = try await Host()
        let script = "sleep 600 & echo $! >>\"$HOME/pids\"; wait"
        #expect(try await host.run(host.act(script, .never, timeout: .seconds(1))).ending == .timedOut)
        #expect(try await host.probe(["sh", "-c", script], timeout: .seconds(2))["exit_status"] == nil)
        func survivors() -> [Substring] {
            let pids = (try? String(contentsOf: host.home.appending(path: "pids"), encoding: .utf8)) ?? ""
            return pids.split(separator: "\n").filter { FileManager.default.fileExists(atPath: "/proc/\($0)/fd/1") }
        }
        let end = ContinuousClock.now + .seconds(60)
        while !survivors().isEmpty, ContinuousClock.now < end {
            try await Task.sleep(for: .milliseconds(20))
        }
        #expect(survivors() == [])
    }

    @Test func `probes and doctor go through sudo, unless the probe opts out`() async throws {
        let host = try await Host()
        host.node.ssh?.become = Become(user: "zookeeper")
        try await host.write("sudo", "#!/bin/sh\nexport BECAME=$4\nshift 5\nexec \"$@\"\n")
        let words = ["sh", "-c", "printf %s \"$BECAME\""]
        #expect(try await host.probe(words)["stdout"] == .string("zookeeper"))
        #expect(try await !host.doctor().contains("sudo"))

        try await host.write("sudo", "#!/bin/sh\necho 'sudo: a password is required' >&2\nexit 1\n")
        let refused = try await host.probe(words)
        #expect(refused["exit_status"] == nil && "\(refused)".contains("a password is required"))
        #expect(try await host.doctor().contains("a password is required"))
        host.node = host.node.becoming(BecomeChoice.none)
        #expect(try await host.probe(words)["stdout"] == .string(""))
    }

    @Test func `doctor finds a data directory that cannot be read`() async throws {
        let host = try await Host()
        // A file in the way stops root, too.
        try await host.write("data", "")
        host.node.dataDir = host.home.path + "/data"
        #expect(try await host.doctor().contains("cannot read \(host.home.path)/data"))
    }

    @Test func `only a repeatable command runs when its receipt cannot be written`() async throws {
        let host = try await Host()
        try await host.write(".selfheal", "in the way")
        let script = "rm \"$HOME/.selfheal\""
        guard case .notSent = try await host.run(host.act(script, .guarded)).ending else {
            Issue.record("a guarded command needs its receipt")
            return
        }
        let act = host.act(script, .safe)
        #expect(try await host.run(act).ending == .exited(status: 0))
        // The next engine must not conclude from the missing receipt that it never ran.
        guard case .inDoubt = try await host.engine().inquire(act, on: host.node).ending else {
            Issue.record("it has run")
            return
        }
    }
}
