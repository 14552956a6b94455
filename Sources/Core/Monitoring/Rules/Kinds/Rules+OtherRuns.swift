// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import WatchSettings

/// The rules that keep runs out of each other's way.
extension Rules {
    struct UnfinishedRun: Rule {
        private static let requestLimit = 20

        let name = "unfinished run"
        let text =
            "While a run of the runbook is unfinished, a trigger for the same subject waits, and a manual "
            + "start is refused. If the runbook yields its lock, a manual start for another subject is allowed. "
            + "Up to \(Self.requestLimit) [requests](runs.md#several-requests) with different values may wait for their approvals."

        func answer(to start: TriggeredStart) -> Answer {
            let (name, cause) = (start.runbook.name, start.cause)
            let own = start.runs { start.runs[$0].ended == nil && start.runs[$0].runbook == name }
            if let run = own.first(where: cause.concerns) {
                return .wait(
                    "its run \(run.run) is still in progress",
                    until: .soon,
                    isForSubject: run.subject != nil || run.person != nil && cause.subject != nil
                )
            }
            let isStarting = cause.subject == nil && start.starting.contains { $0.runbook == name }
            return isStarting ? .wait("one of its runs is about to start", until: .soon) : .pass
        }

        func answer(to start: RunStart) -> Answer {
            guard let (name, runs, isStarting) = start.others else { return .pass }
            guard !runs.isEmpty || isStarting else {
                return start.otherRequests < Self.requestLimit
                    ? .pass
                    : .refuse("'\(name)' already has \(Self.requestLimit) unfinished requests, which is the limit")
            }
            return .refuse(
                runs.isEmpty ? "a run of '\(name)' is about to start" : "'\(name)' is still running: \(runs.ids)"
            )
        }
    }

    struct CommandInDoubt: Rule {
        let name = "command in doubt"
        let text =
            "While an earlier run of the runbook has a command in doubt, a trigger waits, and a manual start "
            + "is refused."

        func answer(to start: TriggeredStart) -> Answer {
            let unsettled = start.runs { start.runs[$0].hasLeftDoubt && !start.runs[$0].isSettled }
            guard let run = unsettled.first(where: { $0.runbook == start.runbook.name })?.run else { return .pass }
            return .wait(
                "run \(run) left a command in doubt; see 'selfheal show \(run)' and settle it",
                until: .unknown
            )
        }

        func answer(to start: RunStart) -> Answer {
            .refuse(if: start.doubt)
        }
    }

    /// The engine takes the locks atomically; a triggered run that started too early would fail there, and lose its trigger.
    struct Locks: Rule {
        let name = "locks"
        let text =
            "While another run holds one of its locks, a trigger waits. A manual run waits for the lock's "
            + "`wait`, and is then refused. A lock that its holder has yielded is free for a runbook with `sharing`."

        func answer(to start: TriggeredStart) -> Answer {
            let plan = start.runbook.plan
            guard plan.autonomy != .observe else { return .pass }
            // A delivery that asks for an approval keeps its place, so that the pushes of a job stay in order.
            let keepsOrder = start.cause.isWebhook && start.cause.origin == .job
            if keepsOrder, !start.locks.isEmpty,
                start.starting.contains(where: { $0.runbook == plan.runbook && $0.question != nil })
            {
                return .wait("one of its runs is about to ask for an approval", until: .soon)
            }
            for wanted in start.locks {
                let lock = wanted.name
                // Another subject may compute another name.
                let isOwn = start.cause.subject != nil && !plan.locks.contains { $0.template == nil && $0.name == lock }
                if let holder = start.runs(where: { start.runs[$0].ended == nil }).first(where: {
                    (!$0.isAsked || keepsOrder && $0.runbook == plan.runbook) && $0.locks.contains(lock)
                        && !$0.yields(wanted)
                }) {
                    let reason = "run \(holder.run) of '\(holder.runbook)' holds the lock '\(lock)'"
                    return .wait("\(reason); see 'selfheal show \(holder.run)'", until: .soon, isForSubject: isOwn)
                }
                if let other = start.starting.filter({ $0.locks.contains(lock) }).map(\.runbook).min() {
                    return .wait(
                        "a run of '\(other)' is about to start and will take the lock '\(lock)'",
                        until: .soon,
                        isForSubject: isOwn
                    )
                }
            }
            guard let conflict = start.lockConflict else { return .pass }
            return .wait(conflict, until: .soon)
        }
    }

    struct Concurrency: Rule {
        private static let jobName = "concurrent jobs"

        let name = "concurrent runs"
        let otherNames = [Self.jobName]
        let text =
            "A trigger waits while `watch.concurrent_runs` are active. Runs that wait for an operator or a lock are not "
            + "active, and neither is a run that has yielded its lock to this runbook. Jobs have `watch.concurrent_jobs` "
            + "instead, unless `concurrent_runs` is written.²"

        func answer(to start: TriggeredStart) -> Answer {
            guard let shared = start.under(.concurrency) else {
                return self.answer(
                    to: start.counting([.job]),
                    limit: start.settings.concurrentJobs,
                    of: "scheduled"
                )
                .named(Self.jobName)
            }
            return self.answer(to: shared, limit: start.settings.concurrentRuns, of: "triggered")
        }

        private func answer(to start: TriggeredStart, limit: Int, of kind: String) -> Answer {
            let busy = start.runs { start.runs[$0].ended == nil && start.runs[$0].person == nil }.filter { run in
                // An approved run may take a slot that was offered to it.
                let kept = run.slotReservedUntil ?? (start.isApproved ? nil : run.slotOfferedUntil)
                return !run.isWaiting && !start.borrows(from: run) || kept.map { start.now < $0 } == true
            }
            let count = busy.count + start.starting.count
            guard count >= limit else { return .pass }
            let names = busy.isEmpty ? "" : " (\(busy.ids))"
            return .wait(
                "the limit of concurrent \(kind) runs is \(limit); in progress: \(count)\(names)",
                until: .soon
            )
        }
    }
}
