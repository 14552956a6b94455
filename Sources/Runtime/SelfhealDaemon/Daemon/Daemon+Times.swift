// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Logging
import Monitoring
import RunPlan
import RunVocabulary
import SelfhealEngine

/// Times: what has come is put on disk before anything follows from it, and until when somebody watched is kept for the next daemon.
extension Daemon {
    /// How often it is tried to put a time on disk, and how long the pauses are.
    private static let acceptAttempts = 10
    private static let acceptPause = Milliseconds.seconds(2)

    func accept(_ wishes: [RunRequest]) async {
        defer { self.pulse.update { $0.timesArriving -= 1 } }
        for attempt in 1...Self.acceptAttempts {
            do {
                let taken = try await self.engine.take(wishes.map { (runbook: $0.runbook, alert: $0.alert) })
                self.pulse.update { $0.arriving -= wishes.count - taken.count }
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
        self.pulse.update { $0.arriving -= wishes.count }
        let names = Set(wishes.map(\.runbook)).sorted().joined(separator: ", ")
        let text = "The schedule of \(names) was due but could not be stored, so no run was started"
        await self.tell(MonitorNotice(severity: .critical, runbook: nil, message: text))
    }

    /// When it was last written down until when somebody watched.
    struct MonitorCheckpoint {
        static let pause = Duration.seconds(30)

        var isMissing = true
        /// What was written down last of conditions.
        var conditions: [String: ConditionSnapshot]?
        var decisions: [String: [Decision]] = [:]
        var last = ContinuousClock.now
    }

    /// Writes down what was decided on those runbooks where that is another than before.
    private func leave(_ decisions: [String: [Decision]], _ mark: inout MonitorCheckpoint) async {
        guard decisions != mark.decisions else {
            return
        }
        let known = mark.decisions
        mark.decisions = decisions
        for (runbook, latest) in decisions.sorted(by: { $0.key < $1.key }) where latest != known[runbook] {
            do {
                try await self.engine.setDecisions(latest, on: runbook)
            } catch {
                let reason = EngineError(describing: error).message
                self.log(.error, "store", "cannot store the decision on '\(runbook)': \(reason)")
            }
        }
    }

    /// Writes down until when every time was handled; what is still on its way was not.
    func leave(_ mark: inout MonitorCheckpoint) async {
        let reading = self.pulse.now
        if reading.conditions != mark.conditions, reading.timesHandled > Instant(milliseconds: 0) {
            mark.conditions = reading.conditions
            do {
                try await self.engine.setConditions(reading.conditions)
            } catch {
                let reason = EngineError(describing: error).message
                self.log(.error, "store", "cannot store the state of the trigger conditions: \(reason)")
            }
        }
        await self.leave(reading.decisions, &mark)
        guard reading.timesArriving == 0, reading.timesHandled > Instant(milliseconds: 0),
            mark.isMissing || ContinuousClock.now - mark.last >= MonitorCheckpoint.pause
        else {
            return
        }
        mark.isMissing = false
        mark.last = .now
        do {
            try await self.engine.setWatchedUntil(reading.timesHandled)
        } catch {
            let reason = EngineError(describing: error).message
            self.log(.error, "store", "cannot store the time of the last schedule check: \(reason)")
        }
    }
}
