// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunTestSupport
import RunVocabulary

/// The runbooks and nodes of the varied world.
extension Site {
    /// The node that is renamed back and forth, and its other name, which pages show as the same node.
    static let renamed: (old: NodeName, new: NodeName) = ("web3", "web3-new")

    /// Returns the name under which the truth knows a node.
    static func original(_ name: NodeName) -> NodeName {
        name == self.renamed.new ? self.renamed.old : name
    }

    /// The inventory in which the web servers report the symptom `starting`.
    func variedInventory(isRenamed: Bool) -> Inventory {
        var monitor = NodeMonitor(name: "process", probe: .tcp(port: "app"))
        monitor.symptoms = CELExpression.parse("false").0.map {
            [Symptom(name: "starting", value: Expression($0, place: Place(line: 1, column: 1)))]
        }
        var inventory = self.inventory
        inventory.nodes = inventory.nodes.map { node in
            var node = node
            node.symptomMonitors = Self.webServers.contains(node.name) ? [monitor] : nil
            node.name = isRenamed && node.name == Self.renamed.old ? Self.renamed.new : node.name
            return node
        }
        return inventory
    }

    /// Returns the repairs of web servers, with each combination of conditions, their duration, and a long wait.
    static func generatedRepairs() throws -> [Plan] {
        let down = "n.health == 'down'"
        let conditions = [[down], ["\(down) && has_symptom(n, 'starting')", "\(down) && !has_symptom(n, 'starting')"]]
        var plans: [Plan] = []
        for conditions in conditions {
            for duration in ["20s", "3m", "20m"] {
                for (autonomy, wait) in [("automatic", "1s"), ("automatic", "14m"), ("approve", "1s")] {
                    let triggers = conditions.map {
                        "{ for_each: { as: n, in: web }, condition: \"\($0)\", parameters: { node: n.name }, for: \(duration) }"
                    }
                    let text = self.repair("restart", triggers: triggers, autonomy: autonomy, wait: wait)
                    plans.append(try PlanFixture.plan(text))
                }
            }
        }
        return plans
    }

    static func repair(_ name: String, triggers: [String], autonomy: String, wait: String) -> String {
        """
        runbook: \(name)
        parameters: { node: { type: string } }
        targets:
          web: { role: web }
          chosen: { role: web, nodes: ["${{ parameters.node }}"] }
        triggers: [\(triggers.joined(separator: ", "))]
        autonomy: \(autonomy)
        steps:
          - { id: restart, run: { targets: chosen, command: [restart], effect: restarts } }
          - { id: soak, pause: \(wait) }
        """
    }

    static func job(_ name: String, every minutes: Int) -> String {
        """
        runbook: \(name)
        triggers: [{ cron: "*/\(minutes) * * * *" }]
        autonomy: automatic
        steps: [{ id: work, pause: 4m }]
        """
    }

    static let deploy = """
        runbook: deploy
        targets: { web: { role: web } }
        steps:
          - { id: install, run: { targets: web, command: [install], effect: changes } }
          - { id: bake, pause: 16m }
        """
}
