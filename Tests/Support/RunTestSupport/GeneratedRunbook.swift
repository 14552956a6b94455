// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// A small runbook that depends only on a seed, for tests that compare two ways of running it.
///
/// It compiles without errors, but need not be sensible: its properties may or may not hold. It acts on the selection
/// `nodes` of the role `node`, with the service `app`, and notifies `oncall`. Its approvers have the role `sre`.
package struct GeneratedRunbook: Sendable {
    package let seed: UInt64
    package let text: String
    /// The number of nodes, which are named `n1`, `n2` ….
    package let nodeCount: Int

    package init(seed: UInt64) {
        var writer = RunbookWriter(state: seed)
        self.seed = seed
        self.nodeCount = 2 + writer.pick(below: 2)
        self.text = writer.runbook()
    }

    /// The `cluster` key of a scenario with the same nodes.
    package var scenarioCluster: String {
        let nodes = (1...self.nodeCount).map { "n\($0): { roles: node }" }.joined(separator: ", ")
        return "cluster:\n  roles: { node: { service: app } }\n  nodes: { \(nodes) }\n"
    }
}

/// Writes each step as one flow mapping, so that nesting needs no indentation.
private struct RunbookWriter {
    /// The values that a step can refer to.
    struct Visible {
        var depth = 0
        var isInLoop = false
        /// Conditions on the results of earlier steps.
        var conditions: [String] = []
        /// Expressions for the output of earlier steps.
        var outputs: [String] = []
    }

    var state: UInt64
    var count = 0
    /// The ids of the main list's steps, in file order, and those among them that send commands.
    var steps: [String] = []
    var actions: [String] = []

    /// Returns a number from SplitMix64.
    mutating func pick(below bound: Int) -> Int {
        self.state &+= 0x9e37_79b9_7f4a_7c15
        var mixed = (self.state ^ (self.state >> 30)) &* 0xbf58_476d_1ce4_e5b9
        mixed = (mixed ^ (mixed >> 27)) &* 0x94d0_49bb_1331_11eb
        return Int((mixed ^ (mixed >> 31)) % UInt64(bound))
    }

    mutating func chance(_ percent: Int) -> Bool {
        self.pick(below: 100) < percent
    }

    mutating func one(of choices: [String]) -> String {
        choices[self.pick(below: choices.count)]
    }

    mutating func name(_ kind: String) -> String {
        self.count += 1
        return "\(kind)\(self.count)"
    }

    mutating func runbook() -> String {
        var visible = Visible()
        var lines = ["runbook: generated", "targets: { nodes: { role: node } }", "deadline: 2h", "steps:"]
        for _ in 0..<(2 + self.pick(below: 3)) {
            lines += self.next(&visible).map { "  - \($0)" }
        }
        let properties = (0..<(1 + self.pick(below: 3))).map { _ in self.property() }
        if self.chance(70) {
            lines += ["on_failure:", "  - \(self.notice())"]
        }
        if self.chance(40) {
            let start = "{ id: \(self.name("start")), run: { targets: nodes, service: app, do: start } }"
            lines += ["finally:", "  - \(self.chance(40) ? start : self.command(Visible(), mayCleanUp: false))"]
        }
        lines += ["properties:"] + Set(properties).sorted().map { "  - \($0)" }
        return lines.joined(separator: "\n") + "\n"
    }

    mutating func property() -> String {
        switch self.pick(below: 8) {
        case 0...2 where self.steps.count > 1:
            let then = 1 + self.pick(below: self.steps.count - 1)
            return "before: { first: \(self.steps[self.pick(below: then)]), then: \(self.steps[then]) }"
        case 3 where !self.actions.isEmpty:
            return "never: { together: [\(self.one(of: self.actions)), \(self.one(of: self.actions))] }"
        case 4: return "every_path: { notifies: oncall, unless: succeeded }"
        case 5: return "every_path: { passes: \(self.one(of: self.steps)), unless: failed }"
        default: return "at_most: { down_by_us: \(self.pick(below: 4) == 0 ? 0 : 1), of: nodes }"
        }
    }

    mutating func list(_ outside: Visible) -> String {
        var visible = outside
        visible.depth += 1
        let steps = (0..<(1 + self.pick(below: 2))).flatMap { _ in self.next(&visible) }
        return "[\(steps.joined(separator: ", "))]"
    }

