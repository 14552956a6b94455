// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// Drives the changed runbook after the divergence, in virtual time and with recorded responses.
///
/// It stops at the first request without a recorded response, because anything further would be invented.
struct DivergedReplay {
    private struct Coming {
        let at: Instant
        /// Orders simultaneous events by the order of their requests.
        let order: Int
        let event: RunEvent
        let record: Int?
    }

    private static let stepLimit = 100_000

    private(set) var machine: RunMachine
    private(set) var steps: [ReplayStep] = []
    private(set) var gaps: [ChangedReplay.Gap] = []
    private(set) var assumptions: [String] = []
    private let evidence: RecordedResponses
    private let start: Instant
    private let fresh: Milliseconds
    private var now: Instant
    private var history: RecordedResponses.History
    private var coming: [Coming] = []
    private var count = 0
    private var current: StepKey?
    /// The open gates, each with the time up to which its votes are recorded.
    private var askedUntil: [(gate: Gate, moment: Instant)] = []

    init(from walk: LockstepReplay, _ evidence: RecordedResponses) {
        self.machine = walk.changed
        self.evidence = evidence
        self.start = walk.start
        self.now = walk.now
        self.history = walk.history
        self.fresh = walk.changed.binding.plan.fresh
        for word in evidence.words where word.record >= walk.record {
            self.expect(word.event.moved(to: max(self.now, self.start + word.at)), record: word.record)
        }
        for open in walk.open {
            self.answer(open.effect, after: open.history, requestedAt: open.at)
        }
        if let step = walk.step {
            self.steps.append(step)
            self.notice(step.decisions)
        }
        self.begin(walk.open.filter { !$0.isBegun }.map(\.effect))
    }

    mutating func run() {
        for _ in 0..<Self.stepLimit {
            guard self.gaps.isEmpty, self.machine.outcome == nil else {
                return
            }
            let next = self.coming.min { ($0.at, $0.order) < ($1.at, $1.order) }
            if let silence = self.silence(before: [next?.at, self.machine.wakeAt].compactMap { $0 }.min()) {
                self.now = max(self.now, silence.moment)
                let reason = "the recorded approval request was already closed"
                self.miss(silence.gate.step, "later votes on: \(silence.gate.message)", reason)
                return
            }
            if let wake = self.machine.wakeAt, wake <= next?.at ?? wake {
                self.take(.clockReached(at: max(wake, self.now)), record: nil)
            } else if let next {
                self.coming.removeAll { $0.order == next.order }
                self.take(next.event.moved(to: max(next.at, self.now)), record: next.record)
            } else {
                self.miss(nil, "a further event", "nothing is in progress")
                return
            }
        }
        self.miss(nil, "an outcome", "the changed runbook has not ended after \(Self.stepLimit) steps")
    }

    /// Finds a gate that stays open longer than the recorded one, so that its later votes are unknown.
    private func silence(before moment: Instant?) -> (gate: Gate, moment: Instant)? {
        guard let moment else {
            return nil
        }
        let open = Set(self.machine.openGates.map(\.gate.step))
        return self.askedUntil.first { $0.moment < moment && open.contains($0.gate.step) }
    }

    private var sinceStart: Milliseconds {
        self.now.elapsed(since: self.start)
    }

    private mutating func expect(_ event: RunEvent, record: Int?) {
        self.count += 1
        self.coming.append(Coming(at: event.moment, order: self.count, event: event, record: record))
    }

    private mutating func miss(_ step: StepKey?, _ wanted: String, _ reason: String) {
        self.gaps.append(ChangedReplay.Gap(at: self.sinceStart, step: step, wanted: wanted, reason: reason))
    }

    private mutating func assume(_ text: String) {
        if !self.assumptions.contains(text) {
            self.assumptions.append(text)
        }
    }

    private mutating func take(_ event: RunEvent, record: Int?) {
        self.now = max(self.now, event.moment)
        let before = self.history
        let effects: [RunEffect]
        do {
            effects = try self.machine.handle(event)
        } catch {
            self.miss(self.current, "the next event", error.message)
            return
        }
        let decisions = effects.compactMap { Decision($0) }
        if !decisions.isEmpty || record != nil {
            self.steps.append(ReplayStep(record: record, at: self.sinceStart, event: event, decisions: decisions))
        }
        self.notice(decisions)
        var history = before
        for effect in effects {
            self.answer(effect, after: history, requestedAt: self.now)
            if case .act = effect {
                history.add(effect.keys)
            }
        }
        self.history = history
        self.begin(effects)
    }

    /// Begins the actions right after the event that requested them, as the executor does.
    private mutating func begin(_ effects: [RunEffect]) {
        for case .act(let act) in effects {
            self.take(.began(act.effect, at: self.now), record: nil)
        }
    }

    /// Tracks the current step, to which unnamed requests are attributed.
    private mutating func notice(_ decisions: [Decision]) {
        for decision in decisions where decision.kind == .entered {
            self.current = decision.step
        }
    }

    // MARK: Responses

