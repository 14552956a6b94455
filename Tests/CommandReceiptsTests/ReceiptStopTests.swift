// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import Foundation
import TestSupport
import Testing

/// Tests stopping a command and confirming that it has stopped.
@Suite struct ReceiptStopTests {
    /// Returns whether a process exists and is not a zombie.
    static func lives(_ process: String) -> Bool {
        guard let line = try? String(contentsOfFile: "/proc/\(process)/stat", encoding: .utf8) else {
            return false
        }
        return !(line.split(separator: ")").last ?? "").hasPrefix(" Z")
    }

    private static func unconfirmedStop(in report: ReceiptReport) -> String? {
        if case .doubt(.notConfirmedGone(let stop)) = report.answer { stop.description } else { nil }
    }

    /// Returns a command that reports its process IDs and then keeps running.
    static func staying(_ host: TargetHost, _ id: String, _ script: String) throws -> (ReceiptCommand, Fifo) {
        let ready = try host.fifo("ready-\(id)")
        return (try host.command(id, ReceiptCommand.script("R='\(ready)'\n" + script)), ready)
    }

    static func processes(_ ready: Fifo) async throws -> [String] {
        let list = try await ready.line().split(separator: " ").map(String.init)
        try #require(!list.isEmpty)
        #expect(list.allSatisfy(Self.lives))
        return list
    }

