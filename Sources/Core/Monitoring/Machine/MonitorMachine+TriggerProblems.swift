// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import RunCore
import RunPlan
import RunVocabulary

/// Opens and closes the problems of conditions, alerts, webhooks and schedules.
extension MonitorMachine {
    /// The problems of alerts, or of webhooks, beyond which only those that start a run are tracked.
    static let alertProblemLimit = 1_000
    /// An alert without an end time is over if its sender has not repeated it for this long.
    static let alertLifetime = Milliseconds.minutes(24 * 60)
    /// The time after a run in which the sender of an alert should notice the recovery.
    private static let alertSettleTime = Milliseconds.minutes(10)
    private static let unknownSubject = "(unknown)"

    // MARK: Conditions

    /// Returns the problem of a firing, which attempts to end the outages that are open when it fires or starts a run.
    mutating func problem(
        of firing: WatchedRunbook.Firing,
        of runbook: WatchedRunbook,
        startsRun: Bool = false
    ) -> Problem.Key {
        let key = runbook.key(of: firing.subject)
        guard
            startsRun || self.problems.open[key].map({ $0.resolution != nil || $0.firingSince != firing.since }) ?? true
        else {
            return key
        }
        let named = firing.parameters.values.map { NodeName($0.text) }.filter(runbook.scope.contains).sorted()
        let nodes = (named.isEmpty ? runbook.scope.subtracting(runbook.excused).sorted() : named).filter(self.isFailing)
        let symptoms = self.symptomProblems(behind: firing)
        let summary =
            nodes.isEmpty
            ? ProblemMachine.headline(of: symptoms)
                ?? "The trigger is true\(firing.parameterText)\(runbook.conditions.valuesText(of: firing.place))"
            : self.troubles(among: nodes).droppingFinalPeriod
        let incident =
            self.incident(ofNodes: nodes, failedSince: named.isEmpty ? firing.since : nil) ?? symptoms.first?.incident
        self.problems.observe(key, runbook.plan.severity, summary, since: firing.since, incident: incident)
        if let known = self.problems.open[key], !known.nodes.isEmpty, !Set(known.nodes).isSuperset(of: nodes) {
            // Earlier notifications did not name the new nodes.
            self.problems.clearObstacle(of: key)
        }
        self.problems.open[key]?.nodes = nodes
        self.problems.open[key]?.symptoms = symptoms.isEmpty ? nil : symptoms.map(\.key)
        self.problems.open[key]?.firingSince = firing.since
        return key
    }

    private static let summaryLimit = 200

    /// Returns a problem's summary; that of a firing names its nodes by their health now, and not when it fired.
    func currentSummary(of problem: Problem) -> String {
        if [.node, .trigger].contains(problem.key.source), problem.nodes.count == 1,
            let finding = self.services.findings[problem.nodes[0]]
        {
            return String(finding.prefix(Self.summaryLimit)).printable
        }
        guard problem.key.source == .trigger, problem.key.subject != Self.unknownSubject, !problem.nodes.isEmpty,
            problem.nodes.allSatisfy({ self.health(of: $0) != nil })
        else {
            return problem.summary
        }
        let troubles = self.troubles(among: problem.nodes)
        return troubles.isEmpty ? "Serving again: \(problem.nodes.abbreviatedList)" : troubles.droppingFinalPeriod
    }

    /// Returns the severity of a notice that no run starts for a problem now.
    ///
    /// A node that is down makes it critical, unless the start is near or a maintenance window excuses the node.
    func severity(ofObstacleTo key: Problem.Key, _ runbook: WatchedRunbook, isBrief: Bool = false) -> Severity {
        guard key.source != .schedule else {
            return .info
        }
        let isOutage =
            self.problems.open[key].map(self.hasDownNode) == true
            && self.maintenance.holdOfAllRunbooks(at: self.now) == nil
        return isOutage && !isBrief ? .critical : runbook.plan.severity
    }

    /// Whether a start waits only for other runs, or no longer than a report would.
    func isBrief(isForRun: Bool, until end: Instant?) -> Bool {
        isForRun || end.map { $0 <= self.now + self.problems.delay } ?? false
    }

