// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// Records each visit of a step in a run: where it is nested, and how it spent its time.
struct StepLog: Sendable {
    struct Visit: Sendable {
        let label: StepLabel
        /// The position of the loop, `parallel` or call that its key names.
        let owner: Int?
        /// The index of its iteration, if the owner is a loop.
        let element: Int?
        /// Whether the owner was still running, which is not so for most undos.
        let isNested: Bool
        /// Whether a loop encloses it at any depth.
        let isInLoop: Bool
        let start: Int64
        var end: Int64?
        /// The outcome, `running`, or the reason for waiting.
        var state = "running"
        var outcome: Outcome?
        /// The reason for its outcome, or for waiting.
        var reason: String?
        /// The answer of an `if`.
        var answer: String?
        /// The start of each activity, which lasts until the next one.
        var activities: [(at: Int64, activity: RunChart.Activity)] = []
        /// The number of its iterations that the retried run had completed.
        var reused = 0
        /// The reason that a retry has skipped its command on a target, or all its steps.
        var skipReason: String?
        var hasSentChange = false

        /// Whether a retry has skipped all its work, which the run counts as a success.
        var isPassedOver: Bool { self.outcome == .succeeded && self.skipReason != nil && !self.hasSentChange }
        var isGroup: Bool { !self.label.state.action.regions.isEmpty }
        var isReversal: Bool { self.label.role == .undo || self.label.role == .cleanup }
        var isWritten: Bool { self.label.state.origin != .implied }
        var isExpectedTimeout: Bool { self.outcome.map { self.label.isExpectedTimeout($0) } ?? false }

        var hasFailed: Bool {
            let hasFailed = self.outcome.map { ![.succeeded, .skipped, .cancelled].contains($0) } ?? false
            return hasFailed && !self.isExpectedTimeout
        }

        /// Whether it is a branch whose condition was unknown, and whose runbook provides for that.
        var isUndecided: Bool {
            guard case .choose(let action) = self.label.state.action, action.form != .ensure else {
                return false
            }
            return self.outcome == .refused && action.ifUnknown ?? .fail != .fail
        }

        /// Whether it is shown as a failure.
        var isFault: Bool { self.hasFailed && !self.isUndecided }

        /// The title without the iteration.
        var title: String { self.label.words }
    }

    private(set) var visits: [Visit] = []
    /// The times of the first and the latest event.
    private(set) var period: (start: Int64, end: Int64)?
    private(set) var outcome: RunOutcome?
    /// The time that the run has spent on each activity up to the latest event, and its activity since then.
    private(set) var totals: [RunChart.Activity: Int64] = [:]
    private(set) var activity = RunChart.Activity.work
    private var positions: [StepKey: Int] = [:]
    private var open: Set<Int> = []
    private var gates: [StepKey: Gate.Kind] = [:]
    private var doubts: [StepKey: Set<NodeName?>] = [:]
    /// The step of each command that has not ended.
    private var commands: [EffectID: StepKey] = [:]

    mutating func record(_ event: RunEvent, causing effects: [RunEffect], isPaused: Bool) {
        guard self.outcome == nil else {
            return
        }
        let last = self.period?.end ?? event.moment.milliseconds
        let now = max(last, event.moment.milliseconds)
        switch event {
        case .resumed: self.markInterruption(since: last)
        case .ended(let effect, _, _): self.commands[effect] = nil
        case .settled(let step, let settlement, _): self.doubts[step]?.remove(settlement.target)
        default: break
        }
        self.totals[self.activity, default: 0] += now - last
        self.period = (self.period?.start ?? now, now)
        for effect in effects {
            self.apply(effect, at: now)
        }
        self.updateActivities(at: now, isPaused: isPaused)
    }

    /// Returns the position of the latest visit with this key, or else of the innermost one around it.
    func position(of step: StepKey) -> Int? {
        self.positions[step] ?? self.positions[step.firstAttempt] ?? self.owner(among: step.enclosing)?.index
    }

    /// Declares the work since the last record unknown, because no engine saw how long it took.
    private mutating func markInterruption(since last: Int64) {
        self.activity = self.activity == .work ? .interrupted : self.activity
        for index in self.open where self.visits[index].activities.last?.activity == .work {
            self.visits[index].activities.append((last, .interrupted))
        }
    }

