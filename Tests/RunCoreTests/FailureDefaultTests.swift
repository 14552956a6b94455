// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests what follows a failure or a slow command if the runbook does not say.
@Suite struct FailureDefaultTests {
    private static func local(_ name: String, _ effect: String = "changes") -> String {
        "id: \(name), run: { local: true, command: [\(name)], effect: \(effect) }"
    }

    private static let tell = "notify: { channels: [oncall], message: Failed }"
    private static let undo = "undo: { run: { local: true, command: [revert], effect: changes } }"
    private static let cleanup = "cleanup: { run: { local: true, command: [tidy], effect: changes } }"

    private static func started(_ steps: String..., head: String = "") throws -> Transcript {
        var run = try Transcript(runbook(steps.map { "  - { \($0) }" }.joined(separator: "\n"), head: head))
        try run.start()
        return run
    }

    @Test(arguments: [local("backup"), "title: Save, steps: [{ \(local("backup")) }]"], [[], ["oncall"]])
    func `a handler without an ending fails the run with the step's reason`(step: String, failing: [String]) throws {
        var run = try Self.started("\(step), if_failed: [{ \(Self.tell) }]", Self.local("expire"))
        try run.execute(.exited(status: 3))
        try run.restart()
        try run.notified(failing: failing)
        #expect(run.acts.count == 1 && run.finish?.outcome == .failed)
        #expect(run.finish?.reason.contains("exit status 3") == true)
    }

    @Test(arguments: [
        ("then: [{ finish: { outcome: not_needed } }], else: [{ pause: 1s }]", 75, RunOutcome?.some(.notNeeded)),
        ("then: [{ finish: { outcome: not_needed } }], else: [{ \(tell) }]", 3, .failed),
        ("then: [{ finish: { outcome: not_needed } }]", 3, .failed),
        ("then: [{ \(tell), next: continue }]", 3, .failed), ("then: [{ \(tell), next: continue }]", 75, nil),
        ("then: [{ \(tell) }], else: [{ \(tell), next: continue }]", 75, .failed),
        ("then: [{ \(tell) }], else: [{ \(tell), next: continue }]", 3, nil),
    ])
    func `each branch of a handler has its own ending`(branches: String, status: Int32, outcome: RunOutcome?) throws {
        let handler = "if_failed: [{ if: \"steps.backup.results[0].exit_status == 75\", \(branches) }]"
        var run = try Self.started("\(Self.local("backup")), \(handler)", Self.local("expire"))
        try run.execute(.exited(status: .init(status)))
        if run.finish == nil {
            try run.notified()
        }
        #expect(run.finish?.outcome == outcome)
        #expect(run.acts.map(\.summary) == (outcome == nil ? ["backup", "expire"] : ["backup"]))
    }

    @Test func `a handler goes on if it says so, and inside finally`() throws {
        let (backup, expire) = ("\(Self.local("backup")), if_failed: [{ \(Self.tell)", Self.local("expire"))
        let stated = try Self.started("\(backup), next: continue }]", expire)
        for var run in [
            stated, try Self.started("set: { a: \"1\" }", head: "finally: [{ \(backup) }] }, { \(expire) }]"),
        ] {
            try run.execute(.exited(status: 3))
            #expect(try run.notified() == ["act expire"])
        }
    }

    @Test(arguments: [
        ("ensure: \"false\"", true), ("ensure: \"false\", else: Too slow", true),
        ("for_each: { as: n, in: brokers }, steps: [{ ensure: \"false\" }]", true),
        ("ensure: \"false\", else: escalate", false), ("ensure: \"false\", else: { escalate: Too slow }", false),
        ("ensure: \"int(steps.write.results[0].stdout) > 0\"", false),
    ])
    func `only a false ensure without a written escalation rolls back`(check: String, rollsBack: Bool) throws {
        var run = try Self.started("\(Self.local("write")), \(Self.undo)", check, head: "on_failure: undo")
        while run.finish == nil {
            try run.execute()
        }
        #expect(run.acts.map(\.summary) == (rollsBack ? ["write", "revert"] : ["write"]))
        #expect(run.finish?.outcome == (rollsBack ? .failed : .escalated))
        #expect(!check.contains("Too slow") || run.finish?.reason == "Too slow")
    }

    @Test(arguments: [RunOutcome.failed, .escalated], ["END", "for_each: { as: n, in: brokers }, steps: [{ END }]"])
    func `a finish rolls back only if it fails`(outcome: RunOutcome, place: String) throws {
        let end = place.replacing("END", with: "finish: { outcome: \(outcome.rawValue), message: Too slow }")
        var run = try Self.started("\(Self.local("write")), \(Self.undo)", end, head: "on_failure: undo")
        while run.finish == nil {
            try run.execute()
        }
        #expect(run.acts.map(\.summary) == (outcome == .failed ? ["write", "revert"] : ["write"]))
        #expect(run.finish?.outcome == outcome && run.finish?.reason == "Too slow")
    }