    private mutating func answer(
        _ effect: RunEffect,
        after history: RecordedResponses.History,
        requestedAt: Instant
    ) {
        switch effect {
        case .observe(let request, let nodes):
            if let (reports, at, record) = self.facts(effect, about: nodes, after: history, requestedAt) {
                self.expect(.observed(request, reports: reports, at: at), record: record)
            }
        case .probe(let request, let order):
            let targets: [NodeName?] = order.targets.isEmpty ? [nil] : order.targets
            if let (reports, at, record) = self.facts(effect, about: targets, after: history, requestedAt) {
                self.expect(.probed(request, reports: reports, at: at), record: record)
            }
        case .act(let act): self.end(act, after: history, requestedAt)
        case .inquire(let act): self.end(act, after: history, requestedAt)
        case .stop(let effect):
            self.coming.removeAll { if case .ended(effect, _, _) = $0.event { true } else { false } }
            self.miss(self.current, "the result of stopping '\(effect)'", "the recorded run did not stop it there")
        case .openGate(let gate): self.vote(at: gate, openedAt: requestedAt)
        case .notify(let notice):
            let deliveries = notice.channels.map { channel in
                guard let known = self.evidence.deliveries[channel] else {
                    self.assume("a notification to '\(channel)' is delivered (the recorded run sent none)")
                    return Delivery(channel: channel, failure: nil)
                }
                return known
            }
            self.expect(.notified(notice.id, deliveries: deliveries, at: self.now), record: nil)
        case .closeGate, .note, .finish: break
        }
    }

    private mutating func facts(
        _ effect: RunEffect,
        about targets: [NodeName?],
        after history: RecordedResponses.History,
        _ requestedAt: Instant
    ) -> (reports: [ProbeReport], at: Instant, record: Int?)? {
        var reports: [ProbeReport] = []
        var took = Milliseconds.zero
        var record: Int?
        for (target, key) in zip(targets, effect.keys) {
            let moment = requestedAt.elapsed(since: self.start)
            switch self.evidence.answer(to: key, after: history, at: moment, fresh: self.fresh) {
            case .missing(let reason):
                let wanted = Decision(effect)?.text ?? "\(effect)"
                self.miss(self.current, "\(wanted) (\(target?.text ?? "this machine"))", reason)
                return nil
            case .found(let answer):
                guard case .facts(let facts) = answer.content else {
                    return nil
                }
                reports.append(ProbeReport(target: target, facts: facts))
                took = max(took, answer.took)
                record = max(record ?? 0, answer.record)
                self.assumeNothingMoved(between: moment, and: answer)
            }
        }
        return (reports, max(self.now, requestedAt + took), record)
    }

    private mutating func assumeNothingMoved(between moment: Milliseconds, and answer: RecordedResponses.Answer) {
        let distance = abs(answer.requestedAt.count - moment.count)
        guard distance > self.fresh.count else {
            return
        }
        let seen = Milliseconds(answer.requestedAt.count / 1_000 * 1_000)
        let asked = Milliseconds(moment.count / 1_000 * 1_000)
        self.assume("the observation at T+\(seen) (record \(answer.record)) was already true at T+\(asked)")
    }

    private mutating func end(_ act: Action, after history: RecordedResponses.History, _ requestedAt: Instant) {
        let key = RecordedResponses.Key.command(act.command, act.setting, act.target)
        let moment = requestedAt.elapsed(since: self.start)
        switch self.evidence.answer(to: key, after: history, at: moment, fresh: self.fresh) {
        case .missing(let reason): self.miss(act.step, "the result of \(act.shown)", reason)
        case .found(let answer):
            guard case .report(let report, let limit) = answer.content else {
                return
            }
            guard report.ending != .timedOut || limit == act.timeout else {
                let reason = "the recorded command timed out after \(limit); the timeout is now \(act.timeout)"
                self.miss(act.step, "the result of \(act.shown)", reason)
                return
            }
            let isLate = answer.took > act.timeout
            let ended = isLate ? CommandReport(.timedOut) : report
            let at = max(self.now, requestedAt + (isLate ? act.timeout : answer.took))
            self.expect(.ended(act.effect, ended, at: at), record: answer.record)
        }
    }

    private mutating func vote(at gate: Gate, openedAt: Instant) {
        guard let ballots = self.evidence.ballots[gate.step] else {
            self.miss(gate.step, "the votes on: \(gate.message)", "the recorded run requested no approval there")
            return
        }
        self.assume("approvers vote at '\(gate.step)' as they did in the recording, although the runbook has changed")
        let end = openedAt + (self.evidence.openTimes[gate.step] ?? .zero)
        self.askedUntil.append((gate, max(self.now, end)))
        for ballot in ballots {
            var vote = ballot.vote
            vote.digest = gate.digest
            self.expect(.voted(gate.step, vote, at: max(self.now, openedAt + ballot.delay)), record: ballot.record)
        }
    }
}

extension RunEvent {
    /// Returns the event with another timestamp.
    func moved(to moment: Instant) -> RunEvent {
        switch self {
        case .started: .started(at: moment)
        case .refused(let reason, _): .refused(reason: reason, at: moment)
        case .resumed: .resumed(at: moment)
        case .observed(let request, let reports, _): .observed(request, reports: reports, at: moment)
        case .probed(let request, let reports, _): .probed(request, reports: reports, at: moment)
        case .began(let effect, _): .began(effect, at: moment)
        case .ended(let effect, let report, _): .ended(effect, report, at: moment)
        case .voted(let step, let vote, _): .voted(step, vote, at: moment)
        case .notified(let notice, let deliveries, _): .notified(notice, deliveries: deliveries, at: moment)
        case .clockReached: .clockReached(at: moment)
        case .cancelRequested(let person, let because, _):
            .cancelRequested(by: person, because: because, at: moment)
        case .settled(let step, let settlement, _): .settled(step, settlement, at: moment)
        case .undoRequested(let person, let because, _): .undoRequested(by: person, because: because, at: moment)
        case .pauseRequested(let pause, _): .pauseRequested(pause, at: moment)
        case .continued(let continuation, _): .continued(continuation, at: moment)
        case .abandoned(let reason, _): .abandoned(reason: reason, at: moment)
        case .forecasted(let step, let text, let answers, _):
            .forecasted(step, text: text, answers: answers, at: moment)
        case .triggerCleared(let what, _): .triggerCleared(what: what, at: moment)
        }
    }
}
