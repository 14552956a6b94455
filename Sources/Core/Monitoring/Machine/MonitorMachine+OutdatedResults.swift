// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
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

    /// Gives the run's changes one default interval to take effect; a slower monitor is then probed out of turn.
    private mutating func outdate(_ monitors: [NodeMonitor], of node: Node) {
        for monitor in monitors {
            let interval = self.settings.interval(of: monitor)
            let sharing = monitor.mayGetSharedResult(on: node) ? Milliseconds(interval.count / 2) : .zero
            self.schedule.outdate(
                HealthCheck(node: node.name, monitor: monitor.name),
                until: self.now + max(sharing, self.settings.every),
                isExtra: interval > self.settings.every
            )
        }
    }

    /// Whether it is too early to say that a successful run has not ended its condition; `page_after` is the limit.
    func awaitsResults(of run: Work.EndedRun, for firing: WatchedRunbook.Firing, _ runbook: WatchedRunbook) -> Bool {
        guard run.outcome == .succeeded, self.now < run.at + self.settings.deadline else {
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

extension NodeMonitor {
    /// Whether its probe may be answered with another monitor's result, which is used for half an interval.
    fileprivate func mayGetSharedResult(on node: Node) -> Bool {
        switch self.probe {
        case .kafka: true
        case .generic(let call) where !call.descriptor.runsProgram && !call.descriptor.runsOverSSH: true
        case .http, .tcp, .zookeeper, .ssh, .generic: node.scheduledMonitors.count { $0.probe == self.probe } > 1
        }
    }
}
