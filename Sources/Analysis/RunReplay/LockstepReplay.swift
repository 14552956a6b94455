// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// Feeds two machines the same records until their decisions differ.
struct LockstepReplay {
    /// An unanswered request of the changed runbook.
    struct Open {
        let effect: RunEffect
        let history: RecordedResponses.History
        let at: Instant
        /// For a command, whether it was sent.
        var isBegun = false
    }

    private let recording: Recording
    private var recorded: RunMachine
    private(set) var changed: RunMachine
    private(set) var divergence: ChangedReplay.Divergence?
    /// The record that comes next, counted from one.
    private(set) var record = 1
    private(set) var now: Instant
    private(set) var open: [Open] = []
    private(set) var history: RecordedResponses.History = [:]
    /// The changed machine's decisions at the divergence.
    private(set) var step: ReplayStep?
    private var recordedLimits: [EffectID: Milliseconds] = [:]

    /// The maximum number of consecutive wake-ups of only the changed machine.
    private static let wakeUpLimit = 1_000

    init(_ recording: Recording, _ binding: RunBinding) {
        self.recording = recording
        self.recorded = recording.newMachine
        self.changed = RunMachine(binding: binding)
        self.now = recording.start
    }

    var start: Instant {
        self.recording.start
    }

    /// Returns the next record that both handle identically, or `nil` at the end or at a divergence.
    mutating func next() throws(ReplayError) -> ReplayStep? {
        guard self.divergence == nil, self.record <= self.recording.events.count else {
            return nil
        }
        let event = self.recording.events[self.record - 1]
        if case .resumed = event {
            self.dropPendingRequests()
        } else if self.divergesByClock(before: event.moment) {
            return nil
        }
        if let reason = self.limitReached(by: event) {
            self.part(nil, [], [], reason: reason)
            return nil
        }
        let recordedEffects = try self.recorded.handle(event)
        for case .act(let act) in recordedEffects {
            self.recordedLimits[act.effect] = act.timeout
        }
        let decided = recordedEffects.compactMap { Decision($0) }
        self.now = max(self.now, event.moment)
        let effects: [RunEffect]
        do {
            effects = try self.changed.handle(self.translated(event))
        } catch {
            self.part(
                self.record,
                decided,
                [],
                reason: "the changed runbook cannot accept this event: \(error.message)"
            )
            return nil
        }
        self.follow(event, effects)
        let step = ReplayStep(
            record: self.record,
            at: self.sinceStart,
            event: event,
            decisions: effects.compactMap { Decision($0) }
        )
        self.record += 1
        guard step.decisions == decided else {
            self.step = step
            self.part(step.record, decided, step.decisions, reason: nil)
            return nil
        }
        return step
    }

    private var sinceStart: Milliseconds {
        self.now.elapsed(since: self.recording.start)
    }

    private mutating func part(
        _ record: Int?,
        _ recorded: [Decision],
        _ changed: [Decision],
        reason: String?
    ) {
        let same = zip(recorded, changed).prefix { $0 == $1 }.count
        self.divergence = ChangedReplay.Divergence(
            at: self.sinceStart,
            record: record,
            recorded: Array(recorded.dropFirst(same)),
            changed: Array(changed.dropFirst(same)),
            reason: reason
        )
    }

    /// Wakes the changed machine if its timer is earlier than the recorded one's, and returns whether that causes a
    /// divergence.
    private mutating func divergesByClock(before moment: Instant) -> Bool {
        for _ in 0..<Self.wakeUpLimit {
            guard let wake = self.changed.wakeAt, wake < moment, wake < self.recorded.wakeAt ?? moment else {
                return false
            }
            let event = RunEvent.clockReached(at: wake)
            guard let effects = try? self.changed.handle(event) else {
                return false
            }
            self.now = max(self.now, wake)
            self.follow(event, effects)
            let decisions = effects.compactMap { Decision($0) }
            if !decisions.isEmpty {
                self.step = ReplayStep(record: nil, at: self.sinceStart, event: event, decisions: decisions)
                self.part(nil, [], decisions, reason: nil)
                return true
            }
            if self.changed.wakeAt == wake {
                return false
            }
        }
        return false
    }

    /// Returns the reason that a command's recorded end does not apply under the changed runbook's timeout.
    private mutating func limitReached(by event: RunEvent) -> String? {
        guard case .ended(let effect, let report, let at) = event, let before = self.recordedLimits[effect],
            let (act, sentAt) = self.openAct(effect), act.timeout != before
        else {
            return nil
        }
        let took = at.elapsed(since: sentAt)
        guard report.ending == .timedOut || took > act.timeout else {
            return nil
        }
        self.now = max(self.now, min(at, sentAt + act.timeout))
        return "\(act.shown) took \(took) with a timeout of \(before); the timeout is now \(act.timeout)"
    }

    private func openAct(_ effect: EffectID) -> (Action, Instant)? {
        for open in self.open {
            if case .act(let act) = open.effect, act.effect == effect {
                return (act, open.at)
            }
        }
        return nil
    }

    /// Rewrites a vote's digest, so that it counts for the changed runbook's gate.
    private func translated(_ event: RunEvent) -> RunEvent {
        guard case .voted(let step, var vote, let at) = event,
            let gate = self.changed.openGates.first(where: { $0.gate.step == step })
        else {
            return event
        }
        vote.digest = gate.gate.digest
        return .voted(step, vote, at: at)
    }

    /// Drops the previous engine's pending requests, which the next engine reissues.
    private mutating func dropPendingRequests() {
        self.open.removeAll { open in
            switch open.effect {
            case .act, .openGate: false
            default: true
            }
        }
    }

    private mutating func follow(_ event: RunEvent, _ effects: [RunEffect]) {
        self.open.removeAll { $0.effect.isAnswered(by: event) }
        if case .began(let began, _) = event {
            for index in self.open.indices where self.open[index].effect.isAct(began) {
                self.open[index].isBegun = true
            }
        }
        for effect in effects {
            switch effect {
            case .act:
                self.open.append(Open(effect: effect, history: self.history, at: event.moment))
                self.history.add(effect.keys)
            case .observe, .probe, .notify, .openGate:
                self.open.append(Open(effect: effect, history: self.history, at: event.moment))
            case .closeGate(let step):
                self.open.removeAll { if case .openGate(let gate) = $0.effect { gate.step == step } else { false } }
            case .inquire, .stop, .note, .finish: break
            }
        }
    }
}

extension RunEffect {
    fileprivate func isAct(_ effect: EffectID) -> Bool {
        if case .act(let act) = self { act.effect == effect } else { false }
    }

    fileprivate func isAnswered(by event: RunEvent) -> Bool {
        switch (self, event) {
        case (.observe(let asked, _), .observed(let request, _, _)): asked == request
        case (.probe(let asked, _), .probed(let request, _, _)): asked == request
        case (.act(let act), .ended(let effect, _, _)): act.effect == effect
        case (.notify(let notice), .notified(let id, _, _)): notice.id == id
        default: false
        }
    }
}
