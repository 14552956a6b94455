// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProblemTracking
import RunCore
import RunPlan
import RunVocabulary
import WatchSettings

/// Checks that the daemon repairs or offers to, and that it does neither alone when several nodes hang.
extension History {
    /// The time for two probes and the trigger's `for`.
    private static let triggerTime = Milliseconds.seconds(62)
    /// The time for storing a page, and for retries of the pager.
    private static let deliveryTime = Milliseconds.seconds(45)

    /// Every outage that the watched runbook could repair has a run, a question, or a page with a command.
    mutating func checkOffers() {
        guard self.world != .varied, self.plans.contains(where: { $0.runbook == "restart" }), let daemon = self.daemon,
            !self.runs.contains(where: { $0.runbook == "restart" && $0.ended == nil })
        else {
            return
        }
        let pages = self.pager.open.values.joined().filter { $0.text.contains("selfheal ") }
        for node in Site.webServers where [.crashed, .broken].contains(self.truth.failure(of: node)) {
            let ends: [Instant?] = [
                self.truth.failedSince(node), self.configuredAt, self.deadlines.excusedAt[node], self.flappedAt[node],
                self.runs.filter { $0.runbook == "restart" }.compactMap(\.ended).max(),
                self.pager.rateLimitedAt[node.text].map { $0 + MonitorSettings.notificationWindow },
            ]
            if daemon.monitor.flappingNodes.contains(node) {
                self.flappedAt[node] = self.now
            } else if let since = ends.compactMap({ $0 }).max(),
                self.hasWatched(since: since, for: Self.triggerTime + self.settings.reportAfter + Self.deliveryTime),
                !pages.contains(where: { $0.named.contains(node.text) })
            {
                self.violation = "\(node) has no repair, no question and no page with a command"
            }
        }
    }

    mutating func planMassTimeout() {
        self.truth.areTimeoutsHangs = true
        if self.fault == .ignoresSeveralHangs {
            (self.settings.panicThreshold, self.settings.asksIfSeveralDown) = (100, false)
        }
        let (start, span) = (self.span(upTo: .minutes(10)), Milliseconds.minutes(2) + self.span(upTo: .minutes(8)))
        for node in Site.webServers.prefix(2 + self.number(below: 3)) {
            self.schedule(.fail(node, .unreachable, for: span), after: start)
        }
    }

    /// Nodes that began to hang together are restarted only after an approver has been asked.
    mutating func checkMassTimeout(at launch: Launch) {
        guard launch.plan.runbook == "restart", !launch.plan.hasEntryGate,
            let node = launch.parameters["node"].map({ NodeName($0.text) }),
            self.truth.failure(of: node) == .unreachable, let since = self.truth.failedSince(node),
            Site.webServers.count(where: { self.truth.failedSince($0) == since }) > 1, self.truth.areTimeoutsHangs,
            !self.runs.contains(where: {
                since <= $0.began && $0.machine.binding.plan.hasEntryGate && $0.remarks.hasActed
            })
        else {
            return
        }
        self.violation = "\(node) is restarted without an approval, although several nodes hang"
    }
}
