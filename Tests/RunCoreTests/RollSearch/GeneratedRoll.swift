// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import Testing

/// A roll over the web servers of a ``ModelFleet``, written in one of the ways that authors write it.
struct GeneratedRoll {
    enum Shape: CaseIterable { case batch, loop, call, hook }
    enum Drain: CaseIterable { case none, declared, inCleanup, undeclared }
    enum Takedown: CaseIterable { case systemd, script, stopAndStart, reboot }
    enum Check: CaseIterable { case none, ownPort, sshPort, waitForSSH }

    var size = 4
    var shape = Shape.loop
    var drain = Drain.none
    var takedown = Takedown.systemd
    var check = Check.none
    /// The number of servers that it restarts together.
    var width = 1
    var hasRoles = true
    /// Whether each machine also has a node that the roll does not name.
    var hasNeighbours = false
    var keepsGoing = false
    var hasGuard = false
    var rests = false

    init() {}

    init(_ dice: inout Dice) {
        self.size = dice.pick([3, 4, 6])
        self.shape = dice.pick(Shape.allCases)
        self.drain = self.shape == .batch ? .none : dice.pick(Drain.allCases)
        self.takedown = dice.pick(Takedown.allCases.filter { self.shape != .batch || $0 != .stopAndStart })
        self.check = dice.pick(Check.allCases)
        self.width = dice.pick([1, 1, 2])
        self.hasRoles = dice.pick([true, true, false])
        self.hasNeighbours = dice.pick([true, false])
        self.keepsGoing = dice.pick([true, false])
        self.hasGuard = dice.pick([true, false])
        self.rests = dice.pick([true, false])
    }

    private func restart(_ node: String, _ batch: String = "") -> [String] {
        let port = [Check.ownPort: 80, .sshPort: 22][self.check]
        let verify = port.map { ", verify: { tcp: { port: \($0) }, expect: result.open, every: 5s }" } ?? ""
        func step(_ action: String) -> String {
            "{ id: restart, run: { targets: \(node), \(action)\(batch) }, timeout: 2m\(verify) }"
        }
        let steps =
            switch self.takedown {
            case _ where self.shape == .hook: [step("service: web, do: restart, hook: while_stopped")]
            case .systemd: [step("service: web, do: restart")]
            case .script: [step("command: [bounce], effect: restarts")]
            case .reboot: [step("command: [reboot], effect: restarts")]
            case .stopAndStart:
                [
                    "{ id: stop, run: { targets: \(node), service: web, do: stop } }", Self.install(node),
                    step("service: web, do: start"),
                ]
            }
        let wait = "{ id: up, wait: { targets: \(node), tcp: { port: 22 }, until: result.open }, timeout: 2m }"
        return steps + (self.check == .waitForSSH ? [wait] : [])
    }

    private static func install(_ node: String) -> String {
        "{ id: install, run: { targets: \(node), command: [install], effect: changes } }"
    }

    private var iteration: [String] {
        let hooks = self.shape == .hook ? ", hooks: { while_stopped: install.yaml }" : ""
        let call = "{ id: one, call: { runbook: one.yaml, with: { node: node }\(hooks) } }"
        let work =
            (self.rests ? ["{ id: rest, pause: 20s }"] : []) + (self.shape == .loop ? self.restart("node") : [call])
        let drain = "id: drain, run: { targets: node, command: [drain], effect: changes"
        let undrain = "run: { targets: node, command: [undrain], effect: changes"
        return switch self.drain {
        case .none: work
        case .declared: ["{ \(drain), drains: node } }"] + work + ["{ id: undrain, \(undrain), returns: node } }"]
        case .inCleanup: ["{ \(drain), drains: node }, cleanup: { \(undrain), returns: node } } }"] + work
        case .undeclared: ["{ \(drain) } }"] + work + ["{ id: undrain, \(undrain) } }"]
        }
    }

    func binding() throws -> RunBinding {
        let more = self.keepsGoing ? ", keep_going: true" : ""
        let loop =
            "{ id: roll, for_each: { as: node, in: web, serial: \(self.width)\(more) }, steps: \(Self.list(self.iteration)) }"
        let steps =
            (self.hasGuard ? ["{ id: healthy, ensure: 'web.all(n, n.serving)' }"] : [])
            + (self.shape == .batch ? self.restart("web", ", batch: { size: \(self.width)\(more) }") : [loop])
        return try self.binding(steps: steps)
    }

    func binding(steps: [String], head: String = "", targets: String = "") throws -> RunBinding {
        let part = "parameters: { node: { type: node } }\nsteps:"
        var binding = try Transcript(
            "runbook: roll\n\(head)\ntargets: { web: { labels: { tier: web } }\(targets) }\nsteps: \(Self.list(steps))",
            calling: [
                "one.yaml": "runbook: one\n\(part) \(Self.list(self.restart("parameters.node")))",
                "install.yaml": "runbook: install\n\(part) [\(Self.install("parameters.node"))]",
            ]
        ).binding
        let nodes = (1...self.size).flatMap { number in
            (self.hasNeighbours ? ["web", "side"] : ["web"]).map { kind in
                var node = Node(
                    name: NodeName("\(kind)\(number)"),
                    host: "host\(number)",
                    roles: self.hasRoles ? [kind] : []
                )
                (node.machine, node.labels, node.monitor) = ("\(number)", ["tier": kind], .tcp(port: "80"))
                return node
            }
        }
        let commands = Dictionary(
            uniqueKeysWithValues: ["start", "stop", "restart"].map { ($0, ["systemctl", $0, "web"]) }
        )
        binding.inventory = Inventory(
            clusterName: "lab",
            clusterID: "",
            nodes: nodes,
            services: [Service(name: "web", commands: commands)]
        )
        return binding
    }

    private static func list(_ steps: [String]) -> String {
        "[\(steps.joined(separator: ", "))]"
    }
}

/// Makes the choices of one seed.
struct Dice {
    let seed: Int
    var draws = 0

    mutating func one(in count: Int) -> Bool {
        self.pick(Array(0..<count)) == 0
    }

    mutating func pick<Value>(_ values: [Value]) -> Value {
        self.draws += 1
        return values[Int(ContentDigest(of: "\(self.seed) \(self.draws)".utf8).bytes[0]) % values.count]
    }
}
