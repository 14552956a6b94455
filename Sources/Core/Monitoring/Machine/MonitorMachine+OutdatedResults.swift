// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunActions
import RunCore
import RunPlan
import RunVocabulary
import WatchSettings

/// Probes nodes again after a run, because the results that keep a condition true may be older than its repair.
extension MonitorMachine {
    /// Outdates what true conditions have read from the nodes that a run has changed, or that it was started for.
    mutating func outdateResults(after run: KnownRun) {
        for node in run.changedNodes.sorted() where self.nodes.state(of: node).isOutage {
            self.schedule.probeNow(node)
        }
        // A passive machine sends no probes, so it must not wait for them.
        guard !self.isPassive, run.isForCondition || !run.changedNodes.isEmpty else {
            return
        }
        for runbook in self.runbooks {
            for firing in runbook.trueConditions {
                let isOwn = run.isForCondition && run.runbook == runbook.name && run.subject == firing.subject
                let nodes = runbook.nodes(behind: firing)
                for case let node? in (isOwn ? nodes : nodes.intersection(run.changedNodes)).map({ self.inventory[$0] })
                {
                    self.outdate(node.monitors(readBy: firing.trigger), of: node)
                }
            }
        }
    }

    /// Waits until no shared result can be from before the run; a slower monitor is then probed out of turn.
    private mutating func outdate(_ monitors: [NodeMonitor], of node: Node) {
        for monitor in monitors {
            let interval = self.settings.interval(of: monitor)
            self.schedule.outdate(
                HealthCheck(node: node.name, monitor: monitor.name),
                until: self.now + min(interval, NodeMonitor.sharingLimit),
                isExtra: interval > NodeMonitor.sharingLimit
            )
        }
    }

    /// Returns whether a report is that of an unanswered probe out of turn, which is repeated and not recorded.
    ///
    /// The run may have restarted the service, and a slow monitor would keep that failure until its next turn.
    mutating func discards(_ report: ProbeReport, of node: NodeName, by monitor: String) -> Bool {
        report.facts["answered"] != .bool(true) && report.facts["problem"]?.text.isEmpty == false
            && self.schedule.retryExtra(HealthCheck(node: node, monitor: monitor), at: self.now + Self.retryPause)
    }

    private static let retryPause = Milliseconds.seconds(10)
    /// The longest wait for new results before a run is judged, because other runs may keep outdating them.
    private static let resultWaitLimit = Milliseconds.minutes(1)

    /// Whether it is too early to say that a successful run has not ended its condition.
    func awaitsResults(of run: Work.EndedRun, for firing: WatchedRunbook.Firing, _ runbook: WatchedRunbook) -> Bool {
        guard run.outcome == .succeeded, self.now < run.at + Self.resultWaitLimit else {
            return false
        }
        let nodes = runbook.nodes(behind: firing)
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
