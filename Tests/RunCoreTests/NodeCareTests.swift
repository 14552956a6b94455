// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunCore
import RunPlan
import RunVocabulary
import Testing

private typealias Steps = FleetSteps

/// Tests the checks after a delay, the loops that would empty a role, and the drains that outlive their runs.
@Suite struct NodeCareTests {
    private static let promote = Steps.step(Steps.command("promote", "promotes"), on: Steps.second)

    @Test(
        arguments: [
            Steps.step(Steps.stop, on: Steps.first),
            Steps.step(Steps.command("fence", "fences"), on: Steps.first, Steps.isFenced),
            Steps.loop("{ run: { local: true, \(Steps.command("stop", "stops")) } }", over: Steps.first),
        ],
        [true, false]
    )
    func `a stop or a fence that has ended during an approval asks, also if its node is still sick`(
        stop: String,
        isSick: Bool
    ) throws {
        var fleet = try ModelFleet([stop, Steps.approval, Self.promote])
        fleet.processes["web1"] = ModelFleet.Server(isSick: isSick)
        #expect(try fleet.running().sent.last == "promote web2")
        fleet.engine = nil
        let lapsed = try fleet.running { $0.duringApproval = [.starts("web1")] }
        #expect(lapsed.nodes(given: "promote") == [] && lapsed.pauses.first?.text.contains("web1") == true)
    }

