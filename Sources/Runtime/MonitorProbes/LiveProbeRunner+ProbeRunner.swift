// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import LiveProbes
package import RunActions
import RunCore
package import RunPlan
import RunPorts
package import RunVocabulary

/// Probes nodes with their monitors, each of which is a probe and a health rule.
extension LiveProbeRunner: ProbeRunner {
    package func observe(_ nodes: [NodeName], in inventory: Inventory) async -> [ProbeReport] {
        let runner = self.forOneReading()
        return await self.each(nodes) { target in
            guard let node = inventory[target], !node.allMonitors.isEmpty else {
                return ["problem": .string("\(target) has no monitor in the inventory")]
            }
            let monitors = node.allMonitors
            guard monitors.count > 1 else {
                return await runner.healthCheck(at: node, by: monitors[0], in: inventory, within: nil)
            }
            let words = await withTaskGroup(of: (Int, [String: Fact]).self) { group in
                for (index, monitor) in monitors.enumerated() {
                    group.addTask {
                        (index, await runner.healthCheck(at: node, by: monitor, in: inventory, within: nil))
                    }
                }
                return await group.reduce(into: [[String: Fact]](repeating: [:], count: monitors.count)) {
                    $0[$1.0] = $1.1
                }
            }
            return NodeMonitor.merged(zip(monitors, words).map { (monitor: $0, facts: $1) })
        }
    }

    package func healthCheck(
        at target: NodeName,
        by name: String,
        in inventory: Inventory,
        within time: Milliseconds? = nil
    ) async -> ProbeReport {
        guard let node = inventory[target], let monitor = node.scheduledMonitors.first(where: { $0.name == name })
        else {
            return ProbeReport(target: target, facts: ["problem": .string("\(target) no longer has this monitor")])
        }
        let runner = self.sharingResults(of: monitor)
        let facts = await runner.healthCheck(at: node, by: monitor, in: inventory, within: time)
        return ProbeReport(target: target, facts: facts)
    }

    private func healthCheck(
        at node: Node,
        by monitor: NodeMonitor,
        in inventory: Inventory,
        within time: Milliseconds?
    ) async -> [String: Fact] {
        guard let question = monitor.question(about: node) else {
            return .failed(.unconfigured, "the inventory lacks a value that the monitor '\(monitor.title)' needs")
        }
        return await self.facts(of: node, by: monitor, asking: question, in: inventory, within: time) {
            monitor,
            facts in
            monitor.judged(facts, about: node, asking: question)
        }
    }
}
