// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import HostCommands
import RunActions
import RunPlan
import RunPorts
import RunVocabulary
import SSHClient
import SystemIO
import TestSupport
import Testing

/// Tests local commands, which a supervisor process that outlives the engine starts without a shell.
@Suite struct LocalCommandTests {
    private final class Machine {
        let directory = "/tmp/selfheal-local-\(UUID().uuidString.prefix(8))"
        let memory = FakeIncarnations()

        init() throws {
            try FileManager.default.createDirectory(atPath: self.directory, withIntermediateDirectories: true)
        }

        deinit {
            try? FileManager.default.removeItem(atPath: self.directory)
        }

        func engine(
            term: UInt64 = 1,
            supervisor: LocalSupervisor = LocalSupervisor(),
            timeLimit: ReceiptCommandRunner.RetrySettings = ReceiptCommandRunner.RetrySettings()
        ) throws -> ReceiptCommandRunner {
            ReceiptCommandRunner(
                client: try SSHClient(),
                term: Term(term),
                family: "test",
                localDirectory: "\(self.directory)/effects",
                supervisor: supervisor,
                memory: self.memory,
                timeLimit: timeLimit
            )
        }

        func act(_ words: [String], as effect: EffectID = "run.step.here.1.0", directory: String? = nil) -> Action {
            var act = Action(
                effect: effect,
                step: "step",
                target: nil,
                attempt: 1,
                command: .arguments(words),
                summary: "count",
                effectClass: .changes,
                repeating: .guarded,
                timeout: .seconds(60),
                requestedAt: SystemWallClock().now
            )
            act.setting.directory = directory
            return act
        }

        func receipt(_ file: String, of act: Action) -> [Substring] {
            let text = try? String(contentsOfFile: "\(self.directory)/effects/\(act.effect)/\(file)", encoding: .utf8)
            return (text ?? "").split(whereSeparator: \.isWhitespace)
        }

        /// Returns the size of a receipt file.
        func size(_ file: String, of act: Action) -> Int {
            var status = stat()
            return stat("\(self.directory)/effects/\(act.effect)/\(file)", &status) == 0 ? Int(status.st_size) : 0
        }

        /// Waits up to a minute for a receipt file to appear.
        func wait(for file: String, of act: Action) async throws {
            try await self.wait { !self.receipt(file, of: act).isEmpty }
        }

        func wait(until condition: () -> Bool) async throws {
            let end = ContinuousClock.now + .seconds(60)
            while !condition(), ContinuousClock.now < end {
                try await Task.sleep(for: .milliseconds(5))
            }
            try #require(condition())
        }
    }

    @Test func `no process stands between the supervisor and the command`() async throws {
        let machine = try Machine()
        let act = machine.act(["sh", "-c", "cat /proc/$PPID/comm"])
        let report = try await machine.engine().run(act, on: nil) { _ in }
        #expect(report.standardOutput == "selfheal-superv\n")
    }

    @Test func `a command survives its engine, and the next engine gets its result`() async throws {
        let machine = try Machine()
        let act = machine.act([
            "sh", "-c", "until [ -e '\(machine.directory)/go' ]; do sleep 0.01; done; echo late; exit 7",
        ])
        do {
            let first = try machine.engine()
            let lost = Task { await first.run(act, on: nil) { _ in } }
            try await machine.wait(for: "pid", of: act)
            lost.cancel()
            _ = await lost.value
        }
        // The first engine's supervisor is no longer referenced.
        _ = FileManager.default.createFile(atPath: "\(machine.directory)/go", contents: nil)
        let report = try await machine.engine(term: 2).inquire(act, on: nil)
        #expect(report.ending == .exited(status: 7))
        #expect(report.standardOutput == "late\n")
    }

    /// Returns an engine that has prepared to start commands, as the daemon does.
    private func ready(_ machine: Machine, term: UInt64) async throws -> ReceiptCommandRunner {
        let supervisor = LocalSupervisor()
        let directory = "\(machine.directory)/effects"
        await ReceiptCommandRunner.prepareReceipts(in: directory, term: Term(term), supervisor: supervisor)
        return try machine.engine(term: term, supervisor: supervisor)
    }