    private mutating func apply(_ effect: RunEffect, at now: Int64) {
        switch effect {
        case .act(let action):
            self.commands[action.effect] = action.step
            if action.effectClass.isMutating, let index = self.positions[action.step] {
                self.visits[index].hasSentChange = true
            }
        case .openGate(let gate): self.gates[gate.step] = gate.kind
        case .closeGate(let step): self.gates[step] = nil
        case .note(.entered(_, _, let label?)): self.enter(label, at: now)
        case .note(.inDoubt(let step, let target, _)): self.doubts[step, default: []].insert(target)
        case .note(.targetEnded(let step, let target, _, _)): self.doubts[step]?.remove(target)
        case .note(.chose(let step, let branch)):
            if let index = self.positions[step], self.visits[index].label.state.action.verb == "if" {
                self.visits[index].answer = branch == ChooseAction.otherwiseReason ? "no" : "yes"
            }
        case .note(.reused(let block, nil, _)) where block.turn != nil:
            if let loop = self.owner(among: block.enclosing + [block]) {
                self.visits[loop.index].reused += 1
            }
        case .note(.reused(let step, _, let reason)):
            if let index = self.positions[step] {
                self.visits[index].skipReason = reason
            }
        case .note(.waiting(let step, _, let reason)):
            if let index = self.positions[step] {
                self.visits[index].reason = reason
            }
        case .note(.left(let step, let outcome, let reason)):
            (self.gates[step], self.doubts[step]) = (nil, nil)
            if let index = self.positions[step] {
                self.visits[index].reason = reason
                self.close(index, as: outcome, at: now)
            }
        case .finish(let outcome, _):
            self.outcome = outcome
            for index in self.open {
                self.close(index, as: nil, at: now)
            }
        default: break
        }
    }

    private mutating func enter(_ label: StepLabel, at now: Int64) {
        // The key of an undo or a cleanup is that of its step after a prefix.
        let isReversal = label.role == .undo || label.role == .cleanup
        let owner = self.owner(among: (isReversal ? label.key.reversedStep : label.key).enclosing)
        self.positions[label.key] = self.visits.count
        self.open.insert(self.visits.count)
        let visit = Visit(
            label: label,
            owner: owner?.index,
            element: owner?.element,
            isNested: owner.map { self.open.contains($0.index) } ?? false,
            isInLoop: owner.map { $0.element != nil || self.visits[$0.index].isInLoop } ?? false,
            start: now
        )
        self.visits.append(visit)
    }

    /// Finds the innermost step of some enclosing keys, such as `roll` for `roll[2]`.
    private func owner(among enclosing: [StepKey]) -> (index: Int, element: Int?)? {
        for key in enclosing.reversed() {
            if let index = self.positions[key.withoutTurn] {
                let isLoop = self.visits[index].label.state.action.verb == "for_each"
                return (index, isLoop ? key.parts.last?.index : nil)
            }
        }
        return nil
    }

    private mutating func close(_ index: Int, as outcome: Outcome?, at now: Int64) {
        self.open.remove(index)
        self.visits[index].end = now
        self.visits[index].outcome = outcome
        let isExpected = self.visits[index].isExpectedTimeout
        let state = self.visits[index].isUndecided ? "undecided" : outcome?.rawValue ?? "interrupted"
        self.visits[index].state = isExpected ? "timed_out_as_expected" : state
        if self.visits[index].isPassedOver {
            self.visits[index].state = Outcome.skipped.rawValue
            self.visits[index].reason = self.visits[index].skipReason
        }
    }

    private mutating func updateActivities(at now: Int64, isPaused: Bool) {
        let sending = isPaused ? Set(self.commands.values) : []
        var current: Set<RunChart.Activity> = []
        for index in self.open where !self.visits[index].isGroup {
            let (key, action) = (self.visits[index].label.key, self.visits[index].label.state.action)
            var state = "running"
            if let gate = self.gates[key] {
                state = gate == .approval ? "waiting_for_approval" : "waiting_for_answer"
            } else if self.doubts[key]?.isEmpty == false {
                state = "in_doubt"
            } else if isPaused, action.acting != nil, !sending.contains(key) {
                state = "paused"
            }
            let isTimed = action.verb == "pause" || action.verb == "wait"
            let activity: RunChart.Activity = state != "running" ? .people : isTimed ? .waiting : .work
            self.visits[index].state = state
            if self.visits[index].activities.last?.activity != activity {
                self.visits[index].activities.append((now, activity))
            }
            current.insert(activity)
        }
        // Without a step of its own, a run rests between iterations or asks about a failed loop.
        let idle: RunChart.Activity = isPaused || !self.gates.isEmpty ? .people : .waiting
        self.activity = RunChart.Activity.allCases.first { current.contains($0) } ?? idle
    }
}
