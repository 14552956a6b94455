// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

private typealias Steps = FleetSteps

/// Tests the rollbacks that leave some nodes alone.
@Suite struct IrreversibleStepTests {
    private static let promote = "{ id: promote, run: { targets: '[web[1]]', command: [promote], effect: promotes } }"
    private static let repoint = Steps.step(Steps.command("repoint"), on: "'[web[2]]'")
    private static let stopOld = Steps.step(Steps.stop, on: Steps.first, undo: Steps.start)

    private static func rollBack(
        _ steps: String...,
        failing: Set<String> = ["repoint web3"],
        _ change: (inout ModelFleet) -> Void = { _ in }
    ) throws -> ModelFleet {
        try ModelFleet(steps, head: "on_failure: undo").running {
            $0.failing = failing
            change(&$0)
        }
    }

    @Test(arguments: ["repoint web3", "promote web2"], [nil, 1_500, 600_000] as [Int64?])
    func `the old primary stays stopped, and the run escalates without an answer`(failing: String, crash: Int64?) throws
    {
        let fleet = try Self.rollBack(Self.stopOld, Self.promote, Self.repoint, failing: [failing]) {
            $0.crashAt = crash.map { Instant(milliseconds: $0) }
        }
        #expect(fleet.nodes(given: "start") == [] && fleet.machine.outcome == .escalated && fleet.pauses.count == 1)
        #expect(fleet.pauses.first?.text.contains("'promote' may have taken effect") == true)
        #expect(fleet.machine.leftovers.stopped.map(\.node) == ["web1"] && fleet.machine.leftovers.notUndone.isEmpty)
    }

    @Test func `an operator can have the stop lifted, or end the run at once`() throws {
        let agreed = try Self.rollBack(Self.stopOld, Self.promote, Self.repoint) { $0.agrees = true }
        #expect(agreed.sent.last == "start web1" && agreed.machine.outcome == .failed)
        for (incident, outcome) in [(ModelFleet.Incident.resume(.skip), RunOutcome.escalated), (.cancel, .cancelled)] {
            let fleet = try Self.rollBack(Self.stopOld, Self.promote, Self.repoint) {
                $0.incidents = [(.minutes(1), incident)]
            }
            #expect(fleet.nodes(given: "start") == [] && fleet.machine.outcome == outcome)
            #expect(fleet.now.milliseconds < 120_000)
        }
    }

    @Test func `a promotion that was not sent or is undone blocks nothing`() throws {
        let install = Steps.step(Steps.command("install"), on: Steps.second)
        let undone = Steps.step(Steps.command("promote", "promotes"), on: Steps.second, undo: Steps.command("demote"))
        let early = try Self.rollBack(Self.stopOld, install, Self.promote, failing: ["install web2"])
        #expect(early.sent == ["stop web1", "install web2", "start web1"] && !early.hasAsked)
        let late = try Self.rollBack(Self.stopOld, undone, Self.repoint)
        #expect(late.sent.suffix(2) == ["demote web2", "start web1"] && !late.hasAsked)
    }

    @Test func `a retry that does not reach the promotion again does not lift the stop`() throws {
        let look = "{ run: { targets: '[web[1]]', \(Steps.command("look", "reads")) } }"
        let first = try Self.rollBack(Self.stopOld, look, Self.promote, Self.repoint)
        var binding = first.machine.binding
        binding.run = "r2"
        binding.retry = try RetryPlan(after: .stored(first.journal, of: first.machine.binding)).work(for: binding)
        let retry = try first.followed(by: binding).running { $0.failing = ["look web2"] }
        #expect(retry.sent == ["look web2"] && retry.pauses.last?.text.contains("may have taken effect") == true)
    }

    @Test func `a local wipe keeps the stopped node down`() throws {
        let wipe = "{ run: { local: true, \(Steps.command("wipe", "wipes")) } }"
        let fleet = try Self.rollBack(Self.stopOld, wipe, Self.repoint)
        #expect(fleet.nodes(given: "start") == [] && fleet.pauses.count == 1)
    }

    @Test func `a stop after the promotion is not lifted either`() throws {
        #expect(try Self.rollBack(Self.promote, Self.stopOld, Self.repoint).nodes(given: "start") == [])
    }

