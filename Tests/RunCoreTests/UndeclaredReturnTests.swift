// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary
import Testing

/// Tests rolls whose steps declare less than they do.
@Suite struct UndeclaredReturnTests {
    private static let three = "'[web[0], web[1], web[2]]'"
    private static let stop = "service: web, do: stop"
    private static let scripted = [stop, plain("install"), plain("start")]
    private static let drained = [plain("drain") + ", drains: node", "service: web, do: restart", plain("undrain")]

    private static func plain(_ words: String) -> String {
        "command: [\(words)], effect: changes"
    }

    private static func roll(
        _ actions: [String],
        width: Int = 1,
        over nodes: String = "web",
        _ change: (inout ModelFleet) -> Void = { _ in }
    ) throws -> ModelFleet {
        let steps = actions.enumerated().map { "{ id: s\($0), run: { targets: node, \($1) } }" }.joined(separator: ", ")
        var roll = GeneratedRoll()
        roll.hasNeighbours = true
        var fleet = ModelFleet(
            try roll.binding(steps: [
                "{ id: roll, for_each: { as: node, in: \(nodes), serial: \(width) }, steps: [\(steps)] }"
            ])
        )
        fleet.drainFailsHealth = true
        change(&fleet)
        try fleet.run()
        return fleet
    }

    @Test(arguments: [Self.scripted, Self.drained], [1, 2])
    func `nodes that serve again are not left behind`(actions: [String], width: Int) throws {
        for seconds in [0, 4, 14] as [Int64] {
            for crash in stride(from: Int64(500), to: 130_000, by: 9_700) {
                let fleet = try Self.roll(actions, width: width) {
                    ($0.startTime, $0.crashAt) = (.seconds(seconds), Instant(milliseconds: crash))
                }
                try #require(
                    fleet.machine.outcome == .succeeded && !fleet.hasAsked,
                    "\(seconds) \(crash) \(fleet.machine.pause?.text ?? "")"
                )
                try #require(fleet.machine.leftovers.text == "", "\(seconds) \(crash)")
            }
        }
    }

    @Test(arguments: [Self.scripted, Self.drained], [2, 4])
    func `steps that have brought one node back must bring back the others`(actions: [String], lost: Int) throws {
        let fleet = try Self.roll(actions) { $0.faults = [NodeName("web\(lost)"): .neverReturns] }
        #expect(fleet.commands.count == lost * 3 && fleet.machine.outcome?.isEarly == true)
    }

    @Test(arguments: [ModelFleet.Fault.neverReturns, .takesNeighbour])
    func `the damage of the first iteration stops the roll`(fault: ModelFleet.Fault) throws {
        let fleet = try Self.roll(Self.scripted) { $0.faults = ["web1": fault] }
        #expect(fleet.nodes(given: "stop") == ["web1"])
        #expect(fleet.machine.outcome == (fault == .neverReturns ? .escalated : .failed))
    }

    @Test func `a slow step after a start script does not make the run ask`() throws {
        let fleet = try Self.roll(Self.scripted + ["command: [install], effect: reads", Self.plain("warm")])
        #expect(fleet.machine.outcome == .succeeded && !fleet.hasAsked)
    }

    @Test func `the return of the last node shows that the others are lost`() throws {
        let fleet = try Self.roll(Self.scripted, over: Self.three) {
            $0.faults = ["web1": .neverReturns, "web2": .neverReturns]
        }
        #expect(fleet.machine.outcome == .escalated)
    }

    @Test func `the configured start command is a start`() throws {
        let fleet = try Self.roll([Self.stop, Self.plain("systemctl, start, web")]) {
            $0.faults = ["web1": .neverReturns]
        }
        #expect(fleet.nodes(given: "stop") == ["web1"] && fleet.machine.outcome == .failed)
    }

    @Test func `the decommissioning of part of a role goes on unasked, and does not wait at each node`() throws {
        let fleet = try Self.roll([Self.stop, Self.plain("uninstall")], over: Self.three)
        #expect(fleet.machine.outcome == .succeeded && !fleet.hasAsked && fleet.machine.leftovers.stopped.count == 3)
        #expect(fleet.now.milliseconds < 45_000)
    }

    @Test func `a drain that the monitors cannot see stays`() throws {
        let fleet = try Self.roll([Self.drained[0], Self.plain("install")]) { $0.drainFailsHealth = false }
        #expect(fleet.machine.outcome == .succeeded && fleet.machine.drainedNodes.count == 4)
    }

    @Test func `the stop of another unit halts at the node that it takes down`() throws {
        let fleet = try Self.roll([Self.plain("systemctl, stop, other")])
        #expect(fleet.nodes(given: "stop") == ["web1"] && fleet.machine.outcome == .failed)
    }
}