    func hasDownNode(_ problem: Problem) -> Bool {
        problem.nodes.contains { self.health(of: $0) == .down }
    }

    func isFailing(_ node: NodeName) -> Bool {
        self.health(of: node).map { $0 != .up } ?? false
    }

    /// Returns the incident of one of these nodes, unless all were reported well before `moment`.
    private func incident(ofNodes nodes: [NodeName], failedSince moment: Instant?) -> String? {
        let problems = nodes.compactMap { self.problems.open[Problem.Key(node: $0)] }
        return problems.filter { problem in
            moment.map { !problem.isReported || $0 <= problem.since + ProblemMachine.groupingWindow } ?? true
        }
        .max { ($0.since, $0.key.subject) < ($1.since, $1.key.subject) }?.incident
    }

    /// Resolves the problems whose conditions are over.
    mutating func reviewTriggerProblems() {
        guard let count = self.problems.keys[.trigger]?.count, count > 0, self.hasProbedAllNodes,
            self.triggerReviewAt <= self.now
        else {
            return
        }
        // A mass failure has thousands of them, and a thousand probe results per second.
        self.triggerReviewAt = self.now + Milliseconds(count < 100 ? 0 : 500)
        for key in self.problems.keys(of: .trigger) {
            guard let problem = self.problems.open[key], problem.resolution == nil else {
                continue
            }
            let recovered = problem.nodes.filter(self.hasRecovered)
            let haveRecovered = !recovered.isEmpty && recovered.count == problem.nodes.count
            let recovery = "\(problem.nodes.abbreviatedList) \(problem.nodes.count == 1 ? "has" : "have") recovered"
            guard let runbook = self.runbooks.first(where: { $0.name == key.runbook }), !runbook.plan.triggers.isEmpty
            else {
                let removal = "'\(key.runbook ?? "")' no longer watches a condition"
                if haveRecovered || problem.nodes.isEmpty || key.subject == Self.unknownSubject {
                    self.problems.resolve(key, haveRecovered ? recovery : removal, isRecovery: haveRecovered)
                } else if problem.runs.isEmpty, problem.obstacle?.text != removal {
                    self.problems.open[key]?.checkAt = nil
                    self.problems.obstruct(key, .unhandled, removal)
                }
                continue
            }
            let subject = key.subject.isEmpty ? nil : key.subject
            if key.subject == Self.unknownSubject {
                let hasAnswers = !problem.nodes.isEmpty && !problem.nodes.contains { self.health(of: $0) == .unknown }
                if runbook.silences.isEmpty && !runbook.isBehind || hasAnswers {
                    self.problems.resolve(
                        key,
                        hasAnswers
                            ? "\(problem.nodes.abbreviatedList) can be reached again"
                            : "the trigger can be evaluated again"
                    )
                }
                continue
            }
            if let observation = runbook.end(of: subject) {
                let hold = problem.nodes.first(where: runbook.excused.contains).flatMap {
                    self.held.text(of: $0, at: self.now)
                }
                self.problems.resolve(
                    key,
                    haveRecovered ? recovery : hold ?? observation,
                    isRecovery: haveRecovered || hold == nil
                )
            } else if haveRecovered, runbook.idleKind == .unknown,
                !runbook.holding.contains(where: { $0.subject == subject })
            {
                // Another node keeps the condition unknown.
                self.problems.resolve(key, recovery)
            }
        }
    }

    private func hasRecovered(_ node: NodeName) -> Bool {
        !self.isFailing(node) && !self.flaps.flapping.contains(node)
    }

