// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The nodes of a start whose latest results may no longer be true.
extension TriggeredStart {
    /// The number of runs that can delay a trigger after it has fired, so that a frequent job cannot do so forever.
    private static let delayingRunLimit = 3

    /// A node of its condition that a run has changed, and whose results may still be from before that.
    var justChangedNode: NodeName? {
        guard let firing = self.cause.firing else { return nil }
        return self.awaitedNodes.intersection(self.concernedNodes).min()
            ?? self.namedNodes.first { name in
                self.nodes.state(of: name) == .up
                    && self.outdatedChecks.contains {
                        $0.node == name && self.inventory[name]?.isRead($0.monitor, by: firing.trigger) == true
                    } && self.waitsForRuns(on: name, firing)
            }
    }

    /// A node that the start is about and that is down only by the hysteresis, if that holds for all that are down.
    var recoveringNode: NodeName? {
        let down = self.concernedNodes.lazy.filter { self.nodes.state(of: $0) == .down }
        return down.allSatisfy { self.nodes[$0].health.latest == .up } ? down.min() : nil
    }

    /// The nodes that the start is about: those that it passes to its runbook, or else all in the runbook's scope.
    private var concernedNodes: Set<NodeName> {
        let named = self.runbook.scope.intersection(self.cause.given.values.map { NodeName($0.text) })
        return named.isEmpty ? self.runbook.scope : named
    }

    /// Whether a condition waits for the runs that have changed a node since it became true.
    private func waitsForRuns(on node: NodeName, _ firing: WatchedRunbook.Firing) -> Bool {
        let ends = self.runs.indices.compactMap {
            self.runs[$0].changedNodes.contains(node) ? self.runs[$0].ended : nil
        }
        return ends.contains { firing.since <= $0 }
            && ends.count { firing.since + firing.trigger.holdsFor <= $0 } <= Self.delayingRunLimit
    }
}
