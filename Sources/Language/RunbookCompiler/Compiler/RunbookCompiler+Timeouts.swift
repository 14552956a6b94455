// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Chooses the time limit of a command that has no `timeout`.
extension RunbookCompiler {
    /// The limit of a service command, and the time after which any other change is reported.
    private static let usualChangeTime = Milliseconds.minutes(5)
    /// The limit of a change to which no deadline applies.
    private static let longestChangeTime = Milliseconds.minutes(60)

    /// Raises the limit of the command above the minute, which `verify` keeps.
    ///
    /// A deadline itself stops the command, so it gets only the time that remains.
    func setDefaultTimeout(of action: inout RunAction, _ step: StepSyntax, _ syntax: RunSyntax) {
        guard step.timeout == nil, step.computedTimeout == nil, step.retry == nil else {
            return
        }
        let expectsTimeout =
            step.routes.contains { $0.outcome == .timedOut } || step.asks.contains { $0.outcome == .timedOut }
        let isChange = (action.knownEffect ?? action.effect).isMutating && !expectsTimeout
        let limit: Milliseconds?
        switch syntax.command {
        case nil: limit = nil
        case .service: limit = isChange ? Self.usualChangeTime : nil
        case .command, .script:
            let ofOthers = self.isInEnding ? nil : step.deadline?.value ?? self.jobDeadline
            limit = isChange ? self.outerDeadline ?? Self.longestChangeTime : ofOthers
        }
        if let limit {
            (action.timeout, action.checkTime) = (limit, action.timeout)
            action.reportAfter = isChange && limit > Self.usualChangeTime ? Self.usualChangeTime : nil
        }
    }

    /// The deadline of the runbook if it is a job, or else of the job that calls it.
    var jobDeadline: Milliseconds? {
        let isJob = self.syntax.alerts.contains { $0.kind == .cron || $0.isJob }
        return (isJob ? self.syntax.deadline?.value : nil) ?? self.callersJobDeadline
    }
}
