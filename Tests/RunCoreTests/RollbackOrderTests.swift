// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

@Suite struct RollbackOrderTests {
    private static func command(_ name: String) -> String {
        "run: { local: true, command: [\(name)], effect: changes }"
    }

    private static func step(_ name: String, _ reversal: String? = nil) -> String {
        "{ id: \(name), \(self.command(name))\(reversal.map { ", \($0): { \(self.command("un\(name)")) }" } ?? "") }"
    }

    private static let body =
        "[\(step("save", "undo")), \(step("drain", "cleanup")), \(step("stop", "undo")), \(step("install"))]"
    private static let loop = "for_each: { as: n, in: '[1, 2]' }, steps: \(body)"
    private static let nestings = [
        "title: Work, steps: \(body)", loop, "call: { runbook: plain }", "call: { runbook: undoing }",
        "call: { runbook: escalating }", "for_each: { as: n, in: '[1]' }, steps: [{ call: { runbook: plain } }]",
        "parallel: { branches: { a: \(body), b: [{ set: { x: '1' } }] } }",
    ]
    private static let reversed = ["unstop", "undrain", "unsave", "unlock", "unmute"]

    /// Returns a run that is about to send `install`.
    private static func run(_ nesting: String) throws -> Transcript {
        let endings = ["plain": "", "undoing": "on_failure: undo", "escalating": "if_failed: escalate"]
        var run = try Transcript(
            runbook("  [\(step("mute", "cleanup")), \(step("lock", "undo")), { \(nesting) }]") + "on_failure: undo",
            calling: Dictionary(
                uniqueKeysWithValues: endings.map { ("\($0).yaml", "runbook: \($0)\nsteps: \(self.body)\n\($1)") }
            )
        )
        try run.start()
        while run.openLines != ["act install"] {
            try run.execute()
        }
        return run
    }

    @Test(arguments: nestings) func `a failure is rolled back in one order, also across crashes`(in list: String) throws
    {
        var run = try Self.run(list)
        try run.execute(.exited(status: 1))
        for command in Self.reversed {
            #expect(try run.restart() == ["act \(command)"])
            try run.execute()
        }
        #expect(run.finish?.outcome == .failed && run.machine.leftovers.isEmpty)
    }

    @Test(arguments: nestings) func `a cancel with an undo has the same order`(in list: String) throws {
        var run = try Self.run(list)
        let install = try run.begin()
        try run.undo()
        try run.ended(install, .stopped)
        #expect(try run.drain() == Self.reversed && run.finish?.outcome == .cancelled)
    }

    @Test(arguments: nestings) func `a plain cancel undoes nothing`(in list: String) throws {
        var run = try Self.run(list)
        let install = try run.begin()
        try run.cancel()
        try run.ended(install, .stopped)
        #expect(try run.drain() == ["undrain", "unmute"])
    }

