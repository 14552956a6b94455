// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunPorts
package import RunVocabulary

/// Tries the needs of runbooks on their nodes, and changes nothing there.
package struct ReadinessCheck: Sendable {
    /// The number of nodes that are tried at once.
    private static let width = 32
    /// The lower number if Kafka's tools run on this machine, where each starts a JVM.
    private static let localWidth = 3

    private let inventory: Inventory
    private let probes: any ProbeRunner
    private let clock: any WallClock
    /// The nodes whose login is known to fail, and is not tried again.
    package var unreachable: Set<NodeName> = []
    /// The nodes that an operator or a run holds, which are left alone.
    package var held: Set<NodeName> = []

    /// `inventory` has the nodes of all clusters.
    package init(inventory: Inventory, probes: any ProbeRunner, clock: any WallClock) {
        self.inventory = inventory
        self.probes = probes
        self.clock = clock
    }

    /// Tries the needs; those that `limit` leaves no time for are reported as not checked.
    package func report(on needs: RunbookNeeds, within limit: Milliseconds) async -> ReadinessReport {
        let deadline = self.clock.now + limit
        let byNode = Dictionary(grouping: needs.runbooks.keys, by: \.node)
        let width = needs.runbooks.keys.contains { $0.tools?.usesFiles == false } ? Self.localWidth : Self.width
        var report = ReadinessReport(needs: needs)
        await withTaskGroup(of: NodeTrial.self) { group in
            for (index, node) in self.inventory.nodes.filter({ byNode[$0.name] != nil }).enumerated() {
                if index >= width, let trial = await group.next() {
                    report.add(trial)
                }
                group.addTask { await self.trial(of: byNode[node.name] ?? [], on: node, by: deadline) }
            }
            for await trial in group {
                report.add(trial)
            }
        }
        return report
    }

    private func trial(of needs: [Need], on node: Node, by deadline: Instant) async -> NodeTrial {
        var trial = NodeTrial(
            node: node,
            inventory: self.inventory.cluster(of: node),
            probes: self.probes,
            clock: self.clock,
            deadline: deadline,
            isReachable: self.unreachable.contains(node.name) ? false : nil
        )
        if self.held.contains(node.name) {
            trial.verdicts = Dictionary(uniqueKeysWithValues: needs.map { ($0, .untried("the node is held")) })
        } else {
            await trial.run(needs)
        }
        return trial
    }
}
