// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import ProblemTracking
import RunCore
import RunPlan
import RunVocabulary
import WatchSettings

/// Tells the problem machine of the attempts of conditions, and of their ends.
extension MonitorMachine {
    static let unknownSubject = "(unknown)"

    /// Returns the problem of a firing, which attempts to end the outages that are open when it fires or starts a run.
    mutating func problem(
        of firing: WatchedRunbook.Firing,
        of runbook: WatchedRunbook,
        startsRun: Bool = false
    ) -> Problem.Key {
        let key = runbook.key(of: firing.subject)
        if !startsRun, let known = self.problems.open[key], known.work.resolution == nil,
            known.attempt?.trigger == .condition(since: firing.since)
        {
            return key
        }
        let named = firing.parameters.values.map { NodeName($0.text) }.filter(runbook.scope.contains).sorted()
        let nodes = (named.isEmpty ? runbook.scope.subtracting(runbook.excused).sorted() : named).filter(self.isFailing)
        let symptoms = self.problems.symptomOutages(
            behind: firing.trigger,
            on: firing.node.flatMap { self.inventory[$0] }
        )
        let subjects = named.isEmpty && runbook.plan.isForMassFailure ? runbook.scope.sorted() : named
        let found = subjects.filter { self.nodes[$0].finding != nil }
        let summary =
            nodes.isEmpty
            ? ProblemMachine.headline(of: symptoms) ?? self.text(of: firing, of: runbook, naming: found)
            : self.nodes.troubles(among: nodes).droppingFinalPeriod
        let targets = named.isEmpty ? found.filter { !self.isFailing($0) } : named
        let attempt = Attempt(.condition(since: firing.since), targets: targets, symptoms: symptoms.map(\.key))
        self.problems.observe(attempt, as: key, runbook.plan.severity, summary, on: nodes, since: firing.since)
        return key
    }

    /// Describes a firing that no outage explains, by the nodes with a finding or else by its condition's values.
    private func text(of firing: WatchedRunbook.Firing, of runbook: WatchedRunbook, naming found: [NodeName]) -> String
    {
        let values = runbook.conditions.valuesText(of: firing.place)
        guard let title = firing.trigger.title, !values.isEmpty else {
            return "The trigger is true\(firing.parameterText(followedBy: values))"
        }
        return title + (found.isEmpty ? values : ": \(found.abbreviatedList)")
    }

    private static let summaryLimit = 200

    /// Returns a problem's summary; that of a firing names its nodes by their health now, and not when it fired.
    func currentSummary(of problem: Problem) -> String {
        if self.suspectSince != nil, problem.key == Problem.Key(.daemon, self.ownName(Self.connectivity)) {
            return self.connectivityText
        }
        if [.node, .trigger].contains(problem.key.source), problem.nodes.count == 1,
            let finding = self.nodes[problem.nodes[0]].finding
        {
            return String(finding.prefix(Self.summaryLimit)).printable
        }
        guard problem.key.source == .trigger, problem.key.subject != Self.unknownSubject, !problem.nodes.isEmpty,
            problem.nodes.allSatisfy({ self.health(of: $0) != nil })
        else {
            return problem.summary
        }
        let troubles = self.nodes.troubles(among: problem.nodes)
        return troubles.isEmpty ? "Serving again: \(problem.nodes.abbreviatedList)" : troubles.droppingFinalPeriod
    }

    /// Returns the facts about a start that does not happen now.
    func facts(
        ofStartFor key: Problem.Key,
        _ runbook: WatchedRunbook,
        _ trigger: String,
        namesNodes: Bool = true
    ) -> IncidentEvent.Start {
        var start = IncidentEvent.Start(
            of: runbook.name,
            runbook.plan.severity,
            troubles: namesNodes ? self.troubles(of: runbook) : "",
            trigger: trigger
        )
        start.isJob = key.source == .schedule
        start.hasDownNode = self.problems.open[key].map(self.hasDownNode) == true
        if let problem = self.problems.open[key], !problem.outageKeys.isEmpty {
            start.history = self.problems.history(of: problem, cause: self.cause(of: problem))
        }
        return start
    }

