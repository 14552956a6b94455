// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Moves a node's state as the run waits for it and its probes answer.
extension NodeRecord {
    /// The least time between the two probes that find a node down.
    static let secondProbeDelay = Milliseconds.seconds(1)

    /// Begins to wait for it, unless it is excused.
    mutating func expect(within time: Milliseconds, from round: Int, at now: Instant) {
        self.deadline = self.state == .awaited ? max(self.deadline, now + time) : now + time
        (self.firstRound, self.since, self.problem) = (round, now, "it has not been probed yet")
        switch self.before {
        case .notProbed: self.state = .unverifiable
        case .down: self.state = .excused
        case .serving, .failedOnce, .unknown: self.state = .awaited
        }
    }

    /// Gives it at least this much more time, if it has not been seen back.
    mutating func extendWait(by time: Milliseconds, at now: Instant) {
        if self.state == .awaited || self.state == .overdue || self.state == .unchecked {
            (self.state, self.deadline) = (.awaited, max(self.deadline, now + time))
        }
    }

    /// Takes the result of its monitors, and returns whether its replicas must be read next.
    mutating func see(_ report: ProbeReport, in round: Int, at now: Instant) -> Bool {
        (self.health, self.checkedAt, self.checkedRound) = (report.health, now, round)
        self.hasAlwaysServed = self.hasAlwaysServed && self.health == .serving
        defer { self.updateBaseline(at: now) }
        // A probe that got no answer does not show that the process has ended.
        if self.health == .down, case .visible = self.oldProcess {
            self.oldProcess = .gone
        }
        guard self.changingSince == nil, round >= self.firstRound,
            [.awaited, .back, .overdue, .unconfirmed, .excused].contains(self.state)
        else {
            return false
        }
        switch (self.before, self.health) {
        case (.down, .serving): self.state = .untouched
        case (.down, _), (.unknown, .unknown): self.state = .excused
        case (_, .serving): return self.seeServing(at: now)
        case (_, .down), (_, .unknown):
            (self.before, self.mustCatchUp) = (.serving, self.mustCatchUp || self.isBroker && self.health == .down)
            if self.state != .awaited, self.state != .overdue {
                self.hasPassedCheck = false
                self.expect(within: Self.patience, from: round, at: now)
            }
            self.keepWaiting(because: self.problemLead + report.problem, at: now)
        }
        return false
    }

    private mutating func updateBaseline(at now: Instant) {
        switch (self.before, self.health) {
        case (_, .serving): self.before = .serving
        case (.notProbed, .down):
            self.before = self.isKnownToFail || self.hasFailedStepProbe ? .down : .failedOnce(at: now)
        case (.failedOnce(let first), _): self.before = now < first + Self.secondProbeDelay ? self.before : .down
        case (.notProbed, .unknown): self.before = .unknown
        case (.serving, _), (.down, _), (.unknown, _): break
        }
    }

    private mutating func seeServing(at now: Instant) -> Bool {
        switch self.oldProcess {
        case .visible(let end) where now < end, .hidden(let end) where now < end:
            (self.state, self.problem) = (.awaited, "the old process may still be serving")
        case .visible where (self.isVoter || self.isBroker) && !self.hasPassedCheck: self.state = .unconfirmed
        case _ where self.mustCatchUp: return true
        case .gone, .visible, .hidden: (self.state, self.oldProcess) = (.back, .gone)
        }
        return false
    }

    mutating func see(replicas report: ProbeReport, at now: Instant) {
        switch (report.health, report.facts["lagging_replicas"]) {
        case (.serving, .int(0)): self.catchUp(as: .back)
        case (.serving, .int(let count)): self.keepWaiting(because: "replicas out of sync: \(count)", at: now)
        case (.down, _) where report.facts["cluster_id"] != nil:
            self.keepWaiting(because: "the cluster does not list it", at: now)
        // Without a kafka monitor, the configuration may lack the credentials to read its replicas.
        case _ where !self.hasKafkaMonitor && self.hasPassedCheck: self.catchUp(as: .back)
        case _ where !self.hasKafkaMonitor && now >= self.deadline: self.catchUp(as: .unverifiable)
        default: self.keepWaiting(because: "its replicas cannot be read", at: now)
        }
    }

    private mutating func catchUp(as state: State) {
        (self.state, self.mustCatchUp, self.oldProcess) = (state, false, .gone)
    }

    private mutating func keepWaiting(because problem: String, at now: Instant) {
        self.problem = String(problem.prefix(200))
        self.state = now < self.deadline ? .awaited : .overdue
    }
}
