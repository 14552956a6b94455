// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

/// Tests that a node which served before a takedown must serve again.
///
/// web1 and zk1 share a machine.
@Suite struct ReturnTests {
    private static let verify = ", verify: { tcp: { port: 22 }, expect: result.open }"

    private static func roll(
        _ targets: String = "web",
        _ more: String = "",
        command: String = "bounce",
        check: String = ""
    ) -> String {
        "  - { id: roll, run: { targets: \(targets), command: [\(command)], effect: restarts\(more) }\(check) }\n"
    }

    private static func service(_ verb: String, _ targets: String = "web", _ name: String = "web") -> String {
        "  - { run: { targets: \(targets), service: \(name), do: \(verb) } }\n"
    }

    /// Returns a run whose first command has just ended.
    private static func afterFirstCommand(
        _ steps: String,
        head: String = "",
        down: [NodeName] = [],
        silent: [NodeName] = [],
        status: Int = 0
    ) throws -> Transcript {
        var run = try Transcript.onFleet(steps, head: head)
        try run.start()
        try run.keepLooking(down: down, silent: silent)
        try run.execute(.exited(status: status))
        return run
    }

    private static func retry(_ run: Transcript) throws -> Transcript {
        var binding = run.binding
        binding.run = "r2"
        binding.retry = try RetryPlan(after: .stored(run.events, of: run.binding)).work(for: binding)
        var retry = Transcript(binding: binding)
        try retry.start()
        return retry
    }

    @Test func `the next node waits until the outage of the last one has been seen to end`() throws {
        var run = try Self.afterFirstCommand(Self.roll())
        #expect(try run.look().isEmpty)
        try run.wake()
        #expect(try run.look(down: ["web1"]).isEmpty && run.held == ["web1"])
        try run.restart()
        #expect(try run.look() == ["act bounce on web2"] && run.held == ["web2"])
    }

    @Test func `without an outage, an ordinary node is back after the settling time`() throws {
        var run = try Self.afterFirstCommand(Self.roll())
        let start = run.now
        #expect(try run.keepLooking() == ["act bounce on web2"] && run.now == start + .seconds(15))
    }

    @Test func `a voter that never went down needs an operator's word`() throws {
        var run = try Self.afterFirstCommand(Self.roll("ensemble"))
        #expect(try run.keepLooking().isEmpty && run.machine.pause?.pauses.map(\.cause) == [.unconfirmed])
        try run.unpause()
        #expect(try run.look() == ["act bounce on zk2"])
    }

    @Test func `a broker is back when its replicas are in sync`() throws {
        var run = try Self.afterFirstCommand(Self.roll("brokers", command: "systemctl, restart, kafka"))
        for lagging in [3, 0] as [Int64] {
            #expect(try run.keepLooking() == ["probe kafka on b1"])
            try run.probed(["b1": ["serving": .bool(true), "lagging_replicas": .int(lagging)]])
        }
        #expect(try run.look() == ["act systemctl restart kafka on b2"])
    }