    @Test(arguments: nestings) func `only cleanups follow a failed undo`(in list: String) throws {
        var run = try Self.run(list)
        #expect(try run.drain(failing: "install", "unstop") == ["install", "unstop", "undrain", "unmute"])
        #expect(
            run.finish?.outcome == .escalated && run.machine.reason.contains(/not undone: .*stop.*, .*save.*, 'lock'/)
        )
    }

    @Test(arguments: nestings, 0..<5)
    func `a cancel with an undo lets a running rollback finish`(in list: String, after count: Int) throws {
        var run = try Self.run(list)
        try run.execute(.exited(status: 1))
        for _ in 0..<count {
            try run.execute()
        }
        #expect(try run.machine.undoResponse == .rollBack && run.undo() == [])
        #expect(try run.drain() == Array(Self.reversed[count...]) && run.finish?.outcome == .cancelled)
    }

    @Test(arguments: nestings) func `a second cancel stops the undos, but no cleanup`(in list: String) throws {
        var run = try Self.run(list)
        let install = try run.begin()
        try run.undo()
        try run.ended(install, .stopped)
        let undo = try run.begin()
        #expect(try run.cancel() == ["stop"])
        try run.ended(undo, .stopped)
        #expect(try run.drain() == ["undrain", "unmute"] && run.finish?.outcome == .cancelled)
        #expect(run.machine.leftovers.notUndone.count == 3)
    }

    @Test(arguments: [
        "\(loop), if_failed: continue", "\(loop), if_failed: escalate", "call: { runbook: plain }, if_failed: continue",
    ])
    func `a handled failure undoes nothing`(in list: String) throws {
        var run = try Self.run(list)
        #expect(try run.drain(failing: "install") == ["install", "undrain", "unmute"])
    }

    @Test func `a loop that keeps going restores the failed element before the next`() throws {
        var run = try Self.run("for_each: { as: n, in: '[1, 2]', keep_going: true }, steps: \(Self.body)")
        try run.execute(.exited(status: 1))
        #expect(try run.drain().starts(with: ["unstop", "undrain", "save"]) && run.finish?.outcome == .failed)
    }

    @Test(arguments: [Self.loop, "call: { runbook: plain }"])
    func `a deadline is rolled back in the same order`(in list: String) throws {
        var run = try Self.run("\(list), deadline: 1s")
        let install = try run.begin()
        try run.clock(after: .seconds(1))
        try run.ended(install, .stopped)
        #expect(try run.drain() == Self.reversed)
    }

    @Test func `a caller's deadline does not cut a rollback short`() throws {
        var run = try Self.run("call: { runbook: undoing }, deadline: 1s, if_failed: continue")
        try run.execute(.exited(status: 1))
        try run.clock(after: .seconds(1))
        #expect(try run.drain() == ["unstop", "undrain", "unsave", "unmute"])
    }

    @Test(arguments: [true, false]) func `a settled command is undone if it happened`(happened: Bool) throws {
        var run = try Self.run("title: Work, steps: [\(Self.step("install", "undo"))]")
        let install = try run.begin()
        try run.undo()
        #expect(try run.ended(install, .inDoubt(reason: "no connection")) == [])
        try run.settle("install", happened: happened)
        #expect(try run.drain() == (happened ? ["uninstall"] : []) + ["unlock", "unmute"])
    }

    @Test func `a cancel with an undo during the last cleanup still rolls back`() throws {
        var run = try Self.run(Self.nestings[0])
        try run.execute()
        try run.execute()
        try run.undo()
        #expect(try run.drain() == ["unmute", "unstop", "unsave", "unlock"] && run.finish?.outcome == .cancelled)
    }

    @Test(arguments: [true, false]) func `a cleanup's require sees the result of the undo`(starts: Bool) throws {
        let steps = """
              - run: { targets: "ensemble[0]", command: [drain], effect: changes }
                cleanup: { run: { command: [undrain], effect: changes }, require: "ensemble[0].serving" }
              - \(Self.step("stop", "undo"))
              - \(Self.step("install"))
            """
        var run = try Transcript(runbook(steps) + "on_failure: undo")
        try run.start()
        #expect(try run.drain(failing: "install", starts ? "" : "unstop").last == "unstop")
        try run.observed(starts ? serving("zk1") : serving(down: ["zk1"]))
        #expect(try run.drain() == (starts ? ["undrain on zk1"] : []))
        #expect(run.finish?.outcome == (starts ? .failed : .escalated))
    }

    @Test(arguments: [true, false]) func `a run without an undo is paused if a node would stay down`(
        starts: Bool
    ) throws {
        let ending = starts ? "finally: [{ run: { targets: brokers, service: kafka, do: start } }]" : ""
        var run = try Transcript(runbook("  - run: { targets: 'brokers[0]', service: kafka, do: stop }") + ending)
        try run.start()
        let reason = "no step of its runbook has an 'undo'"
        #expect(
            run.machine.undoResponse
                == (starts
                    ? .cancel(because: reason) : .pause(because: "\(reason), and a cancel could leave b1 stopped"))
        )
    }
}

extension Transcript {
    @discardableResult
    mutating func undo() throws -> [String] {
        try self.send(.undoRequested(by: "lin", because: "", at: self.now))
    }
}
