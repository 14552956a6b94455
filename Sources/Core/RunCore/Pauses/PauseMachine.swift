// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The state of a run from its first pause until it continues.
///
/// ```
///     paused ──every pause is lifted──▶ renewing expired approvals ──all granted──▶ ended
///        ▲                                    │ denied, or timed out
///        └────────────────────────────────────┘
/// ```
struct PauseMachine: Hashable, Sendable {
    /// The end of a pause, which the running steps read while they handle `continued`.
    struct Ending: Hashable, Sendable {
        let length: Milliseconds
        /// The operator's answer to the questions about single commands, or `nil` if they must be asked again.
        let answer: Continuation.Kind?
        /// Whether a cancel has ended the pause.
        var isAbandoned = false
        /// Whether a job has waited for a hold as long as it may.
        var hasHoldExpired = false
    }

    private static let reminderInterval = Milliseconds.minutes(30)

    private(set) var pauses: [Pause] = []
    /// The gates that ask again for the approvals that have expired.
    private(set) var renewals: [ApprovalGate] = []
    private let since: Instant
    private var reminders = 0
    private var answer: Continuation.Kind?
    private var hasHoldExpired = false

    init(since: Instant) {
        self.since = since
    }

    var wakeAt: Instant {
        (self.renewals.map(\.gate.deadline) + self.pauses.compactMap(\.expiresAt)).reduce(self.nextReminder, min)
    }

    private var nextReminder: Instant {
        self.since + Self.reminderInterval * (self.reminders + 1)
    }

    /// Returns the state for operators, or `nil` if the run waits only for approvals.
    func report(_ occasion: PauseReport.Occasion, _ context: RunContext) -> PauseReport? {
        guard !self.pauses.isEmpty else {
            return nil
        }
        return PauseReport(
            pauses: self.pauses,
            since: self.since,
            stopped: context.ledger.stoppedNodes,
            occasion: occasion
        )
    }

    private func note(_ occasion: PauseReport.Occasion, _ context: inout RunContext) {
        if let report = self.report(occasion, context) {
            context.note(.paused(report))
        }
    }

    mutating func add(_ pause: Pause, _ context: inout RunContext) {
        if pause.isAboutOneCommand || !self.pauses.contains(where: { $0.cause == pause.cause }) {
            self.pauses.append(pause)
            self.note(.began, &context)
        }
    }

    /// Takes back a question that needs no answer any more.
    mutating func withdraw(_ cause: PauseCause) {
        self.pauses.removeAll { $0.cause == cause }
    }

    /// Handles an event, and returns the ending once the run may continue.
    mutating func handle(_ event: RunEvent, _ context: inout RunContext) -> Ending? {
        switch event {
        case .continued(let continuation, _): self.lift(by: continuation, &context)
        case .voted(let step, let vote, _): self.count(vote, at: step, &context)
        case .clockReached: self.passTime(&context)
        case .resumed:
            self.passTime(&context)
            self.note(.repeated, &context)
            for renewal in self.renewals {
                context.ask(for: .openGate(renewal.gate))
            }
        default: break
        }
        guard self.pauses.isEmpty, self.renewals.isEmpty else {
            return nil
        }
        return Ending(
            length: context.now.elapsed(since: self.since),
            answer: self.answer,
            hasHoldExpired: self.hasHoldExpired
        )
    }

    /// Ends the pause because the run is being cancelled.
    mutating func abandon(_ context: inout RunContext) -> Ending {
        self.closeRenewals(&context)
        return Ending(length: context.now.elapsed(since: self.since), answer: nil, isAbandoned: true)
    }

    private mutating func lift(by continuation: Continuation, _ context: inout RunContext) {
        let kind = continuation.kind
        for pause in self.pauses where kind.lifts(pause.cause) {
            if pause.isAboutOneCommand {
                self.answer = kind
            }
            context.acceptedRisks.formUnion(kind == .resume ? pause.risks : [])
            context.track(.lifted(pause.cause))
        }
        self.pauses.removeAll { kind.lifts($0.cause) }
        self.note(.repeated, &context)
    }

