// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import ProblemTracking
import RunPlan
import RunVocabulary
import WatchSettings

/// Keeps runs from starting after their cause is gone, and questions from outlasting their reasons.
extension MonitorMachine {
    /// Drops the waiting alerts that their sender no longer repeats.
    ///
    /// Alertmanager sends nothing more for a silenced or inhibited alert, not even `resolved`.
    mutating func expireAlerts() {
        for expired in self.alerts.removeExpired(at: self.now, after: self.settings.alertExpiry) {
            guard let first = expired.first?.accepted else {
                continue
            }
            let more = expired.count > 1 ? " and \(expired.count - 1) more" : ""
            let text =
                "\(first.alert.text)\(more) expired while waiting: the sender last sent it "
                + "\(self.now.elapsed(since: first.lastSeen).rounded) ago"
            self.effects.append(.note(.expired(expired.map(\.accepted.number), runbook: first.runbook, text)))
            self.decide(Decision(runbook: first.runbook, kind: .refused, at: self.now, reason: text))
            let incident = self.problems.open[Problem.Key(of: first.alert, for: first.runbook)]?.incident
            self.problems.record(
                .alertExpired(runbook: first.runbook, reason: text),
                in: incident,
                runbook: first.runbook
            )
            for waiting in expired {
                self.dropProblem(of: waiting.accepted, "\(waiting.accepted.alert.text) is no longer sent")
            }
        }
    }

    /// Withdraws the runs that wait for approval to start although their cause is over, and notifies the others.
    ///
    /// A run that has begun continues, because its own probes decide whether it is still needed.
    mutating func notifyResolvedRuns() {
        for run in self.problems.resolvedRuns.keys.sorted() {
            guard let known = self.runs.last(where: { $0.run == run }), known.ended == nil,
                let observation = self.problems.resolution(for: run)
            else {
                self.problems.dismissResolution(of: run)
                continue
            }
            // A run with a reserved slot has its approval, although the vote may not be journaled yet.
            let awaitsApproval = known.isAsked && (known.slotReservedUntil.map { $0 <= self.now } ?? true)
            // A run can be cancelled only once its gate is open.
            guard !known.isAsked || awaitsApproval && known.isWaiting else {
                continue
            }
            self.problems.dismissResolution(of: run)
            self.update(run) { $0.isCauseOver = true }
            if awaitsApproval {
                let reason = "\(observation), and the run was not approved yet"
                self.effects.append(.note(.withdrawn(run, reason)))
                self.record(.withdrawn(run, runbook: known.runbook, reason: reason), of: known)
                continue
            }
            guard !known.isCauseOver else {
                continue
            }
            self.effects.append(.note(.cleared(run, observation)))
            // It is normal for a run to end its own trigger.
            if known.isWaiting {
                self.record(.causeOver(run, runbook: known.runbook, observation: observation), of: known)
            }
        }
    }

    /// Withdraws the questions about starts that the rules would now decide differently, whose triggers then fire again.
    mutating func reviewQuestions() {
        guard self.questionReviewAt <= self.now else {
            return
        }
        self.questionReviewAt = self.now + self.settings.every
        for index in self.runs.indices where self.runs[index].isAsked && self.runs[index].ended == nil {
            let run = self.runs[index]
            // A run can be cancelled only once its gate is open, and one with a reserved slot has its approval.
            guard var question = run.question ?? self.inheritedQuestion(of: run), !question.isReplaced, run.isWaiting,
                !run.isCauseOver,
                run.slotReservedUntil.map({ $0 <= self.now }) ?? true,
                let reason = self.reasonToReplace(question, at: index)
            else {
                continue
            }
            question.isReplaced = true
            self.runs[index].question = question
            self.effects.append(.note(.withdrawn(run.run, reason)))
            self.record(.withdrawn(run.run, runbook: run.runbook, reason: reason), of: run)
        }
    }

    /// Returns what can be known of a question that a previous daemon has asked about a job or the built-in repair.
    private func inheritedQuestion(of run: KnownRun) -> OpenQuestion? {
        if run.isJob, let alert = run.alert, let job = self.runbooks.first(where: { $0.name == run.runbook }) {
            let accepted = AcceptedAlert(number: AcceptedAlert.unstored, runbook: job.name, alert: alert, at: run.began)
            return job.trigger(for: alert).map {
                OpenQuestion(about: TriggeredStart.Cause(AlertQueue.Waiting(accepted: accepted, trigger: $0, of: job)))
            }
        }
        let runbook = self.runbooks.first { $0.name == run.runbook && $0.isServiceRepair }
        let firing = runbook?.holding.first { $0.parameters["node"] == run.parameters["node"] }
        return firing.map { OpenQuestion(about: TriggeredStart.Cause($0)) }
    }

    private mutating func reasonToReplace(_ question: OpenQuestion, at index: Int) -> String? {
        guard let runbook = self.runbooks.first(where: { $0.name == self.runs[index].runbook }),
            question.isForLimit || runbook.isServiceRepair || question.cause.origin == .job
        else {
            return nil
        }
        let firing = runbook.holding.first { $0.subject == question.cause.subject }
        guard firing != nil || !question.cause.isCondition else {
            return nil
        }
        var start = firing.map { self.start(of: runbook, for: $0) } ?? self.start(of: runbook, question.cause)
        start.runs.remove(at: index)
        guard question.cause.origin != .job else {
            return start.obstacle() == nil ? "the reason for its question has ended, so the job needs no approval" : nil
        }
        if ServiceRepair(start)?.isStop == true, start.objection != question.objection {
            return "its service has been stopped since the question was asked"
        }
        guard question.isForLimit, start.obstacle(among: { $0 is any RepetitionLimit }) == nil else {
            return nil
        }
        guard let obstacle = start.obstacle() else {
            return "the limit has ended, so the repair needs no approval"
        }
        // Another rule asks too, so this is now the question that the start would get anyway.
        self.runs[index].question?.isForLimit = !obstacle.isQuestion
        return nil
    }

    mutating func record(_ event: IncidentEvent, of run: KnownRun) {
        let source: NoticeSource = run.isJob ? .job : run.person == nil ? .outage : .manual
        self.problems.record(event, ofRun: run.run, run.runbook, from: source)
    }
}