    /// Notifies operators of a run that has ended without ending its condition.
    mutating func checkEffect(on problem: Problem) {
        guard let last = problem.endedRuns.last, problem.runs.isEmpty, problem.obstacle == nil else {
            return
        }
        let ending = "ended as \(last.outcome.rawValue)"
        guard problem.key.source == .trigger,
            let runbook = self.runbooks.first(where: { $0.name == problem.key.runbook })
        else {
            return self.problems.obstruct(
                problem.key,
                .unfixed,
                "run \(last.run) \(ending), and the alert has not resolved"
            )
        }
        let firing = runbook.holding.first { runbook.key(of: $0.subject) == problem.key }
        let state =
            firing.map { "its trigger has been true for \(self.now.elapsed(since: $0.since).rounded)" }
            ?? "its trigger has not been seen to clear"
        let text = "\(ending), but \(state)"
        let outlook = "will not start again until the trigger has cleared"
        self.problems.obstruct(
            problem.key,
            .unfixed,
            "run \(last.run) \(ending), and the trigger has not cleared; see 'selfheal show \(last.run)'"
        )
        self.problems.report(
            problem.key,
            .critical,
            "Run \(last.run) of '\(runbook.name)' \(text). \(self.troubles(of: runbook))The runbook \(outlook). For details: selfheal show \(last.run)"
        )
        guard firing != nil else {
            return
        }
        // The log already has this message. Record the decision, so that `why` shows more than the start.
        let decision = runbook.decision(.refused, at: self.now, "run \(last.run) \(text); the runbook \(outlook)")
        self.decisions[runbook.name] = decision
        self.history.add(decision)
    }

    /// The maximum number of runbooks whose reasons are listed individually.
    private static let maxUnknownListed = 5

    /// Reports the conditions that have been unknown for longer than their hold time.
    ///
    /// An unknown condition starts no run, but may be caused by the outage that it should detect. One cause often
    /// affects several runbooks, so they share one notice. Suspect connectivity and flapping have their own.
    mutating func reportUnknownTriggers() {
        let isDue = self.runbooks.indices.contains { index in
            self.runbooks[index].silences.dueAt.map { $0 <= self.now } ?? false && self.isSteady(self.runbooks[index])
        }
        guard isDue, !self.wasConnectivitySuspect else {
            return
        }
        var (texts, keys, severity) = ([String](), [Problem.Key](), Severity.info)
        var incident: String?
        var nodes: Set<NodeName> = []
        for index in self.runbooks.indices {
            let runbook = self.runbooks[index]
            guard let silence = runbook.silence, self.isSteady(runbook) else {
                continue
            }
            self.runbooks[index].silences.notify()
            let key = Problem.Key(.trigger, runbook: runbook.name, Self.unknownSubject)
            let unknown = runbook.scope.subtracting(runbook.excused).filter { self.health(of: $0) == .unknown }.sorted()
            // An unreachable node blocks only its own part of such a trigger, and has its own report.
            let isPerNode =
                !unknown.isEmpty
                && runbook.plan.triggers.allSatisfy {
                    $0.forEach != nil || $0.readsSymptoms && !runbook.plan.isForMassFailure
                }
            guard self.problems.open[key] == nil, !isPerNode else {
                continue
            }
            incident = incident ?? self.incident(ofNodes: unknown, failedSince: silence.since)
            let summary = "the trigger cannot be evaluated: \(silence.reason.prefix(300))"
            self.problems.observe(key, runbook.plan.severity, summary, since: silence.since, incident: incident)
            self.problems.obstruct(key, .unhandled, "the runbook cannot start while its trigger is unknown")
            self.problems.open[key]?.nodes = unknown
            incident = self.problems.open[key]?.incident
            let span = self.now.elapsed(since: silence.since).rounded
            texts.append("'\(runbook.name)' (unknown for \(span): \(silence.reason))")
            severity = runbook.plan.severity.rank < severity.rank ? runbook.plan.severity : severity
            keys.append(key)
            nodes.formUnion(unknown)
        }
        guard let first = keys.first else {
            return
        }
        let more = texts.count > Self.maxUnknownListed ? " and \(texts.count - Self.maxUnknownListed) more" : ""
        let list = texts.prefix(Self.maxUnknownListed).joined(separator: ", ")
        let troubles = nodes.isEmpty ? "" : " Unreachable: \(nodes.sorted().abbreviatedList)."
        for key in keys {
            self.problems.open[key]?.obstacle?.reportedAt = self.now
        }
        self.problems.report(
            first,
            severity,
            "These runbooks cannot start because their triggers cannot be evaluated: \(list)\(more).\(troubles)"
        )
    }

    private func isSteady(_ runbook: WatchedRunbook) -> Bool {
        self.flaps.flapping.isDisjoint(with: runbook.scope)
    }

    // MARK: Alerts

