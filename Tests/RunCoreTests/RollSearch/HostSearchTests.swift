// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunCore
import RunPlan
import RunVocabulary
import Testing

private typealias Steps = FleetSteps

/// Runs generated switchovers, scripted rolls and second runs, and judges them only by the state of the hosts.
@Suite struct HostSearchTests {
    private static let seeds = 1...(ProcessInfo.processInfo.environment["SELFHEAL_ROLLS"].flatMap { Int($0) } ?? 200)

    private static func disturb(_ fleet: inout ModelFleet, _ dice: inout Dice) {
        fleet.startTime = dice.pick([Milliseconds(200), .seconds(4), .seconds(70)])
        fleet.drainFailsHealth = dice.one(in: 2)
        fleet.incidents += dice.one(in: 3) ? [(Milliseconds(dice.pick(Array(0..<250)) * 610), .crash)] : []
    }

    private static func switchover(seed: Int, hasObligations: Bool) throws -> String? {
        var dice = Dice(seed: seed)
        let isFence = dice.one(in: 2)
        let fence =
            isFence
            ? Steps.step(
                Steps.command("fence", "fences"),
                on: Steps.first,
                undo: Steps.command("unfence", "starts"),
                Steps.isFenced
            )
            : Steps.step(Steps.stop, on: Steps.first, undo: Steps.start)
        let rejoins = !isFence && dice.one(in: 3)
        let steps = [
            fence, dice.pick(["", Steps.approval]),
            dice.pick(["", Steps.step(Steps.command("install"), on: Steps.second)]),
            Steps.step(
                Steps.command("promote", "promotes"),
                on: Steps.second,
                undo: dice.pick([nil, nil, Steps.command("demote")])
            ),
            rejoins ? Steps.step(Steps.command("demote"), on: Steps.first, undo: Steps.command("promote")) : "",
            rejoins ? Steps.step(Steps.start, on: Steps.first, undo: Steps.stop) : "",
            Steps.step(Steps.command("repoint"), on: "'[web[2]]'"),
        ]
        var fleet = try ModelFleet(steps, head: "on_failure: undo", hasObligations: hasObligations)
        fleet.processes["web1"] = ModelFleet.Server(isSick: dice.one(in: 2), isPrimary: true)
        self.disturb(&fleet, &dice)
        switch dice.pick(Array(0..<5)) {
        case 0: fleet.failing = ["repoint web3"]
        case 1: fleet.failing = [dice.pick(["install web2", "promote web2", "demote web1"]), "repoint web3"]
        case 2: fleet.duringApproval = [.starts("web1")]
        case 3: fleet.incidents.append((Milliseconds(dice.pick(Array(0..<40)) * 110), .undo))
        default:
            try fleet.run()
            return fleet.hasAsked || fleet.machine.outcome != .succeeded
                ? "a healthy switchover asks or fails (\(seed))" : nil
        }
        try fleet.run()
        let split = fleet.states.first { $0.hosts.values.count { $0.isPrimary && $0.isStarted && !$0.isFenced } > 1 }
        return split.map { "two writers after \($0.command.verb) (seed \(seed): \(fleet.sent))" }
    }