    private func cause(of attempt: Problem) -> String? {
        self.survey.details(of: attempt.outageKeys.compactMap { self.problems.open[$0] }).cause
    }

    /// Whether a start waits only for other runs, or no longer than a report would.
    func isBrief(_ wait: Rules.Wait) -> Bool {
        wait.end == .soon || wait.time.map { $0 <= self.now + self.problems.settings.delay } == true
    }

    func hasDownNode(_ problem: Problem) -> Bool {
        problem.nodes.contains { self.health(of: $0) == .down }
    }

    func isFailing(_ node: NodeName) -> Bool {
        ![.unprobed, .up].contains(self.nodes.state(of: node))
    }

    /// Resolves the problems whose conditions are over.
    mutating func reviewTriggerProblems() {
        let count = self.problems.count(of: .trigger)
        guard count > 0, self.hasProbedAllNodes,
            self.triggerReviewAt <= self.now
        else {
            return
        }
        // A mass failure has thousands of them, and a thousand probe results per second.
        self.triggerReviewAt = self.now + Milliseconds(count < 100 ? 0 : 500)
        for key in self.problems.keys(of: .trigger) {
            guard let problem = self.problems.open[key], problem.work.resolution == nil else {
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
                } else if problem.work.runs.isEmpty, problem.obstacle?.text != removal {
                    self.problems.abandon(key, .unhandled, removal, lifetime: Self.alertLifetime)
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
                    self.nodes[$0].hold?.text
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
            } else if let obstacle = problem.obstacle, obstacle.kind.isWait, runbook.fired.isEmpty {
                // The guard rails no longer check the reason for its wait.
                self.problems.obstruct(key, obstacle.kind, "its trigger must fire again")
            }
        }
    }

    private func hasRecovered(_ node: NodeName) -> Bool {
        !self.isFailing(node) && !self.nodes.all(.flapping).contains(node)
    }

    /// Records that a run has ended without ending its condition.
    mutating func checkEffect(on problem: Problem) {
        guard let last = problem.endedRuns.last, problem.work.runs.isEmpty, problem.obstacle == nil else {
            return
        }
        let ending = "ended as \(last.outcome.rawValue)" + (last.error.map { " (\($0))" } ?? "")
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
        if let firing, self.awaitsResults(of: last, for: firing, runbook) {
            return self.problems.check(problem.key, at: self.now + self.settings.every)
        }
        let state =
            firing.map { "its trigger has been true for \(self.now.elapsed(since: $0.since).rounded)" }
            ?? "its trigger has not been seen to clear"
        let text = "ended as \(last.outcome.rawValue), but \(state)"
        let outlook = "will not start again until the trigger has cleared"
        self.problems.obstruct(
            problem.key,
            .unfixed,
            "run \(last.run) \(ending), and the trigger has not cleared; see 'selfheal show \(last.run)'"
        )
        if last.shouldHaveHelped(isUrgent: !problem.nodes.isEmpty || runbook.plan.severity == .critical) {
            let event = IncidentEvent.unhelped(
                last,
                runbook: runbook.name,
                state: state,
                troubles: self.troubles(of: runbook)
                    + (self.survey.plannedWork(behindLossOf: problem.nodes).map { "\($0). " } ?? ""),
                cause: self.cause(of: problem)
            )
            self.problems.record(event, of: problem.key)
        }
        guard firing != nil else {
            return
        }
        // The log already has this message. Record the decision, so that `why` shows more than the start.
        let decision = runbook.decision(.refused, at: self.now, "run \(last.run) \(text); the runbook \(outlook)")
        self.decisions[runbook.name] = decision
        self.history.add(decision)
    }
}

extension WatchedRunbook {
    /// Returns the key of the problem for which its conditions fire with this subject.
    func key(of subject: String?) -> Problem.Key {
        Problem.Key(.trigger, runbook: self.name, subject ?? "")
    }
}

extension String {
    var droppingFinalPeriod: String {
        self.hasSuffix(". ") ? String(self.dropLast(2)) : self
    }
}
