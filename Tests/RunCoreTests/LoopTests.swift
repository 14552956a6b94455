// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

@Suite struct LoopTests {
    static func text(_ rest: String = "", elements: String = "ensemble", after: String = "") -> String {
        runbook(
            """
              - id: each
                for_each: { as: node, in: \(elements)\(rest) }
                steps:
                  - id: start
                    run: { targets: "[node]", service: zookeeper, do: start }
                  - id: proved
                    when: steps.start.succeeded
                    probe: { targets: "[node]", tcp: { port: client } }
            \(after)
            """
        )
    }

    @Test func `the body runs for each element in turn`() throws {
        var run = try Transcript(Self.text())
        #expect(try run.start() == ["act start zookeeper on zk1"])
        #expect(try run.execute() == ["probe tcp client on zk1"])
        #expect(try run.probed([:]) == ["act start zookeeper on zk2"])
        try run.execute()
        try run.probed([:])
        try run.execute()
        #expect(try run.probed([:]) == ["finish succeeded"])
        #expect(run.acts.map(\.step) == ["each[0]/start", "each[1]/start", "each[2]/start"])
    }

    @Test func `loop concurrency is a number or a percentage`() throws {
        var run = try Transcript(Self.text(", serial: 2"))
        #expect(try run.start() == ["act start zookeeper on zk1", "act start zookeeper on zk2"])
        try run.execute(on: "zk2")
        #expect(try run.probed([:]) == ["act start zookeeper on zk3"])
        run = try Transcript(Self.text(", serial: 100%"))
        #expect(try run.start().count == 3)
        run = try Transcript(Self.text(", serial: 10%"))
        #expect(try run.start().count == 1)
    }

    @Test func `between iterations there is a pause`() throws {
        var run = try Transcript(Self.text(", pause: 30s"))
        try run.start()
        try run.execute()
        #expect(try run.probed([:]) == [])
        #expect(run.machine.wakeAt == run.now + .seconds(30))
        #expect(try run.wake() == ["act start zookeeper on zk2"])
    }

    @Test func `an empty list skips the loop`() throws {
        var run = try Transcript(Self.text(elements: "\"ensemble.filter(n, n.id > 3)\""))
        #expect(try run.start() == ["finish succeeded: no node matched in 'each'"])
        #expect(run.left == ["each skipped: the list is empty"])
    }

    @Test func `unknown elements are refused`() throws {
        var run = try Transcript(Self.text(elements: "\"ensemble.filter(n, n.serving)\""))
        try run.start()
        let lines = try run.observed(serving("zk1"))
        #expect(lines.first?.hasPrefix("finish failed: the elements") == true, "\(lines)")
    }

    @Test func `no further iteration starts after the failure limit`() throws {
        var run = try Transcript(Self.text())
        try run.start()
        #expect(try run.execute(.exited(status: 1)) == ["finish failed: zk1 (1 of 3), step 'start': exit status 1"])
        run = try Transcript(Self.text(", stop_after_failures: 2"))
        try run.start()
        #expect(try run.execute(.exited(status: 1)) == ["act start zookeeper on zk2"])
        #expect(try run.execute(.exited(status: 2)) == ["finish failed: zk1 (1 of 3), step 'start': exit status 1"])
    }

    @Test func `an iteration with a change ends after the failure that ends the loop`() throws {
        var run = try Transcript(Self.text(", serial: 2"))
        try run.start()
        let other = try run.begin(on: "zk2")
        #expect(try run.execute(.exited(status: 1), on: "zk1") == [])
        #expect(try run.ended(other, .exited(status: 0)) == ["probe tcp client on zk2"])
        #expect(try run.probed([:]) == ["finish failed: zk1 (1 of 3), step 'start': exit status 1"])
    }

    @Test func `the failure does not hide another command that is in doubt`() throws {
        var run = try Transcript(Self.text(", serial: 2"))
        try run.start()
        let other = try run.begin(on: "zk2")
        #expect(try run.execute(.exited(status: 1), on: "zk1") == [])
        #expect(try run.restart() == ["inquire start zookeeper on zk2"])
        try run.ended(other, .inDoubt(reason: "zk2 does not answer"))
        #expect(run.finish == nil && run.machine.doubts.map(\.target) == ["zk2"])
        try run.cancel()
        #expect(run.left.last == "each in_doubt: zk2 (2 of 3), step 'start': zk2 does not answer")
    }