    // A receipt in a preallocated directory behaves like any other. The test runs more concurrent commands than there
    // are such directories, and a later engine queries all of them through the shell programs.
    @Test func `preallocated receipts behave like other receipts`() async throws {
        let machine = try Machine()
        let engine = try await self.ready(machine, term: 1)
        let spare = "\(machine.directory)/effects/.spare"
        let before = try FileManager.default.contentsOfDirectory(atPath: spare)
        #expect(!before.isEmpty)
        let count = "\(machine.directory)/count"
        let acts = (0..<before.count + 4).map { number in
            let script = "echo \(number) >>'\(count)'; echo \(number); exit \(number)"
            return machine.act(["sh", "-c", script], as: EffectID("run.step.here.\(number).0"))
        }
        await withTaskGroup { group in
            for (number, act) in acts.enumerated() {
                group.addTask {
                    let report = await engine.run(act, on: nil) { _ in }
                    #expect(report.ending == .exited(status: number))
                    #expect(report.standardOutput == "\(number)\n")
                }
            }
        }
        let used = acts.filter { !machine.receipt("own.0", of: $0).isEmpty }
        #expect(used.count >= before.count)
        let next = try machine.engine(term: 2)
        for (number, act) in acts.enumerated() {
            #expect(await next.inquire(act, on: nil).ending == .exited(status: number))
        }
        // Sending the command again only queries its receipt.
        #expect(await next.run(acts[1], on: nil) { _ in }.ending == .exited(status: 1))
        let lines = try String(contentsOfFile: count, encoding: .utf8).split(separator: "\n")
        #expect(lines.count == acts.count)
    }

    @Test func `each command of a sequence prepares the next one's receipt`() async throws {
        let machine = try Machine()
        let supervisor = LocalSupervisor()
        let engine = try machine.engine(term: 1, supervisor: supervisor)
        let acts = (0..<3).map { machine.act(["echo", "\($0)"], as: EffectID("run.step.here.\($0).0")) }
        for (number, act) in acts.enumerated() {
            #expect(await engine.run(act, on: nil) { _ in }.standardOutput == "\(number)\n")
        }
        #expect(acts.map { machine.receipt("own.0", of: $0).isEmpty } == [true, false, false])
        supervisor.removeSpares()
        #expect(!FileManager.default.fileExists(atPath: "\(machine.directory)/effects/.spare"))
    }

    @Test func `an engine with an older term starts nothing`() async throws {
        let machine = try Machine()
        let older = try await self.ready(machine, term: 1)
        let newer = try await self.ready(machine, term: 2)
        let act = machine.act(["touch", "\(machine.directory)/here"])
        guard case .notSent = await older.run(act, on: nil, onOutput: { _ in }).ending else {
            Issue.record("the store has seen a newer term")
            return
        }
        #expect(!FileManager.default.fileExists(atPath: "\(machine.directory)/here"))
        let next = machine.act(["true"], as: "run.step.here.2.0")
        #expect(await newer.run(next, on: nil) { _ in }.ending == .exited(status: 0))
    }

    @Test func `deleting preallocated receipts does not stop the engine`() async throws {
        let machine = try Machine()
        let engine = try await self.ready(machine, term: 1)
        try FileManager.default.removeItem(atPath: "\(machine.directory)/effects")
        #expect(await engine.run(machine.act(["true"]), on: nil) { _ in }.ending == .exited(status: 0))
    }

    @Test(arguments: [RepeatPolicy.guarded, .never])
    func `a child that starts during the stop is gone before the stop is confirmed`(policy: RepeatPolicy) async throws {
        let machine = try Machine()
        let engine = try machine.engine()
        let ready = "\(machine.directory)/ready"
        var act = machine.act(["sh", "-c", RelayCommand.script(reportingTo: ready)])
        act.repeating = policy
        let report = Task { [act] in await engine.run(act, on: nil) { _ in } }
        var leader: Int32? { (try? String(contentsOfFile: ready, encoding: .utf8)).flatMap { Int32($0.dropLast()) } }
        try await machine.wait { leader != nil }
        let session = try #require(leader)
        try #require(getsid(session) == session)
        await engine.stop(act.effect)
        #expect(await report.value.ending == .stopped)
        #expect(try RelayCommand.killSurvivors(ofSession: session).isEmpty)
    }