    @Test(arguments: [Steps.approval, "{ pause: 3m }"])
    func `a guard outlives the restart of other nodes`(delay: String) throws {
        let others = "{ title: The others serve, ensure: '[web[1], web[2]].all(n, n.serving)' }"
        for guardStep in [others, "{ title: All serve, ensure: 'web.all(n, n.serving)' }"] {
            let steps = [
                guardStep.replacing("[web[1], web[2]]", with: "rest"), Steps.step(Steps.restart, on: Steps.first),
                delay, Steps.step(Steps.restart, on: Steps.second),
            ]
            let fleet = try ModelFleet(["{ set: { rest: '[web[1], web[2]]' } }"] + steps).running {
                $0.incidents = [(.minutes(1), .dies("web3"))]
            }
            #expect(
                fleet.nodes(given: "restart") == ["web1"]
                    && fleet.pauses.first?.text.contains("serve' now fails") == true
            )
        }
    }

    @Test func `a guard is checked before a promotion after an outage, although the run holds a node`() throws {
        let steps = [
            "{ set: { new: 'web[1]' } }", "{ title: It serves, ensure: new.serving }",
            Steps.step(Steps.stop, on: Steps.first),
            "{ pause: 10s }", Self.promote,
        ]
        let fleet = try ModelFleet(steps).running { $0.incidents = [(.seconds(5), .crash)] }
        #expect(fleet.machine.outcome == .succeeded && !fleet.hasAsked)
        let lapsed = try ModelFleet(steps).running {
            $0.incidents = [(.seconds(4), .dies("web2")), (.seconds(5), .crash)]
        }
        #expect(lapsed.sent == ["stop web1"] && lapsed.pauses.first?.text.contains("'It serves' now fails") == true)
    }

    @Test func `one failed probe excuses no node, and two do`() throws {
        for (server, restarted) in [(ModelFleet.Server(hiccups: 1), 1), (ModelFleet.Server(isSick: true), 3)] {
            let fleet = try ModelFleet([Steps.step(Steps.restart, on: "web")]).running {
                ($0.processes["web1"], $0.faults["web1"]) = (server, .neverReturns)
            }
            #expect(fleet.nodes(given: "restart").count == restarted)
        }
    }

    // MARK: Loops

    private static func uninstall(
        head: String = "",
        width: Int = 1,
        _ change: (inout ModelFleet) -> Void = { _ in }
    ) throws -> ModelFleet {
        try ModelFleet(
            [Steps.loop(Steps.step(Steps.stop), Steps.step(Steps.command("uninstall")), width: width)],
            head: head
        ).running(change)
    }

    @Test func `a loop that would empty a role waits as after a restart, and asks once`() throws {
        let unanswered = try Self.uninstall()
        #expect(unanswered.nodes(given: "stop") == ["web1"] && unanswered.machine.outcome == .escalated)
        #expect(unanswered.pauses.count == 1 && unanswered.pauses[0].at.milliseconds >= 300_000)
        let agreed = try Self.uninstall { $0.agrees = true }
        #expect(
            agreed.nodes(given: "stop").count == 3 && agreed.pauses.count == 1 && agreed.machine.outcome == .succeeded
        )
        let accepted = try Self.uninstall { $0.incidents = [(.seconds(20), .resume(.accept))] }
        #expect(accepted.machine.outcome == .succeeded && !accepted.hasAsked && accepted.now.milliseconds < 90_000)
    }

    @Test func `a later restart of other nodes is no start of the stopped ones`() throws {
        var roll = GeneratedRoll()
        roll.hasNeighbours = true
        let loop = Steps.loop(Steps.step(Steps.command("stop", "stops")), Steps.step(Steps.command("uninstall")))
        let binding = try roll.binding(
            steps: [loop, Steps.step(Steps.restart, on: "side")],
            targets: ", side: { role: side }"
        )
        #expect(try ModelFleet(binding).running().nodes(given: "stop") == ["web1"])
    }

    @Test func `the question is withdrawn if the node comes back`() throws {
        let fleet = try Self.uninstall { $0.incidents = [(.minutes(8), .starts("web1"))] }
        #expect(fleet.pauses.count == 1 && fleet.nodes(given: "stop") == ["web1", "web2"])
    }

    @Test func `a loop that stops all nodes together does not succeed unasked`() throws {
        let fleet = try Self.uninstall(width: 3)
        #expect(fleet.pauses.count == 1 && fleet.machine.outcome == .escalated)
    }

    @Test(arguments: ["left_stopped", "full_stop"])
    func `a declaration says beforehand that this is meant`(key: String) throws {
        let fleet = try Self.uninstall(head: "assume: { \(key): web }")
        #expect(fleet.machine.outcome == .succeeded && !fleet.hasAsked && fleet.now.milliseconds < 45_000)
    }

    @Test func `a wait names the monitor, and an operator can accept the node at once`() throws {
        let verify = ", verify: { tcp: { port: 22 }, expect: result.open }"
        let fleet = try ModelFleet([Steps.step(Steps.restart, on: "web", verify)], size: 2).running {
            ($0.faults["web1"], $0.incidents) = (.neverReturns, [(.seconds(10), .resume(.accept))])
        }
        let waits = fleet.notes.compactMap { if case .waiting(_, _, let reason) = $0 { reason } else { nil } }
        #expect(
            waits.contains { $0.contains("monitor socket") && $0.hasSuffix("selfheal resume r1 --skip") },
            "\(waits)"
        )
        #expect(fleet.machine.outcome == .succeeded && fleet.machine.reason == "not verified: web1")
        #expect(!fleet.hasAsked && fleet.now.milliseconds < 30_000)
    }

    // MARK: Drains

    private static let patch = Steps.loop(
        Steps.step(Steps.drain),
        Steps.step(Steps.command("upgrade")),
        Steps.step(Steps.restart),
        Steps.step(Steps.undrain)
    )

    private static func drains(of fleet: ModelFleet) -> [NodeName] {
        (fleet.engine as? GuardedEngine)?.records.drains.flatMap(\.nodes) ?? []
    }

    @Test func `a second run asks once before it drains the only other node, and returns the drained one`() throws {
        let first = try ModelFleet([Self.patch], size: 2).running { $0.failing = ["upgrade web2"] }
        #expect(Self.drains(of: first) == ["web2"])
        let second = try first.again.running { $0.agrees = true }
        #expect(second.pauses.count == 1 && second.pauses[0].at < second.commands[0].at)
        #expect(
            second.pauses[0].text.hasPrefix(
                "web1 is the last node of the role 'web' in service, because web2 was left drained"
            )
        )
        #expect(second.machine.outcome == .succeeded && Self.drains(of: second) == [])
    }

    @Test(arguments: [(size: 2, drained: "web1"), (size: 3, drained: "web2")])
    func `it does not ask for the drained node itself, or while another one serves`(
        fleet: (size: Int, drained: String)
    ) throws {
        let first = try ModelFleet([Self.patch], size: fleet.size).running { $0.failing = ["upgrade \(fleet.drained)"] }
        let second = try first.again.running()
        #expect(second.machine.outcome == .succeeded && !second.hasAsked && Self.drains(of: second) == [])
    }

    @Test func `an operator ends a drain, but not by ending a maintenance`() throws {
        let fleet = try ModelFleet([Self.patch], size: 2).running { $0.failing = ["upgrade web2"] }
        var records = try #require(fleet.engine as? GuardedEngine).records
        records.forgetLapsedHolds(on: ["web2"], at: fleet.now)
        try records.place(
            Hold(nodes: ["web2"], by: "ada", reason: "disk", since: fleet.now, until: fleet.now + .minutes(9))
        )
        #expect(try records.release(["web2"], at: fleet.now).map(\.isDrain) == [nil] && records.drains.count == 1)
        #expect(try records.release(["web2"], at: fleet.now).map(\.isDrain) == [true] && records.drains.isEmpty)
    }
}
