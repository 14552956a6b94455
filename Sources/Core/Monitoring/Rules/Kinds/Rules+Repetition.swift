// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ProblemTracking
import RunPlan
import RunVocabulary
import WatchSettings

/// The rules against repeating a run too often.
extension Rules {
    enum Brake: Rule {
        case refusing
        case asking

        var name: String { self == .refusing ? "circuit breaker" : "second start" }
        var otherNames: [String] { [self.jobName] }
        private var jobName: String { self == .refusing ? "circuit breaker for jobs" : "start after a failed job" }

        var text: String {
            switch self {
            case .refusing:
                "A trigger is refused after `brake.refuse_after` runs for the same subject within `brake.within`."
                    + " Cancelled, denied and unneeded runs that changed nothing do not count, nor does a job's success."
            case .asking: "A trigger needs an approval after `brake.ask_after` such runs."
            }
        }

        func answer(to start: TriggeredStart) -> Answer {
            let (settings, isJob) = (start.settings, start.cause.origin == .job)
            let runs = start.separating(by: self == .refusing ? .refuseAfter : .askAfter).runs {
                start.now < start.runs[$0].began + settings.breakerWindow
                    && start.runs[$0].runbook == start.runbook.name
                    && start.runs[$0].origin == start.cause.origin
                    && start.cause.concerns(subject: start.runs[$0].subject)
            }
            .filter { $0.hasActed || ![.notNeeded, .cancelled].contains($0.outcome) && !$0.remarks.isDenied }
            .filter { !$0.remarks.isExpired }
            // Jobs are meant to repeat.
            .filter { !isJob || ![.succeeded, .notNeeded].contains($0.outcome) }
            let answer: Answer =
                switch self {
                case .refusing where runs.count >= settings.startsBeforeRefusing:
                    .refuse(
                        "the circuit breaker is open: the runbook started \(runs.count.counted("time")) within "
                            + "\(settings.breakerWindow) (\(runs.ids)); an operator must find out why the problem keeps "
                            + "returning\(start.manualRepair)"
                    )
                case .asking where runs.count >= settings.startsBeforeAsking:
                    .ask("it has already started within the last \(settings.breakerWindow) (\(runs.ids))")
                case .refusing, .asking: .pass
                }
            return answer.named(isJob ? self.jobName : self.name)
        }
    }

    /// A runbook that has failed repeatedly is likely to fail on the next node too.
    struct RepeatedFailures: Rule {
        let name = "repeated failures"
        let text =
            "After `brake.failures` unsuccessful runs in a row, a trigger waits until `brake.within` has "
            + "passed or a manual run succeeds."

        func answer(to start: TriggeredStart) -> Answer {
            let (name, most, window) = (
                start.runbook.name, start.settings.failuresBeforeHolding, start.settings.breakerWindow
            )
            let lastSuccess = start.runs.lastIndex { $0.outcome == .succeeded && $0.runbook == name } ?? -1
            let ended = start.runs { $0 > lastSuccess && start.runs[$0].ended != nil && start.runs[$0].runbook == name }
            let failed = Array(
                ended.filter { ![.cancelled, .notNeeded].contains($0.outcome) && !$0.remarks.isDismissed($0.outcome) }
                    .suffix(most)
            )
            guard failed.count == most, let end = failed.map({ $0.last + window }).min(), start.now < end else {
                return .pass
            }
            return .wait(
                "its last \(most.counted("run")) did not fix the problem (\(failed.ids)); "
                    + "it resumes after a successful manual run, or in \(end.elapsed(since: start.now).rounded)"
                    + start.manualRepair,
                until: .at(end)
            )
        }
    }

    /// Any other rule ignores such a run, so without a pause it would be repeated at once.
    struct BlockedRun: Rule {
        private static let pause = Milliseconds.minutes(1)

        let name = "blocked run"
        let text =
            "A trigger waits for a minute after a run that the rules have kept from changing anything. "
            + "No other limit counts such a run."

        func answer(to start: TriggeredStart) -> Answer {
            let last = start.runs.indices.last {
                start.runs[$0].remarks.wasBlocked && start.runs[$0].runbook == start.runbook.name
                    && start.cause.concerns(start.runs[$0])
            }
            guard let run = last.map({ start.runs[$0] }), run.person == nil, start.now < run.last + Self.pause else {
                return .pass
            }
            return .wait(
                "its run \(run.run) was blocked, and it starts again after \(Self.pause)",
                until: .at(run.last + Self.pause),
                isForSubject: true
            )
        }
    }