    private mutating func passTime(_ context: inout RunContext) {
        let expired = self.pauses.filter { $0.expiresAt.map { context.now >= $0 } == true }
        self.hasHoldExpired = self.hasHoldExpired || expired.contains { $0.cause == .hold }
        self.pauses.removeAll(where: expired.contains)
        if let late = self.renewals.first(where: { context.now >= $0.gate.deadline }) {
            self.fail("the new approval of '\(late.gate.name)' timed out", &context)
        }
        if context.now >= self.nextReminder {
            // One reminder covers those that were missed while no engine was running.
            self.reminders = Int(context.now.elapsed(since: self.since).count / Self.reminderInterval.count)
            self.note(.reminder(self.reminders), &context)
        }
    }

    // MARK: Renewing approvals

    /// Asks again for each approval that is older than its gate's timeout and was given for steps that are still running.
    ///
    /// Only the time of the pause counts towards the age. Returns whether any approval is needed.
    mutating func renewApprovals(before steps: [StepKey], _ context: inout RunContext) -> Bool {
        for index in context.grants.indices {
            let grant = context.grants[index].value
            guard context.now.elapsed(since: max(grant.at, self.since)) > grant.timeout,
                steps.contains(where: { $0.isIn(grant.gate.step.list) })
            else {
                continue
            }
            let gate = context.grants[index].value.renewal(at: context.now, pausedSince: self.since)
            let binding = context.binding
            self.renewals.append(
                ApprovalGate(
                    gate: gate,
                    requester: binding.requestedBy,
                    requesterMayApprove: binding.requesterMayApprove
                )
            )
            context.ask(for: .openGate(gate))
        }
        return !self.renewals.isEmpty
    }

    private mutating func count(_ vote: Vote, at step: StepKey, _ context: inout RunContext) {
        guard let index = self.renewals.firstIndex(where: { $0.gate.step == step }) else {
            return
        }
        let gate = self.renewals[index].gate
        switch self.renewals[index].handle(vote, at: context.now) {
        case .counted(let have): context.note(.voteCounted(step, vote, have: have, needed: gate.needed))
        case .ignored(let refusal): context.note(.ignored(.vote(step, vote.person, refusal)))
        case .granted(let people):
            context.note(.voteCounted(step, vote, have: people.count, needed: gate.needed))
            context.ask(for: .closeGate(step))
            self.renewals.remove(at: index)
            for index in context.grants.indices where context.grants[index].value.renewalKey == step {
                context.grants[index].value.at = context.now
            }
        case .denied(let person): self.fail("\(person) denied the new approval of '\(gate.name)'", &context)
        case .tooLate: self.fail("the new approval of '\(gate.name)' timed out", &context)
        }
    }

    private mutating func fail(_ reason: String, _ context: inout RunContext) {
        self.closeRenewals(&context)
        self.add(Pause(.approval, reason: reason), &context)
    }

    private mutating func closeRenewals(_ context: inout RunContext) {
        for renewal in self.renewals {
            context.ask(for: .closeGate(renewal.gate.step))
        }
        self.renewals = []
    }
}

extension RunContext {
    var isPaused: Bool {
        self.pause != nil
    }

    /// The time until which a job waits for another run's hold: its deadline, or an hour if none lies ahead.
    var endOfJobWait: Instant {
        let deadline = self.plan.deadline.map { self.startedAt + $0 }
        return if let deadline, self.now < deadline { deadline } else { self.now + .minutes(60) }
    }

    mutating func add(_ pause: Pause) {
        var machine = self.pause?.value ?? PauseMachine(since: self.now)
        machine.add(pause, &self)
        self.pause = CopyOnWriteBox(machine)
    }

    /// Returns a start time moved forward by the part of the pause that followed it, so that the pause does not count.
    func excludingPause(from start: Instant) -> Instant {
        min(start + (self.endedPause?.value.length ?? .zero), max(start, self.now))
    }
}