    @Test(arguments: HostShell.installed)
    func `stop ends the command with its children and grandchildren`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let (command, ready) = try Self.staying(
            host,
            "family",
            #"sleep 1000 & a=$!; sh -c 'sleep 1000 & echo $! >"$0"; wait' "$R.child" & b=$!; read c <"$R.child"; echo $a $b $c $$ >"$R"; sleep 1000"#
        )
        _ = try host.fifo("ready-family.child")
        let front = try host.spawn(wrapper.start(command))
        let processes = try await Self.processes(ready)
        #expect(processes.count == 4)
        let report = try await host.send(wrapper.stop(command.id, begunAgo: .zero, grace: .seconds(20)), wrapper)
        #expect(report.answer == .done(ReceiptEnding(status: 143, cause: .stopped)))
        #expect(!processes.contains(where: Self.lives))
        #expect(try await front.report(wrapper).answer == report.answer)
        #expect(try await host.ask(command.id, wrapper).answer == report.answer)
    }

    @Test(arguments: HostShell.installed)
    func `stop ends the descendants in other sessions, also after their parents have died`(
        shell: HostShell
    ) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let inner = #"(trap "" TERM; exec sleep 1000) & echo $! $$ >"$0"; wait"#
        let (command, ready) = try Self.staying(
            host,
            "su",
            "env -i PATH=\"$PATH\" setsid sh -c '\(inner)' \"$R\" >/dev/null 2>&1 & wait"
        )
        let front = try host.spawn(wrapper.start(command))
        let processes = try await Self.processes(ready)
        let report = try await host.send(wrapper.stop(command.id, begunAgo: .zero, grace: .milliseconds(300)), wrapper)
        #expect(report.answer == .done(ReceiptEnding(status: 143, cause: .stopped)))
        #expect(!processes.contains(where: Self.lives))
        #expect(try await front.report(wrapper).answer == report.answer)
    }

    /// The first daemon keeps only the marker variable, and the second only the output.
    @Test(
        arguments: HostShell.installed,
        [
            "setsid sh -c 'echo $$ >\"$0\"; exec sleep 1000' \"$R.up\" >/dev/null 2>&1",
            "env -i PATH=\"$PATH\" setsid sh -c 'echo $$ >\"$0\"; exec sleep 1000' \"$R.up\"",
        ]
    )
    func `a daemon that the command started survives, and the stop is in doubt`(
        shell: HostShell,
        start: String
    ) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let (command, ready) = try Self.staying(
            host,
            "daemon",
            #"(\#(start) &); read p <"$R.up"; echo $p >"$R"; sleep 1000"#
        )
        _ = try host.fifo("ready-daemon.up")
        let front = try host.spawn(wrapper.start(command))
        let daemon = try await Self.processes(ready)[0]
        defer { kill(pid_t(daemon) ?? .max, SIGKILL) }
        let report = try await host.send(wrapper.stop(command.id, begunAgo: .zero, grace: .seconds(20)), wrapper)
        let reason = try #require(Self.unconfirmedStop(in: report))
        #expect(reason.hasPrefix("the command was signalled to stop") && reason.contains("(pid \(daemon), user "))
        #expect(Self.lives(daemon))
        #expect(try await front.report(wrapper).answer == report.answer)
    }

    @Test(arguments: HostShell.installed)
    func `a process that ignores TERM gets KILL after the grace period`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let (command, ready) = try Self.staying(
            host,
            "deaf",
            #"trap '' TERM; sleep 1000 & echo $! $$ >"$R"; wait; sleep 1000"#
        )
        let front = try host.spawn(wrapper.start(command))
        let processes = try await Self.processes(ready)
        let report = try await host.send(wrapper.stop(command.id, begunAgo: .zero, grace: .milliseconds(300)), wrapper)
        #expect(report.answer == .done(ReceiptEnding(status: 137, cause: .stopped)))
        #expect(!processes.contains(where: Self.lives))
        #expect(try await front.report(wrapper).answer == report.answer)
    }

    @Test(arguments: HostShell.installed)
    func `a grandchild that ignores TERM is gone before the stop is confirmed`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let (command, ready) = try Self.staying(
            host,
            "orphan",
            #"(trap '' TERM; sleep 1000) & sleep 0.2; echo $! $$ >"$R"; sleep 1000"#
        )
        let front = try host.spawn(wrapper.start(command))
        let processes = try await Self.processes(ready)
        let report = try await host.send(wrapper.stop(command.id, begunAgo: .zero, grace: .milliseconds(300)), wrapper)
        #expect(report.answer == .done(ReceiptEnding(status: 143, cause: .stopped)))
        #expect(!processes.contains(where: Self.lives))
        #expect(try await front.report(wrapper).answer == report.answer)
    }

    @Test(arguments: HostShell.installed)
    func `a child that starts during the stop is gone before the stop is confirmed`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let ready = try host.fifo("ready-relay")
        let command = try host.command("relay", ReceiptCommand.script(RelayCommand.script(reportingTo: "\(ready)")))
        let front = try host.spawn(wrapper.start(command))
        let session = try #require(Int32(try await ready.line()))
        let report = try await host.send(wrapper.stop(command.id, begunAgo: .zero, grace: .seconds(2)), wrapper)
        #expect(try RelayCommand.killSurvivors(ofSession: session).isEmpty)
        #expect(report.answer == .done(ReceiptEnding(status: 0, cause: .stopped)))
        #expect(try await front.report(wrapper).answer == report.answer)
    }

    @Test(arguments: HostShell.installed)
    func `the host kills a command that exceeds its budget, even without an engine`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        var (command, ready) = try Self.staying(host, "slow", #"sleep 1000 & echo $! $$ >"$R"; echo partial; wait"#)
        command.budget = .seconds(4)
        let front = try host.spawn(wrapper.start(command))
        let processes = try await Self.processes(ready)
        front.kill()
        let report = try await host.send(wrapper.attach(command.id, timeLimit: .seconds(60)), wrapper)
        #expect(report.answer == .done(ReceiptEnding(status: 143, cause: .timedOut)))
        #expect(report.standardOutput.head == Array("partial\n".utf8))
        #expect(!processes.contains(where: Self.lives))
    }

    @Test(arguments: HostShell.installed)
    func `stopping a command that never started seals it`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let command = try ReceiptOnceTests.ledger(host, "unborn")
        let stop = wrapper.stop(command.id, begunAgo: .zero, grace: .zero)
        #expect(try await host.send(stop, wrapper).answer == .never(sealed: true))
        #expect(try await host.start(command, wrapper).answer == .refused(.sealed(because: "stopped")))
        #expect(host.lines("ledger").isEmpty)
    }

    @Test(arguments: HostShell.installed)
    func `stopping a finished command returns its result`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let command = try ReceiptOnceTests.ledger(host, "over", then: "exit 9")
        _ = try await host.start(command, wrapper)
        let report = try await host.send(wrapper.stop(command.id, begunAgo: .zero, grace: .zero), wrapper)
        #expect(report.answer == .done(ReceiptEnding(status: 9, cause: .exited)))
        #expect(report.standardOutput.head == Array("printed\n".utf8))
    }

    @Test(arguments: HostShell.installed)
    func `a killed supervisor leaves the command in doubt`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let (command, ready) = try Self.staying(host, "headless", #"echo $$ >"$R"; sleep 1000"#)
        let front = try host.spawn(wrapper.start(command))
        let processes = try await Self.processes(ready)
        let record = host.read(host.receipt(command.id, "pid")).split(separator: " ").map(String.init)
        let (supervisor, watcher) = (try #require(Int32(record[1])), try #require(Int32(record[5])))
        kill(watcher, SIGKILL)
        kill(supervisor, SIGKILL)
        guard case .running = try await front.report(wrapper).answer else {
            Issue.record("the command itself still runs")
            return
        }
        let stop = wrapper.stop(command.id, begunAgo: .zero, grace: .seconds(5))
        #expect(try await host.send(stop, wrapper).answer == .doubt(.endNotRecorded))
        #expect(!processes.contains(where: Self.lives))
        #expect(try await host.ask(command.id, wrapper).answer == .doubt(.endNotRecorded))
        #expect(try await host.start(command, wrapper).answer == .doubt(.endNotRecorded))
    }

    @Test(arguments: HostShell.installed)
    func `a reused process id is not mistaken for the command`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let command = try ReceiptOnceTests.ledger(host, "reused")
        _ = try await host.start(command, wrapper)
        // Simulate a supervisor that died before writing the status, with the command's process ID reused by this test.
        try FileManager.default.removeItem(atPath: host.file(host.receipt(command.id, "status")))
        let here = ProcessInfo.processInfo.processIdentifier
        try "v1 \(here) 1 \(here) 1 \(here) .\n"
            .write(toFile: host.file(host.receipt(command.id, "pid")), atomically: true, encoding: .utf8)
        #expect(try await host.ask(command.id, wrapper).answer == .doubt(.endNotRecorded))
        let stop = wrapper.stop(command.id, begunAgo: .zero, grace: .zero)
        #expect(try await host.send(stop, wrapper).answer == .doubt(.endNotRecorded))
    }

    @Test(arguments: [("", "may still be running"), (" 7 8 9 10\n", "pid 7, pid 8, pid 9 and others kept running")])
    func `a receipt that does not name its survivors is still read`(stuck: String, ending: String) async throws {
        let host = try await TargetHost()
        let wrapper = try await host.opened()
        let command = try ReceiptOnceTests.ledger(host, "old")
        _ = try await host.start(command, wrapper)
        for (name, text) in [("stuck", stuck), ("stop", "v1 timeout 1 500 .\n")] {
            try text.write(toFile: host.file(host.receipt(command.id, name)), atomically: true, encoding: .utf8)
        }
        let reason = try #require(Self.unconfirmedStop(in: try await host.ask(command.id, wrapper)))
        #expect(reason.hasPrefix("the command exceeded its timeout") && reason.hasSuffix(ending))
    }

    @Test func `a torn line is treated as corruption`() async throws {
        let host = try await TargetHost()
        let wrapper = try await host.opened()
        for (name, whole) in [("claim", "v1 claimed 1"), ("pid", "v1 12"), ("status", "v1 0 exi")] {
            let command = try ReceiptOnceTests.ledger(host, "torn-\(name)")
            _ = try await host.start(command, wrapper)
            try whole.write(toFile: host.file(host.receipt(command.id, name)), atomically: true, encoding: .utf8)
            let expected: ReceiptDoubt = name == "status" ? .endNotRecorded : .damaged
            #expect(try await host.ask(command.id, wrapper).answer == .doubt(expected))
        }
    }
}
