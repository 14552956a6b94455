// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests that a failure stops its own host, and only that host.
@Suite struct FailedHostTests {
    private static func step(_ name: String, on targets: String = "ensemble", _ more: String = "") -> String {
        "id: \(name), run: { targets: \"\(targets)\", command: [\(name)], effect: changes\(more) }"
    }

    private static let unpack = step("unpack", on: "ensemble", ", batch: { max_failures: 1 }")
    private static let failed = "steps.unpack.results.filter(r, !r.succeeded).map(r, r.target)"

    private static func started(_ steps: [String], head: String = "") throws -> Transcript {
        var run = try Transcript(runbook(steps.map { "  - { \($0) }" }.joined(separator: "\n"), head: head))
        try run.start()
        return run
    }

    /// Runs the steps to their end, with a restart after `unpack` has failed on zk2.
    private static func play(_ steps: String..., head: String = "") throws -> (run: Transcript, onFailed: [String]) {
        var run = try self.started(steps, head: head)
        while run.finish == nil {
            let act = try run.begin()
            let fails = act.summary == "unpack" && act.target == "zk2"
            try run.ended(act, .exited(status: fails ? 1 : 0))
            if fails, run.finish == nil {
                try run.restart()
            }
        }
        let begun = run.acts.filter { $0.target == "zk2" }.map(\.summary)
        return (run, begun.reduce(into: []) { if $0.last != $1 { $0.append($1) } })
    }

    @Test(arguments: [
        step("link"), "for_each: { as: n, in: ensemble }, steps: [{ \(step("link", on: "n")) }]",
        step("link", on: "steps.unpack.results.map(r, r.target)"),
    ])
    func `a node whose change failed gets no later change`(later: String) throws {
        let (run, onFailed) = try Self.play(Self.unpack, later)
        #expect(onFailed == ["unpack"])
        #expect(run.acts.filter { $0.summary == "link" }.map(\.target) == ["zk1", "zk3"])
        #expect(run.finish?.outcome == .succeeded && run.finish?.reason.contains("zk2") == true)
    }

    @Test func `a list that only happens to hold the failed node does not reach it`() throws {
        let list = "steps.unpack.results.map(r, r.target).filter(n, n.name == 'zk2')"
        #expect(try Self.play(Self.unpack, Self.step("link", on: list)).onFailed == ["unpack"])
    }

    @Test func `a loop's tolerated failure counts too`() throws {
        let loop =
            "for_each: { as: n, in: ensemble, stop_after_failures: 2 }, steps: [{ \(Self.step("unpack", on: "n")) }]"
        #expect(try Self.play("\(loop), if_failed: continue", Self.step("link")).onFailed == ["unpack"])
    }

    @Test(arguments: [
        unpack.replacing("changes", with: "reads"),
        step("unpack", on: "ensemble", ", batch: { keep_going: true }") + ", if_failed: continue",
    ])
    func `a failed read and a handled failure do not count`(first: String) throws {
        #expect(try Self.play(first, Self.step("link")).onFailed == ["unpack", "link"])
    }

    @Test(arguments: [
        step("mend", on: failed), "for_each: { as: n, in: \"\(failed)\" }, steps: [{ \(step("mend", on: "n")) }]",
    ])
    func `a step that selects the failed nodes reaches them`(repair: String) throws {
        #expect(try Self.play(Self.unpack, repair, Self.step("link")).onFailed == ["unpack", "mend"])
    }

    @Test func `a variable with the failed nodes reaches them`() throws {
        let set = "set: { broken: \"\(Self.failed)\" }"
        #expect(try Self.play(Self.unpack, set, Self.step("mend", on: "broken")).onFailed == ["unpack", "mend"])
    }

    @Test func `cleanups, handlers and finally reach the node`() throws {
        let first = "\(Self.step("mute")), cleanup: { run: { command: [unmute], effect: changes } }"
        let check = "for_each: { as: n, in: ensemble }, steps: [{ ensure: \"false\", else: fail }]"
        let handled = "\(check), if_failed: [{ \(Self.step("revert")) }]"
        let (run, onFailed) = try Self.play(first, Self.unpack, handled, head: "finally: [{ \(Self.step("tidy")) }]")
        #expect(onFailed == ["mute", "unpack", "revert", "unmute", "tidy"] && run.finish?.outcome == .failed)
    }

    @Test(arguments: ["stops", "fences"])
    func `a stop does not pass over a node`(effect: String) throws {
        let (run, _) = try Self.play(Self.unpack, Self.step("halt").replacing("changes", with: effect))
        #expect(!run.acts.contains { $0.summary == "halt" })
        #expect(run.finish?.outcome == .failed && run.finish?.reason.contains("failed on zk2") == true)
    }

    @Test(arguments: [("stops", "starts"), ("changes, drains: target", "changes, returns: target")])
    func `a run that leaves the node out of service does not succeed`(out: String, back: String) throws {
        let steps = [("out", out), ("back", back)].map { Self.step($0).replacing("changes", with: $1) }
        let (run, onFailed) = try Self.play(steps[0], Self.unpack, steps[1])
        #expect(onFailed == ["out", "unpack"])
        #expect(run.finish?.outcome == .escalated && run.finish?.reason.contains("zk2") == true)
    }

