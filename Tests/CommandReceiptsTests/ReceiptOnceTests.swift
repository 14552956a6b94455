// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import Foundation
import Glibc
import TestSupport
import Testing

/// Tests that a command runs at most once, even if it is sent twice, late, partially or over a failing connection.
@Suite struct ReceiptOnceTests {
    /// Returns a command that appends a line to a ledger, which records the command's real executions.
    static func ledger(_ host: TargetHost, _ id: String, then script: String = "") throws -> ReceiptCommand {
        try host.command(id, ReceiptCommand.script("echo \(id) >>'\(host.file("ledger"))'; echo printed; \(script)"))
    }

    static let fine = ReceiptAnswer.done(ReceiptEnding(status: 0, cause: .exited))

    @Test(arguments: HostShell.installed)
    func `a repeated start returns the first result`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let command = try Self.ledger(host, "again", then: "exit 7")
        for _ in 0..<3 {
            let report = try await host.start(command, wrapper)
            #expect(report.answer == .done(ReceiptEnding(status: 7, cause: .exited)))
            #expect(report.standardOutput.head == Array("printed\n".utf8))
        }
        #expect(host.lines("ledger") == ["again"])
    }

    @Test(arguments: HostShell.installed)
    func `fifty concurrent starts run the command once, and all get its result`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let command = try Self.ledger(host, "crowd")
        let fronts = try (0..<50).map { _ in try host.spawn(wrapper.start(command)) }
        let reports = try await fronts.asyncMap { try await $0.report(wrapper) }
        #expect(reports.allSatisfy { $0.answer == Self.fine })
        #expect(reports.allSatisfy { $0.standardOutput.head == Array("printed\n".utf8) })
        #expect(host.lines("ledger") == ["crowd"])
    }

    @Test(arguments: HostShell.installed)
    func `a command survives a killed connection, and a restarted engine gets its result`(shell: HostShell) async throws
    {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let (ready, go) = (try host.fifo("ready"), try host.fifo("go"))
        let command = try Self.ledger(host, "dropped", then: "echo 1 >'\(ready)'; read x <'\(go)'; echo after; exit 5")
        let front = try host.spawn(wrapper.start(command))
        _ = try await ready.line()
        front.kill()

        let restarted = try await host.opened(term: 2)
        guard case .running(let age) = try await host.ask(command.id, restarted).answer else {
            Issue.record("not running")
            return
        }
        #expect(age < .seconds(60))
        let attached = try host.spawn(restarted.attach(command.id, timeLimit: .seconds(60)))
        try go.release()
        let report = try await attached.report(restarted)
        #expect(report.answer == .done(ReceiptEnding(status: 5, cause: .exited)))
        #expect(report.standardOutput.head == Array("printed\nafter\n".utf8))
        #expect(try await host.ask(command.id, restarted).answer == report.answer)
        #expect(try await host.start(command, restarted).answer == report.answer)
        #expect(host.lines("ledger") == ["dropped"])
    }

    @Test(arguments: HostShell.installed)
    func `the output of a command with secrets is kept until a connection has taken it`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let (ready, go) = (try host.fifo("ready"), try host.fifo("go"))
        var command = try Self.ledger(host, "secret", then: "echo 1 >'\(ready)'; read x <'\(go)'")
        command.holdsSecrets = true
        let front = try host.spawn(wrapper.start(command))
        _ = try await ready.line()
        try await front.disconnect { try go.release() }
        let report = try await host.send(
            wrapper.ask(command.id, begunAgo: .zero, sealing: true, forgetting: true),
            wrapper
        )
        #expect(report.answer == Self.fine)
        #expect(report.standardOutput.head == Array("printed\n".utf8))
        #expect(!FileManager.default.fileExists(atPath: host.file(host.receipt(command.id, "out"))))
    }

    @Test func `attaching resumes the output at its offset, and returns on timeout`() async throws {
        let host = try await TargetHost()
        let wrapper = try await host.opened()
        let (ready, go) = (try host.fifo("ready"), try host.fifo("go"))
        let command = try Self.ledger(host, "offsets", then: "echo 1 >'\(ready)'; read x <'\(go)'; echo after")
        let front = try host.spawn(wrapper.start(command))
        _ = try await ready.line()
        let early = try await host.send(wrapper.attach(command.id, timeLimit: .zero), wrapper)
        guard case .running = early.answer else {
            Issue.record("not running: \(early.answer)")
            return
        }
        #expect(early.standardOutput.head == Array("printed\n".utf8))
        try go.release()
        #expect(try await front.report(wrapper).answer == Self.fine)
        let offsets = ReceiptOutputOffsets(standardOutput: early.standardOutput.head.count)
        let rest = try await host.send(wrapper.attach(command.id, timeLimit: .seconds(60), after: offsets), wrapper)
        #expect(rest.answer == Self.fine)
        #expect(rest.standardOutput.head == Array("after\n".utf8))
    }

    // A partially received program does nothing. The test truncates it at many positions, including all near its end,
    // and checks the host for traces.
    @Test(arguments: HostShell.installed)
    func `a truncated program does nothing`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try host.wrapper()
        let command = try Self.ledger(host, "cut")
        var script = try wrapper.start(command)
        // Creating the store would also be a trace.
        script.standardInput = try Sabotage.apply([("h_create=''", "h_create='1'")], to: script).standardInput
        let whole = script.standardInput
        let cuts =
            stride(from: 0, to: whole.count - 120, by: 173).map { $0 } + Array((whole.count - 120)..<(whole.count - 1))
        for cut in cuts {
            let partial = RemoteScript(commandLine: script.commandLine, standardInput: Array(whole.prefix(cut)))
            let report = try await host.send(partial, wrapper)
            #expect(report.store == nil)
            #expect(!FileManager.default.fileExists(atPath: host.directory), "cut at \(cut) of \(whole.count)")
        }
        #expect(try await host.send(script, wrapper).answer == Self.fine, "the whole program works")
        #expect(host.lines("ledger") == ["cut"])
    }

    @Test(arguments: HostShell.installed)
    func `a daemon started by the command does not block it, and keeps running`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let (go, heard) = (try host.fifo("go"), try host.fifo("heard"))
        let command = try host.command(
            "daemon",
            ReceiptCommand.script("{ read x <'\(go)'; echo alive >'\(heard)'; } & echo started")
        )
        let report = try await host.start(command, wrapper)
        #expect(report.answer == Self.fine)
        #expect(report.standardOutput.head == Array("started\n".utf8))
        #expect(
            try await host.send(wrapper.stop(command.id, begunAgo: .zero, grace: .zero), wrapper).answer == Self.fine
        )
        try go.release()
        #expect(try await heard.line() == "alive")
    }

    // Whenever the connection dies, the restarted engine's answer matches what happened. The test kills the connection
    // after a random delay, queries and seals the receipt, follows a running command, and compares with the ledger.
    @Test(arguments: HostShell.installed)
    func `the reported result is correct whenever the connection is killed`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        var generator = SeededGenerator(seed: 20_261_121)
        let whole = try await ContinuousClock().measure {
            _ = try await host.start(host.command("measure", ["true"]), wrapper)
        }
        var span = Int(whole / .microseconds(1)) * 2
        var done: [String] = []
        var never = 0
        for round in 0..<200 where round < 30 || never == 0 || done.isEmpty {
            let command = try Self.ledger(host, "kill-\(round)")
            let front = try host.spawn(wrapper.start(command))
            try await Task.sleep(for: .microseconds(generator.next(below: span)))
            front.kill()
            var answer = try await host.ask(command.id, wrapper, sealing: true).answer
            if case .running = answer {
                answer = try await host.send(wrapper.attach(command.id, timeLimit: .seconds(60)), wrapper).answer
            }
            switch answer {
            // Start time depends on the machine's load, so adapt the delay to it.
            case .never(sealed: true):
                never += 1
                span = span * 5 / 4
            case Self.fine:
                done.append(command.id.text)
                span = span * 4 / 5 + 1
            default: Issue.record("round \(round): \(answer)")
            }
        }
        #expect(host.lines("ledger").sorted() == done.sorted())
        #expect(never > 0 && !done.isEmpty, "the moments must lie on both sides of the start")
    }

    // The tests above would detect a missing claim. This test removes the program's locks one by one and counts the
    // ledger entries.
    @Test(arguments: HostShell.installed)
    func `without its claim the command would run twice, and the ledger shows it`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        var faults: [(String, String)] = []
        let locks = [
            [(#"if [ ! -e "$h_e" ]; then"#, "if :; then"), (#"mkdir -m 700 "$h_e" ||"#, #"mkdir -p "$h_e" ||"#)],
            [("set -C\n", ":\n")],
            [(#"[ ! -s "$h_e/pid" ] &&"#, ""), (#">>"$h_e/pid""#, #">"$h_e/pid""#)],
        ]
        for (removed, lock) in locks.enumerated() {
            faults += lock
            let command = try Self.ledger(host, "without-\(removed + 1)")
            for _ in 0..<2 {
                _ = try await host.send(Sabotage.apply(faults, to: wrapper.start(command)), wrapper)
            }
        }
        #expect(
            host.lines("ledger") == ["without-1", "without-2", "without-3", "without-3"],
            "the folder, the claim and the process's line are three locks on one door"
        )
    }
}

/// Injects a fault into a program.
enum Sabotage {
    static func apply(_ faults: [(String, String)], to script: RemoteScript) throws -> RemoteScript {
        var text = String(decoding: script.standardInput, as: UTF8.self)
        for (old, new) in faults {
            try #require(text.contains(old), "the program no longer says '\(old)'")
            text = text.replacing(old, with: new)
        }
        return RemoteScript(commandLine: script.commandLine, standardInput: Array(text.utf8))
    }
}