    struct Cooldown: RepetitionLimit {
        private static let ownName = "own cooldown"

        let name = "cooldown"
        let otherNames = [Self.ownName]
        let text =
            "A trigger waits after the last run for the same subject: for its own `cooldown` and the site's minimum, or "
            + "else for `watch.cooldown`.² During an outage it [asks instead](starts.md#limits-during-an-outage)."

        func answer(to start: TriggeredStart) -> Answer {
            if let run = start.denialOfOutage {
                let reason = "run \(run) was denied for this outage\(start.manualRepair)"
                return .wait(reason, until: .unknown, isForSubject: true)
            }
            let own = max(start.cause.cooldown ?? .zero, start.settings.minCooldown)
            let shared = start.cause.cooldown == nil ? start.under(.cooldown) : nil
            return self.answer(to: start, own).named(Self.ownName)
                .or(shared.map { self.answer(to: $0, start.settings.cooldown) } ?? .pass)
        }

        private func answer(to start: TriggeredStart, _ cooldown: Milliseconds) -> Answer {
            let name = start.runbook.name
            let recent = start.runs {
                start.now < start.runs[$0].last + cooldown && start.runs[$0].runbook == name
                    && start.cause.concerns(start.runs[$0])
            }
            guard let run = recent.max(by: { $0.last < $1.last }) else { return .pass }
            let hasReturned = start.cause.isCondition && run.outcome == .succeeded && run.hasActed
            let (end, age) = (run.last + cooldown, start.now.elapsed(since: run.last))
            let ending = age < .seconds(1) ? "has just ended" : "ended \(age.rounded) ago"
            return self.answer(
                to: start,
                because: (hasReturned ? "the problem is back after a repair: " : "")
                    + "its last run \(ending), and its cooldown of "
                    + "\(cooldown) ends in \(end.elapsed(since: start.now).rounded)",
                until: .at(end),
                isForSubject: true
            )
        }
    }

    struct RateLimit: RepetitionLimit {
        private static let ownName = "own rate limit"

        let name = "rate limit"
        let otherNames = [Self.ownName]
        let text =
            "A trigger waits while the runbook has reached its `limit`, or all runbooks together `watch.limit`.² During an "
            + "outage it [asks instead](starts.md#limits-during-an-outage)."

        func answer(to start: TriggeredStart) -> Answer {
            self.answer(to: start, isOwn: true).named(Self.ownName)
                .or(start.under(.rate).map { self.answer(to: $0, isOwn: false) } ?? .pass)
        }

        private func answer(to start: TriggeredStart, isOwn: Bool) -> Answer {
            let name = start.runbook.name
            guard let limit = isOwn ? start.cause.limit : start.settings.limit,
                let window = isOwn ? start.cause.limitWindow : start.settings.limitWindow
            else { return .pass }
            let times = start.positions {
                start.now < start.runs[$0].began + window && start.runs[$0].person == nil
                    && (!isOwn || start.runs[$0].runbook == name)
            }.map { start.runs[$0].began }
            let count = times.count + start.starting.count { !isOwn || $0.runbook == name }
            guard count >= limit else { return .pass }
            let (subject, rule) =
                isOwn ? ("it has", "its rate limit") : ("triggered runs have", "the overall rate limit")
            // A pending start has no time yet, and the limit is checked again once it has one.
            let end: Wait.End =
                if let first = times.sorted().dropLast(limit - 1).last { .at(first + window) } else { .soon }
            return self.answer(
                to: start,
                because: "\(subject) started \(count.counted("time")) within \(window), and \(rule) is \(limit)",
                until: end,
                // Another subject's outage may still be asked about.
                isForSubject: start.outageStart != nil && !start.hasOpenLimitQuestion
            )
        }
    }
}

/// A limit that takes away a repair's autonomy during an outage, but not the offer to repair.
protocol RepetitionLimit: Rule {}

extension RepetitionLimit {
    fileprivate func answer(
        to start: TriggeredStart,
        because reason: String,
        until end: Rules.Wait.End,
        isForSubject: Bool
    ) -> Rules.Answer {
        start.mayAskBeyondLimit
            ? .ask(reason) : .wait(reason + start.manualRepair, until: end, isForSubject: isForSubject)
    }
}