    private static func roll(seed: Int, hasObligations: Bool) throws -> String? {
        var dice = Dice(seed: seed)
        let (size, drains) = (dice.pick([2, 2, 3]), dice.one(in: 2))
        let work = dice.pick([
            [Steps.step(Steps.restart)], [Steps.step(Steps.stop), Steps.step(Steps.command("launch"))],
            [Steps.step(Steps.stop), Steps.step(Steps.command("install")), Steps.step(Steps.start)],
        ])
        let body =
            drains
            ? [Steps.step(Steps.drain), Steps.step(Steps.command("upgrade"))] + work + [Steps.step(Steps.undrain)]
            : work
        let steps = [
            dice.pick(["", Steps.allServe]), dice.pick(["", Steps.approval]), Steps.loop(body.joined(separator: ", ")),
        ]
        var fleet = try ModelFleet(steps, size: size, hasObligations: hasObligations)
        self.disturb(&fleet, &dice)
        let names = (1...size).map { NodeName("web\($0)") }
        let fault = dice.pick(Array(0..<4))
        if fault == 1 || fault == 2 {
            fleet.faults = Dictionary(uniqueKeysWithValues: names.map { ($0, .neverReturns) })
            fleet.processes["web1"] = fault == 2 ? dice.one(in: 3) ? .init(isSick: true) : .init(hiccups: 1) : nil
        } else if fault == 3 {
            fleet.failing = ["\(drains ? "upgrade" : "install") \(dice.pick(names))"]
            fleet.processes["web3"] = size == 3 ? .dead : nil
        }
        let wereOut = names.filter { !fleet.serves($0) }
        try fleet.run()
        guard fault > 0 else {
            return fleet.hasAsked || fleet.machine.outcome != .succeeded
                ? "a healthy roll asks or fails (\(seed))" : nil
        }
        let second = fault == 3 && drains ? try fleet.again.running() : nil
        let emptied = (fleet.states + (second?.states ?? [])).first { command, hosts in
            let others = names.filter { $0 != command.node }
            return ["stop", "restart", "drain"].contains(command.verb) && command.wasServing
                && !wereOut.contains(command.node)
                && !others.allSatisfy(wereOut.contains)
                && others.allSatisfy {
                    hosts[$0].map { !$0.isUp(at: command.at) || $0.isDrained || $0.isSick } ?? false
                }
        }
        let cause = second != nil ? "second run" : fleet.nodes(given: "launch").isEmpty ? "sick node" : "start script"
        return emptied.map {
            "\(cause) empties the role at \($0.command.verb) (seed \(seed): \(fleet.sent) \(second?.sent ?? []))"
        }
    }

    private static func violations(hasObligations: Bool) throws -> [String] {
        try Self.seeds.flatMap { seed in
            try [self.switchover, self.roll].compactMap { try $0(seed, hasObligations) }
        }
    }

    @Test func `there are never two writers, and no role is emptied without a declaration or an answer`() throws {
        let violations = try Self.violations(hasObligations: true)
        #expect(violations.count == 0, "\(violations.prefix(8).joined(separator: "\n"))")
    }

    @Test func `the search finds the faults of a core that does not check its nodes`() throws {
        let violations = try Self.violations(hasObligations: false)
        for kind in ["two writers after promote", "start script", "sick node"] {
            #expect(violations.contains { $0.hasPrefix(kind) }, "\(kind)")
        }
    }

    private static let (blue, green) = ("'[web[0], web[1]]'", "'[web[2], web[3]]'")
    private static let healthyProcedures: [[String]] = [
        // A full stop.
        [
            Steps.step(Steps.stop, on: "web"), Steps.approval, Steps.step(Steps.command("install"), on: "web"),
            Steps.step(Steps.start, on: "web"),
        ],
        [
            Steps.loop(Steps.step(Steps.stop), Steps.step(Steps.command("install"))), Steps.approval,
            Steps.loop(Steps.step(Steps.start)),
        ],
        // A switch from blue to green.
        [
            Steps.step(Steps.restart, on: Self.green), Steps.step(Steps.undrain, on: Self.green), Steps.approval,
            Steps.loop(
                Steps.step(Steps.drain),
                Steps.step(Steps.stop),
                Steps.step(Steps.command("uninstall")),
                over: Self.blue
            ),
        ],
        // The decommissioning of one server.
        [
            Steps.step(Steps.stop, on: Steps.first), Steps.approval,
            Steps.step(Steps.command("uninstall"), on: Steps.first),
        ],
        [
            Steps.loop(
                Steps.step(Steps.drain),
                Steps.step(Steps.stop),
                Steps.step(Steps.command("uninstall")),
                over: Steps.first
            )
        ],
        // A roll with a canary.
        [
            Steps.step(Steps.restart, on: Steps.first), Steps.approval,
            Steps.loop(Steps.step(Steps.stop), Steps.step(Steps.command("launch"))),
        ],
    ]

    @Test(arguments: Self.healthyProcedures.indices)
    func `no healthy full stop, switch, decommissioning or roll asks anything`(procedure: Int) throws {
        for seed in 1...12 {
            var dice = Dice(seed: seed)
            let steps = [dice.pick(["", Steps.allServe])] + Self.healthyProcedures[procedure]
            let fleet = try ModelFleet(steps, size: 4).running { Self.disturb(&$0, &dice) }
            #expect(
                fleet.machine.outcome == .succeeded && !fleet.hasAsked,
                "\(seed): \(fleet.pauses) \(fleet.machine.reason)"
            )
        }
    }
}
