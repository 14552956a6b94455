// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests the routes that ask an operator, and manual steps.
@Suite struct QuestionTests {
    private static let next = "{ id: next, run: { local: true, command: [next], effect: changes } }"
    private static let load = "run: { targets: ensemble, command: [load], effect: changes }"

    private static func started(_ keys: String, ask: String = "if_failed: { ask: [role:sre] }") throws -> Transcript {
        var run = try Transcript(runbook("  [{ id: work, \(keys), \(ask) }, \(self.next)]"))
        try run.start()
        return run
    }

    /// Returns a run whose command succeeded on zk1 and failed on zk2.
    private static func asking(_ more: String = "title: Load") throws -> Transcript {
        var run = try self.started("\(self.load), \(more)")
        try run.execute()
        try run.execute(.exited(status: 1))
        return run
    }

    @Test func `the requester retries only the targets that have not succeeded`() throws {
        var run = try Self.asking("cleanup: { run: { command: [unload], effect: changes } }")
        #expect(run.answers == [.retry, .skip, .abort])
        #expect(run.machine.openGates[0].gate.message.contains("again on zk2, zk3"))
        #expect(try run.vote(Transcript.requester, .retry).last == "act load on zk2")
        try run.execute()
        try run.execute(.exited(status: 1))
        #expect(try run.restart().first?.hasPrefix("ask work#retry1") == true)
        #expect(try run.vote("lin", .retry).last == "act load on zk3")
        while run.finish == nil {
            try run.execute()
        }
        #expect(
            run.acts.map { "\($0.step) \($0.target?.text ?? "")" } == [
                "work zk1", "work zk2", "work#retry1 zk2", "work#retry1 zk3", "work#retry2 zk3", "next ",
                "cleanup/work zk3", "cleanup/work zk2", "cleanup/work zk1",
            ]
        )
        #expect(run.finish?.outcome == .succeeded && run.finish?.reason == "")
    }

    @Test func `skip continues with the next step`() throws {
        var run = try Self.asking()
        #expect(try run.vote("lin", .skip).last == "act next")
        #expect(run.left == ["work skipped: zk2: exit status 1; lin chose to skip"])
    }

    @Test func `an abort and a timeout fail the run`() throws {
        var (aborted, silent) = (try Self.asking(), try Self.asking("deadline: 5m"))
        try aborted.vote("lin", .abort)
        #expect(
            aborted.finish?.outcome == .failed && aborted.finish?.reason == "zk2: exit status 1; lin chose to abort"
        )
        #expect(silent.machine.wakeAt == silent.now + .minutes(60))
        try silent.wake()
        #expect(silent.finish?.outcome == .failed && silent.finish?.reason.hasSuffix("not answered in time") == true)
    }

    @Test func `a cancellation closes the question, and what has happened is cleaned up`() throws {
        var run = try Self.asking("cleanup: { run: { command: [unload], effect: changes } }")
        #expect(try run.cancel().last == "act unload on zk1")
        #expect(run.machine.openGates.isEmpty)
    }

    @Test func `an answer counts only if it is offered, and from a user who is asked`() throws {
        var run = try Self.asking()
        try run.vote("lin", .granted)
        try run.vote("lin", .done)
        try run.vote("eve", .retry, roles: ["viewer"])
        try run.vote("lin", .retry, digest: "sha256:other")
        #expect(
            run.ignored == [
                .vote("work", "lin", .notOffered), .vote("work", "lin", .notOffered), .vote("work", "eve", .notAsked),
                .vote("work", "lin", .otherDigest),
            ]
        )
    }

    @Test(arguments: [
        "run: { targets: '[brokers[0]]', service: kafka, do: stop }",
        "run: { targets: '[brokers[0]]', command: [fence], effect: fences }", "\(load), require: 'true'",
    ])
    func `a stop, a fence or a guarded command cannot be skipped, and its retries end at their limit`(
        keys: String
    ) throws {
        var run = try Self.started(keys, ask: "if_failed: { ask: anyone, retries: 1 }")
        try run.execute(.exited(status: 1))
        #expect(run.answers == [.retry, .abort])
        #expect(try run.vote("lin", .skip) == [])
        try run.vote("lin", .retry, roles: [])
        try run.execute(.exited(status: 1))
        #expect(run.finish?.outcome == .failed && run.finish?.reason.hasSuffix("the limit of 1 is reached") == true)
    }

    @Test func `a refusal, a guard rail or a wait cannot be skipped`() throws {
        var refused = try Self.started("\(Self.load), when: 'ensemble[0].serving'")
        try refused.observed([:])
        #expect(refused.answers == [.retry, .abort])
        #expect(try refused.vote("lin", .retry).last == "observe zk1 zk2 zk3")

        var guarded = try Self.started(Self.load)
        let refusal = RunEvent.ended(try guarded.begin().effect, .refused(because: "frozen"), at: guarded.now)
        try guarded.send(try RunEvent(refusal.record))
        #expect(guarded.answers == [.retry, .abort])

        var unreachable = try Self.started(Self.load)
        try unreachable.execute(.notSent(reason: "no connection"))
        #expect(unreachable.answers == [.retry, .skip, .abort])

        var waiting = try Self.started(
            "wait: { targets: brokers, tcp: { port: broker }, until: result.open }, timeout: 5m, deadline: 1s"
        )
        try waiting.wake()
        #expect(waiting.answers == [.retry, .abort])
        #expect(try waiting.vote("lin", .retry).last?.hasPrefix("probe") == true)
    }

    @Test func `a command that must not be repeated is not offered a retry`() throws {
        var never = try Self.started("run: { local: true, command: [pay], effect: changes, repeat: never }")
        try never.execute(.exited(status: 1))
        #expect(never.answers == [.skip, .abort])

        let verify = "timeout: 10s, verify: { tcp: { port: client }, expect: result.open, every: 10s }"
        var unverified = try Self.started("\(Self.load), \(verify)")
        try unverified.execute()
        try unverified.probed(["zk1": ["open": .bool(false)]])
        #expect(unverified.answers == [.skip, .abort])
    }

    @Test func `an outcome with a route of its own is not asked about`() throws {
        var run = try Self.started(Self.load, ask: "if_failed: { ask: anyone }, if_timed_out: next")
        #expect(try run.execute(.timedOut) == ["act next"])
        var other = try Self.started(Self.load, ask: "if_failed: next, if_timed_out: { ask: anyone }")
        try other.execute(.timedOut)
        try other.vote("lin", .abort)
        #expect(other.finish?.outcome == .failed)
    }

    // MARK: Manual steps

    private static func confirming() throws -> Transcript {
        let steps = """
              - { id: swap, confirm: { message: Swap the disk., inputs: { slot: { type: int } } } }
              - { id: add, run: { local: true, command: [add, "${{ steps.swap.inputs.slot }}"], effect: changes } }
            """
        var run = try Transcript(runbook(steps))
        try run.start()
        return run
    }

    @Test func `the requester confirms a manual step with its inputs`() throws {
        var run = try Self.confirming()
        #expect(run.answers == [.done, .cannotDo] && run.machine.openGates[0].gate.affectedStates.isEmpty)
        try run.vote(Transcript.requester, .granted, roles: [], inputs: ["slot": "3"])
        try run.vote(Transcript.requester, .done, roles: [], inputs: ["slot": "three"])
        #expect(run.ignored == [.vote("swap", "ada", .notOffered), .vote("swap", "ada", .invalidInputs)])
        #expect(try run.vote(Transcript.requester, .done, roles: [], inputs: ["slot": "3"]).last == "act add 3")
        #expect(run.left == ["swap succeeded: confirmed by ada"])
    }

    @Test func `a manual step fails if it cannot be done, and times out without an answer`() throws {
        var (declined, silent) = (try Self.confirming(), try Self.confirming())
        try declined.vote("lin", .cannotDo)
        try silent.wake()
        #expect(declined.left == ["swap failed: lin cannot do it"])
        #expect(silent.left == ["swap timed_out: the manual step was not confirmed in time"])
    }

    @Test func `an approval accepts no other answer, and covers the steps behind a manual step`() throws {
        let gate = "{ id: ask, approve: { message: Go?, from: [role:sre], timeout: 5m, on_timeout: refused } }"
        var run = try Transcript(runbook("  [\(gate), { id: swap, confirm: { message: Swap. } }, \(Self.next)]"))
        try run.start()
        #expect(run.machine.openGates[0].gate.message.contains("next: changes the local machine"))
        try run.vote("lin", .done)
        #expect(run.ignored == [.vote("ask", "lin", .notOffered)])
    }
}

extension Transcript {
    fileprivate var answers: [Vote.Decision]? {
        self.machine.openGates.first?.gate.answers
    }
}
