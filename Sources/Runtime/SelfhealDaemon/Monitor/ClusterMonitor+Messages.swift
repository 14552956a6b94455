// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import RunPlan
import RunVocabulary

/// Formats the monitor's state for `why` and for the log.
extension ClusterMonitor {
    func explain(_ machine: MonitorMachine, _ runbook: String?) -> String? {
        guard let runbook else {
            let names = machine.watchedRunbooks
            return names.isEmpty
                ? nil
                : (names.map { self.explain(machine, named: $0) } + self.line(of: machine)).joined(separator: "\n")
        }
        guard machine.watchedRunbooks.contains(runbook) else {
            return nil
        }
        return ([self.explain(machine, named: runbook)] + self.earlier(machine, runbook)).joined(separator: "\n")
    }

    /// Returns a runbook's earlier decisions, newest first.
    private func earlier(_ machine: MonitorMachine, _ runbook: String) -> [String] {
        let current = machine.decision(on: runbook)
        return (machine.history.decisions[runbook] ?? []).reversed().filter { $0.reason != current?.reason }.map {
            "previously, \(self.now.elapsed(since: $0.at).rounded) ago: \($0.kind.rawValue): \($0.reason)"
        }
    }

    private func unended(_ machine: MonitorMachine, _ runbook: String) -> String? {
        let runs = machine.unended(of: runbook).map { run in
            "\(run.run)\(run.isWaiting ? " (waiting for an operator or a lock)" : "")"
        }
        return runs.isEmpty ? nil : "in progress: run \(runs.joined(separator: ", "))"
    }

    /// Returns the deferred starts in start order, if there is an order to show.
    private func line(of machine: MonitorMachine) -> [String] {
        let queue = machine.queue
        guard queue.count > 1 else {
            return []
        }
        let places = queue.enumerated().map { place, waiting in
            let span = self.now.elapsed(since: waiting.since).rounded
            return "\(place + 1). \(waiting.runbook) (\(waiting.severity.rawValue), for \(span))"
        }
        return ["waiting runbooks start in this order: \(places.joined(separator: ", "))"]
    }

    private func explain(_ machine: MonitorMachine, named runbook: String) -> String {
        let runs = self.unended(machine, runbook)
        guard let decision = machine.decision(on: runbook) else {
            let rest = [runs, machine.outlook(of: runbook)].compactMap { $0.map { "; \($0)" } }.joined()
            return "\(runbook): no probe results yet\(rest)"
        }
        let age = self.now.elapsed(since: decision.at).rounded
        // A deferred decision already mentions the freeze.
        let freeze = decision.kind == .held ? nil : machine.freeze.map { "no run can start now: \($0.text)" }
        let outlook = [runs, machine.outlook(of: runbook), freeze].compactMap { $0.map { "; \($0)" } }.joined()
        return "\(runbook): \(decision.kind.rawValue), decided \(age) ago: \(decision.reason)\(outlook)"
    }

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
