// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary
import Testing

private typealias Steps = FleetSteps

/// Tests a roll during which a node stops serving, before its turn or after it.
@Suite struct LostNodeTests {
    private static let work = [Steps.drain, Steps.restart, Steps.undrain].map { Steps.step($0) }.joined(separator: ", ")

    private static func roll(pause: String = "30s") -> String {
        "{ for_each: { as: node, in: web, pause: \(pause) }, steps: [\(self.work)] }"
    }

    /// Returns a server that is down between these seconds of the run.
    private static func server(down seconds: Range<Int64>) -> ModelFleet.Server {
        ModelFleet.Server(
            outages: [
                Instant(milliseconds: seconds.lowerBound * 1_000)..<Instant(milliseconds: seconds.upperBound * 1_000)
            ]
        )
    }

    // MARK: After its turn

    @Test(arguments: [
        Self.roll(), Self.roll(pause: "2m"), Steps.loop(Self.work, "{ pause: 2m }"),
        Steps.step(Steps.restart + ", batch: { pause: 2m }", on: "web"),
    ])
    func `a changed node that dies and is started again stops the roll with a question`(roll: String) throws {
        let fleet = try ModelFleet([roll]).running { $0.processes["web1"] = Self.server(down: 25..<47) }
        #expect(fleet.commands.allSatisfy { $0.node == "web1" } && fleet.machine.outcome == .escalated)
        #expect(fleet.pauses.first?.text.hasPrefix("web1 came back after this run's change and then went down") == true)
    }

    @Test func `one answer lets the roll go on, also after a crash of the engine`() throws {
        let fleet = try ModelFleet([Self.roll()]).running {
            ($0.processes["web1"], $0.agrees, $0.incidents) = (
                Self.server(down: 25..<47), true, [(.seconds(55), .crash)]
            )
        }
        #expect(fleet.pauses.count == 1 && fleet.machine.outcome == .succeeded && fleet.machine.reason.isEmpty)
    }

    @Test func `the question does not hold up a rollback`() throws {
        let restart = Steps.step(Steps.restart, undo: Steps.restart)
        let fleet = try ModelFleet(["{ for_each: { as: node, in: web, pause: 1m }, steps: [\(restart)] }"]).running {
            ($0.processes["web1"], $0.incidents) = (Self.server(down: 80..<100), [(.minutes(5), .undo)])
            $0.processes["web2"] = Self.server(down: 80..<100)
        }
        #expect(fleet.pauses.count == 1 && fleet.nodes(given: "restart") == ["web1", "web2", "web2", "web1"])
    }

    @Test func `one failed probe is no evidence`() throws {
        for second in Int64(10)..<40 {
            let fleet = try ModelFleet([Self.roll()]).running {
                $0.processes["web1"] = Self.server(down: second..<second + 1)
            }
            #expect(!fleet.hasAsked && fleet.machine.outcome == .succeeded, "at \(second) s")
        }
    }

    @Test func `an outage that follows the restart of another role is no evidence`() throws {
        var roll = GeneratedRoll()
        roll.hasNeighbours = true
        let steps = [
            Steps.step(Steps.restart, on: Steps.first), "{ pause: 20s }", Steps.step(Steps.restart, on: "'[side[2]]'"),
            "{ pause: 10s }", Steps.step(Steps.restart, on: Steps.second),
        ]
        let fleet = try ModelFleet(try roll.binding(steps: steps, targets: ", side: { role: side }")).running {
            $0.processes["web1"] = Self.server(down: 22..<60)
        }
        #expect(!fleet.hasAsked && fleet.machine.outcome == .succeeded)
    }

    // MARK: Before its turn

    @Test func `a roll waits for a later node that has gone down, and then goes on`() throws {
        let fleet = try ModelFleet([Self.roll()]).running { $0.processes["web3"] = Self.server(down: 5..<90) }
        #expect(fleet.commands.first { $0.node == "web2" }.map { $0.at.milliseconds >= 90_000 } == true)
        #expect(!fleet.hasAsked && fleet.machine.outcome == .succeeded && fleet.machine.reason.isEmpty)
    }

    @Test(arguments: [true, false])
    func `it asks if that node stays down`(agrees: Bool) throws {
        let fleet = try ModelFleet([Self.roll()]).running {
            ($0.processes["web3"], $0.agrees) = (Self.server(down: 5..<(agrees ? 420 : 9_000)), agrees)
        }
        #expect(fleet.pauses.count == 1 && fleet.pauses.first?.text.hasPrefix("web3 was not seen back") == true)
        #expect(fleet.machine.outcome == (agrees ? .succeeded : .escalated))
        #expect(fleet.nodes(given: "drain") == (agrees ? ["web1", "web2", "web3"] : ["web1"]))
    }

    @Test func `that node does not hold up a rollback`() throws {
        let restart = Steps.step(Steps.restart, undo: Steps.restart)
        let fleet = try ModelFleet(["{ for_each: { as: node, in: web, pause: 30s }, steps: [\(restart)] }"]).running {
            ($0.processes["web3"], $0.incidents) = (Self.server(down: 5..<9_000), [(.minutes(2), .undo)])
        }
        #expect(fleet.nodes(given: "restart") == ["web1", "web1"] && !fleet.hasAsked)
    }

    @Test func `it does not wait for a node that was down beforehand, or whose turn it is`() throws {
        for (node, start) in [("web3", 0), ("web2", 5)] as [(NodeName, Int64)] {
            let fleet = try ModelFleet([Self.roll()]).running { $0.processes[node] = Self.server(down: start..<60) }
            #expect(fleet.commands.first { $0.node == "web2" }.map { $0.at.milliseconds < 45_000 } == true)
        }
    }
}
