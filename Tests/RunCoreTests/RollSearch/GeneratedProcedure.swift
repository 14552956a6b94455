// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// A runbook for a ``ModelFleet`` that combines steps at random, also in ways that make no sense.
struct GeneratedProcedure {
    let binding: RunBinding
    private let verbs: [String]
    private let size: Int

    init(_ dice: inout Dice) throws {
        var roll = GeneratedRoll()
        (roll.size, roll.hasNeighbours, roll.hasRoles) = (
            dice.pick([2, 3]), dice.pick([true, false]), !dice.one(in: 4)
        )
        var steps = dice.one(in: 2) ? ["{ ensure: 'web.all(n, n.serving)' }"] : []
        steps += dice.one(in: 3) ? Self.steps(on: "'[web[0]]'", &dice) : []
        steps += dice.one(in: 3) ? [Self.approval] : []
        let body = Self.steps(on: "node", &dice).joined(separator: ", ")
        let loop = "as: node, in: web, serial: \(dice.pick([1, 1, 2])), keep_going: \(dice.one(in: 4))"
        steps += dice.one(in: 5) ? Self.steps(on: "web", &dice) : ["{ for_each: { \(loop) }, steps: [\(body)] }"]
        steps += dice.one(in: 4) ? [Self.approval] + Self.steps(on: "'[web[1]]'", &dice) : []
        let text = steps.joined()
        let assumption = dice.pick(["", "", "", "assume: { full_stop: web }", "assume: { left_stopped: web }"])
        let rollback = text.contains("undo:") && !dice.one(in: 4) ? "on_failure: undo" : ""
        self.binding = try roll.binding(steps: steps, head: "\(assumption)\n\(rollback)")
        self.verbs = ["stop", "start", "restart", "install", "drain", "undrain", "launch", "promote", "uninstall"]
            .filter { text.contains($0) }
        self.size = roll.size
    }

    static let approval = "{ approve: { message: Go on, from: [role:sre], timeout: 10m, on_timeout: refused } }"

    private static func steps(on node: String, _ dice: inout Dice) -> [String] {
        let hasUndos = dice.one(in: 2)
        func step(_ action: String, undo: String? = nil, _ more: String = "") -> String {
            let place = action.contains("local") ? "" : "targets: \(node), "
            return
                "{ run: { \(place)\(action) }\(undo.flatMap { hasUndos ? ", undo: { run: { \($0) } }" : nil } ?? "")\(more) }"
        }
        func plain(_ words: String, _ effect: String = "changes") -> String { "command: [\(words)], effect: \(effect)" }
        let (stop, start, restart) = ("service: web, do: stop", "service: web, do: start", "service: web, do: restart")
        let (drain, undrain) = (plain("drain") + ", drains: target", plain("undrain") + ", returns: target")
        let verify = dice.pick(["", "", "80", "22"])
        let check =
            verify.isEmpty ? "" : ", timeout: 30s, verify: { tcp: { port: \(verify) }, expect: result.open, every: 5s }"
        let install = step(plain("install"), undo: plain("uninstall"))
        let work = dice.pick([
            [step(restart, undo: restart, check)], [install, step(plain("bounce", "restarts"), undo: restart, check)],
            [step(plain("reboot", "restarts"), check)], [install], [step(stop, undo: start)],
            [step(stop, undo: start), install, step(start, undo: stop, check)],
            [step(stop, undo: start), install, step(start)],
            [step(stop), step(plain("launch"), check)], [step(stop), install, step(plain("systemctl, start, web"))],
            [step(stop, ", cleanup: { run: { \(start) } }"), install], [step(stop), step(plain("uninstall"))],
            [step(stop, undo: start), step(plain("wipe", "wipes")), step(start, undo: stop)],
            [step(plain("systemctl, stop, other")), install], [step(stop), Self.approval, install, step(start)],
            [step(plain("fence", "fences"), undo: plain("unfence", "starts")), step(plain("promote", "promotes"))],
            node == "node"
                ? [step("local: true, " + plain("stop", "stops")), step("local: true, " + plain("launch"))] : [install],
            [step(restart), "{ wait: { targets: \(node), tcp: { port: 22 }, until: result.open }, timeout: 1m }"],
            [step(stop), "{ pause: 40s }", step(plain("launch")), "{ pause: 20s }"],
        ])
        return dice.pick([
            work, work, [step(drain, undo: undrain)] + work + [step(undrain, undo: drain)],
            [step(drain, ", cleanup: { run: { \(undrain) } }")] + work, [step(drain)] + work + [step(plain("undrain"))],
        ])
    }

    /// Returns a fleet with random faults and operators.
    func fleet(rules: RunBinding.RuleVersion, _ dice: inout Dice) -> ModelFleet {
        var binding = self.binding
        binding.ruleVersion = rules
        var fleet = ModelFleet(binding)
        func node() -> NodeName { NodeName("web\(dice.pick(Array(1...self.size)))") }
        func time() -> Milliseconds { Milliseconds(dice.pick(Array(0..<150)) * 730) }
        fleet.startTime = dice.pick([Milliseconds(200), .seconds(4), .seconds(20)])
        (fleet.drainFailsHealth, fleet.agrees) = (dice.one(in: 2), dice.one(in: 2))
        if dice.one(in: 3) {
            let server = node()
            fleet.processes[server] = dice.pick([.dead, ModelFleet.Server(isSick: true), ModelFleet.Server(hiccups: 1)])
        }
        if dice.one(in: 5) {
            let server = node()
            fleet.faults[server] = dice.pick([.neverReturns, .diesLater(.seconds(9)), .takesNeighbour])
        }
        for _ in 0..<dice.pick([0, 1, 1, 2]) where !self.verbs.isEmpty {
            let server = node()
            fleet.failing.insert("\(dice.pick(self.verbs)) \(server)")
        }
        for _ in 0..<dice.pick([0, 0, 1, 2]) {
            let (after, server) = (time(), node())
            fleet.incidents.append((after, dice.pick([.crash, .crash, .pause, .cancel, .undo, .starts(server)])))
        }
        let server = node()
        fleet.duringApproval = dice.pick([[], [.starts(server)], [.dies(server)]])
        return fleet
    }
}

extension Dice {
    mutating func one(in count: Int) -> Bool {
        self.pick(Array(0..<count)) == 0
    }
}