    @Test func `a wipe blocks only its own node, which the rollback does not take down again`() throws {
        let fleet = try Self.rollBack(
            Steps.step(Steps.command("install"), on: "web", undo: Steps.command("uninstall")),
            Steps.step(Steps.stop, on: "web", undo: Steps.start),
            Steps.step(Steps.command("wipe", "wipes"), on: Steps.first),
            Steps.step(Steps.start, on: "web", undo: Steps.stop),
            Self.repoint
        )
        let undos = fleet.sent.drop { $0 != "repoint web3" }.dropFirst()
        #expect(
            Array(undos) == ["stop web3", "stop web2", "start web3", "start web2", "uninstall web3", "uninstall web2"]
        )
        #expect(fleet.machine.outcome == .escalated && fleet.pauses.count == 1)
        #expect(fleet.pauses[0].at > fleet.commands[fleet.commands.count - 1].at)
    }

    @Test func `cleanups run as before`() throws {
        let drain = Steps.step(Steps.drain, on: "'[web[2]]'", ", cleanup: { run: { \(Steps.undrain) } }")
        let fleet = try Self.rollBack(drain, Self.stopOld, Self.promote, Self.repoint)
        #expect(fleet.sent.last == "undrain web3" && fleet.machine.outcome == .escalated && fleet.pauses.count == 1)
    }

    @Test(arguments: ["steps.promote.outcome == ''", "steps.promote.outcome != ''"], [true, false])
    func `an undo that reads the promotion sees it, and decides`(condition: String, isInLoop: Bool) throws {
        let undo = ", undo: { when: \"\(condition)\", run: { \(Steps.start) } }"
        let stop =
            isInLoop
            ? Steps.loop(Steps.step(Steps.stop, undo), over: Steps.first)
            : Steps.step(Steps.stop, on: Steps.first, undo)
        let fleet = try Self.rollBack(stop, Self.promote, Self.repoint)
        #expect(fleet.nodes(given: "start") == (condition.contains("!=") ? ["web1"] : []) && !fleet.hasAsked)
    }

    @Test func `an undo sees the later steps of its own iteration only`() throws {
        let undo = ", undo: { when: \"steps.later.outcome == 'failed'\", run: { \(Steps.command("uninstall")) } }"
        let later = "{ id: later, run: { targets: node, \(Steps.command("warm")) } }"
        let fleet = try Self.rollBack(
            Steps.loop(Steps.step(Steps.command("install"), undo), later),
            failing: ["warm web2"]
        )
        #expect(fleet.nodes(given: "uninstall") == ["web2"])
    }

    // MARK: Nodes that were down

    private static let deployment = Steps.loop(
        "{ run: { local: true, \(Steps.command("drain")), drains: node }, undo: { require: node.serving, run: { local: true, \(Steps.command("undrain")), returns: node } } }",
        Steps.step(Steps.command("install"), undo: Steps.command("uninstall")),
        "{ run: { local: true, \(Steps.command("undrain")), returns: node }, undo: { run: { local: true, \(Steps.command("drain")), drains: node } } }"
    )

    @Test func `a dead target is named before the first change, and does not end the rollback of the others`() throws {
        let fleet = try Self.rollBack(Self.deployment, failing: []) { $0.processes["web2"] = .dead }
        let warning = try #require(
            fleet.notes.firstIndex {
                if case .warning(_, let text) = $0 {
                    text.hasPrefix("web2 is") && text.hasSuffix("--exclude web2")
                } else {
                    false
                }
            }
        )
        #expect(!fleet.notes[..<warning].contains { if case .tookDown = $0 { true } else { false } })
        #expect(fleet.sent.suffix(4) == ["drain web2", "drain web1", "uninstall web1", "undrain web1"])
        #expect(fleet.machine.outcome == .escalated && fleet.machine.reason.contains("web2 was down before the run"))
    }

    @Test func `a failed undo on a node that was serving still ends the rollback`() throws {
        let fleet = try Self.rollBack(Self.deployment, failing: ["install web2", "undrain web2"])
        #expect(fleet.sent.last == "undrain web2" && fleet.machine.outcome == .escalated)
        #expect(!fleet.notes.contains { if case .warning = $0 { true } else { false } })
    }

    @Test func `one undo for several targets reaches the others before the one that was down`() throws {
        let steps = [Steps.step(Steps.command("install"), on: "web", undo: Steps.command("uninstall")), Self.repoint]
        let fleet = try Self.rollBack(steps.joined(separator: ", "), failing: ["repoint web3", "uninstall web2"]) {
            $0.processes["web2"] = ModelFleet.Server(isSick: true)
        }
        #expect(fleet.nodes(given: "uninstall") == ["web3", "web1", "web2"] && fleet.machine.outcome == .escalated)
    }
}
