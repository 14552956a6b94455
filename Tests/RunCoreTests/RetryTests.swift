// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests which commands the retry of a failed run sends.
@Suite struct RetryTests {
    private static func step(
        _ id: String,
        effect: String = "changes",
        on targets: String = "[node]",
        _ more: String = ""
    ) -> String {
        "{ id: \(id), run: { targets: '\(targets)', command: [\(id)], effect: \(effect) }\(more.isEmpty ? "" : ", \(more)") }"
    }

    private static func loop(_ steps: String..., in list: String = "ensemble") -> String {
        "  - { id: each, for_each: { as: node, in: \"\(list)\" }, steps: [\(steps.joined(separator: ", "))] }\n"
    }

    private static func list(_ steps: String...) -> String {
        steps.map { "  - \($0)\n" }.joined()
    }

    private static let first = "[brokers[0]]"
    private static let undrain = "{ run: { command: [undrain], effect: changes } }"

    private static func run(
        _ text: String,
        failing: String,
        printing output: [String: String] = [:]
    ) throws -> Transcript {
        var run = try Transcript(text)
        try run.start()
        try run.drain(failing: failing, printing: output)
        try #require(run.finish?.outcome.isEarly == true)
        return run
    }

    @Test func `finished iterations and succeeded commands are skipped, also by a second retry`() throws {
        let text = runbook(
            Self.loop(Self.step("drain"), Self.step("restart", effect: "restarts"), Self.step("undrain"))
        )
        let failed = try Self.run(text, failing: "restart on zk2")
        #expect(try failed.retry().binding.retry?.finished == ["each[zk1]"] && failed.retryPlan().lastStep == "restart")
        #expect(try failed.retry(from: "each").openLines == ["act drain on zk1"])
        var second = try failed.retry()
        #expect(try second.drain(failing: "undrain on zk2") == ["restart on zk2", "undrain on zk2"])
        var third = try second.retry()
        #expect(try third.drain() == ["undrain on zk2", "drain on zk3", "restart on zk3", "undrain on zk3"])
        #expect(third.finish?.outcome == .succeeded)
        #expect(third.notes.contains(.reused("each[0]", nil, reason: "'each' for zk1 was done in run r1")))
    }

    @Test func `an iteration is recognized by its element when the order has changed`() throws {
        let text = runbook(Self.loop(Self.step("restart", effect: "restarts"), in: "ensemble.sortBy(n, !n.serving)"))
        var run = try Transcript(text)
        try run.start()
        try run.observed(serving("zk1", "zk2", "zk3"))
        try run.drain(failing: "restart on zk2")
        var retry = try run.retry()
        try retry.observed(serving("zk3", down: ["zk1", "zk2"]))
        #expect(try retry.drain(failing: "restart on zk3") == ["restart on zk3"])
        var last = try retry.retry()
        try last.observed(serving("zk1", "zk2", "zk3"))
        #expect(try last.drain() == ["restart on zk2", "restart on zk3"])
    }

    @Test func `a skipped command's output is reused, and approvals are asked again`() throws {
        let gate = "{ id: ask, approve: { message: Go?, from: ['role:sre'], timeout: 5m, on_timeout: refused } }"
        let use =
            "{ id: use, run: { local: true, command: [use, '${{ steps.make.results[0].stdout }}'], effect: changes } }"
        var run = try Transcript(runbook(Self.list(gate, Self.step("make", on: Self.first), use)))
        try run.start()
        try run.vote("bob")
        try run.drain(failing: "use v7", printing: ["make on b1": "v7"])
        var retry = try run.retry()
        #expect(try retry.drain().isEmpty)
        #expect(try retry.vote("bob") == ["close ask", "act use v7"])
    }

