// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import HostCommands
import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import SSHClient
import Synchronization
import SystemIO
import Testing

/// Tests a command's user, directory and environment, against a real sshd and a real sudo.
@Suite(.enabled(if: SudoHost.isPossible, "needs root, to make users, and sudo"))
struct BecomeTests {
    private let host: SudoHost
    private let memory = FakeIncarnations()

    init() async throws {
        self.host = try await SudoHost()
    }

    private func engine(term: UInt64 = 1) throws -> ReceiptCommandRunner {
        ReceiptCommandRunner(
            client: try SSHClient(),
            term: Term(term),
            family: "test",
            localDirectory: self.host.file("local"),
            memory: self.memory
        )
    }

    private func inventory() throws -> Inventory {
        var node = Node(name: "alpha", host: "127.0.0.1", roles: [])
        node.ssh = SSHAccess(
            address: "127.0.0.1",
            port: Int(self.host.port),
            user: self.host.login,
            hostKeys: [try self.host.text("host.pub")],
            identityFile: self.host.file("user")
        )
        if FileManager.default.fileExists(atPath: self.host.file("password")) {
            node.ssh?.sudoPassword = .file(self.host.file("password"))
        }
        return Inventory(clusterName: "lab", clusterID: "", nodes: [node], services: [])
    }

    private func act(
        _ script: String,
        _ setting: Action.Setting,
        repeating: RepeatPolicy = .guarded,
        timeout: Milliseconds = .seconds(60),
        number: Int = 1
    ) -> Action {
        Action(
            effect: EffectID("run.step.alpha.\(number).0"),
            step: "step",
            target: "alpha",
            attempt: 1,
            command: .arguments(["sh", "-c", script]),
            summary: "test",
            effectClass: .changes,
            repeating: repeating,
            timeout: timeout,
            setting: setting,
            requestedAt: SystemWallClock().now
        )
    }

    private func run(_ act: Action, term: UInt64 = 1) async throws -> CommandReport {
        try await self.engine(term: term).run(act, on: act.node(in: self.inventory())) { _ in }
    }

