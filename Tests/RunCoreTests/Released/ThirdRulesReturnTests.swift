// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests that a node is back only when it is seen back, in a run of version 0.3.0.
@Suite struct ThirdRulesReturnTests {
    private static func roll(_ targets: String = "web", _ more: String = "", command: String = "bounce") -> String {
        "  - { id: roll, run: { targets: \(targets), command: [\(command)], effect: restarts\(more) } }"
    }

    private static func restartedFirst(_ steps: String, serving node: NodeName = "web1") throws -> Transcript {
        var run = try Transcript.underThirdRules(steps)
        try run.start()
        #expect(try run.complete(serving: node) == ["observe \(node)"])
        return run
    }

    @Test func `the next node waits until the outage of the last one has been seen to end`() throws {
        var run = try Self.restartedFirst(Self.roll())
        #expect(try run.observed(serving("web1")).isEmpty)
        try run.wake()
        #expect(try run.observed(serving(down: ["web1"])).isEmpty && run.held == ["web1"])
        #expect(try run.restart() == ["observe web1"])
        #expect(try run.observed(serving("web1")) == ["act bounce on web2"] && run.held == ["web2"])
        for event in run.events {
            #expect(try RunEvent(event.record) == event)
        }
    }

    @Test func `without an outage, an ordinary node is back after the settling time`() throws {
        var run = try Self.restartedFirst(Self.roll())
        let start = run.now
        #expect(try run.keepObserving(serving("web1")) == ["act bounce on web2"])
        #expect(run.now == start + .seconds(15))
    }

    @Test func `a restart by systemd needs no outage`() throws {
        var run = try Self.restartedFirst(
            Self.roll("ensemble", command: "systemctl, restart, zookeeper"),
            serving: "zk1"
        )
        #expect(try run.observed(serving("zk1")) == ["act systemctl restart zookeeper on zk2"])
    }

    @Test func `a voter that never went down needs an operator's word`() throws {
        var run = try Self.restartedFirst(Self.roll("ensemble"), serving: "zk1")
        #expect(try run.keepObserving(serving("zk1")).isEmpty)
        #expect(run.machine.pause?.pauses.map(\.cause) == [.unconfirmed])
        #expect(try run.unpause(.release).isEmpty)
        #expect(try run.unpause() == ["observe zk1"])
        #expect(try run.observed(serving("zk1")) == ["act bounce on zk2"])
    }

