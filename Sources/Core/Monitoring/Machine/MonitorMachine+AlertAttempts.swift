// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunPlan
import RunVocabulary

/// Tells the problem machine of the attempts of alerts, webhooks and schedules.
extension MonitorMachine {
    /// The problems of alerts, or of webhooks, beyond which only those that start a run are tracked.
    static let alertProblemLimit = 1_000
    /// An alert without an end time is over if its sender has not repeated it for this long.
    static let alertLifetime = Milliseconds.minutes(24 * 60)

    /// Returns the problem of an alert that the rules have judged; beyond the limit, all that start no run share one.
    mutating func problem(of waiting: AlertQueue.Waiting, startsRun: Bool = false) -> Problem.Key {
        let (alert, runbook) = (waiting.accepted.alert, waiting.accepted.runbook)
        let key = Problem.Key(of: alert, for: runbook)
        let severity = self.runbooks.first { $0.name == runbook }?.plan.severity ?? .warning
        guard
            startsRun || self.problems.open[key] != nil
                || self.problems.count(of: key.source) < Self.alertProblemLimit
        else {
            return self.problems.observeOverflow(of: runbook, severity, beyond: Self.alertProblemLimit)
        }
        let targets = waiting.values.values.map { NodeName($0) }.filter { self.inventory[$0] != nil }.sorted()
        let seen = max(waiting.accepted.lastSeen, self.began)
        let attempt = Attempt(alert, seenAt: seen, targets: targets, job: self.job(of: alert, for: runbook))
        self.problems.observe(
            attempt,
            as: key,
            severity,
            self.summary(of: alert, for: runbook),
            on: targets.filter(self.isFailing),
            since: waiting.accepted.at
        )
        if startsRun {
            self.problems.joinFailureOfJob(key)
        }
        return key
    }

    mutating func observeRepeats(of alerts: [Alert]) {
        for runbook in self.problems.count(of: .alert) == 0 ? [] : self.watchedRunbooks {
            for alert in alerts {
                self.problems.observeRepeat(
                    of: Problem.Key(of: alert, for: runbook),
                    began: alert.began,
                    lifetime: alert.lifetime
                )
            }
        }
    }

    mutating func observeRecoveries(_ alerts: [Alert]) {
        let ends = Dictionary(grouping: alerts, by: \.subject)
        for key in self.problems.keys(of: .alert) + self.problems.keys(of: .webhook) {
            guard let problem = self.problems.open[key], let signal = problem.attempt?.signal else {
                continue
            }
            var isOver = ends[key.subject]?.contains { $0.ends(incidentStart: signal.began) } ?? false
            if !isOver, key.source == .webhook, let runbook = self.runbooks.first(where: { $0.name == key.runbook }) {
                let firing = Alert(
                    kind: .webhook,
                    name: signal.name,
                    labels: signal.labels,
                    isFiring: true,
                    began: signal.began
                )
                isOver = alerts.contains { runbook.isRecovery($0, of: firing) }
            }
            if isOver {
                self.problems.resolve(key, "\(problem.summary) has resolved")
            }
        }
    }

    /// Resolves the problem of an alert that leaves the queue without a run.
    mutating func dropProblem(of accepted: AcceptedAlert, _ observation: String) {
        let key = Problem.Key(of: accepted.alert, for: accepted.runbook)
        if self.problems.open[key]?.work.runs.isEmpty == true {
            self.problems.resolve(key, observation, isRecovery: false)
        }
    }
}

extension Problem.Key {
    init(of alert: Alert, for runbook: String) {
        let source: Problem.Source =
            switch alert.kind {
            case .alert: .alert
            case .webhook: .webhook
            case .cron: .schedule
            }
        self.init(source, runbook: runbook, alert.subject)
    }
}

extension Alert {
    /// Returns the name of its problem; that of a due time is the job with its parameters.
    func summary(for runbook: String) -> String {
        guard self.kind == .cron else {
            return self.text
        }
        let values = self.labels.filter { $0.name != PlanAlert.timezoneLabel }.map {
            "\($0.name.trimmingPrefix(Selection.name(ofParameter: "")))=\($0.value.prefix(60).printable)"
        }
        return "job '\(runbook)'" + (values.isEmpty ? "" : " (\(values.joined(separator: ", ")))")
    }

    fileprivate var lifetime: Milliseconds { self.validFor ?? MonitorMachine.alertLifetime }
}

extension Attempt {
    init(_ alert: Alert, seenAt moment: Instant, targets: [NodeName], job: String? = nil) {
        let labels = alert.kind == .webhook ? alert.labels.map { ($0.name, $0.value) } : []
        var signal = Signal(
            name: alert.name,
            labels: Dictionary(labels) { $1 },
            began: alert.began,
            lastSeen: moment,
            lifetime: alert.kind == .alert ? alert.lifetime : nil
        )
        signal.job = job
        self.init(.signal(signal), targets: targets)
    }
}
