// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Escalations
import Outbox
import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// Gives each event of an incident its text, its severity and its purpose.
extension IncidentNotice {
    package init(_ event: IncidentEvent) {
        switch event {
        case .outage(let parts, let severity, let isOverdue):
            self.init(severity, parts.text, isOverdue && severity == .critical ? .failure : nil)
        case .flapping(let text):
            self.init(
                .warning,
                Briefing(text, action: "Its health counts as unknown until it is stable, so it triggers no runs").text
            )
        case .recovered(let observation):
            self.init(.info, Briefing(observation).text, .recovery)
            self.title = observation
        case .workRemains(let last, let runbook, let observation, let history):
            let parts = Briefing(
                "\(observation), but run \(last.run) of '\(runbook)' still needs an operator",
                error: history,
                request: last.request,
                command: "To see what is left: selfheal status"
            )
            self.init(.info, parts.text)
            (self.title, self.isUpdate) = ("\(observation); \(runbook) still needs an operator", true)
            (self.runbook, self.run) = (runbook, last.run)
        case .startWaits(let start, let reason, let isBrief):
            self.init(start.urgency(isBrief: isBrief), start.text("is delayed: \(reason)"))
        case .startRefused(let start, let reason):
            self.init(.critical, start.text("was not started: \(reason)"), .failure)
        case .startFailed(let runbook, let reason):
            self.init(.critical, Briefing("'\(runbook)' was triggered but could not start: \(reason)").text, .failure)
        case .startObserved(let start, let plan):
            let action = "would start, but it has 'autonomy: observe'" + (plan.map { ". \($0)" } ?? "")
            self.init(start.urgency(isBrief: false), start.text(action))
        case .startsSuspended(let runbook, let reason, let request):
            let situation = "Automatic starts of '\(runbook)' are suspended: \(reason)"
            self.init(.critical, Briefing(situation, request: request).text)
        case .triggersUnknown(let list, let troubles, let severity):
            let situation = "These runbooks cannot start because their triggers cannot be evaluated: \(list)"
            self.init(severity, Briefing(situation, error: troubles).text)
        case .alertExpired(let runbook, let reason):
            self.init(
                .info,
                Briefing(
                    "'\(runbook)' was not started: \(reason)",
                    action: "The alert is accepted again if the sender repeats it"
                ).text
            )
        case .jobSkipped(let job, let reason, let isLoss):
            self.init(isLoss ? .warning : .info, Briefing("\(job): \(reason)").text)
            self.title = "\(job) has skipped a run"
        case .slotFree(let run, let span):
            let parts = Briefing(
                "A run slot is now free, and is reserved for \(span)",
                action: "Approve run \(run) again"
            )
            self.init(.warning, parts.text, .question)
        case .causeOver(let run, let runbook, let observation):
            let parts = Briefing(
                "The trigger of run \(run) of '\(runbook)' has resolved: \(observation)",
                action: "The run ends if it has changed nothing and depends on its trigger",
                command: "To stop it: selfheal cancel \(run)"
            )
            self.init(.info, parts.text)
        case .withdrawn(let run, let runbook, let reason):
            self.init(.info, Briefing("Run \(run) of '\(runbook)' is cancelled: \(reason)").text)
        case .inDoubt(let run, var parts):
            parts.situation = "Run \(run) needs an operator"
            self.init(.critical, parts.text, .failure)
        case .interrupted(let run, let reason, let request):
            let situation = "Run \(run) was interrupted and needs an operator: \(reason)"
            self.init(.critical, Briefing(situation, request: request, command: run.showCommand).text, .failure)
        case .unhelped(let last, let runbook, let state, let troubles, let cause):
            let parts = Briefing(
                "\(troubles)Run \(last.run) of '\(runbook)' ended as \(last.outcome.rawValue), but \(state)",
                error: last.error ?? cause,
                action: "The runbook will not start again until the trigger has cleared",
                request: last.request,
                command: last.run.showCommand
            )
            self.init(.critical, parts.text, .failure)
        case .refused(let run, let reason):
            let situation = "\(run.name) did not start, and no action was taken: \(reason)"
            self.init(failureOf: run, Briefing(situation, request: run.request).text)
        case .authored(let notice): self.init(notice.severity, notice.message, .requested)
        case .reported(let run, let notice)
        where (run.remarks.isDenied || run.remarks.isExpired) && notice.severity != .info:
            self.init(
                .info,
                run.report(notice.message.replacing("Failed at ", with: "Stopped at ", maxReplacements: 1))
            )
            self.isQuiet = true
        case .reported(let run, let notice) where notice.isFullyUndone && !run.remarks.needsOperator(.failed):
            self.init(
                notice.severity == .info ? .info : .warning,
                run.report(run.remarks.addingErrors(to: notice.message))
            )
            (self.title, self.isQuiet) = ("\(run.binding.plan.runbook) has failed, and was rolled back", true)
        case .reported(let run, let notice) where notice.severity == .critical:
            let text = run.remarks.addingErrors(to: notice.message)
            let hasCommand = run.isManual || text.contains("selfheal ")
            self.init(failureOf: run, run.report(text, command: hasCommand ? nil : run.binding.run.showCommand))
            self.severity = run.remarks.hasDeclaredSeverity ? .critical : self.severity
            self.isQuiet = run.remarks.concernsOnlyItsStarter
        case .reported(let run, let notice):
            let isFailure = run.remarks.hasDeclaredSeverity && !run.remarks.isSucceeding
            self.init(
                notice.severity,
                run.report(isFailure ? run.remarks.addingErrors(to: notice.message) : notice.message)
            )
            self.isQuiet = run.remarks.concernsOnlyItsStarter
        case .asked(let run, let gate):
            let request = Notice(asking: gate, of: run.binding)
            self.init(request.severity, request.message, gate.kind == .failure ? .failure : nil)
        case .gateClosed(let run, _, let isApproval, let ending, let isAnswered):
            let lines = ["\(isApproval ? "Approval" : "Question") closed: \(ending)", run.request].compactMap { $0 }
            self.init(.info, lines.joined(separator: "\n"), isAnswered ? .answer : nil)
        case .paused(let run, let report, let span): self.init(pause: report, of: run, for: span)
        case .slow(let run, _, let reason, let severity):
            self.init(severity, Briefing("\(run.name) is slow: \(reason)", command: run.binding.run.showCommand).text)
        case .cleanupFailed(let run, _, let reason, _):
            let id = run.binding.run
            self.init(failureOf: run, Briefing("Run \(id) needs an operator: \(reason)", command: id.showCommand).text)
        case .failed(let run, let outcome):
            self.init(failureOf: run, run.ending("\(run.name) \(outcome.rawValue)", outcome))
        case .ended(let run, let outcome):
            self.init(.info, run.ending("Run \(run.binding.run) ended as \(outcome.rawValue)", outcome))
        case .trouble(let text, let severity): self.init(severity, text)
        case .heartbeat(let text): self.init(.info, "Heartbeat: \(text)", .requested)
        }
    }

