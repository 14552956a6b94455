// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunPlan
import RunVocabulary
import SelfhealEngine

/// Assigns alerts to the monitors of their clusters.
extension HTTPRoutes {
    /// Returns the alerts of each monitor, and the number of firing alerts that no monitor gets.
    ///
    /// `runbooks` holds the watched runbooks of each monitor.
    func route(_ alerts: [Alert], among runbooks: [[WatchedRunbook]]) -> (routed: [[Wanted]], unmatched: Int) {
        let router = self.monitors[0].current.router
        var routed = runbooks.map { _ in [Wanted]() }
        var (unmatched, lastUnmatched) = (0, [String: Alert]())
        for sent in alerts {
            let concerned = runbooks.indices.flatMap { index in
                runbooks[index].filter { sent.isFiring ? $0.isConcerned(by: sent) : $0.expects(sent) }
                    .map { (index: index, plan: $0.plan) }
            }
            let alert = sent.marked(isFiring: true)
            var isMatched = false
            for (index, plan) in concerned {
                if let router, !plan.spansClusters, !plan.allSelections.isEmpty {
                    let served = concerned.filter { $0.plan.runbook == plan.runbook }
                    let names = served.compactMap { self.monitors[$0.index].label }
                    let route = router.route(alert, among: names)
                    if route == .undetermined, index == served[0].index {
                        self.reportUndetermined(alert, for: plan.runbook, among: names)
                    }
                    guard self.monitors[index].label.map(AlertRouter.Route.cluster) == route else {
                        continue
                    }
                }
                routed[index].append((plan.runbook, alert))
                isMatched = true
            }
            if !isMatched, sent.isFiring {
                unmatched += 1
                lastUnmatched[sent.name] = sent
            }
        }
        for alert in lastUnmatched.values {
            self.recordUnmatched(alert)
        }
        return (routed, unmatched)
    }

    private func reportUndetermined(_ alert: Alert, for runbook: String, among clusters: [String]) {
        let text =
            "'\(runbook)' was not started for \(alert.text), because the labels do not identify one of its clusters "
            + "(\(clusters.joined(separator: ", "))). Add the label '\(AlertRouter.label)' with the cluster's name."
        self.log("alert_without_cluster", text, [JSONMember("runbook", .string(runbook))])
        self.report(DaemonProblem.alertsWithoutCluster, text, on: runbook)
    }
}
