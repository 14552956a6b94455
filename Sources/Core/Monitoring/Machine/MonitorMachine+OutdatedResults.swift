// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunCore
import RunPlan
import RunVocabulary
import WatchSettings

/// Probes nodes again after a run or a hold, because the results that keep a condition true may be older than a repair.
extension MonitorMachine {
    /// Outdates what true conditions have read from the nodes that a run has changed, or that it was started for.
    mutating func outdateResults(after run: KnownRun) {
        for node in run.changedNodes.sorted() where self.nodes.state(of: node).isOutage {
            self.schedule.probeNow(node)
        }
        guard run.isForCondition || !run.changedNodes.isEmpty else {
            return
        }
        for runbook in self.runbooks {
            for firing in runbook.trueConditions {
                let isOwn = run.isForCondition && run.runbook == runbook.name && run.subject == firing.subject
                let nodes = runbook.nodes(behind: firing)
                self.outdate(isOwn ? nodes : nodes.intersection(run.changedNodes), readBy: firing.trigger)
            }
        }
    }

    /// Outdates what a runbook's true conditions have read from nodes that were held until now.
    ///
    /// Monitors with the default interval have recent results, because a hold does not stop the probes.
    mutating func outdateResults(of released: Set<NodeName>, for runbook: WatchedRunbook) {
        for firing in runbook.trueConditions {
            let nodes = runbook.nodes(behind: firing).intersection(released)
            self.outdate(nodes, readBy: firing.trigger, slowerThan: self.settings.every)
        }
    }

    private mutating func outdate(_ nodes: Set<NodeName>, readBy trigger: PlanTrigger, slowerThan: Milliseconds = .zero)
    {
        // A passive machine sends no probes, so it must not wait for them.
        guard !self.isPassive else {
            return
        }
        for node in nodes.sorted() {
            for monitor in self.inventory[node]?.monitors(readBy: trigger) ?? [] {
                let interval = self.settings.interval(of: monitor)
                guard interval > slowerThan else { continue }
                self.schedule.outdate(HealthCheck(node: node, monitor: monitor.name), interval: interval, at: self.now)
            }
        }
    }

    /// Returns whether to record a probe out of turn, and leaves in its monitor only the symptoms to record.
    ///
    /// Such a probe only confirms or clears what is known. The service may be restarting, so a new fault could start a
    /// needless repair, and an unknown result would end a condition that is still true.
    func accepts(followUp facts: [String: Fact], of node: NodeName, by symptomMonitor: inout NodeMonitor?) -> Bool {
        guard let symptoms = symptomMonitor?.symptoms else {
            return facts["serving"] == .bool(true)
                || facts["serving"] == .bool(false) && facts["answered"] != .bool(false)
                    && self.nodes.state(of: node).isOutage
        }
        let kept = self.book.confirmedOrCleared(symptoms, in: facts, of: node)
        symptomMonitor?.symptoms = kept
        return !kept.isEmpty
    }

    /// The longest wait for new results before a run is judged, because other runs may keep outdating them.
    private static let resultWaitLimit = Milliseconds.minutes(1)

    /// Whether it is too early to say that a successful run has not ended its condition.
    func awaitsResults(of run: Work.EndedRun, for firing: WatchedRunbook.Firing, _ runbook: WatchedRunbook) -> Bool {
        guard run.outcome == .succeeded, self.now < run.at + Self.resultWaitLimit else {
            return false
        }
        let nodes = runbook.nodes(behind: firing)
        guard self.nodes.recoveringNode(among: nodes) == nil else {
            return true
        }
        return self.schedule.outdatedChecks.contains {
            nodes.contains($0.node) && self.inventory[$0.node]?.isRead($0.monitor, by: firing.trigger) == true
        }
    }
}

extension WatchedRunbook {
    /// Returns the nodes that a condition names, or else all in the runbook's scope.
    fileprivate func nodes(behind firing: Firing) -> Set<NodeName> {
        let named =
            firing.node.map { [$0] } ?? self.scope.intersection(firing.parameters.values.map { NodeName($0.text) })
        return named.isEmpty ? self.scope : named
    }
}

extension Node {
    /// Returns the monitors of the symptoms that a condition names, or else those of the node's health.
    fileprivate func monitors(readBy trigger: PlanTrigger) -> [NodeMonitor] {
        let read = (self.symptomMonitors ?? []).filter { monitor in
            (monitor.symptoms ?? []).contains { trigger.reads(symptom: $0.name) }
        }
        return read.isEmpty ? self.allMonitors : read
    }

    func isRead(_ monitor: String, by trigger: PlanTrigger) -> Bool {
        self.monitors(readBy: trigger).contains { $0.name == monitor }
    }
}