    @Test func `a killed supervisor leaves its command in doubt, and is replaced for the next`()
        async throws
    {
        let machine = try Machine()
        let engine = try machine.engine()
        let act = machine.act(["sh", "-c", "until [ -e '\(machine.directory)/go' ]; do sleep 0.01; done"])
        async let report = engine.run(act, on: nil) { _ in }
        try await machine.wait(for: "pid", of: act)
        let supervisor = try #require(pid_t(machine.receipt("pid", of: act)[1]))
        kill(supervisor, SIGKILL)
        _ = FileManager.default.createFile(atPath: "\(machine.directory)/go", contents: nil)
        guard case .inDoubt(_, mayStillRun: false) = await report.ending else {
            Issue.record("nobody saw how it ended")
            return
        }
        let next = machine.act(["true"], as: "run.step.here.2.0")
        #expect(await engine.run(next, on: nil) { _ in }.ending == .exited(status: 0))
    }

    @Test func `after a reboot a missing receipt does not prove that nothing ran`() async throws {
        let machine = try Machine()
        _ = try await machine.engine().run(machine.act(["true"], as: "run.other.here.1.0"), on: nil) { _ in }
        let act = machine.act(["true"])
        let place = "the engine's machine"
        let pin = try #require(await machine.memory.incarnation(at: place))
        let incarnation = pin.split(separator: " ")[0]
        try await machine.memory.remember("\(incarnation) 00000000-0000-0000-0000-000000000000", at: place)
        guard case .inDoubt = try await machine.engine(term: 2).inquire(act, on: nil).ending else {
            Issue.record("its receipt may have been lost with the memory of the machine")
            return
        }
        try await machine.memory.remember(pin, at: place)
        guard case .notSent = try await machine.engine(term: 3).inquire(act, on: nil).ending else {
            Issue.record("in the same boot a missing receipt is a proof")
            return
        }
    }

    // No command fills the journal's disk. One command prints 20 MB and exits immediately. Another leaves behind a
    // child that prints as much in small pieces.
    @Test func `only the head and tail of endless output are kept, also for background processes`() async throws {
        let machine = try Machine()
        let engine = try machine.engine()
        let quick = machine.act(["sh", "-c", "echo first; head -c 20000000 /dev/zero; echo last"])
        let report = await engine.run(quick, on: nil) { _ in }
        #expect(report.ending == .exited(status: 0))
        #expect(report.standardOutput.hasPrefix("first\n"))
        #expect(report.standardOutput.hasSuffix("last\n"))
        #expect(report.isOutputCut)
        #expect(machine.size("out", of: quick) < 1_000_000)

        let print =
            "for i in $(seq 2000); do [ -e '\(machine.directory)/done' ] && exit; head -c 10000 /dev/zero; sleep 0.01; done"
        let left = machine.act(["sh", "-c", "(\(print)) & exit 0"], as: "run.step.here.2.0")
        #expect(await engine.run(left, on: nil) { _ in }.ending == .exited(status: 0))
        try await machine.wait(until: { machine.size("out.tail", of: left) > 0 })
        _ = FileManager.default.createFile(atPath: "\(machine.directory)/done", contents: nil)
    }

    @Test func `a command inherits the engine's environment without its secrets`() async throws {
        let machine = try Machine()
        setenv("SELFHEAL_TEST_SECRET", "sesame", 1)
        let supervisor = LocalSupervisor()
        let engine = try machine.engine(supervisor: supervisor)
        let words = ["sh", "-c", "echo ${SELFHEAL_TEST_SECRET-nothing} ${PATH:+path}"]
        let before = await engine.run(machine.act(words), on: nil) { _ in }
        #expect(before.standardOutput == "sesame path\n")
        // A configuration may reference PATH, but no program can be found without it.
        supervisor.environment = LocalEnvironment(without: ["SELFHEAL_TEST_SECRET", "PATH"])
        let after = await engine.run(machine.act(words, as: "run.step.here.2.0"), on: nil) { _ in }
        #expect(after.standardOutput == "nothing path\n")
        var unguarded = machine.act(words, as: "run.step.here.3.0")
        unguarded.repeating = .never
        let plain = try await machine.engine(supervisor: supervisor).run(unguarded, on: nil) { _ in }
        #expect(plain.standardOutput == "nothing path\n")
    }