    private init(_ severity: Severity, _ text: String, _ purpose: OutboxMessage.Purpose? = nil) {
        self.init(severity: severity, runbook: nil, message: text)
        self.purpose = purpose
    }

    private init(failureOf run: RunIncident, _ text: String) {
        self.init(run.remarks.severityOfFailure(of: run.binding), text, .failure)
        guard !run.remarks.isSucceeding else {
            self.title = "\(run.binding.plan.runbook) has succeeded, and needs a follow-up"
            return
        }
        guard self.severity == .critical else {
            self.title = "\(run.binding.headline ?? run.binding.plan.runbook) has failed"
            return
        }
        let out = run.remarks.nodesOut.filter { !run.binding.isStandby($0) }.sorted()
        let harm = out.isEmpty ? nil : "\(out.abbreviatedList) may be out of service"
        let undos = run.remarks.failedUndos.compactMap { $0 }.sorted()
        let rollback = "the rollback failed\(undos.isEmpty ? "" : " on \(undos.abbreviatedList)")"
        self.title = [
            run.binding.headline ?? harm, run.remarks.failedUndos.isEmpty ? nil : rollback,
            "\(run.binding.plan.runbook) needs an operator",
        ].compactMap { $0 }.joined(separator: "; ")
    }

    private init(pause report: PauseReport, of run: RunIncident, for span: Milliseconds) {
        let isNew = report.occasion == .began
        let parts = Briefing(
            "\(run.name) \(isNew ? "is paused" : "has been paused for \(span.rounded)"): \(report.text)",
            action: report.hasLostReason && !run.remarks.grantedBy.isEmpty
                ? "The approval by \(run.remarks.grantedBy.map(\.text).joined(separator: " and ")) does not cover this"
                : nil,
            command: report.remedy(for: run.binding.run)
        )
        let isHarmless =
            report.stopped.isEmpty && report.pauses.allSatisfy(\.risks.isEmpty) || isNew && run.isHarmlessChoice(report)
        let isJobsTurn = isNew && run.binding.isJob == true && report.isRoutine
        self.init(isHarmless ? (isJobsTurn ? .info : .warning) : .critical, parts.text, isNew ? .failure : .requested)
        self.isQuiet = isNew && (run.isManual || report.isHarmlessWait || report.pauses.last?.cause == .freeze)
    }
}

extension IncidentEvent.Start {
    /// A node that is down makes the lack of a run critical, unless the start is near.
    fileprivate func urgency(isBrief: Bool) -> Severity {
        self.isJob ? .info : self.hasDownNode && !isBrief ? .critical : self.severity
    }

    fileprivate func text(_ action: String) -> String {
        let action = "'\(self.runbook)' \(action)"
        guard let history = self.history else {
            return Briefing("\(self.troubles)Trigger: \(self.trigger)", action: action).text
        }
        let situation = self.troubles.isEmpty ? "Trigger: \(self.trigger)" : self.troubles
        return history.briefing(situation, action: action, orElse: "selfheal why \(self.runbook)").text
    }
}

extension RunIncident {
    /// Adds the request to the runbook's report, whose words stay unchanged.
    fileprivate func report(_ text: String, command: String? = nil) -> String {
        [text, self.request, command].compactMap { $0 }.joined(separator: "\n")
    }

    fileprivate func ending(_ situation: String, _ outcome: RunOutcome) -> String {
        var parts = self.remarks.briefing(situation, of: self.binding.run, outcome)
        parts.request = self.request
        return parts.text
    }
}

extension RunID {
    var showCommand: String { "For details: selfheal show \(self)" }
}
