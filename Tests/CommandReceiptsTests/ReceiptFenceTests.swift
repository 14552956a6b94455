// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CommandReceipts
import Foundation
import Glibc
import TestSupport
import Testing

/// Tests the requests that a host refuses, and the cases in which it reports an unknown outcome.
@Suite struct ReceiptFenceTests {
    @Test(arguments: HostShell.installed)
    func `every operation refuses an older term and adopts a newer one`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let old = try await host.opened(term: 4)
        #expect(try await host.start(ReceiptOnceTests.ledger(host, "one"), old).answer == ReceiptOnceTests.fine)
        let new = try await host.opened(term: 9_223_372_036_854_775_807)
        let refusal = ReceiptAnswer.refused(.olderTerm(current: 9_223_372_036_854_775_807))
        let late = try ReceiptOnceTests.ledger(host, "late")
        #expect(try await host.start(late, old).answer == refusal)
        #expect(try await host.send(old.open(), old).answer == refusal)
        #expect(try await host.ask(late.id, old, sealing: true).answer == refusal)
        #expect(try await host.send(old.attach(late.id, timeLimit: .zero), old).answer == refusal)
        #expect(try await host.send(old.stop(late.id, begunAgo: .zero, grace: .zero), old).answer == refusal)
        #expect(try await host.send(old.list(), old).answer == refusal)
        #expect(try await host.send(old.sweep([ReceiptID("one")]), old).answer == refusal)
        #expect(try await host.start(late, new).answer == ReceiptOnceTests.fine)
        #expect(host.lines("ledger") == ["one", "late"])
    }

    @Test(arguments: HostShell.installed)
    func `terms are compared numerically, and a query also raises the term`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let nine = try await host.opened(term: 9)
        let ten = try host.wrapper(term: 10, incarnation: nine.incarnation)
        #expect(try await host.ask(ReceiptID("x"), ten).answer == .never(sealed: false))
        #expect(
            try await host.start(ReceiptOnceTests.ledger(host, "x"), nine).answer == .refused(.olderTerm(current: 10))
        )
        #expect(host.lines("ledger").isEmpty)
    }

    @Test(arguments: HostShell.installed)
    func `a race between two engines is detected after the claim`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened(term: 1)
        let command = try ReceiptOnceTests.ledger(host, "race")
        // The newer engine records its term while the older engine's claim is being written.
        let script = try Sabotage.apply(
            [("h_launch() {\n", "h_launch() {\nprintf '' >\"$h_s/.terms/2\"\n")],
            to: wrapper.start(command)
        )
        #expect(try await host.send(script, wrapper).answer == .refused(.olderTerm(current: 2)))
        let newer = try host.wrapper(term: 2, incarnation: wrapper.incarnation)
        #expect(try await host.ask(command.id, newer).answer == .never(sealed: true))
        #expect(host.lines("ledger").isEmpty)
    }

    @Test(arguments: HostShell.installed)
    func `a spent budget is refused before and after the claim`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        var command = try ReceiptOnceTests.ledger(host, "spent")
        command.budget = .zero
        #expect(try await host.start(command, wrapper).answer == .refused(.budgetSpent))
        #expect(try await host.ask(command.id, wrapper).answer == .never(sealed: false))

        // Simulate a disk that took an hour by backdating the arrival time.
        var slow = try ReceiptOnceTests.ledger(host, "slow")
        slow.budget = .seconds(10)
        let script = try Sabotage.apply(
            [("h_launch() {\n", "h_launch() {\nh_arrived=$((h_arrived - 360000))\n")],
            to: wrapper.start(slow)
        )
        #expect(try await host.send(script, wrapper).answer == .refused(.budgetSpent))
        #expect(try await host.ask(slow.id, wrapper).answer == .never(sealed: true))
        #expect(try await host.start(slow, wrapper).answer == .refused(.sealed(because: "budget")))
        #expect(host.lines("ledger").isEmpty)
    }

    @Test func `a deadline on the host's clock includes the transit time`() async throws {
        let host = try await TargetHost()
        let wrapper = try await host.opened()
        let arrival = try #require(try await host.send(wrapper.open(), wrapper).store).arrival
        var command = try ReceiptOnceTests.ledger(host, "late")
        command.deadline = arrival
        #expect(try await host.start(command, wrapper).answer == .refused(.budgetSpent))
        command.deadline = HostMoment(boot: "another", sinceBoot: arrival.sinceBoot + .seconds(60))
        #expect(try await host.start(command, wrapper).answer == .refused(.budgetSpent))
        #expect(host.lines("ledger").isEmpty)
        command.deadline = arrival.advanced(by: .seconds(60))
        #expect(try await host.start(command, wrapper).answer == ReceiptOnceTests.fine)
    }

    @Test(arguments: HostShell.installed)
    func `a command sealed by a query can no longer start`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let command = try ReceiptOnceTests.ledger(host, "sealed")
        #expect(try await host.ask(command.id, wrapper).answer == .never(sealed: false))
        #expect(try await host.ask(command.id, wrapper, sealing: true).answer == .never(sealed: true))
        #expect(try await host.ask(command.id, wrapper, sealing: true).answer == .never(sealed: true))
        #expect(try await host.start(command, wrapper).answer == .refused(.sealed(because: "asked")))
        #expect(host.lines("ledger").isEmpty)
    }

    @Test(arguments: HostShell.installed)
    func `a start racing with a seal is either run or void, and both sides agree`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        var ran = 0
        for round in 0..<20 {
            let command = try ReceiptOnceTests.ledger(host, "round-\(round)")
            let start = try host.spawn(wrapper.start(command))
            let ask = try host.spawn(wrapper.ask(command.id, begunAgo: .zero, sealing: true))
            let (notified, answered) = (try await start.report(wrapper).answer, try await ask.report(wrapper).answer)
            if notified == ReceiptOnceTests.fine {
                ran += 1
                switch answered {
                case .running, .done: break
                default: Issue.record("it ran, and the other was told \(answered)")
                }
            } else {
                #expect(answered == .never(sealed: true))
            }
        }
        #expect(host.lines("ledger").count == ran)
    }

    @Test(arguments: HostShell.installed)
    func `a command whose receipt is half removed is in doubt, and not reported as unsent`(
        shell: HostShell
    ) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let command = try ReceiptOnceTests.ledger(host, "ran")
        let removal = [("h_groups_changed && ", "rm \"$h_e/pid\" \"$h_e/status\"\nh_groups_changed && ")]
        let report = try await host.send(Sabotage.apply(removal, to: wrapper.start(command)), wrapper)
        #expect(report.answer == .doubt(.receiptVanished))
        #expect(host.lines("ledger").count == 1)
    }

    @Test(arguments: HostShell.installed)
    func `abandoned claims are void, not in doubt`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        for (name, fault) in [("bare", "h_claim() {\nmkdir \"$h_e\"; exit\n"), ("claimed", "h_claim() {\n")] {
            let command = try ReceiptOnceTests.ledger(host, name)
            let died = [("h_claim() {\n", fault), ("h_launch() {\n", "h_launch() {\nexit\n")]
            let report = try await host.send(Sabotage.apply(died, to: wrapper.start(command)), wrapper)
            guard case .doubt(.unreadable) = report.answer else {
                Issue.record("the wrapper did not break off: \(report.answer)")
                continue
            }
            #expect(try await host.ask(command.id, wrapper).answer == .never(sealed: true))
            guard case .refused(.sealed) = try await host.start(command, wrapper).answer else {
                Issue.record("not sealed")
                continue
            }
        }
        #expect(host.lines("ledger").isEmpty)
    }

    @Test(arguments: HostShell.installed)
    func `after a reboot a command is in doubt regardless of its receipt`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let command = try ReceiptOnceTests.ledger(host, "rebooted", then: "exit 3")
        _ = try await host.start(command, wrapper)
        let claim = host.receipt(command.id, "claim")
        let words = host.read(claim).split(separator: " ").map(String.init)
        let forged = (words[0..<3] + ["00000000-0000-0000-0000-000000000000"] + words[4...]).joined(separator: " ")
        try forged.write(toFile: host.file(claim), atomically: true, encoding: .utf8)
        #expect(try await host.ask(command.id, wrapper).answer == .doubt(.restarted(recordedStatus: 3)))
        #expect(try await host.start(command, wrapper).answer == .doubt(.restarted(recordedStatus: 3)))
        try FileManager.default.removeItem(atPath: host.file(host.receipt(command.id, "status")))
        #expect(try await host.ask(command.id, wrapper).answer == .doubt(.restarted(recordedStatus: nil)))
        // Only the claim is flushed, so a power loss can leave `pid` empty or missing.
        let pid = host.file(host.receipt(command.id, "pid"))
        let stop = wrapper.stop(command.id, begunAgo: .zero, grace: .zero)
        try Data().write(to: URL(fileURLWithPath: pid))
        #expect(try await host.send(stop, wrapper).answer == .doubt(.restarted(recordedStatus: nil)))
        try FileManager.default.removeItem(atPath: pid)
        #expect(try await host.send(stop, wrapper).answer == .doubt(.restarted(recordedStatus: nil)))
        #expect(host.lines("ledger") == ["rebooted"])
    }

    @Test(arguments: HostShell.installed)
    func `a lost receipt store is detected even if it was replaced`(shell: HostShell) async throws {
        let host = try await TargetHost(shell)
        let wrapper = try await host.opened()
        let command = try ReceiptOnceTests.ledger(host, "lost")
        _ = try await host.start(command, wrapper)
        try FileManager.default.removeItem(atPath: host.directory)
        #expect(try await host.ask(command.id, wrapper).answer == .doubt(.anotherStore(found: nil)))
        #expect(try await host.start(command, wrapper).answer == .refused(.anotherStore(found: nil)))
        let fresh = try await host.opened()
        #expect(fresh.incarnation != wrapper.incarnation)
        #expect(try await host.ask(command.id, wrapper).answer == .doubt(.anotherStore(found: fresh.incarnation)))
        #expect(try await host.start(command, wrapper).answer == .refused(.anotherStore(found: fresh.incarnation)))
        #expect(host.lines("ledger") == ["lost"])
    }

    @Test func `a receipt that vanishes during the command is in doubt`() async throws {
        let host = try await TargetHost()
        let wrapper = try await host.opened()
        let (ready, go) = (try host.fifo("ready"), try host.fifo("go"))
        let command = try ReceiptOnceTests.ledger(host, "gone", then: "echo 1 >'\(ready)'; read x <'\(go)'")
        let front = try host.spawn(wrapper.start(command))
        _ = try await ready.line()
        try FileManager.default.removeItem(atPath: host.directory + "/gone")
        try go.release()
        #expect(try await front.report(wrapper).answer == .doubt(.receiptVanished))
    }

    @Test func `fifty engines opening one store agree on its incarnation`() async throws {
        let host = try await TargetHost()
        let wrapper = try host.wrapper()
        let fronts = try (0..<50).map { _ in try host.spawn(wrapper.open()) }
        let reports = try await fronts.asyncMap { try await $0.report(wrapper) }
        #expect(reports.allSatisfy { $0.answer == .opened })
        #expect(Set(reports.map { $0.store?.incarnation }).count == 1)
    }

    @Test(
        arguments: ["/bin/zsh", "/bin/mksh", "/bin/bash", "/usr/bin/fish", "/usr/bin/tcsh"].filter {
            FileManager.default.isExecutableFile(atPath: $0)
        }
    )
    func `any login shell runs a command unchanged`(login: String) async throws {
        let host = try await TargetHost()
        let wrapper = try await host.opened()
        let command = try host.command("run.step", ["printf", "%s", "it's $HOME !! \\\\ `id`\n*"])
        let report = try await host.send(wrapper.start(command), wrapper, login: login)
        #expect(String(decoding: report.standardOutput.head, as: UTF8.self) == "it's $HOME !! \\\\ `id`\n*")
    }

    @Test func `an account that may not log in is refused with its message`() async throws {
        let host = try await TargetHost()
        let wrapper = try host.wrapper()
        let report = try await host.send(wrapper.open(), wrapper, login: "/usr/sbin/nologin")
        guard case .refused(.loginFailed(let said)) = report.answer else {
            Issue.record("not refused: \(report.answer)")
            return
        }
        #expect(said.contains("not available"))
    }

    @Test func `become applies to everything, including receipts`() async throws {
        let host = try await TargetHost()
        let store = try ReceiptStore(become: ["env", "HOME=\(host.file("other user's"))"])
        try FileManager.default.createDirectory(atPath: host.file("other user's"), withIntermediateDirectories: true)
        let wrapper = try host.wrapper(store: store)
        #expect(try await host.send(wrapper.open(), wrapper).answer == .opened)
        #expect(FileManager.default.fileExists(atPath: host.file("other user's/.selfheal/effects/.incarnation")))
    }
}
