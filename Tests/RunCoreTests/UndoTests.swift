// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunVocabulary
import Testing

@Suite struct UndoTests {
    static let stopAndFail = """
          - id: stop
            run: { targets: brokers, service: kafka, do: stop, batch: { size: 1 } }
            undo: { run: { service: kafka, do: start }, timeout: 2m }
          - id: each
            for_each: { as: node, in: ensemble }
            steps:
              - id: mark
                run: { targets: "[node]", command: [mark, "${{ node.name }}"], effect: changes }
                undo: { run: { command: [unmark, "${{ node.name }}"], effect: changes } }
          - id: fail
            run: { local: true, command: [fail], effect: changes }
        """
    static let ending = """
        on_failure:
          undo: true
          steps:
            - id: tell
              notify: { channels: [oncall], message: "${{ run.reason }}" }

        """

    private static func failing(endingWith end: String = "") throws -> Transcript {
        var run = try Transcript(runbook(Self.stopAndFail) + Self.ending + end)
        try run.start()
        for _ in 1...5 {
            try run.execute()
        }
        return run
    }

    @Test func `completed actions are undone one at a time in reverse order`() throws {
        var run = try Self.failing()
        #expect(try run.execute(.exited(status: 1)) == ["act unmark zk3 on zk3"])
        #expect(try run.execute() == ["act unmark zk2 on zk2"])
        #expect(try run.execute() == ["act unmark zk1 on zk1"])
        #expect(try run.execute() == ["act start kafka on b2"])
        #expect(try run.execute() == ["act start kafka on b1"])
        #expect(try run.execute() == ["tell oncall: the engine's machine: exit status 1"])
        #expect(try run.notified().first?.hasPrefix("finish failed") == true)
        #expect(
            run.acts.suffix(5).map(\.step) == [
                "undo/each[2]/mark", "undo/each[1]/mark", "undo/each[0]/mark", "undo/stop", "undo/stop",
            ]
        )
        #expect(Set(run.acts.map(\.effect)).count == run.acts.count)
    }

    @Test func `an action is undone only on the targets where it ran`() throws {
        var run = try Transcript(runbook(Self.stopAndFail) + Self.ending)
        try run.start()
        try run.execute()
        #expect(try run.execute(.exited(status: 1)) == ["act start kafka on b1"])
    }

    @Test func `an action is undone even if its verification failed`() throws {
        let stop = """
              - id: stop
                run: { targets: "[ensemble[0]]", service: zookeeper, do: stop }
                timeout: 10s
                verify: { tcp: { port: client }, expect: "!result.open", every: 10s }
                undo: { run: { service: zookeeper, do: start } }
            """
        var run = try Transcript(runbook(stop) + Self.ending)
        try run.start()
        try run.execute()
        #expect(try run.probed(serving("zk1")) == ["act start zookeeper on zk1"])
        #expect(run.acts.last?.step == "undo/stop")
    }

    @Test func `an action is undone only if it was settled as happened`() throws {
        for happened in [true, false] {
            var run = try Transcript(runbook(Self.stopAndFail) + Self.ending)
            try run.start()
            try run.execute(.inDoubt(reason: "the link broke"))
            try run.settle("stop", happened: happened)
            if happened {
                #expect(try run.execute(.exited(status: 1)) == ["act start kafka on b1"])
            } else {
                #expect(run.openLines == ["tell oncall: b1: lin confirmed that the command did not happen: I looked"])
            }
        }
    }

    @Test func `nothing is undone after a routed failure or a cancel`() throws {
        var run = try Self.failing()
        #expect(try run.cancel() == ["finish cancelled: cancelled by lin: wrong cluster"])
    }

    // A partial undo needs an operator's attention.
    @Test func `a failed undo stops the rollback and escalates the run`() throws {
        var run = try Self.failing()
        try run.execute(.exited(status: 1))
        try run.execute()
        let lines = try run.execute(.exited(status: 7))
        let reason =
            "the rollback did not finish: 'mark' for zk2 (2 of 3): zk2: exit status 7; not undone: 'mark' for zk2 (2 of 3), 'mark' for zk1 (1 of 3), 'stop'"
        #expect(lines == ["tell oncall: the engine's machine: exit status 1; \(reason)"])
        #expect(try run.notified().first?.hasPrefix("finish escalated: ") == true)
    }

    @Test(arguments: ["succeeded", "not_needed", "failed"], ["rolled back", "${{ run.reason }}"])
    func `a finish does not hide a stopped rollback`(outcome: String, message: String) throws {
        let end = "    - { id: end, finish: { outcome: \(outcome), message: '\(message)' } }\n"
        var run = try Self.failing(endingWith: end)
        try run.execute(.exited(status: 1))
        try run.execute(.exited(status: 7))
        let last = try #require(try run.notified().first)
        #expect(last.hasPrefix("finish escalated: ") && last.ranges(of: "not undone").count == 1, "\(last)")
    }

    // An action with an unknown outcome is not undone.
    @Test func `an action in doubt is not undone automatically`() throws {
        let text =
            runbook(
                """
                  - id: stop
                    run: { targets: brokers, service: kafka, do: stop, batch: { size: 2 } }
                    undo: { run: { service: kafka, do: start } }
                    if_in_doubt: fail
                  - id: fail
                    run: { local: true, command: [fail], effect: changes }
                """
            ) + Self.ending
        var run = try Transcript(text)
        try run.start()
        try run.execute(on: "b1")
        try run.execute(.inDoubt(reason: "the link broke"), on: "b2")
        #expect(try run.execute(.exited(status: 1)) == ["act start kafka on b1"])
        let lines = try run.execute()
        #expect(lines.count == 1)
        #expect(lines.first?.contains("it is in doubt whether 'stop' happened: b2: the link broke") == true, "\(lines)")
        #expect(try run.notified().first?.hasPrefix("finish escalated: ") == true)
    }

    @Test func `an undo in doubt waits for an operator like any action`() throws {
        var run = try Self.failing()
        try run.execute(.exited(status: 1))
        #expect(try run.execute(.inDoubt(reason: "the link broke")) == [])
        #expect(run.machine.doubts.map(\.step) == ["undo/each[2]/mark"])
        #expect(try run.settle("undo/each[2]/mark", happened: true) == ["act unmark zk2 on zk2"])
    }

    @Test func `a cancel stops the rollback`() throws {
        var run = try Self.failing()
        try run.execute(.exited(status: 1))
        let act = try run.begin()
        #expect(try run.cancel() == ["stop"])
        let lines = try run.ended(act, .stopped)
        #expect(lines.first?.hasPrefix("finish cancelled: ") == true, "\(lines)")
        #expect(
            lines.first?.contains(
                "not undone: 'mark' for zk3 (3 of 3), 'mark' for zk2 (2 of 3), 'mark' for zk1 (1 of 3), 'stop'"
            ) == true
        )
    }

    @Test func `another engine resumes the rollback`() throws {
        var run = try Self.failing()
        try run.execute(.exited(status: 1))
        try run.execute()
        try run.begin()
        #expect(try run.restart() == ["inquire unmark zk2 on zk2"])
        let act = try #require(run.acts.last)
        #expect(try run.ended(act, .exited(status: 0)) == ["act unmark zk1 on zk1"])
    }

    static let callee = """
        runbook: drain
        targets: { them: { role: kafka_broker } }
        steps:
          - id: out
            run: { targets: them, service: kafka, do: stop, batch: { size: 2 } }
            undo: { run: { service: kafka, do: start, batch: { size: 2 } } }
        """

    private static func calling(_ keys: String = "") throws -> Transcript {
        try Transcript(
            runbook(
                """
                  - id: drain
                    call: { runbook: drain }
                \(keys)
                  - id: fail
                    run: { local: true, command: [fail], effect: changes }
                """
            ) + Self.ending,
            calling: ["drain.yaml": Self.callee]
        )
    }

    @Test func `the caller undoes a called runbook's actions in that runbook's scope`() throws {
        var run = try Self.calling()
        try run.start()
        try run.execute()
        try run.execute()
        #expect(try run.execute(.exited(status: 1)) == ["act start kafka on b2", "act start kafka on b1"])
        #expect(run.acts.last?.step == "undo/drain/out")
    }

    @Test func `the undo of a call replaces those of its steps`() throws {
        var run = try Self.calling("    undo: { run: { local: true, command: [refill], effect: changes } }")
        try run.start()
        try run.execute()
        try run.execute()
        #expect(try run.execute(.exited(status: 1)) == ["act refill"])
        #expect(try run.execute().first?.hasPrefix("tell oncall") == true)
    }

    @Test func `the caller undoes nothing if the called runbook's rollback stopped`() throws {
        let act = "run: { local: true, command: [act], effect: changes }"
        let head = "on_failure: undo\nsteps:\n  - { id: first, \(act), undo: { \(act) } }\n"
        var run = try Transcript(
            "runbook: outer\n\(head)  - { id: inner, call: { runbook: inner } }\n",
            calling: ["inner.yaml": "runbook: inner\n\(head)  - { id: fail, \(act) }\n"]
        )
        try run.start()
        try run.execute()
        try run.execute()
        try run.execute(.exited(status: 1))
        let last = try #require(try run.execute(.exited(status: 1)).first)
        #expect(last.hasPrefix("finish escalated") && last.hasSuffix("not undone: 'inner', 'first'"), "\(last)")
    }

    /// Returns a run in which one branch's runbook is undoing when the other branch wins.
    private static func losingWhileUndoing() throws -> Transcript {
        let act = "run: { local: true, command: [act], effect: changes }"
        let branches =
            "{ a: [{ id: rest, pause: 1s }], b: [{ id: inner, call: { runbook: inner } }, { id: more, \(act) }] }"
        let inner =
            "runbook: inner\non_failure: undo\nsteps: [{ id: first, \(act), undo: { \(act) } }, { id: fail, \(act) }]\n"
        var run = try Transcript(
            "runbook: outer\nsteps: [{ id: both, parallel: { join: any, branches: \(branches) } }]\n",
            calling: ["inner.yaml": inner]
        )
        try run.start()
        try run.execute()
        try run.execute(.exited(status: 1))
        let undo = try #require(run.acts.last)
        try run.send(.began(undo.effect, at: run.now))
        #expect(try run.wake() == [])
        return run
    }

    @Test func `a join waits for a called runbook that is rolling back`() throws {
        var run = try Self.losingWhileUndoing()
        try run.send(.ended(try #require(run.acts.last).effect, CommandReport(.exited(status: 0)), at: run.now))
        #expect(run.finish?.outcome == .succeeded && run.acts.count == 3)
    }

    @Test func `an operator's cancel still stops a called runbook's rollback`() throws {
        var run = try Self.losingWhileUndoing()
        #expect(try run.send(.cancelRequested(by: "ada", because: "", at: run.now)).first?.hasPrefix("stop") == true)
    }

    @Test(arguments: [
        "on_failure: undo\nsteps: [{ id: a, ACT, undo: { call: { runbook: tidy } } }, { id: fail, ACT }]",
        "steps: [{ id: a, ACT }, { id: fail, ACT }]\nfinally: [{ id: end, call: { runbook: tidy } }]",
        "steps: [{ id: a, ACT }, { id: fail, ACT }]\non_failure: [{ id: end, call: { runbook: tidy } }]",
    ])
    func `the caller does not undo a called runbook's cleanup`(inner: String) throws {
        let act = "run: { local: true, command: [act], effect: changes }"
        var run = try Transcript(
            "runbook: outer\non_failure: undo\nsteps: [{ id: inner, call: { runbook: inner } }]\n",
            calling: [
                "inner.yaml": "runbook: inner\n\(inner.replacing("ACT", with: act))\n",
                "tidy.yaml": "runbook: tidy\nsteps: [{ id: lift, \(act), undo: { \(act) } }]\n",
            ]
        )
        try run.start()
        try run.execute()
        try run.execute(.exited(status: 1))
        try run.execute()
        #expect(run.finish?.outcome == .failed && run.acts.count == 3)
    }
}