    @Test(
        arguments: ["", ", batch: { keep_going: true }", ", batch: { max_failures: 2 }"],
        ["web1", "zk1"] as [NodeName]
    )
    func `a roll stops at a node or a neighbour that does not return, and so does its retry`(
        batch: String,
        lost: NodeName
    ) throws {
        var run = try Self.afterFirstCommand(Self.roll("web", batch))
        try run.keepLooking(down: [lost])
        #expect(
            run.acts.count == 1 && run.finish?.outcome == .failed && run.machine.leftovers.text.hasPrefix(lost.text)
        )
        #expect(run.finish?.reason.contains("\(lost) was not seen back within 5m") == true)
        var retry = try Self.retry(run)
        #expect(try retry.look(down: [lost]).isEmpty)
        #expect(try retry.keepLooking() == ["act bounce on web2"])
    }

    @Test func `a retry must see the node back that the earlier run stopped`() throws {
        var run = try Self.afterFirstCommand(Self.service("stop", "first") + Self.service("start", "first"))
        try run.execute(.exited(status: 1))
        try run.look(down: ["web1"])
        var retry = try Self.retry(run)
        #expect(try retry.work(down: ["web1"]) == ["start web on web1"])
        try retry.keepLooking(down: ["web1"])
        #expect(retry.finish?.outcome == .escalated)
    }

    @Test(arguments: ["answer", "recovery", "silence"], ["web", "first"])
    func `a monitor that disagrees with the author's check is a question`(end: String, targets: String) throws {
        var run = try Self.afterFirstCommand(Self.roll(targets, check: Self.verify))
        try run.probed(serving("web1"))
        try run.keepLooking(down: ["web1"])
        #expect(run.machine.pause?.text.contains("although the runbook's own check passed") == true)
        try run.restart()
        if end == "answer" {
            try run.unpause()
        }
        try run.keepLooking(down: end == "recovery" ? [] : ["web1"])
        switch (end, targets) {
        case ("silence", _): #expect(run.finish?.outcome == .escalated && run.acts.count == 1)
        case (_, "web"): #expect(run.acts.map(\.target) == ["web1", "web2"] && run.held == ["web2"])
        default:
            #expect(
                run.finish?.outcome == .succeeded && run.finish?.reason == (end == "answer" ? "not verified: web1" : "")
            )
        }
    }

    @Test func `two missing nodes do not block each other's repair`() throws {
        let again = "  - { id: again, run: { targets: first, command: [repair], effect: restarts } }"
        var run = try Self.afterFirstCommand(Self.roll("web", ", batch: { size: 3 }") + again)
        #expect(try run.work(down: ["web1", "web2", "web3"]).last == "repair on web1")
    }

    @Test func `a failed run reports without waiting long for its nodes`() throws {
        var run = try Self.afterFirstCommand(Self.roll("first") + "  - { finish: { outcome: failed } }")
        let start = run.now
        try run.keepLooking(down: ["web1"])
        #expect(run.finish?.outcome == .failed && run.now == start + .seconds(15))
    }

    @Test func `a cancel ends the last wait, and the run does not succeed`() throws {
        var run = try Self.afterFirstCommand(Self.roll("first"))
        try run.cancel()
        #expect(run.finish?.outcome == .escalated && run.finish?.reason.contains("lin cancelled the wait") == true)
    }

    @Test(arguments: [true, false])
    func `a tolerated failure stops the roll only if its node is down`(isUp: Bool) throws {
        var run = try Self.afterFirstCommand(Self.roll("web", ", batch: { max_failures: 1 }"), status: 1)
        try run.keepLooking(down: isUp ? [] : ["web1"])
        #expect(run.acts.count == (isUp ? 2 : 1))
    }

    @Test(arguments: [
        ("down", "down", "finish succeeded: down beforehand: web1"),
        ("silent", "silent", "finish succeeded: not verified: web1"),
        ("silent", "down", "finish escalated"), ("up", "silent", "finish escalated"),
    ])
    func `only a node that was down, or that no monitor can judge, is excused`(
        before: String,
        after: String,
        ending: String
    ) throws {
        var run = try Self.afterFirstCommand(
            Self.roll("first"),
            down: before == "down" ? ["web1"] : [],
            silent: before == "silent" ? ["web1"] : []
        )
        let effects = try run.keepLooking(
            down: after == "down" ? ["web1"] : [],
            silent: after == "silent" ? ["web1"] : []
        )
        #expect(effects.first?.hasPrefix(ending) == true && run.held.isEmpty == (before == after))
    }

    @Test func `the restart of something else does not end the hold on a stopped service`() throws {
        var run = try Self.afterFirstCommand(
            Self.service("stop", "first") + Self.roll("first") + Self.service("start", "first")
        )
        #expect(try run.work(down: ["web1"]).count == 2 && !run.notes.contains(.returned("web1")))
        #expect(try run.keepLooking() == ["finish succeeded"])
    }

    @Test func `a whole quorum is stopped and started without a wait in between`() throws {
        var run = try Self.afterFirstCommand(
            Self.service("stop", "ensemble", "zookeeper") + Self.service("start", "ensemble", "zookeeper")
        )
        #expect(try run.work(down: ["zk1", "web1"]).count == 5 && run.finish == nil)
        #expect(try run.keepLooking() == ["finish succeeded"])
    }

    @Test func `the dependants of a full stop are checked once it ends`() throws {
        let steps =
            Self.roll("'[web[1]]'") + Self.service("stop", "ensemble", "zookeeper") + Self.service("stop", "'[web[2]]'")
            + Self.service("start", "ensemble", "zookeeper")
        var run = try Self.afterFirstCommand(steps, head: "assume: { full_stop: [ensemble] }")
        try run.keepLooking()
        #expect(try run.work(down: ["web2"]).count == 7)
        try run.keepLooking(down: ["web2"])
        #expect(run.finish?.reason.hasPrefix("web2 was not seen back") == true)
    }

    @Test(arguments: [("'[web[0]]'", Severity.info), ("web", .warning)], ["stop", "drain"])
    func `a success names what it left out of service, and warns if that is a whole role`(
        scope: (targets: String, severity: Severity),
        verb: String
    ) throws {
        let action = verb == "stop" ? "service: web, do: stop" : "command: [drain], effect: changes, drains: target"
        let step = "{ id: out, run: { targets: \(scope.targets), \(action) } }"
        var fleet = ModelFleet(try GeneratedRoll().binding(steps: [step], head: "report_to: [oncall]"))
        try fleet.run()
        #expect(fleet.machine.outcome == .succeeded && fleet.notices.map(\.severity) == [scope.severity])
        #expect(fleet.notices.first?.message.contains("Left behind: ") == true)
    }

    @Test(arguments: ["undrain web1", "start web1", "install web1"], [GeneratedRoll.Drain.declared, .inCleanup])
    func `a reversal that fails or is not reached stops a roll that keeps going`(
        command: String,
        drain: GeneratedRoll.Drain
    ) throws {
        var roll = GeneratedRoll()
        (roll.drain, roll.takedown, roll.keepsGoing) = (drain, .stopAndStart, true)
        var fleet = ModelFleet(try roll.binding())
        fleet.failing = [command]
        try fleet.run()
        #expect(fleet.nodes(given: "drain") == ["web1"] && fleet.machine.outcome?.isEarly == true)
    }

    @Test func `drained nodes are restarted without a wait, and checked after their return`() throws {
        let steps = [
            "{ id: out, run: { targets: web, command: [drain], effect: changes, drains: target } }",
            "{ id: restart, run: { targets: web, service: web, do: restart } }",
            "{ id: back, run: { targets: web, command: [undrain], effect: changes, returns: target } }",
        ]
        var fleet = ModelFleet(try GeneratedRoll().binding(steps: steps))
        (fleet.drainFailsHealth, fleet.faults) = (true, ["web2": .neverReturns])
        try fleet.run()
        #expect(fleet.commands.count == 12 && fleet.machine.reason.hasPrefix("web2 was not seen back"))
    }

    @Test func `a local restart in a loop over nodes is a takedown too`() throws {
        let step =
            "{ id: roll, for_each: { as: node, in: web }, steps: [{ id: restart, run: { local: true, command: [restart], effect: restarts } }] }"
        var fleet = ModelFleet(try GeneratedRoll().binding(steps: [step]))
        fleet.faults = ["web2": .neverReturns]
        try fleet.run()
        #expect(fleet.nodes(given: "restart") == ["web1", "web2"])
    }

    @Test func `an earlier node is probed again in the configured interval`() throws {
        var binding = try GeneratedRoll().binding()
        binding.monitorInterval = .seconds(1)
        var fleet = ModelFleet(binding)
        fleet.faults = ["web1": .diesLater(.seconds(2))]
        try fleet.run()
        #expect(fleet.nodes(given: "restart") == ["web1", "web2"])
    }

    @Test func `the restart of a unit that no node is known to use stops at the node that it takes down`() throws {
        let step = "{ id: roll, run: { targets: web, command: [systemctl, restart, other], effect: changes } }"
        var fleet = ModelFleet(try GeneratedRoll().binding(steps: [step]))
        fleet.faults = ["web2": .neverReturns]
        try fleet.run()
        #expect(fleet.nodes(given: "restart") == ["web1", "web2"] && fleet.machine.outcome == .failed)
    }

    @Test func `a reboot holds every node on its machine until each is back`() throws {
        var run = try Self.afterFirstCommand(Self.roll("first", command: "systemctl, reboot"))
        try run.look(down: ["web1", "zk1"])
        #expect(run.held == ["web1", "zk1"])
        try run.wake()
        try run.look(down: ["zk1"])
        #expect(run.held == ["zk1"] && run.finish == nil)
    }

    @Test(arguments: [true, false])
    func `a cancel does not skip the last round of probes`(isUp: Bool) throws {
        var run = try Self.afterFirstCommand(
            Self.roll("first", command: "systemctl, restart, web") + "  - { id: rest, pause: 1m }"
        )
        try run.look()
        try run.wake()
        try run.cancel()
        #expect(run.finish == nil)
        try run.look(down: isUp ? [] : ["web1"])
        #expect(run.finish?.outcome == (isUp ? .succeeded : .escalated))
    }

    @Test func `the restart of another unit does not wait for a restarted peer`() throws {
        let other =
            "  - { id: other, run: { targets: '[web[1]]', command: [systemctl, restart, other], effect: changes } }"
        var run = try Self.afterFirstCommand(Self.roll("first") + other)
        #expect(try run.look(down: ["web1"]) == ["act systemctl restart other on web2"])
    }

    @Test(arguments: [true, false])
    func `a deletion that the engine has found to be a wipe halts at its damage`(isUp: Bool) throws {
        var run = try Transcript.onFleet(
            "  - { id: rm, run: { targets: '[web[1], web[2]]', command: [rm, -r, /link/], effect: changes } }"
        )
        try run.start()
        try run.look()
        try run.complete()
        try run.keepLooking(down: isUp ? [] : ["web2"])
        #expect(run.acts.count == (isUp ? 2 : 1))
    }
}
