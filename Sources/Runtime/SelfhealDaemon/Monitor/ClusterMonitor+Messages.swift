// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import ProblemTracking
import RunPlan
import RunVocabulary

/// Formats the monitor's events for the log.
extension ClusterMonitor {
    func log(_ note: MonitorLogEvent) {
        switch note {
        case .health(let node, let health, let problem):
            let why = problem.isEmpty ? "" : ": \(problem)"
            let level: Logger.Level = health == .up ? .info : .warning
            self.log(level, "health", "\(node) \(health.text)\(why)", [JSONMember("node", .string(node.text))])
        case .blind(let unseen, let all):
            self.log(.error, "blind", "\(unseen) of \(all) nodes are unreachable; no run will start")
        case .sighted: self.log(.info, "sighted", "more than half of the nodes are reachable again")
        case .missed(let runbook, let text):
            self.log(.warning, "missed", "\(runbook): \(text)", [JSONMember("runbook", .string(runbook))])
        case .flapping(let node, let text):
            self.log(
                .warning,
                "flapping",
                "\(text); its health counts as unknown",
                [JSONMember("node", .string(node.text))]
            )
        case .steady(let node):
            self.log(.info, "steady", "\(node) has stopped flapping", [JSONMember("node", .string(node.text))])
        case .cleared(let run, let what):
            self.log(.info, "cleared", "the trigger of run \(run) has resolved: \(what)", self.about(run.text))
        case .withdrawn(let run, let reason):
            self.log(.warning, "run_withdrawn", "run \(run) is cancelled: \(reason)", self.about(run.text))
        case .expired(let alerts, let runbook, let text):
            let fields = [JSONMember("runbook", .string(runbook)), JSONMember("count", .int(Int64(alerts.count)))]
            self.log(.warning, "alert_expired", "\(runbook): \(text)", fields)
        case .backInService(let nodes):
            self.log(.info, "back_in_service", "no longer left down by a hold: \(nodes.abbreviatedList)")
        case .frozen(let freeze): self.log(.warning, "frozen", freeze.text)
        case .thawed(let person): self.log(.warning, "unfrozen", "\(person) lifted the freeze")
        case .notificationSuppressed(let notice):
            self.log(
                .warning,
                "notice_left_out",
                "notification suppressed by the rate limit: \(notice.message)",
                notice.runbook.map { [JSONMember("runbook", .string($0))] } ?? []
            )
        }
    }
}
