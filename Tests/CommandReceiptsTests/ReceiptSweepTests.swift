// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import Foundation
import TestSupport
import Testing

@Suite struct ReceiptSweepTests {
    /// Makes a receipt appear to have been claimed earlier in this boot, or in another boot.
    private func age(_ host: TargetHost, _ id: ReceiptID, by duration: Duration, boot: String? = nil) throws {
        let claim = host.receipt(id, "claim")
        var words = host.read(claim).split(separator: " ").map(String.init)
        words[4] = String(try #require(Int64(words[4])) - duration.components.seconds * 100)
        words[3] = boot ?? words[3]
        try words.joined(separator: " ").write(toFile: host.file(claim), atomically: true, encoding: .utf8)
    }

    private static let week = Duration.seconds(8 * 86_400)

    private func left(_ host: TargetHost) throws -> [String] {
        try FileManager.default.contentsOfDirectory(atPath: host.directory).filter { !$0.hasPrefix(".") }.sorted()
    }

    @Test(arguments: HostShell.installed)
    func `a sweep removes only finished, old receipts of the named runs`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let names = ["a.old.1", "a.young.1", "a.before.1", "a.cut.1", "b.old.1", "b.old.2", "ab.old.1"]
        for name in names {
            _ = try await host.start(ReceiptOnceTests.ledger(host, name), wrapper)
        }
        let (ready, go) = (try host.fifo("ready"), try host.fifo("go"))
        let running = try ReceiptOnceTests.ledger(
            host,
            "a.running.1",
            then: "echo 1 >'\(ready)'; read x <'\(go)'; exit 0"
        )
        let front = try host.spawn(wrapper.start(running))
        _ = try await ready.line()
        _ = try await host.ask(ReceiptID("a.sealed.1"), wrapper, sealing: true)
        for name in ["a.old.1", "b.old.1", "b.old.2", "ab.old.1", running.id.text] {
            try self.age(host, ReceiptID(name), by: Self.week)
        }
        try self.age(host, ReceiptID("a.before.1"), by: Self.week, boot: "before")
        // The host went down before this command's end was written.
        try self.age(host, ReceiptID("a.cut.1"), by: Self.week, boot: "before")
        try FileManager.default.removeItem(atPath: host.file(host.receipt(ReceiptID("a.cut.1"), "status")))

        let (a, ab, b) = (try ReceiptID("a"), try ReceiptID("ab"), try ReceiptID("b"))
        #expect(try await host.send(wrapper.list(), wrapper).answer == .stored(runs: [a, ab, b]))
        #expect(try await host.send(wrapper.sweep([a]), wrapper).answer == .swept(removed: 3, kept: 3))
        let rest = ["a.running.1", "a.sealed.1", "a.young.1", "ab.old.1", "b.old.1", "b.old.2"]
        #expect(try self.left(host) == rest)
        #expect(try await host.send(wrapper.list(), wrapper).answer == .stored(runs: [ab, b]))
        #expect(try await host.send(wrapper.sweep([b, ab]), wrapper).answer == .swept(removed: 3, kept: 0))
        #expect(try await host.send(wrapper.list(), wrapper).answer == .stored(runs: []))
        try go.release()
        #expect(try await front.report(wrapper).answer == ReceiptOnceTests.fine)
    }