    @Test func `a drain that was undone is sent again, and the work after it is asked about`() throws {
        let drain = Self.step("drain", "undo: \(Self.undrain)")
        let steps = Self.loop(
            drain,
            Self.step("install"),
            Self.step("restart", effect: "restarts"),
            Self.step("undrain"),
            in: "brokers"
        )
        var retry = try Self.run(runbook(steps) + "on_failure: undo", failing: "restart on b2").retry()
        #expect(try retry.drain() == ["drain on b1"] && retry.question.hasPrefix("send install on b1"))
        try retry.unpause(.skip)
        try retry.unpause()
        #expect(
            try retry.drain() == ["restart on b1", "undrain on b1", "drain on b2", "restart on b2", "undrain on b2"]
        )
        #expect(retry.finish?.outcome == .succeeded)
    }

    @Test func `a drain that was cleaned up is sent again in the unfinished iteration, and later its cleanup`() throws {
        let drain = Self.step("drain", "cleanup: \(Self.undrain)")
        let steps = Self.loop(drain, Self.step("install"), Self.step("restart", effect: "restarts"), in: "brokers")
        var retry = try Self.run(runbook(steps), failing: "restart on b2").retry()
        #expect(try retry.drain() == ["drain on b2"])
        try retry.unpause(.skip)
        #expect(try retry.drain() == ["restart on b2", "undrain on b2"])
        #expect(retry.finish?.outcome == .succeeded)
    }

    @Test func `a stop whose cleanup has started the node does not keep its iteration from being skipped`() throws {
        let stop = Self.step("stop", effect: "stops", "cleanup: { run: { command: [start], effect: starts } }")
        let failed = try Self.run(runbook(Self.loop(stop, Self.step("install"))), failing: "install on zk2")
        var second = try failed.retry()
        #expect(try second.drain(failing: "install on zk2") == ["stop on zk2", "install on zk2", "start on zk2"])
        var third = try second.retry()
        #expect(try third.drain().first == "stop on zk2")
    }

    @Test func `after a failed cleanup the retry asks about its step, and cleans up either way`() throws {
        let steps = Self.loop(Self.step("drain", "cleanup: \(Self.undrain)"), Self.step("install"), in: Self.first)
        var retry = try Self.run(runbook(steps), failing: "undrain on b1").retry()
        #expect(retry.machine.pause?.offersSkip == true)
        try retry.unpause(.skip)
        #expect(try retry.drain() == ["undrain on b1"] && retry.finish?.outcome == .succeeded)
    }

    @Test func `a retry that does not reach a cleanup that was left undone has not succeeded`() throws {
        let drain = Self.step(
            "drain",
            "cleanup: { run: { command: [undrain], effect: changes }, require: node.serving }"
        )
        var run = try Transcript(runbook(Self.loop(drain, in: "brokers.filter(b, b.serving)")))
        try run.start()
        try run.observed(serving("b1", "b2"))
        try run.drain()
        try run.observed(serving(down: ["b1"]))
        var retry = try run.retry()
        try retry.observed(serving("b2", down: ["b1"]))
        try retry.unpause()
        try retry.observed(serving("b2", down: ["b1"]))
        try retry.drain()
        try retry.observed(serving("b2"))
        #expect(try retry.drain() == ["undrain on b2"] && retry.finish?.outcome == .escalated)
        #expect(retry.machine.leftovers.text == "not cleaned up: 'drain' for b1")
    }

    @Test func `a command that succeeded after an operator's retry is skipped`() throws {
        let work = Self.step("work", on: "brokers", "if_failed: { ask: ['role:sre'] }")
        var run = try Transcript(runbook(Self.list(work, Self.step("after", on: Self.first))))
        try run.start()
        try run.drain(failing: "work on b2")
        try run.vote("lin", .retry)
        try run.drain(failing: "after on b1")
        var retry = try run.retry()
        #expect(try retry.drain() == ["after on b1"])
    }

    @Test func `a step that reverses an undone one is sent again with it`() throws {
        let steps = Self.list(
            Self.step("drain", on: Self.first, "undo: \(Self.undrain)"),
            Self.step("work", on: Self.first),
            Self.step("undrain", on: Self.first),
            Self.step("check", on: Self.first)
        )
        var retry = try Self.run(runbook(steps) + "on_failure: undo", failing: "check on b1").retry()
        #expect(try retry.drain() == ["drain on b1"])
        try retry.unpause(.skip)
        #expect(try retry.drain() == ["undrain on b1", "check on b1"])
    }

    @Test func `a change in finally needs a choice, and the chosen step and later ones are sent again`() throws {
        let steps = Self.list(
            Self.step("backup", on: Self.first),
            Self.step("mute", on: Self.first),
            Self.step("work", on: Self.first)
        )
        let failed = try Self.run(
            runbook(steps) + "finally:\n" + Self.list(Self.step("unmute", on: Self.first)),
            failing: "work on b1"
        )
        #expect(try failed.retryPlan().laterChanges.map(\.summary) == ["unmute"])
        var retry = try failed.retry(from: "mute")
        #expect(try retry.drain() == ["mute on b1", "work on b1", "unmute on b1"])
    }

    private static func wipeFailed() throws -> Transcript {
        let steps = Self.list(
            Self.step("stop", effect: "stops", on: Self.first),
            Self.step("backup", on: Self.first),
            Self.step("wipe", on: Self.first),
            Self.step("start", effect: "starts", on: Self.first)
        )
        return try Self.run(runbook(steps), failing: "wipe on b1")
    }

    @Test func `a stop is skipped while the node is observed to be stopped`() throws {
        var retry = try Self.wipeFailed().retry()
        try retry.observed(serving(down: ["b1"]))
        #expect(retry.question.contains("the service may have started since"))
        try retry.unpause(.skip)
        #expect(try retry.observed(serving(down: ["b1"])) == ["act wipe on b1"])
        #expect(retry.machine.leftovers.stopped.map(\.node) == ["b1"])
    }

    @Test(arguments: [["answered": Fact.bool(true), "serving": .bool(false)], [:]])
    func `a stop that is not observed to hold is asked about, and cannot be skipped`(facts: [String: Fact]) throws {
        var retry = try Self.wipeFailed().retry()
        #expect(try retry.observed(["b1": facts]).isEmpty)
        #expect(retry.machine.pause?.pauses.map(\.cause) == [.question] && retry.machine.pause?.offersSkip == false)
        try retry.restart()
        try retry.unpause()
        #expect(try retry.drain() == ["stop on b1"])
        // The node has run since the backup.
        #expect(retry.machine.pause?.offersSkip == true)
        try retry.unpause()
        #expect(try retry.drain() == ["backup on b1", "wipe on b1", "start on b1"])

        var unattended = try Self.wipeFailed().retry(isUnattended: true)
        try unattended.observed(["b1": facts])
        #expect(unattended.acts.isEmpty && unattended.finish?.outcome == .failed)
        let left = facts.isEmpty ? "b1 may still be down (by 'stop' of the earlier run)" : ""
        #expect(unattended.machine.leftovers.text == left)
        #expect(try unattended.retryPlan().commands.map(\.state) == [.mustHold, .done, .failed])
    }

    @Test(arguments: [("11", nil), ("22", Continuation.Kind.resume), ("22", .skip)])
    func `a reading is repeated, and the run asks if that changes a command that was sent`(
        process: String,
        answer: Continuation.Kind?
    ) throws {
        let kill =
            "{ id: kill, run: { local: true, command: [end, '${{ steps.find.results[0].stdout }}'], effect: changes } }"
        let steps = Self.list(
            Self.step("find", effect: "reads", on: Self.first),
            kill,
            Self.step("clean", on: Self.first)
        )
        var retry = try Self.run(runbook(steps), failing: "clean on b1", printing: ["find on b1": "11"]).retry()
        var sent = try retry.drain(printing: ["find on b1": process])
        if let answer {
            #expect(
                sent == ["find on b1"] && retry.question.contains(#""end 11" then, "end 22" now"#)
            )
            try retry.unpause(answer)
            sent += try retry.drain()
        }
        #expect(sent == ["find on b1"] + (answer == .resume ? ["end 22"] : []) + ["clean on b1"])
    }

    @Test(arguments: [true, false])
    func `a reboot is verified with the first run's boot id, and a failed check does not send it again`(
        hasRebooted: Bool
    ) throws {
        let probe = "{ id: before, probe: { targets: '\(Self.first)', ssh: { command: [boot-id] } } }"
        let verify =
            "timeout: 1s, verify: { ssh: { command: [boot-id] }, expect: 'result.stdout != steps.before.results[0].stdout' }"
        var run = try Transcript(
            runbook(
                Self.list(
                    probe,
                    Self.step("reboot", effect: "restarts", on: Self.first, verify),
                    Self.step("after", on: Self.first)
                )
            )
        )
        try run.start()
        try run.probed(["b1": ["stdout": .string("old")]])
        try run.execute()
        try run.probed([:])
        try #require(run.finish?.outcome == .failed)

        var retry = try run.retry()
        let now: [NodeName: [String: Fact]] = ["b1": ["stdout": .string(hasRebooted ? "new" : "old")]]
        try retry.probed(now)
        try retry.probed(now)
        #expect(try retry.drain() == (hasRebooted ? ["after on b1"] : []))
        #expect((retry.machine.pause == nil) == hasRebooted)
    }

    @Test(arguments: [true, false])
    func `a command in doubt is skipped or sent as it was settled`(happened: Bool) throws {
        var run = try Transcript(
            runbook(Self.list(Self.step("work", on: Self.first), Self.step("after", on: Self.first)))
        )
        try run.start()
        try run.execute(.inDoubt(reason: "the host rebooted"))
        try run.cancel()
        #expect(run.machine.leftInDoubt.count == 1)
        try run.settle("work", happened: happened)
        var retry = try run.retry()
        #expect(try retry.drain() == (happened ? [] : ["work on b1"]) + ["after on b1"])
    }

    @Test func `a node that the retry stops is started, although an earlier start succeeded`() throws {
        let stop = "{ id: stop, run: { targets: brokers, service: kafka, do: stop, batch: { max_failures: 1 } } }"
        let start = "{ id: start, run: { targets: brokers, service: kafka, do: start } }"
        var run = try Transcript(runbook(Self.list(stop, start, Self.step("after", on: Self.first))))
        try run.start()
        try run.drain(failing: "stop kafka on b2", "after on b1")
        var retry = try run.retry()
        try retry.unpause()
        #expect(try retry.drain() == ["stop kafka on b2"] && retry.question.hasPrefix("send kafka start on b1"))
        try retry.unpause(.skip)
        #expect(try retry.drain() == ["start kafka on b2", "after on b1"])
    }

    @Test func `a call that changed something is skipped whole, and one that only reads is repeated`() throws {
        func called(_ effect: String) -> String {
            "runbook: \(effect)\nsteps: [{ id: inner, run: { local: true, command: [\(effect)], effect: \(effect) } }]"
        }
        let steps = Self.list(
            "{ id: a, call: { runbook: a.yaml } }",
            "{ id: b, call: { runbook: b.yaml } }",
            Self.step("work", on: Self.first)
        )
        var run = try Transcript(runbook(steps), calling: ["a.yaml": called("reads"), "b.yaml": called("changes")])
        try run.start()
        try run.drain(failing: "work on b1")
        var retry = try run.retry()
        #expect(try retry.drain() == ["reads", "work on b1"])
    }
}
