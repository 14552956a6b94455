// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunVocabulary
import Synchronization

/// The latest health and facts of the nodes of all clusters, which the monitors write and any task can read.
final class NodeHealthTable: Sendable {
    private struct State {
        var monitored: Set<String> = []
        var health: [String: HealthModel.Health] = [:]
        /// The results by node and monitor.
        var readings: [String: [String: NodeReading]] = [:]
    }

    /// The changes that are not stored yet.
    let history = NodeHistoryQueue()
    private let state: Mutex<State>

    init(_ inventory: Inventory) {
        self.state = Mutex(State(monitored: Self.monitored(in: inventory)))
    }

    /// The health of the monitored nodes that have been probed, by name.
    var all: [String: HealthModel.Health] {
        self.state.withLock { $0.health }
    }

    var monitored: Set<String> {
        self.state.withLock { $0.monitored }
    }

    func readings(of node: NodeName) -> [String: NodeReading] {
        self.state.withLock { $0.readings[node.text] ?? [:] }
    }

    /// Sets the monitored nodes, and drops what is known of all other nodes and monitors.
    func watch(_ inventory: Inventory, at moment: Instant) {
        let monitored = Self.monitored(in: inventory)
        self.state.withLock { state in
            for name in state.health.keys where !monitored.contains(name) {
                self.history.add(.health(nil, reason: ""), of: NodeName(name), at: moment)
            }
            state.monitored = monitored
            state.health = state.health.filter { monitored.contains($0.key) }
            var kept: [String: [String: NodeReading]] = [:]
            for node in inventory.nodes {
                let names = (node.allMonitors + (node.symptomMonitors ?? [])).map(\.name)
                kept[node.name.text] = state.readings[node.name.text]?.filter { names.contains($0.key) }
            }
            state.readings = kept
        }
    }

    /// Records one monitor's result, and the node's health after it.
    func set(_ health: HealthModel.Health?, of node: NodeName, _ reading: NodeReading, by monitor: String) {
        self.state.withLock { state in
            guard state.monitored.contains(node.text) else {
                return
            }
            state.readings[node.text, default: [:]][monitor] = reading
            if let health, state.health.updateValue(health, forKey: node.text) != health {
                let reason = health == .up ? "" : HealthModel.reason(in: reading.facts)
                self.history.add(.health(health, reason: reason), of: node, at: reading.at)
            }
        }
    }

    private static func monitored(in inventory: Inventory) -> Set<String> {
        Set(inventory.nodes.filter { !$0.allMonitors.isEmpty }.map(\.name.text))
    }
}