    // A swept receipt is never mistaken for a command that did not run, regardless of the clocks.
    @Test(arguments: HostShell.installed)
    func `a swept command is in doubt, is not started again, and is not sealed`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let command = try ReceiptOnceTests.ledger(host, "run.step.1")
        _ = try await host.start(command, wrapper)
        try self.age(host, command.id, by: Self.week)
        #expect(try await host.send(wrapper.sweep([ReceiptID("run")]), wrapper).answer == .swept(removed: 1, kept: 0))
        #expect(try await host.ask(command.id, wrapper, sealing: true).answer == .doubt(.maybeSwept))
        #expect(
            try await host.send(wrapper.stop(command.id, begunAgo: .zero, grace: .zero), wrapper).answer
                == .doubt(.maybeSwept)
        )
        #expect(try await host.start(command, wrapper).answer == .refused(.sealed(because: "swept")))
        #expect(host.lines("ledger") == ["run.step.1"])
        #expect(try self.left(host).isEmpty)
        // Other runs are not affected.
        #expect(
            try await host.start(ReceiptOnceTests.ledger(host, "runs.step.1"), wrapper).answer == ReceiptOnceTests.fine
        )
    }

    @Test func `a missing receipt proves nothing if the effect is old or its age is unknown`() async throws {
        let host = try await TargetHost()
        let wrapper = try await host.opened()
        let id = try ReceiptID("gone.step.1")
        let aged: [Duration?] = [ReceiptWrapper.proofLifetime, .seconds(-1), nil]
        for age in aged {
            let asked = try await host.send(wrapper.ask(id, begunAgo: age, sealing: true), wrapper)
            #expect(asked.answer == .doubt(.maybeSwept))
            let stopped = try await host.send(wrapper.stop(id, begunAgo: age, grace: .zero), wrapper)
            #expect(stopped.answer == .doubt(.maybeSwept))
        }
        let young = ReceiptWrapper.proofLifetime - .seconds(1)
        #expect(
            try await host.send(wrapper.ask(id, begunAgo: young, sealing: false), wrapper).answer
                == .never(sealed: false)
        )
    }

    @Test func `the size of a sweep and the list of swept runs are bounded`() async throws {
        let host = try await TargetHost()
        let wrapper = try await host.opened()
        let first = try ReceiptID("r.step.0")
        _ = try await host.start(ReceiptOnceTests.ledger(host, first.text), wrapper)
        try self.age(host, first, by: Self.week)
        for number in 1..<(ReceiptWrapper.sweepBatch + 20) {
            try FileManager.default.copyItem(
                atPath: "\(host.directory)/\(first)",
                toPath: "\(host.directory)/r.step.\(number)"
            )
        }
        let sweep = try wrapper.sweep([ReceiptID("r")])
        #expect(try await host.send(sweep, wrapper).answer == .swept(removed: ReceiptWrapper.sweepBatch, kept: 20))
        for number in 0..<ReceiptWrapper.sweptNames {
            let name = "\(host.directory)/.swept/q\(100_000 + number)"
            #expect(FileManager.default.createFile(atPath: name, contents: nil))
        }
        #expect(try await host.send(sweep, wrapper).answer == .swept(removed: 20, kept: 0))
        let names = try FileManager.default.contentsOfDirectory(atPath: "\(host.directory)/.swept").sorted()
        #expect(names.count == ReceiptWrapper.sweptNames)
        #expect(names.first == "q100001" && names.last == "r")
    }

    @Test func `the host lists a bounded number of runs in sorted order`() async throws {
        let host = try await TargetHost()
        let wrapper = try await host.opened()
        let first = try ReceiptID("r100.step.0")
        _ = try await host.start(ReceiptOnceTests.ledger(host, first.text), wrapper)
        try self.age(host, first, by: Self.week)
        for number in 101..<200 {
            let name = "\(host.directory)/r\(number).step.0"
            try FileManager.default.copyItem(atPath: "\(host.directory)/\(first)", toPath: name)
        }
        let runs = try (100..<(100 + ReceiptWrapper.sweepRuns)).map { try ReceiptID("r\($0)") }
        #expect(try await host.send(wrapper.list(), wrapper).answer == .stored(runs: runs))
        let rest = try ((100 + ReceiptWrapper.sweepRuns)..<200).map { try ReceiptID("r\($0)") }
        #expect(try await host.send(wrapper.list(skipping: runs.count), wrapper).answer == .stored(runs: rest))
    }

    @Test(arguments: HostShell.installed)
    func `old sealed, lost and damaged receipts are swept, and their commands cannot start`(
        shell: HostShell
    ) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let (sealed, lost) = (try ReceiptID("a.sealed.1"), try ReceiptID("a.lost.1"))
        _ = try await host.ask(sealed, wrapper, sealing: true)
        let seal = host.file(host.receipt(sealed, "pid"))
        try "v1 sealed asked before 1 0 .\n".write(toFile: seal, atomically: true, encoding: .utf8)
        _ = try await host.start(ReceiptOnceTests.ledger(host, lost.text), wrapper)
        try FileManager.default.removeItem(atPath: host.file(host.receipt(lost, "status")))
        try self.age(host, lost, by: Self.week)
        try FileManager.default.createDirectory(
            atPath: "\(host.directory)/a.torn.1",
            withIntermediateDirectories: false
        )
        #expect(try await host.send(wrapper.sweep([ReceiptID("a")]), wrapper).answer == .swept(removed: 3, kept: 0))
        let late = try ReceiptOnceTests.ledger(host, sealed.text)
        #expect(try await host.start(late, wrapper).answer == .refused(.sealed(because: "swept")))
    }

    @Test(arguments: HostShell.installed)
    func `the output of a daemon started by a command is still truncated`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let (go, written) = (try host.fifo("go"), try host.fifo("written"))
        let daemon = "read x <'\(go)'; head -c 2000000 /dev/zero; echo 1 >'\(written)'; read x <'\(go)'"
        let command = try host.command("a.daemon.1", ReceiptCommand.script("{ \(daemon); } &"))
        #expect(try await host.start(command, wrapper).answer == ReceiptOnceTests.fine)
        try go.release()
        _ = try await written.line()
        try await waitUntil("the output to be truncated", within: .seconds(60)) {
            host.read(host.receipt(command.id, "out")).utf8.count < 1_000_000
        }
        try go.release()
    }

    @Test func `nothing is swept if the list of swept runs cannot be written`() async throws {
        let host = try await TargetHost()
        let wrapper = try await host.opened()
        let id = try ReceiptID("run.step.1")
        _ = try await host.start(ReceiptOnceTests.ledger(host, id.text), wrapper)
        try self.age(host, id, by: Self.week)
        // A file in place of the directory also stops root.
        #expect(FileManager.default.createFile(atPath: "\(host.directory)/.swept", contents: nil))
        guard case .refused(.storeUnwritable) = try await host.send(wrapper.sweep([ReceiptID("run")]), wrapper).answer
        else {
            Issue.record("it could not say so")
            return
        }
        #expect(try self.left(host) == ["run.step.1"])
    }
}