    @Test func `a tolerated failure still fails the loop at its end`() throws {
        var run = try Transcript(Self.text(", serial: 3, stop_after_failures: 3"))
        try run.start()
        try run.execute(.exited(status: 1), on: "zk1")
        try run.execute(on: "zk2")
        try run.execute(on: "zk3")
        try run.probed([:])
        #expect(try run.probed([:]) == ["finish failed: zk1 (1 of 3), step 'start': exit status 1"])
    }

    @Test func `the outcome of each iteration can be read afterwards`() throws {
        let notify =
            "\n" + """
                      if_failed: tell
                  - id: tell
                    notify:
                      channels: [oncall]
                      message: "${{ steps.each.items.map(i, i.outcome) }} ${{ steps.each.outcome }}"
                """
        var run = try Transcript(Self.text(after: notify.replacing("      if_failed", with: "    if_failed")))
        try run.start()
        try run.execute()
        try run.probed([:])
        #expect(try run.execute(.exited(status: 1)) == ["tell oncall: [succeeded, failed, ] failed"])
    }

    @Test func `a finish in a loop waits for the changes of other iterations, then ends the run`() throws {
        var run = try Transcript(
            runbook(
                """
                  - id: each
                    for_each: { as: node, in: ensemble, serial: 2 }
                    steps:
                      - id: look
                        probe: { targets: "[node]", tcp: { port: client } }
                      - id: enough
                        when: steps.look.results[0].open
                        finish: { outcome: not_needed, message: "${{ node }}" }
                      - id: start
                        run: { targets: "[node]", service: zookeeper, do: start }
                  - { id: done, finish: { outcome: succeeded } }
                """
            )
        )
        try run.start()
        run.swapProbes()
        #expect(try run.probed(serving(down: ["zk2"])) == ["act start zookeeper on zk2"])
        let other = try run.begin(on: "zk2")
        #expect(try run.probed(serving("zk1")) == [])
        #expect(try run.ended(other, .exited(status: 0)) == ["finish not_needed: zk1"])
    }

    @Test func `the first of two finishes wins`() throws {
        var run = try Transcript(
            runbook(
                """
                  - id: each
                    for_each: { as: node, in: ensemble, serial: 3 }
                    steps:
                      - id: look
                        probe: { targets: "[node]", tcp: { port: client } }
                      - { id: enough, finish: { outcome: escalated, message: "${{ node }}" } }
                """
            )
        )
        try run.start()
        #expect(try run.probed([:]) == ["finish escalated: zk1"])
    }

    @Test func `loops nest, and the inner one sees the outer element`() throws {
        var run = try Transcript(
            runbook(
                """
                  - id: outer
                    for_each: { as: node, in: "ensemble.slice(0, 2)" }
                    steps:
                      - id: inner
                        for_each: { as: number, in: "[1, 2]" }
                        steps:
                          - id: say
                            notify: { channels: [oncall], message: "${{ node }} ${{ number }}" }
                """
            )
        )
        #expect(try run.start() == ["tell oncall: zk1 1"])
        #expect(try run.notified() == ["tell oncall: zk1 2"])
        #expect(try run.notified() == ["tell oncall: zk2 1"])
        #expect(run.machine.runningSteps == ["outer", "outer[1]/inner", "outer[1]/inner[0]/say"])
        try run.notified()
        #expect(try run.notified() == ["finish succeeded"])
    }

    @Test func `an iteration in doubt waits for an operator while the others continue`() throws {
        var run = try Transcript(Self.text(", serial: 2"))
        try run.start()
        try run.execute(.inDoubt(reason: "the link broke"), on: "zk1")
        #expect(run.machine.doubts.map(\.step) == ["each[0]/start"])
        try run.execute(on: "zk2")
        #expect(try run.probed([:]) == ["act start zookeeper on zk3"])
        #expect(try run.settle("each[0]/start", happened: true) == ["probe tcp client on zk1"])
    }
}
