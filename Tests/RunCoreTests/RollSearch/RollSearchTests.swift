// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Foundation
import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Runs generated rolls over model hosts, and judges them by what the hosts have seen.
@Suite struct RollSearchTests {
    /// `SELFHEAL_ROLLS` sets their number for a longer search.
    private static let seeds = 1...(ProcessInfo.processInfo.environment["SELFHEAL_ROLLS"].flatMap { Int($0) } ?? 400)
    private static let takedowns = ["stop", "restart", "bounce", "reboot"]

    /// Returns what is wrong with the roll of a seed.
    ///
    /// Every second fleet is healthy.
    private static func violation(seed: Int, hasObligations: Bool = true) throws -> String? {
        var dice = Dice(seed: seed)
        let roll = GeneratedRoll(&dice)
        var fleet = ModelFleet(try roll.binding(), hasObligations: hasObligations)
        fleet.startTime = dice.pick([Milliseconds(200), .seconds(4), .seconds(70)])
        fleet.drainFailsHealth = dice.pick([true, false])
        fleet.crashAt = dice.pick([nil, Instant(milliseconds: dice.pick(Array(0..<200)) * 510)])
        if seed % 2 == 1 {
            let life = dice.pick([Milliseconds.seconds(2), .seconds(25), .seconds(90)])
            let faults: [ModelFleet.Fault] =
                [.neverReturns, .diesLater(life)] + (roll.hasNeighbours ? [.takesNeighbour] : [])
            let fault = dice.pick(faults)
            for number in dice.pick([Array(1...roll.size), [dice.pick(Array(1...roll.size))]]) {
                fleet.faults[NodeName("web\(number)")] = fault
            }
        }
        try fleet.run()
        let violation =
            fleet.faults.isEmpty ? self.violation(ofHealthy: fleet, roll) : self.violation(ofFaulty: fleet, roll)
        return violation.map { "\($0) (seed \(seed): \(roll), \(fleet.faults), \(fleet.machine.reason))" }
    }

    private static func violation(ofHealthy fleet: ModelFleet, _ roll: GeneratedRoll) -> String? {
        let sent = fleet.commands.filter { self.takedowns.contains($0.verb) }
        guard fleet.machine.outcome == .succeeded, !fleet.hasAsked, sent.count == roll.size else {
            return "a healthy roll asks or fails"
        }
        let starts = sent.flatMap { fleet.processes[$0.node]?.outages ?? [] }.map(\.lowerBound)
        let overlaps = starts.contains { moment in sent.count { !fleet.isUp($0.node, at: moment) } > roll.width }
        return overlaps ? "too many servers are down at once" : nil
    }

    private static func violation(ofFaulty fleet: ModelFleet, _ roll: GeneratedRoll) -> String? {
        // A guard that a lost node has made false stops the roll with a question.
        let isAsking =
            fleet.machine.pause?.text.contains("now fails") == true
            && fleet.processes.values.contains { $0.lostAt != nil }
        let outcome = fleet.machine.outcome
        guard outcome != nil || isAsking else {
            return "the roll does not end: \(fleet.machine.pause?.text ?? "it is not paused")"
        }
        let order = fleet.commands.filter { self.takedowns.contains($0.verb) }.map(\.node)
        for (lost, process) in fleet.processes.sorted(by: { $0.key < $1.key }) {
            let server = NodeName(lost.text.replacing("side", with: "web"))
            guard let lostAt = process.lostAt, let place = order.firstIndex(of: server) else {
                continue
            }
            if outcome == .succeeded, lostAt + ModelFleet.latency < fleet.now {
                return "the roll succeeds over a lost node"
            }
            // With two iterations at a time, one may go on for as long as the other's own check is running.
            let isSliding = roll.width > 1 && roll.shape != .batch
            let lastCommand = fleet.commands.last { $0.node == server }?.at ?? lostAt
            let visibleAt = isSliding ? max(lostAt, lastCommand + .seconds(roll.check == .ownPort ? 155 : 32)) : lostAt
            for command in fleet.commands
            where command.wasServing && (self.takedowns + ["drain"]).contains(command.verb) {
                let distance = (order.firstIndex(of: command.node) ?? order.count) / roll.width - place / roll.width
                // The previous batch is probed each time, and earlier nodes once in their monitor's interval.
                let allowance = ModelFleet.latency * 2 + .seconds(distance == 1 && !isSliding ? 0 : 10)
                if distance > 0, visibleAt + allowance < command.at {
                    return "the roll goes on after a lost node"
                }
            }
        }
        return nil
    }

    @Test func `no roll goes on or succeeds over its damage, and no healthy roll asks or fails`() throws {
        let violations = try Self.seeds.compactMap { try Self.violation(seed: $0) }
        #expect(violations.count == 0, "\(violations.prefix(8).joined(separator: "\n"))")
    }

    @Test func `the search finds the faults of a core that does not check its nodes`() throws {
        let violations = try Self.seeds.compactMap { try Self.violation(seed: $0, hasObligations: false) }
        for kind in ["the roll succeeds over", "the roll goes on after", "too many servers"] {
            #expect(violations.contains { $0.hasPrefix(kind) }, "\(kind)")
        }
    }

    @Test(arguments: [100, 1_000])
    func `a roll does not probe every earlier node at every step`(size: Int) throws {
        var roll = GeneratedRoll()
        roll.size = size
        var fleet = ModelFleet(try roll.binding())
        let time = try ContinuousClock().measure { try fleet.run() }
        print(
            "\(size) nodes: \(fleet.probeCount) probes, \(fleet.now.milliseconds / 1_000) s of virtual time, computed in \(time)"
        )
        #expect(fleet.machine.outcome == .succeeded && fleet.nodes(given: "restart").count == size)
        #expect(fleet.probeCount < size * min(size / 3, 110))
    }

    @Test func `a job without takedowns probes nothing but its own guard`() throws {
        let steps = [
            "{ id: healthy, ensure: 'web.all(n, n.serving)' }",
            "{ id: job, run: { targets: web, command: [install], effect: changes } }",
        ]
        var fleet = ModelFleet(try GeneratedRoll().binding(steps: steps))
        try fleet.run()
        #expect(fleet.nodes(given: "install").count == 4 && fleet.probeCount == 4)
    }
}