    @Test(arguments: [RepeatPolicy.guarded, .never])
    func `a command is run as another user, with its environment, directory and input`(
        repeating: RepeatPolicy
    ) async throws {
        let setting = Action.Setting(
            become: Become(user: self.host.service),
            environment: [Action.Variable(name: "WORD", value: "it's $HOME; -n\n`id`")],
            directory: "/usr/share",
            input: Action.Variable(name: "stdin", value: "a line\nand more")
        )
        let report = try await self.run(
            self.act("id -un; pwd; printf '%s|' \"$WORD\"; cat", setting, repeating: repeating)
        )
        #expect(report.ending == .exited(status: 0))
        #expect(
            report.standardOutput == "\(self.host.service)\n/usr/share\nit's $HOME; -n\n`id`|a line\nand more"
        )
    }

    @Test func `without become a command runs as the login user with empty input`() async throws {
        let report = try await self.run(self.act("id -un; cat", Action.Setting()))
        #expect(report.standardOutput == "\(self.host.login)\n")
    }

    @Test func `a command that sudo refuses is reported as not sent, with sudo's message`() async throws {
        let touched = self.host.file("touched")
        let setting = Action.Setting(become: Become(user: self.host.forbidden))
        for repeating in [RepeatPolicy.guarded, .never] {
            let report = try await self.run(self.act("touch \(touched)", setting, repeating: repeating))
            guard case .notSent(let reason) = report.ending else {
                Issue.record("\(report.ending)")
                return
            }
            #expect(reason.contains("sudo") && reason.contains("password"))
            #expect(reason.contains("allow it in sudoers"))
        }
        #expect(!FileManager.default.fileExists(atPath: touched))
    }

    private func refusal(becoming user: String?, _ repeating: RepeatPolicy) async throws -> String {
        let setting = Action.Setting(become: user.map { Become(user: $0) })
        let ending = try await self.run(self.act("true", setting, repeating: repeating)).ending
        guard case .notSent(let reason) = ending else {
            return "it was sent"
        }
        return reason
    }

    @Test func `sudo gets its password only if it asks, and a wrong one only once`() async throws {
        let password = "it's a $ecret \\ pass!"
        try await self.host.requirePassword(password)
        try (password + "\n").write(toFile: self.host.file("password"), atomically: true, encoding: .utf8)
        for user in [self.host.forbidden, self.host.service] {
            for repeating in [RepeatPolicy.guarded, .never] {
                let input = Action.Variable(name: "stdin", value: "input")
                let setting = Action.Setting(become: Become(user: user), input: input)
                let report = try await self.run(self.act("id -un; cat", setting, repeating: repeating))
                #expect(report.standardOutput == "\(user)\ninput" && report.standardError == "", "\(report)")
            }
        }
        try "wrong-one\n".write(toFile: self.host.file("password"), atomically: true, encoding: .utf8)
        for repeating in [RepeatPolicy.guarded, .never] {
            let reason = try await self.refusal(becoming: self.host.forbidden, repeating)
            #expect(reason.contains("correct 'become.password'") && !reason.contains("wrong-one"), "\(reason)")
        }
        let log = try self.host.text("sudo.log")
        #expect(log.ranges(of: "incorrect password").count == 1 && log.contains(" 1 incorrect password"), "\(log)")
        #expect(!log.contains("ecret") && !log.contains("wrong-one"))
    }

    @Test func `a login that the host refuses is quoted, and not blamed on sudo`() async throws {
        try await self.host.changeLogin("-s", "/usr/sbin/nologin")
        for repeating in [RepeatPolicy.guarded, .never] {
            let reason = try await self.refusal(becoming: self.host.service, repeating)
            #expect(reason.contains("not available") && !reason.contains("sudo "), "\(reason)")
        }
        try await self.host.expirePassword()
        for user in [nil, self.host.service] {
            let reason = try await self.refusal(becoming: user, .guarded)
            #expect(reason.contains("password has expired") && reason.contains("renew"), "\(reason)")
        }
    }

    @Test func `a stop ends all of the command's processes under sudo, and is confirmed`() async throws {
        let act = self.act("sleep 4321 & sleep 4321", Action.Setting(become: Become(user: self.host.service)))
        let engine = try self.engine()
        let inventory = try self.inventory()
        async let running = engine.run(act, on: act.node(in: inventory)) { _ in }
        try await self.host.wait { self.host.processes(of: self.host.service, like: "4321").count >= 2 }
        await engine.stop(act.effect)
        #expect(await running.ending == .stopped)
        #expect(self.host.processes(of: self.host.service, like: "4321") == [])
    }

    @Test(arguments: [RepeatPolicy.guarded, .never], ["", "trap \"\" TERM;"])
    func `a timeout ends what a command runs through its own sudo, and nothing else of that user`(
        repeating: RepeatPolicy,
        trap: String
    ) async throws {
        let sudo = "sudo -u \(self.host.service)"
        _ = try await self.run(self.act("\(sudo) setsid -f sleep 7000 >/dev/null 2>&1", Action.Setting(), number: 2))
        let script = "\(sudo) sh -c '\(trap) echo begun >&2; sleep 7001 | cat' | cat"
        let report = try await self.run(self.act(script, Action.Setting(), repeating: repeating, timeout: .seconds(4)))
        #expect(report.ending == .timedOut && report.standardError.contains("begun"), "\(report)")
        #expect(self.host.processes(of: self.host.service, like: "sleep") == ["sleep 7000 "])
    }

    @Test(arguments: [RepeatPolicy.guarded, .never])
    func `a process that sudoers does not let the login signal is named`(repeating: RepeatPolicy) async throws {
        try self.host.allowOnly("/usr/bin/env", as: self.host.service)
        let script = "sudo -u \(self.host.service) env sh -c 'sleep 7002 >/dev/null 2>&1 & printf $!; wait'"
        let report = try await self.run(self.act(script, Action.Setting(), repeating: repeating, timeout: .seconds(4)))
        let survivor = "'sleep' (pid \(report.standardOutput), user \(self.host.service))"
        let reason = "the command exceeded its timeout and was signalled to stop, but \(survivor) kept running"
        #expect(report.ending == .inDoubt(reason: reason, mayStillRun: true))
        let log = try self.host.text("sudo.log")
        #expect(!log.contains("not allowed") && !log.contains("password"), "\(log)")
    }

    @Test(arguments: [RepeatPolicy.guarded, .never], [("-aG", true), ("-aG", false), ("-g", true)])
    func `only a change of the login's groups makes the next command log in again`(
        repeating: RepeatPolicy,
        change: (option: String, usesBecome: Bool)
    ) async throws {
        try self.host.allowOnly("ALL", as: "root")
        let (engine, inventory) = (try self.engine(), try self.inventory())
        let setting = Action.Setting(become: Become(user: "root", receipts: self.host.file("receipts")))
        for (index, user) in [self.host.service, self.host.login].enumerated() {
            let script = "\(change.usesBecome ? "" : "sudo ")/usr/sbin/usermod \(change.option) games \(user)"
            let join = self.act(
                script,
                change.usesBecome ? setting : Action.Setting(),
                repeating: repeating,
                number: index + 1
            )
            #expect(await engine.run(join, on: join.node(in: inventory)) { _ in }.ending == .exited(status: 0))
            let list = self.act("id -Gn", Action.Setting(), number: index + 3)
            let report = await engine.run(list, on: list.node(in: inventory)) { _ in }
            #expect(report.standardOutput.contains("games") == (user == self.host.login), "\(report)")
            #expect(try self.host.text("log").ranges(of: "Accepted publickey").count == index + 1)
        }
    }

    @Test func `a command's own exit status 1 is not mistaken for a sudo refusal`() async throws {
        let setting = Action.Setting(become: Become(user: self.host.service))
        let act = self.act("echo 'sudo: a password is required' >&2; exit 1", setting, repeating: .never)
        let report = try await self.run(act)
        #expect(report.ending == .exited(status: 1))
        #expect(report.standardOutput == "")
    }

    // TERM and KILL reach the other user's processes whenever they arrive.
    @Test func `twenty stops at different moments are all confirmed`() async throws {
        let engine = try self.engine()
        let inventory = try self.inventory()
        for number in 0..<20 {
            // Only the command itself writes this file. The wrapper's processes also have its words in their arguments.
            let begun = self.host.file("\(self.host.service)/begun.\(number)")
            let stay = number % 2 == 0 ? "sleep 4322 & sleep 4322" : "trap '' TERM; while :; do sleep 0.4322; done"
            let act = self.act(
                "touch \(begun); \(stay)",
                Action.Setting(become: Become(user: self.host.service)),
                number: number + 1
            )
            async let running = engine.run(act, on: act.node(in: inventory)) { _ in }
            if number % 4 < 2 {
                try await self.host.wait { FileManager.default.fileExists(atPath: begun) }
            } else {
                await Task.yield()
            }
            await engine.stop(act.effect)
            switch await running.ending {
            case .stopped: break
            // The stop overtook the command, so it never started.
            case .notSent where number % 4 >= 2: break
            case let other: Issue.record("stop \(number): \(other)")
            }
            let left = self.host.processes(of: self.host.service, like: "4322")
            #expect(left.isEmpty, "stop \(number) left \(left)")
        }
    }

    @Test func `the next engine queries as the same user, and nothing runs twice`() async throws {
        let ledger = self.host.file("\(self.host.service)/ledger")
        let act = self.act("echo done >>\(ledger); exit 7", Action.Setting(become: Become(user: self.host.service)))
        #expect(try await self.run(act).ending == .exited(status: 7))
        let asked = try await self.engine(term: 2).inquire(act, on: act.node(in: self.inventory()))
        #expect(asked.ending == .exited(status: 7))
        #expect(try String(contentsOfFile: ledger, encoding: .utf8) == "done\n")
    }

    @Test func `receipts can be stored elsewhere if the user's home is not writable`() async throws {
        let home = self.host.file(self.host.service)
        chmod(home, 0o500)
        chown(home, 0, 0)
        let directory = self.host.file("receipts")
        let place = Become(user: self.host.service, receipts: directory)
        let refused = try await self.run(self.act("true", Action.Setting(become: Become(user: self.host.service))))
        guard case .notSent = refused.ending else {
            Issue.record("\(refused.ending)")
            return
        }
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        chmod(directory, 0o777)
        let report = try await self.run(self.act("true", Action.Setting(become: place)), term: 2)
        #expect(report.ending == .exited(status: 0))
    }

    @Test(arguments: [RepeatPolicy.guarded, .never])
    func `the environment does not appear in any process's arguments`(repeating: RepeatPolicy) async throws {
        let secret = "planted-\(UUID().uuidString)"
        let started = self.host.file("\(self.host.service)/started")
        let go = self.host.file("\(self.host.service)/go")
        let act = self.act(
            "touch \(started); until [ -e \(go) ]; do sleep 0.05; done; [ \"$TOKEN\" ]",
            Action.Setting(
                become: Become(user: self.host.service),
                environment: [Action.Variable(name: "TOKEN", value: secret)],
                input: Action.Variable(name: "stdin", value: secret)
            ),
            repeating: repeating
        )
        async let report = self.run(act)
        try await self.host.wait { FileManager.default.fileExists(atPath: started) }
        var seen = 0
        for name in try FileManager.default.contentsOfDirectory(atPath: "/proc") where pid_t(name) != nil {
            guard let line = FileManager.default.contents(atPath: "/proc/\(name)/cmdline") else { continue }
            seen += 1
            #expect(!String(decoding: line, as: UTF8.self).contains(secret))
        }
        #expect(seen > 5)
        _ = FileManager.default.createFile(atPath: go, contents: nil)
        #expect(try await report.ending == .exited(status: 0))
    }
}
