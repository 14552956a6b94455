// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import WatchSettings

/// The nodes of a start whose latest results may no longer be true.
extension TriggeredStart {
    /// A node of its condition that a run has changed, and whose results may still be from before that.
    var justChangedNode: NodeName? {
        guard let firing = self.cause.firing else { return nil }
        return self.awaitedNodes.intersection(self.concernedNodes).min()
            ?? self.namedNodes.first { name in
                guard self.nodes.state(of: name) == .up,
                    let end = self.lastPossibleRepair(of: name, since: firing.since)
                else {
                    return false
                }
                return self.now < end + self.refreshTime(of: name, for: firing)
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

    /// Returns the end of the latest run that has changed a node since a time.
    ///
    /// Only the first run of each runbook counts, because a frequent job would otherwise delay a repair forever.
    private func lastPossibleRepair(of node: NodeName, since start: Instant) -> Instant? {
        let ends = self.runs.indices.compactMap { index -> (String, Instant)? in
            guard let end = self.runs[index].ended, start <= end, self.runs[index].changedNodes.contains(node) else {
                return nil
            }
            return (self.runs[index].runbook, end)
        }
        return Dictionary(ends, uniquingKeysWith: min).values.max()
    }

    /// Returns the time after which the monitors that a condition reads have all probed a node again.
    ///
    /// It allows for one probe that is answered with a shared result, which is used for half an interval.
    private func refreshTime(of name: NodeName, for firing: WatchedRunbook.Firing) -> Milliseconds {
        guard let node = self.inventory[name] else { return .zero }
        let read = (node.symptomMonitors ?? []).filter { monitor in
            (monitor.symptoms ?? []).contains { firing.trigger.reads(symptom: $0.name) }
        }
        return (read.isEmpty ? node.allMonitors : read).map { monitor in
            Milliseconds(self.settings.interval(of: monitor).count * 3 / 2) + (monitor.timeout ?? self.settings.timeout)
        }.max() ?? .zero
    }
}