    /// Returns the problem of an alert that has reached a verdict; beyond the limit, all that start no run share one.
    mutating func problem(of waiting: AlertQueue.Waiting, startsRun: Bool = false) -> Problem.Key {
        let (alert, runbook) = (waiting.accepted.alert, waiting.accepted.runbook)
        let key = Problem.Key(of: alert, for: runbook)
        let severity = self.runbooks.first { $0.name == runbook }?.plan.severity ?? .warning
        guard
            startsRun || self.problems.open[key] != nil
                || self.problems.keys[key.source]?.count ?? 0 < Self.alertProblemLimit
        else {
            let overflow = Problem.Key(.daemon, runbook: runbook, "too-many-alerts")
            self.problems.observe(overflow, severity, "more than \(Self.alertProblemLimit) alerts are open")
            return overflow
        }
        let nodes = waiting.values.values.map { NodeName($0) }.filter(self.isFailing).sorted()
        let incident = self.incident(ofNodes: nodes, failedSince: nil)
        self.observe(alert, as: key, severity, since: waiting.accepted.at, incident: incident)
        self.problems.open[key]?.nodes = nodes
        self.problems.open[key]?.signal?.lastSeen = max(waiting.accepted.lastSeen, self.began)
        return key
    }

    mutating func observe(_ alert: Alert, as key: Problem.Key, _ severity: Severity, since: Instant, incident: String?)
    {
        let summary = alert.kind == .cron ? "the schedule '\(alert.name)' was due" : alert.text
        self.problems.observe(key, severity, summary, since: since, incident: incident)
        let labels = alert.kind == .webhook ? alert.labels.map { ($0.name, $0.value) } : []
        let lifetime = alert.kind == .alert ? alert.validFor ?? Self.alertLifetime : nil
        self.problems.open[key]?.signal = Problem.Signal(
            name: alert.name,
            labels: Dictionary(labels) { $1 },
            began: alert.began,
            lastSeen: self.now,
            lifetime: lifetime
        )
        if let lifetime {
            self.problems.wake(at: self.now + lifetime)
        }
    }

    /// Records that alerts still fire, and notifies operators if a run should have ended one by now.
    mutating func observeRepeats(of alerts: [Alert]) {
        guard self.problems.keys[.alert]?.isEmpty == false else {
            return
        }
        for runbook in self.watchedRunbooks {
            for alert in alerts {
                let key = Problem.Key(of: alert, for: runbook)
                guard let problem = self.problems.open[key], problem.signal?.began == alert.began else {
                    continue
                }
                self.problems.open[key]?.signal?.lastSeen = self.now
                self.problems.open[key]?.signal?.lifetime = alert.validFor ?? Self.alertLifetime
                if let last = problem.endedRuns.last, problem.obstacle?.kind == .unfixed, !problem.isReported,
                    last.at + Self.alertSettleTime <= self.now
                {
                    let text =
                        "Run \(last.run) of '\(runbook)' ended as \(last.outcome.rawValue), but \(alert.text) still fires."
                    self.problems.report(key, .critical, "\(text) No run starts until it has resolved.")
                }
            }
        }
    }

    mutating func observeRecoveries(_ alerts: [Alert]) {
        let ends = Dictionary(grouping: alerts, by: \.subject)
        for key in self.problems.keys(of: .alert) + self.problems.keys(of: .webhook) {
            guard let problem = self.problems.open[key], let signal = problem.signal else {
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

    /// Resolves the problem of an alert that leaves the queue without a verdict.
    mutating func dropProblem(of accepted: AcceptedAlert, _ observation: String) {
        let key = Problem.Key(of: accepted.alert, for: accepted.runbook)
        if self.problems.open[key]?.runs.isEmpty == true {
            self.problems.resolve(key, observation, isRecovery: false)
        }
    }
}

extension WatchedRunbook {
    /// Returns the key of the problem for which its conditions fire with this subject.
    func key(of subject: String?) -> Problem.Key {
        Problem.Key(.trigger, runbook: self.name, subject ?? "")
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

extension String {
    var droppingFinalPeriod: String {
        self.hasSuffix(". ") ? String(self.dropLast(2)) : self
    }
}
