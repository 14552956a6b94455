// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import RunPlan
import RunVocabulary
import SelfhealEngine

/// Persists cron occurrences before they have any effect, and checkpoints the monitor for the next daemon.
extension ClusterMonitor {
    /// The number of attempts to persist an occurrence, and the pause between them.
    private static let acceptAttempts = 10
    private static let acceptPause = Milliseconds.seconds(2)

    private var scheduleProblem: String {
        self.label.map { "schedule-\($0)" } ?? "schedule"
    }

    func accept(_ runRequests: [RunRequest]) async {
        defer {
            self.health.update { reading in
                reading.timesArriving -= 1
                reading.timesAccepted += 1
            }
        }
        for attempt in 1...Self.acceptAttempts {
            do {
                let taken = try await self.engine.take(
                    runRequests.map { (runbook: $0.runbook, alert: $0.alert) },
                    in: self.scope
                )
                self.health.update { $0.arriving -= runRequests.count - taken.count }
                self.inbox.yield(
                    .event(.cleared(self.scheduleProblem, message: "Schedules are stored again.", at: self.now))
                )
                if !taken.isEmpty {
                    self.inbox.yield(.event(.alerted(taken, at: self.now)))
                }
                return
            } catch {
                let reason = EngineError(describing: error).message
                self.log(.error, "store", "cannot store a due schedule, attempt \(attempt): \(reason)")
                try? await Task.sleep(for: .milliseconds(Self.acceptPause.count), clock: .continuous)
            }
        }
        self.health.update { $0.arriving -= runRequests.count }
        let names = Set(runRequests.map(\.runbook)).sorted().joined(separator: ", ")
        let text = "The schedule of \(names) was due but could not be stored, so no run was started"
        self.inbox.yield(.event(.raised(self.scheduleProblem, .critical, message: text, at: self.now)))
    }

    /// The state of the monitor's last checkpoint.
    struct Checkpoint {
        static let pause = Duration.seconds(30)

        /// The count of accepted occurrences at the last checkpoint; `nil` before the first.
        var timesAccepted: Int?
        /// The condition state that was last persisted.
        var conditions: [String: ConditionSnapshot]?
        var decisions: [String: [Decision]] = [:]
        var last = ContinuousClock.now
    }

    /// Persists the decisions that have changed.
    private func persist(_ decisions: [String: [Decision]], _ mark: inout Checkpoint) async {
        guard decisions != mark.decisions else {
            return
        }
        let known = mark.decisions
        mark.decisions = decisions
        for (runbook, latest) in decisions.sorted(by: { $0.key < $1.key }) where latest != known[runbook] {
            do {
                try await self.engine.setDecisions(latest, on: runbook, in: self.scope)
            } catch {
                let reason = EngineError(describing: error).message
                self.log(.error, "store", "cannot store the decision on '\(runbook)': \(reason)")
            }
        }
    }

    /// Persists the time up to which all cron occurrences were handled, excluding those that are still being stored.
    ///
    /// An occurrence is followed by a checkpoint at once, or the next daemon would report it as missed.
    func checkpoint(_ mark: inout Checkpoint) async {
        let reading = self.health.now
        if reading.conditions != mark.conditions, reading.timesHandled > Instant(milliseconds: 0) {
            mark.conditions = reading.conditions
            do {
                try await self.engine.setConditions(reading.conditions, in: self.scope)
            } catch {
                let reason = EngineError(describing: error).message
                self.log(.error, "store", "cannot store the state of the trigger conditions: \(reason)")
            }
        }
        await self.persist(reading.decisions, &mark)
        await self.persistObservedFirings()
        guard reading.timesArriving == 0, reading.timesHandled > Instant(milliseconds: 0),
            mark.timesAccepted != reading.timesAccepted || ContinuousClock.now - mark.last >= Checkpoint.pause
        else {
            return
        }
        mark.timesAccepted = reading.timesAccepted
        mark.last = .now
        do {
            try await self.engine.setWatchedUntil(reading.timesHandled, in: self.scope)
        } catch {
            let reason = EngineError(describing: error).message
            self.log(.error, "store", "cannot store the time of the last schedule check: \(reason)")
        }
    }
}
