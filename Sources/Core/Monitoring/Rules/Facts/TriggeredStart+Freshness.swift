// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// The nodes of a start whose latest results may no longer be true.
extension TriggeredStart {
    /// The number of runs that can delay a trigger after it has fired, so that a frequent job cannot do so forever.
    private static let delayingRunLimit = 3

    /// A node of its condition whose results may still be from before a run that changed it, or the end of a hold.
    var justChangedNode: NodeName? {
        guard let firing = self.cause.firing else { return nil }
        return self.awaitedNodes.intersection(self.concernedNodes).min()
            ?? self.namedNodes.first { name in
                self.wasServing(name, firing)
                    && self.outdatedChecks.contains {
                        $0.node == name && self.inventory[name]?.isRead($0.monitor, by: firing.trigger) == true
                    } && self.waitsForRuns(on: name, firing)
            }
    }

    var recoveringNode: NodeName? { self.nodes.recoveringNode(among: self.concernedNodes) }

    /// The nodes that the start is about: those that it passes to its runbook, or else all in the runbook's scope.
    private var concernedNodes: Set<NodeName> {
        let named = self.runbook.scope.intersection(self.cause.given.values.map { NodeName($0.text) })
        return named.isEmpty ? self.runbook.scope : named
    }

    /// Whether a node is up, or has failed only since a symptom made the condition true, as it does in a restart.
    private func wasServing(_ node: NodeName, _ firing: WatchedRunbook.Firing) -> Bool {
        self.nodes.state(of: node) == .up
            || firing.trigger.readsSymptoms && self.nodes[node].stored.failingSince.map { firing.since < $0 } == true
    }

    /// Whether few enough runs have changed a node since the trigger fired.
    private func waitsForRuns(on node: NodeName, _ firing: WatchedRunbook.Firing) -> Bool {
        let fired = firing.since + firing.trigger.holdsFor
        return self.runs.indices.count {
            self.runs[$0].changedNodes.contains(node) && self.runs[$0].ended.map { fired <= $0 } == true
        } <= Self.delayingRunLimit
    }
}

extension NodeStates {
    /// Returns a node that is down only by the hysteresis, if that holds for all of these that are down.
    func recoveringNode(among nodes: Set<NodeName>) -> NodeName? {
        let down = nodes.lazy.filter { self.state(of: $0) == .down }
        return down.allSatisfy { self[$0].health.latest == .up } ? down.min() : nil
    }
}