    // An unresponsive mount blocks only one command. The test suspends the supervisor, as the kernel does while a
    // command that it starts waits for such a mount.
    @Test func `a command that hangs on startup is abandoned, and the next one starts`() async throws {
        let machine = try Machine()
        var timeLimit = ReceiptCommandRunner.RetrySettings()
        timeLimit.start = .milliseconds(300)
        // Only the command that cannot start gets the short limit.
        let shared = LocalSupervisor()
        let impatient = try machine.engine(supervisor: shared, timeLimit: timeLimit)
        let engine = try machine.engine(supervisor: shared)
        let first = machine.act(["sh", "-c", "echo $PPID"])
        let supervisor = try #require(pid_t(await engine.run(first, on: nil) { _ in }.standardOutput.dropLast()))
        kill(supervisor, SIGSTOP)
        defer { kill(supervisor, SIGCONT) }
        let held = await impatient.run(machine.act(["true"], as: "run.step.here.2.0"), on: nil) { _ in }
        guard case .notSent(let reason) = held.ending else {
            Issue.record("\(held)")
            return
        }
        #expect(reason.contains("hangs on an unresponsive mount"))
        let next = await engine.run(machine.act(["true"], as: "run.step.here.3.0"), on: nil) { _ in }
        #expect(next.ending == .exited(status: 0))
    }

    // A command's timeout still applies when the disk is full.
    @Test(.enabled(if: geteuid() == 0, "needs root, to mount"))
    func `a command times out even on a full disk`() async throws {
        let machine = try Machine()
        #expect(mount("tmpfs", machine.directory, "tmpfs", 0, "size=2m") == 0)
        defer { umount2(machine.directory, Int32(MNT_DETACH)) }
        var act = machine.act(["sh", "-c", "cat /dev/zero >'\(machine.directory)/ballast'; sleep 60"])
        act.timeout = .seconds(1)
        #expect(try await machine.engine().run(act, on: nil) { _ in }.ending == .timedOut)
    }

    @Test func `a program that cannot be started is reported as a shell would`() async throws {
        let machine = try Machine()
        let engine = try machine.engine()
        let absent = await engine.run(machine.act(["no-such-program"]), on: nil) { _ in }
        #expect(absent.ending == .exited(status: 127))
        #expect(absent.standardError == "no-such-program: not found\n")
        let directory = await engine.run(machine.act([machine.directory], as: "run.step.here.2.0"), on: nil) { _ in }
        #expect(directory.ending == .exited(status: 126))
        let nowhere = machine.act(["true"], as: "run.step.here.3.0", directory: "\(machine.directory)/none")
        guard case .notSent(let reason) = await engine.run(nowhere, on: nil, onOutput: { _ in }).ending else {
            Issue.record("it has no folder to run in")
            return
        }
        #expect(reason.contains("\(machine.directory)/none: No such file or directory"))
    }

    @Test func `concurrent commands each get their own result`() async throws {
        let machine = try Machine()
        let engine = try machine.engine()
        let endings = await withTaskGroup(of: (Int, CommandReport.Ending).self) { group in
            for number in 0..<60 {
                let act = machine.act(["sh", "-c", "exit \(number)"], as: EffectID("run.step.here.\(number).0"))
                group.addTask { (number, await engine.run(act, on: nil) { _ in }.ending) }
            }
            return await group.reduce(into: [Int: CommandReport.Ending]()) { $0[$1.0] = $1.1 }
        }
        for number in 0..<60 {
            #expect(endings[number] == .exited(status: number))
        }
    }
}
