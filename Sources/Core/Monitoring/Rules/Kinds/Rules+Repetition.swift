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

        var name: String {
            switch self {
            case .refusing: "circuit breaker"
            case .asking: "second start"
            }
        }

        var text: String {
            switch self {
            case .refusing:
                "A trigger is refused after `brake.refuse_after` runs for the same subject within `brake.within`."
                    + " Cancelled, denied and unneeded runs that changed nothing do not count."
            case .asking: "A trigger needs an approval after `brake.ask_after` runs for the same subject."
            }
        }

        func answer(to start: TriggeredStart) -> Answer {
            self.answer(after: Self.recentRuns(of: start), start.settings)
        }

        fileprivate static func recentRuns(of start: TriggeredStart) -> [KnownRun] {
            let (name, window) = (start.runbook.name, start.settings.breakerWindow)
            return start.runs {
                start.now < start.runs[$0].began + window && start.runs[$0].runbook == name
                    && start.cause.concerns(start.runs[$0])
            }
            .filter {
                $0.person == nil
                    && ($0.hasActed || ![.notNeeded, .cancelled].contains($0.outcome) && !$0.remarks.isDenied)
            }
        }

        fileprivate func answer(after runs: [KnownRun], _ settings: MonitorSettings) -> Answer {
            switch self {
            case .refusing where runs.count >= settings.startsBeforeRefusing:
                .refuse(
                    "the circuit breaker is open: the runbook started \(runs.count.counted("time")) within "
                        + "\(settings.breakerWindow) (\(runs.ids)); an operator must find out why the problem keeps returning"
                )
            case .asking where runs.count >= settings.startsBeforeAsking:
                .ask("it has already started within the last \(settings.breakerWindow) (\(runs.ids))")
            case .refusing, .asking: .pass
            }
        }
    }

    /// The brake for runs that are meant to repeat, so that only their failures count.
    enum JobBrake: Rule {
        case refusing
        case asking

        var name: String {
            switch self {
            case .refusing: "circuit breaker for jobs"
            case .asking: "start after a failed job"
            }
        }

        var text: String {
            switch self {
            case .refusing: "A due time is refused after `brake.refuse_after` failed runs within `brake.within`."
            case .asking: "A due time needs an approval after `brake.ask_after` failed runs."
            }
        }

        func answer(to start: TriggeredStart) -> Answer {
            let failed = Brake.recentRuns(of: start).filter { ![.succeeded, .notNeeded].contains($0.outcome) }
            return (self == .refusing ? Brake.refusing : .asking).answer(after: failed, start.settings)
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
                    + "it resumes after a successful manual run, or in \(end.elapsed(since: start.now).rounded)",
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

    enum Cooldown: Rule {
        case own
        case general

        var name: String {
            switch self {
            case .own: "own cooldown"
            case .general: "cooldown"
            }
        }

        var text: String {
            switch self {
            case .own:
                "A trigger waits for its own `cooldown`, and for the site's minimum, after the last run for the "
                    + "same subject."
            case .general: "A trigger without its own `cooldown` waits for `watch.cooldown`."
            }
        }

        func answer(to start: TriggeredStart) -> Answer {
            let cooldown: Milliseconds =
                switch (self, start.cause.cooldown) {
                case (.own, let own?): max(own, start.settings.minCooldown)
                case (.own, nil): start.settings.minCooldown
                case (.general, nil): start.settings.cooldown
                case (.general, _?): .zero
                }
            let name = start.runbook.name
            let recent = start.runs {
                start.now < start.runs[$0].last + cooldown && start.runs[$0].runbook == name
                    && start.cause.concerns(start.runs[$0])
            }
            guard let run = recent.max(by: { $0.last < $1.last }) else { return .pass }
            let last = run.last
            let hasReturned = start.cause.isCondition && run.outcome == .succeeded && run.hasActed
            return .wait(
                (hasReturned ? "the problem is back after a repair: " : "")
                    + "its last run ended \(start.now.elapsed(since: last).rounded) ago, and its cooldown of "
                    + "\(cooldown) ends in \((last + cooldown).elapsed(since: start.now).rounded)",
                until: .at(last + cooldown),
                isForSubject: true
            )
        }
    }

    enum RateLimit: Rule {
        case own
        case general

        var name: String {
            switch self {
            case .own: "own rate limit"
            case .general: "rate limit"
            }
        }

        var text: String {
            switch self {
            case .own: "A trigger waits while the runbook has reached its `limit`."
            case .general: "A trigger waits while all runbooks together have reached `watch.limit`."
            }
        }

        func answer(to start: TriggeredStart) -> Answer {
            let (name, isOwn) = (start.runbook.name, self == .own)
            guard let limit = isOwn ? start.cause.limit : start.settings.limit,
                let window = isOwn ? start.cause.limitWindow : start.settings.limitWindow
            else { return .pass }
            let times = start.runs {
                start.now < start.runs[$0].began + window && start.runs[$0].person == nil
                    && (!isOwn || start.runs[$0].runbook == name)
            }.map(\.began)
            let count = times.count + start.starting.count { !isOwn || $0.runbook == name }
            guard count >= limit else { return .pass }
            let (subject, rule) =
                isOwn ? ("it has", "its rate limit") : ("triggered runs have", "the overall rate limit")
            // A pending start has no time yet, and the limit is checked again once it has one.
            let end: Wait.End =
                if let first = times.sorted().dropLast(limit - 1).last { .at(first + window) } else { .soon }
            return .wait(
                "\(subject) started \(count.counted("time")) within \(window), and \(rule) is \(limit)",
                until: end
            )
        }
    }
}