    @Test func `a failing finish before the first change does not start on_failure`() throws {
        let head = "on_failure: { undo: true, steps: [{ \(Self.local("mend")) }] }"
        let end = "when: size(none) == 0, finish: { outcome: failed }"
        let run = try Self.started(end, "\(Self.local("write")), \(Self.undo)", head: head)
        #expect(run.acts.isEmpty && run.finish?.outcome == .failed)
    }

    @Test func `a false ensure before the first change does not start on_failure`() throws {
        let head = "on_failure: { undo: true, steps: [{ \(Self.local("mend")) }] }"
        let run = try Self.started("ensure: \"size(none) > 0\"", "\(Self.local("write")), \(Self.undo)", head: head)
        #expect(run.acts.isEmpty && run.finish?.outcome == .escalated)
    }

    @Test(arguments: [("timeout: 1m", ""), ("deadline: 1m", ""), ("title: Mute", "deadline: 1m")])
    func `a command that has timed out gets its cleanup`(limit: String, head: String) throws {
        var run = try Self.started("\(Self.local("mute")), \(limit), \(Self.cleanup)", head: head)
        let act = try run.begin()
        let isStopped = try run.clock(after: .minutes(1)) == ["stop"]
        #expect(try run.ended(act, isStopped ? .stopped : .timedOut) == ["act tidy"])
    }

    @Test func `a cancelled command gets its cleanup, and a failed one does not`() throws {
        var cancelled = try Self.started("\(Self.local("mute")), \(Self.cleanup)")
        var failed = cancelled
        let act = try cancelled.begin()
        try cancelled.cancel()
        #expect(try cancelled.ended(act, .stopped) == ["act tidy"])
        try failed.execute(.exited(status: 1))
        #expect(failed.acts.count == 1 && failed.finish?.outcome == .failed)
    }

    @Test(arguments: ["wipes", "promotes", "moves_data", "fences"])
    func `the cleanup of an irreversible command that has timed out is only listed`(effect: String) throws {
        let waiver = "# selfheal: allow RB0401, RB0423 because it is a test"
        let step = "  - { \(Self.local("move", effect)), \(Self.cleanup) }"
        var run = try Transcript(runbook("  \(waiver)\n\(step)"))
        try run.start()
        try run.execute(.timedOut)
        #expect(run.acts.count == 1 && run.finish?.outcome == .escalated)
        #expect(run.machine.leftovers.cleanup == ["move"])

        run = try Transcript(runbook("  \(waiver)\n\(step.dropLast(2)), if_failed: { ask: [role:sre] } }"))
        try run.start()
        try run.execute(.timedOut)
        try run.vote("lin", .retry)
        try run.execute()
        #expect(try run.execute().last?.hasPrefix("finish succeeded") == true)
    }

    @Test(arguments: [
        (local("work"), "", 60), (local("work"), "deadline: 3h", 180), (local("work", "reads"), "deadline: 3h", 1),
        ("\(local("work")), deadline: 2h", "deadline: 3h", 120), ("\(local("work")), timeout: 2m", "", 2),
        ("for_each: { as: n, in: brokers }, deadline: 2h, steps: [{ \(local("work")) }]", "", 120),
        ("set: { a: \"1\" }", "deadline: 3h\nfinally: [{ \(local("work")) }]", 60),
        ("\(local("work")), retry: { attempts: 2 }", "", 1), ("\(local("work")), if_timed_out: escalate", "", 1),
        ("run: { targets: brokers, service: kafka, do: start }", "", 5),
        ("run: { targets: brokers, service: kafka, do: status }", "", 1),
    ])
    func `the default timeout depends on the command`(step: String, head: String, minutes: Int) throws {
        let act = try #require(try Self.started(step, head: head).acts.first)
        #expect(act.timeout == .minutes(Int64(minutes)))
        #expect(act.checkTime == (step.contains("timeout: 2m") ? .minutes(2) : .minutes(1)))
    }

    @Test(arguments: [("changes", Severity.warning), ("stops", .critical)])
    func `a slow change is reported once, and goes on`(effect: String, severity: Severity) throws {
        var run = try Self.started("run: { targets: brokers, command: [work], effect: \(effect), batch: { size: 2 } }")
        _ = (try run.begin(), try run.begin())
        #expect(run.machine.wakeAt == run.now + .minutes(5))
        #expect(try run.wake() == [] && run.machine.wakeAt == nil)
        try run.restart(after: .minutes(10))
        try run.clock(after: .minutes(10))
        #expect(run.notes.compactMap { if case .slow(_, _, let severity) = $0 { severity } else { nil } } == [severity])
    }
}