    @Test(arguments: [("", RunOutcome.failed), (", if_failed: escalate", .escalated)])
    func `an iteration that has changed something finishes, and the others stop`(
        route: String,
        outcome: RunOutcome
    ) throws {
        let look = "run: { targets: n, command: [look], effect: reads }"
        let body = "{ \(look) }, { \(Self.step("upgrade", on: "n"))\(route) }, { \(Self.step("link", on: "n")) }"
        var run = try Self.started(["for_each: { as: n, in: ensemble + brokers, serial: 3 }, steps: [\(body)]"])
        try run.execute(on: "zk1")
        try run.execute(on: "zk2")
        let (upgrade, read) = (try run.begin(on: "zk1"), try run.begin(on: "zk3"))
        try run.execute(.exited(status: 1), on: "zk2")
        #expect(run.open == [.stop(read.effect)])
        try run.ended(read, .stopped)
        #expect(try run.restart() == ["inquire upgrade on zk1"])
        #expect(try run.ended(upgrade, .exited(status: 0)) == ["act link on zk1"])
        try run.execute()
        #expect(run.finish?.outcome == outcome && !run.acts.contains { $0.target == "b1" })
    }

    @Test func `a route of the loop does not handle an escalation that follows a failure`() throws {
        let body = "{ \(Self.step("upgrade", on: "n")) }, { ensure: \"false\" }"
        let loop =
            "for_each: { as: n, in: brokers, serial: 2, stop_after_failures: 1 }, steps: [\(body)], if_failed: continue"
        var run = try Self.started([loop, Self.step("link")])
        try run.execute(.exited(status: 1))
        try run.execute()
        #expect(run.finish?.outcome == .escalated && run.acts.count == 2)
    }

    @Test(arguments: [("changes", ["unpack"]), ("reads", ["unpack", "link"])])
    func `a nested step counts only if the one that failed is a change`(effect: String, sent: [String]) throws {
        let inner =
            "{ \(Self.step("unpack", on: "n").replacing("changes", with: effect)) }, { \(Self.step("next", on: "n")) }"
        let body = "{ for_each: { as: number, in: '[1]' }, steps: [\(inner)] }"
        let loop = "for_each: { as: n, in: ensemble, stop_after_failures: 2 }, steps: [\(body)], if_failed: continue"
        #expect(try Self.play(loop, Self.step("link")).onFailed == sent)
    }

    @Test func `a failure that ends with its handler counts as tolerated`() throws {
        let body = "{ \(Self.step("unpack", on: "n")), if_failed: [{ \(Self.step("note", on: "n")) }] }"
        let loop = "for_each: { as: n, in: ensemble, stop_after_failures: 2 }, steps: [\(body)], if_failed: continue"
        #expect(try Self.play(loop, Self.step("link")).onFailed == ["unpack", "note"])
    }

    @Test func `the deadline stops a change that an escalation has let end`() throws {
        let (one, other) = (Self.step("one", on: "brokers[0]"), Self.step("other", on: "brokers[1]"))
        let branches = "a: [{ \(one), if_failed: escalate }], b: [{ \(other) }]"
        var run = try Self.started(["parallel: { branches: { \(branches) } }"], head: "deadline: 2m")
        try run.begin(on: "b2")
        try run.execute(.exited(status: 1), on: "b1")
        var restarted = run
        #expect(try run.wake() == ["stop"])
        #expect(try restarted.restart(after: .minutes(3)) == ["inquire other on b2", "stop"])
    }

    @Test func `a later finish does not hide a failure of another iteration`() throws {
        let body = "{ \(Self.step("upgrade", on: "n")) }, { finish: { outcome: succeeded } }"
        for order in [[1, 0], [0, 1]] {
            var run = try Self.started(["for_each: { as: n, in: brokers, serial: 2 }, steps: [\(body)]"])
            for (act, status) in zip([try run.begin(), try run.begin()], order) {
                try run.ended(act, .exited(status: status))
            }
            #expect(run.finish?.outcome == .failed)
        }
    }

    @Test(arguments: [true, false])
    func `an escalation in a branch lets another's change end, unless an operator cancels`(cancels: Bool) throws {
        let (one, other) = (Self.step("one", on: "brokers[0]"), Self.step("other", on: "brokers[1]"))
        let branches = "a: [{ \(one), if_failed: escalate }], b: [{ \(other) }, { \(Self.step("later")) }]"
        var run = try Self.started(["parallel: { branches: { \(branches) } }"])
        let act = try run.begin(on: "b2")
        #expect(try run.execute(.exited(status: 1), on: "b1") == [])
        #expect(try run.restart() == ["inquire other on b2"])
        if cancels {
            #expect(try run.cancel() == ["stop"])
        }
        try run.ended(act, cancels ? .stopped : .exited(status: 0))
        #expect(run.finish?.outcome == (cancels ? .cancelled : .escalated) && run.acts.count == 2)
    }
}
