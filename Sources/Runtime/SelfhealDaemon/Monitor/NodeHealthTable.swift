// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunVocabulary
import Synchronization

/// The latest health of the nodes of all clusters, which the monitors write and any task can read.
final class NodeHealthTable: Sendable {
    private struct State {
        var monitored: Set<String> = []
        var health: [String: HealthModel.Health] = [:]
    }

    private let state = Mutex(State())

    init(_ inventory: Inventory) {
        self.watch(inventory)
    }

    /// The health of the monitored nodes that have been probed, by name.
    var all: [String: HealthModel.Health] {
        self.state.withLock { $0.health }
    }

    /// Sets the monitored nodes, and drops the health of all others.
    func watch(_ inventory: Inventory) {
        let monitored = Set(inventory.nodes.filter { !$0.allMonitors.isEmpty }.map(\.name.text))
        self.state.withLock { state in
            state.monitored = monitored
            state.health = state.health.filter { monitored.contains($0.key) }
        }
    }

    func set(_ health: HealthModel.Health, of node: NodeName) {
        self.state.withLock { state in
            if state.monitored.contains(node.text) {
                state.health[node.text] = health
            }
        }
    }
}