    /// Returns one step, or a few that belong together.
    mutating func next(_ visible: inout Visible) -> [String] {
        switch self.pick(below: visible.depth < 2 ? 15 : 11) {
        case 0, 1: return [self.command(visible, mayCleanUp: true)]
        case 2:
            let id = self.action("read")
            let place = self.chance(50) ? "local: true" : "targets: \(self.targets(visible))"
            visible.conditions.append("steps.\(id).results[0].stdout == 'yes'")
            visible.outputs.append("steps.\(id).results[0].stdout")
            return ["{ id: \(id), run: { \(place), command: [show, \(id)], effect: reads } }"]
        case 3:
            let targets = self.targets(visible)
            return [self.service("restart", on: targets)] + (self.chance(60) ? [self.wait(on: targets)] : [])
        case 4:
            let targets = self.targets(visible)
            var steps = [self.service("stop", on: targets)]
            steps += self.chance(40) ? [self.command(visible, mayCleanUp: false)] : []
            steps += self.chance(85) ? [self.service("start", on: targets)] : []
            return steps + (self.chance(50) ? [self.wait(on: targets)] : [])
        case 5: return [self.wait(on: self.targets(visible))]
        case 6:
            let id = self.step("look")
            visible.conditions.append("steps.\(id).results[0].json.status == 'green'")
            return ["{ id: \(id), probe: { http: { url: \"http://127.0.0.1:9/health\" } } }"]
        case 7: return ["{ id: \(self.step("rest")), pause: \(1 + self.pick(below: 30))s }"]
        case 8:
            let gate = "{ message: Continue, from: [role:sre], timeout: 10m, on_timeout: refused }"
            return ["{ id: \(self.step("ask")), approve: \(gate) }"]
        case 9: return [self.notice()]
        case 10: return ["{ id: \(self.step("check")), ensure: \"\(self.condition(visible))\" }"]
        case 11, 12:
            let head = "id: \(self.name("branch")), if: \"\(self.condition(visible))\", then: \(self.list(visible))"
            return ["{ \(head)\(self.chance(60) ? ", else: \(self.list(visible))" : "") }"]
        default:
            guard !visible.isInLoop else {
                return [self.command(visible, mayCleanUp: true)]
            }
            var inside = visible
            inside.isInLoop = true
            let elements = self.chance(75) ? "nodes" : "\"nodes.filter(n, n.serving)\""
            let loop = "{ as: node, in: \(elements)\(self.chance(20) ? ", serial: 2" : "") }"
            let id = self.step("each")
            // A property cannot relate a step in a loop to one outside it in every way, so it names only the loop.
            let (steps, actions) = (self.steps, self.actions)
            defer { (self.steps, self.actions) = (steps, actions) }
            return ["{ id: \(id), for_each: \(loop), steps: \(self.list(inside)) }"]
        }
    }

    mutating func step(_ kind: String) -> String {
        let id = self.name(kind)
        self.steps.append(id)
        return id
    }

    mutating func action(_ kind: String) -> String {
        let id = self.step(kind)
        self.actions.append(id)
        return id
    }

    mutating func targets(_ visible: Visible) -> String {
        visible.isInLoop ? "\"[node]\"" : self.one(of: ["nodes", "\"[nodes[0]]\"", "\"[nodes[1]]\""])
    }

    mutating func condition(_ visible: Visible) -> String {
        let health = ["nodes.all(n, n.serving)", "nodes[0].serving", "nodes.exists(n, !n.serving)"]
        return self.one(of: health + visible.conditions + visible.conditions)
    }

    mutating func notice() -> String {
        "{ id: \(self.step("tell")), notify: { channels: [oncall], message: Look } }"
    }

    mutating func service(_ verb: String, on targets: String) -> String {
        "{ id: \(self.action(verb)), run: { targets: \(targets), service: app, do: \(verb) } }"
    }

    mutating func wait(on targets: String) -> String {
        let probe = self.one(of: [
            "targets: \(targets), tcp: { port: app }, until: result.open",
            "targets: \(targets), tcp: { port: app }, until: \"nodes.all(n, n.serving)\"",
            "targets: \(targets), ssh: { command: [show, state] }, until: \"result.stdout == 'yes'\"",
            "http: { url: \"http://127.0.0.1:9/health\" }, until: \"result.json.status == 'green'\"",
        ])
        return "{ id: \(self.step("wait")), wait: { \(probe), every: 10s }, timeout: 1m }"
    }

    mutating func command(_ visible: Visible, mayCleanUp: Bool) -> String {
        let id = self.action("do")
        let isLocal = self.chance(35)
        let place = isLocal ? "local: true" : "targets: \(self.targets(visible))"
        let effect = isLocal ? "changes" : self.one(of: ["changes", "changes", "restarts", "stops", "starts"])
        let values = visible.outputs + (visible.isInLoop ? ["node.name"] : [])
        let argument = !values.isEmpty && self.chance(60) ? ", \"${{ \(self.one(of: values)) }}\"" : ""
        var keys = ["id: \(id)", "run: { \(place), command: [apply, \(id)\(argument)], effect: \(effect) }"]
        if self.chance(25) {
            keys.append("\(self.one(of: ["when", "when", "require"])): \"\(self.condition(visible))\"")
        }
        if mayCleanUp, self.chance(30) {
            let place = isLocal ? "local: true, " : ""
            keys.append("cleanup: { run: { \(place)command: [revert, \(id)], effect: changes } }")
        }
        return "{ \(keys.joined(separator: ", ")) }"
    }
}