    @Test func `a broker is back when its replicas are in sync`() throws {
        var run = try Self.restartedFirst(Self.roll("brokers", command: "systemctl, restart, kafka"), serving: "b1")
        #expect(try run.observed(serving("b1")) == ["probe kafka on b1"])
        #expect(try run.probed(["b1": ["serving": .bool(true), "lagging_replicas": .int(3)]]).isEmpty)
        try run.wake()
        try run.observed(serving("b1"))
        #expect(
            try run.probed(["b1": ["serving": .bool(true), "lagging_replicas": .int(0)]])
                == ["act systemctl restart kafka on b2"]
        )
    }

    @Test(arguments: ["", ", batch: { keep_going: true }", ", batch: { max_failures: 2 }"])
    func `a roll stops at the first node that does not return, and so does its retry`(batch: String) throws {
        var run = try Self.restartedFirst(Self.roll("web", batch))
        try run.keepObserving(serving(down: ["web1"]))
        #expect(run.acts.count == 1 && run.held == ["web1"] && run.finish?.outcome == .failed)
        #expect(run.finish?.reason.contains("web1 was not seen back within 5m") == true)

        var binding = run.binding
        binding.run = "r2"
        binding.retry = try RetryPlan(after: run.events, of: run.binding).work(for: binding)
        var retry = Transcript(binding: binding)
        #expect(try retry.start() == ["observe web1"])
        #expect(try retry.observed(serving(down: ["web1"])).isEmpty)
        #expect(try retry.keepObserving(serving("web1")) == ["act bounce on web2"])
    }

    @Test func `a later batch waits for the whole earlier one`() throws {
        var run = try Transcript.underThirdRules(
            Self.roll("web", ", batch: { size: 2 }", command: "systemctl, restart, web")
        )
        #expect(try run.start().count == 2)
        try run.complete(serving: "web1")
        try run.complete(serving: "web2")
        #expect(try run.observed(serving("web1")).isEmpty)
        #expect(try run.keepObserving(serving("web2")) == ["act systemctl restart web on web3"])
    }

    @Test func `two missing nodes do not block each other's repair`() throws {
        let again = "\n  - { id: again, run: { targets: first, command: [repair], effect: restarts } }"
        var run = try Transcript.underThirdRules(Self.roll("web", ", batch: { size: 3 }") + again)
        try run.start()
        try run.complete(serving: "web1")
        try run.complete(serving: "web2")
        #expect(try run.complete(serving: "web3") == ["act repair on web1"])
    }

    @Test func `a failed run reports without waiting long for its nodes`() throws {
        var run = try Self.restartedFirst(Self.roll("first") + "\n  - { finish: { outcome: failed } }")
        let start = run.now
        try run.keepObserving(serving(down: ["web1"]))
        #expect(run.finish?.outcome == .failed && run.now == start + .seconds(15))
    }

    @Test func `a run whose last node stays down escalates`() throws {
        var run = try Self.restartedFirst(Self.roll("first"))
        try run.keepObserving(serving(down: ["web1"]))
        #expect(run.finish?.outcome == .escalated && run.held == ["web1"])
    }

    @Test func `a cancel ends the last wait, and the run does not succeed`() throws {
        var run = try Self.restartedFirst(Self.roll("first"))
        try run.cancel()
        #expect(run.finish?.outcome == .escalated && run.finish?.reason.contains("lin cancelled the wait") == true)
    }

    @Test(arguments: [true, false])
    func `a tolerated failure escalates only if its node is still down`(isUp: Bool) throws {
        var run = try Transcript.underThirdRules(Self.roll("first", ", batch: { max_failures: 1 }"))
        try run.start()
        #expect(try run.complete(status: 1, serving: "web1") == ["observe web1"])
        try run.observed(isUp ? serving("web1") : serving(down: ["web1"]))
        #expect(run.finish?.outcome == (isUp ? .succeeded : .escalated))
    }

    @Test func `a node that was not seen serving before is not waited for, and the ending says so`() throws {
        var run = try Transcript.underThirdRules(Self.roll("first"))
        try run.start()
        #expect(try run.complete(status: 0) == ["finish succeeded: not verified: web1"])
    }

    @Test func `the author's wait shows a node back`() throws {
        let wait = "\n  - { id: up, wait: { targets: first, tcp: { port: 80 }, until: result.open }, timeout: 1m }"
        var run = try Transcript.underThirdRules(Self.roll("first") + wait)
        try run.start()
        try run.complete(serving: "web1")
        #expect(try run.probed(serving("web1")) == ["finish succeeded"])
    }

    @Test(arguments: [true, false])
    func `the restart of something else does not end the hold on a stopped service`(wasServing: Bool) throws {
        var run = try Transcript.underThirdRules(
            """
              - { id: stop, run: { targets: first, service: web, do: stop } }
              - { id: exporter, run: { targets: first, command: [bounce], effect: restarts } }
              - { id: install, run: { targets: first, command: [install], effect: changes } }
              - { id: start, run: { targets: first, service: web, do: start } }
            """
        )
        try run.start()
        _ = wasServing ? try run.complete(serving: "web1") : try run.complete()
        try run.complete()
        try run.observed(serving(down: ["web1"]))
        try run.execute()
        #expect(run.held == ["web1"] && !run.notes.contains(.returned("web1")))
        try run.execute()
        if wasServing {
            try run.keepObserving(serving("web1"))
        }
        #expect(run.finish?.outcome == .succeeded && run.finish?.reason == (wasServing ? "" : "not verified: web1"))
    }

    @Test func `a stop on purpose, and the start of a whole quorum, wait for nothing in between`() throws {
        var run = try Transcript.underThirdRules(
            """
              - { id: stop, run: { targets: ensemble, service: zookeeper, do: stop } }
              - { id: start, run: { targets: ensemble, service: zookeeper, do: start } }
              - { id: retire, run: { targets: first, service: web, do: stop } }
            """
        )
        try run.start()
        for node in ["zk1", "zk2", "zk3"] as [NodeName] {
            try run.complete(serving: node)
        }
        #expect(try run.drain().count == 4)
        try run.keepObserving(serving("zk1", "zk2", "zk3"))
        #expect(run.finish?.outcome == .succeeded && run.held == ["web1"])
    }

    @Test func `a reboot holds every node on its machine until each is back`() throws {
        var run = try Transcript.underThirdRules(Self.roll("first", command: "systemctl, reboot"))
        try run.start()
        #expect(run.held == ["web1", "zk1"] && run.binding.plan.format == 3)
        try run.complete(serving: "web1", "zk1")
        try run.observed(serving(down: ["web1", "zk1"]))
        try run.wake()
        try run.observed(serving("web1", down: ["zk1"]))
        #expect(run.held == ["zk1"] && run.finish == nil)
    }

    @Test func `a run of a released version waits for nothing`() throws {
        var run = try Transcript.underThirdRules(Self.roll()) { $0.ruleVersion = .second }
        try run.start()
        #expect(try run.complete(serving: "web1") == ["act bounce on web2"])
    }
}
