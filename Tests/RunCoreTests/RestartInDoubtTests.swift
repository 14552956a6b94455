// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests which results of `verify` confirm a restart whose command is in doubt.
@Suite struct RestartInDoubtTests {
    private static let open: [NodeName: [String: Fact]] = ["zk1": ["open": .bool(true)]]

    /// Returns a run whose only command has this report.
    private func run(after report: CommandReport, verb: String = "restart") throws -> Transcript {
        let steps = """
              - id: a
                run: { targets: "[ensemble[0]]", command: [x], effect: \(verb)s }
                timeout: 3s
                verify: { tcp: { port: client }, expect: result.open }
            """
        var run = try Transcript(runbook(steps))
        try run.start()
        let act = try run.begin()
        try run.send(.ended(act.effect, report, at: run.now))
        return run
    }

    @Test(arguments: [false, true])
    func `a check that always passed leaves it to an operator`(mayStillRun: Bool) throws {
        var run = try self.run(after: CommandReport(.inDoubt(reason: "lost", mayStillRun: mayStillRun)))
        try run.probed(Self.open)
        while run.machine.wakeAt != nil {
            try run.wake()
            try run.probed(Self.open)
        }
        #expect(run.finish == nil && run.acts.count == 1)
        #expect(run.machine.doubts.first?.reason.contains("may also have held before the restart") == true)
        #expect("\(run.notes.suffix(1))".contains("selfheal settle r1 a --target zk1 --happened"))
    }

    @Test func `a check that fails and then passes confirms it`() throws {
        var run = try self.run(after: CommandReport(.inDoubt(reason: "lost")))
        try run.probed(Self.open)
        try run.wake()
        try run.probed(["zk1": ["open": .bool(false)]])
        try run.wake()
        try run.probed(Self.open)
        #expect(run.finish?.outcome == .succeeded)
    }

    @Test func `an unknown result is not a failed check`() throws {
        var run = try self.run(after: CommandReport(.inDoubt(reason: "lost", mayStillRun: false)))
        try run.probed([:])
        try run.wake()
        try run.probed(Self.open)
        #expect(run.machine.doubts.count == 1)
    }

    @Test func `a passing check confirms a start, and a restart on a host that has rebooted`() throws {
        var rebooted = CommandReport(.inDoubt(reason: "rebooted", mayStillRun: false))
        rebooted.hasHostRebooted = true
        for var run in [
            try self.run(after: rebooted), try self.run(after: CommandReport(.inDoubt(reason: "lost")), verb: "start"),
        ] {
            try run.probed(Self.open)
            #expect(run.finish?.outcome == .succeeded)
        }
    }

    @Test(arguments: [
        ("result.stdout != steps.before.results[0].stdout", true),
        ("result.exit_status == 0 && steps.before.results[0].stdout != result.stdout", true),
        ("result.exit_status == 0 || steps.before.results[0].stdout != result.stdout", false),
        ("result.stdout != ''", false),
    ])
    func `a check for a changed value confirms it`(expect: String, confirms: Bool) throws {
        let steps = """
              - id: before
                probe: { targets: "[ensemble[0]]", ssh: { command: [cat, boot_id] } }
              - id: a
                run: { targets: "[ensemble[0]]", command: [x], effect: restarts }
                verify: { ssh: { command: [cat, boot_id] }, expect: "\(expect)" }
            """
        var run = try Transcript(runbook(steps))
        try run.start()
        try run.probed(["zk1": ["stdout": .string("old"), "exit_status": .int(0)]])
        try run.execute(.inDoubt(reason: "lost"))
        try run.probed(["zk1": ["stdout": .string("new"), "exit_status": .int(0)]])
        #expect((run.finish?.outcome == .succeeded) == confirms)
    }
}
