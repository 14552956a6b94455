// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Everything that a run relies on: the guards that it has passed, the stops that must hold, and the nodes that must serve again.
///
/// It keeps nothing about single nodes, but reads and writes their records in the ``NodeLedger``. Each change and the
/// run's ending need its clearance, for which it probes the nodes' own monitors:
///
/// ```
///     probe ──▶ a peer is missing? ──no──▶ a premise has lapsed?   ──no──▶ clear
///       ▲            │ yes                          └ yes ──▶ ask
///       └── back ◀── wait ──its time is up──▶ refuse, or ask if the author's check has passed
/// ```
struct Obligations: Hashable, Sendable {
    /// The progress of one clearance.
    struct Check: Hashable, Sendable {
        var lane = Obligations.ending
        /// The round whose answer it needs.
        var round: Int
        /// Whether it has waited since that round, which must then be repeated.
        var hasWaited = false
        /// Whether that round has left out the earlier nodes, because a wait was likely.
        var isPartial = false
        var isRepeated = false
        /// Whether the nodes that failed one probe were probed again at once.
        var hasProbedAgain = false
        /// The nodes that it last waited for, which an operator may accept.
        var awaited: [NodeName] = []
        /// The nodes of the change's machines, whose health beforehand it needs.
        var own: [NodeName] = []
        /// Whether the run has said which monitor it waits for.
        var hasNamedMonitor = false
    }

    enum Question: Hashable, Sendable {
        case none
        /// With `isAboutLoop`, it asks whether the nodes may stay down, and otherwise whether they are back.
        case open(about: [NodeName], until: Instant, isAboutLoop: Bool)
        case unanswered
    }

    /// The time that an operator has to say whether a node is back.
    private static let answerTime = Milliseconds.minutes(30)
    static let ending = FactFreshness.Lane(step: StepKey("the run"), target: nil)

    var premises = RunPremises()
    var reversals = Reversals()
    /// The nodes of the runbook's `full_stop`, on which any other node may depend.
    var fullStop: Set<NodeName> = []
    var rounds = ProbeRounds()
    var rest: Rest?
    var checks: [FactFreshness.Lane: Check] = [:]
    /// The iterations whose first change has been sent.
    var begunIterations: Set<StepKey> = []
    var question = Question.none
    /// The targets that must still be probed before the first change.
    var survey: [NodeName] = []
    /// Whether a step of the plan takes nodes down or drains them.
    ///
    /// Other runs watch no node.
    var hasTakedowns = false
    var lastDrivenAt = Instant(milliseconds: 0)
    var hasNews = false
    /// The operator who has cancelled the last wait, after which the ending needs only its round of probes.
    var canceller: PersonName?

    /// Decides about a step's command for one target; `isNew` is `false` if the last answer was to wait.
    mutating func clearance(
        on target: NodeName?,
        _ step: StepMachine,
        isNew: Bool,
        _ context: inout RunContext
    ) -> Clearance {
        guard let change = Change(on: target, by: step, context) else {
            return .clear
        }
        var check = (isNew ? nil : self.checks[change.lane]) ?? self.probe(for: change, isRepeated: false, &context)
        defer { self.checks[change.lane] = check }
        while self.rounds.answered >= check.round {
            if self.awaitsSecondProbe(before: change, in: &check, context) {
                return .wait
            }
            self.reportSurvey(before: change, keeping: check.own + self.checks.values.flatMap(\.own), &context)
            if self.needsPeers(change) {
                if let clearance = self.decideReturns(before: change, mayWait: true, in: &check, &context) {
                    return clearance
                }
                // The rollback of the others does not wait for a node that it has given up, or has not reached.
                let missing = context.ledger.missing.filter {
                    if case .downBeforehand = $0.work?.withholding { return false }
                    return !(change.isCompletion && $0.isBystander)
                }
                if case let peers = self.peers(of: change, among: missing, in: context.ledger), !peers.isEmpty {
                    return self.expect(peers, in: &check, &context)
                } else if let clearance = self.decideRelapses(before: change, in: &check, context) {
                    return clearance
                }
            }
            if self.premises.doubt != nil, !change.isCompletion {
                // A held node fires no trigger, so an attempt that the outage kept from being sent must hold none.
                context.withdrawDrains(by: step.key, through: target)
                self.record(.notSent(to: target, step), &context)
                self.premises.doubt?.beginWait(context)
                let reason = "the daemon is checking whether the trigger still fires"
                return self.wait(reason, in: &check, &context)
            }
            // One lost probe must not excuse a node.
            let hasLostProbe = context.ledger.machines(of: change.removed).contains { $0.before == .unknown }
            guard check.hasWaited || check.isPartial || hasLostProbe && !check.isRepeated else {
                self.clear(change, &context)
                // An undo asks by itself if the stop that it relies on no longer holds.
                for node in change.affected where change.needsStop && context.ledger[node].stopCheck?.lapse != nil {
                    context.ledger.change(node) { $0.stopCheck = nil }
                    context.ledger[workOn: node].doubtful.insert(.stop)
                }
                return .clear
            }
            check = self.probe(for: change, isRepeated: true, &context)
        }
        return .wait
    }

    /// Returns the question to ask instead of sending a cleared command.
    ///
    /// It comes after `require`, so that the author's own route for a changed cluster is taken first.
    func question(before act: inout Action, of step: StepMachine, _ context: inout RunContext) -> Pause? {
        act.consent = [.starts, .restarts].contains(act.effectClass) ? self.premises.consent : nil
        // A Kafka server that does not serve yet may be recovering its logs.
        if let node = act.target.flatMap({ context.inventory[$0] }), !node.isKafkaServer, context.plan.yieldsLocks {
            act.consent?.isNodeDown = context.ledger[node.name].before == .down
        }
        return Change(on: act.target, by: step, context).flatMap { self.premises.question(before: $0, context) }
    }

    /// Whether a change can cost capacity, which a start or a return cannot.
    func mayHarm(_ change: Change) -> Bool {
        self.hasTakedowns && (!change.removed.isEmpty || change.restored.isEmpty)
    }

    /// Whether a change waits for the peers of its nodes: a takedown, a drain, or the first change of an iteration.
    ///
    /// One with a suspected effect waits only for the damage of such changes.
    func needsPeers(_ change: Change) -> Bool {
        if let iteration = change.lane.step.iteration, !self.begunIterations.contains(iteration) {
            return self.mayHarm(change)
        }
        return self.mayHarm(change) && (!change.removed.isEmpty || change.suspectedEffect != nil)
    }

    mutating func clearance(toEndAs outcome: RunOutcome, isNew: Bool, _ context: inout RunContext) -> Clearance {
        if case .open = self.question, context.isPaused, !outcome.isEarly {
            return .wait
        }
        self.dismissBystanders(&context)
        guard outcome != .cancelled || context.isRollingBack else {
            return .clear
        }
        if isNew {
            // The ending must not overlook the return of the last nodes.
            self.reversals.trials = [:]
        }
        var check = self.checks[Self.ending] ?? self.probe(toEndAs: outcome, &context)
        defer { self.checks[Self.ending] = check }
        while self.rounds.answered >= check.round {
            let mayWait = !outcome.isEarly && self.canceller == nil
            if let clearance = self.decideReturns(before: nil, mayWait: mayWait, in: &check, &context) {
                return clearance
            }
            self.abandonWaits(&context)
            let missing = context.ledger.missing.filter {
                outcome.isEarly ? $0.state == .awaited : $0.state != .unconfirmed
            }
            if !missing.isEmpty {
                return self.expect(missing, in: &check, &context)
            }
            guard check.hasWaited, !outcome.isEarly else {
                return .clear
            }
            check = self.probe(toEndAs: outcome, &context)
        }
        return .wait
    }

    func awaitedNodes(_ context: RunContext) -> [NodeName] {
        Set(self.checks.values.flatMap(\.awaited)).sorted().filter {
            context.ledger[$0].state == .awaited || self.isOnTrial(context.ledger[$0])
        }
    }

    /// Gives up the awaited nodes if the last wait was cancelled.
    func abandonWaits(_ context: inout RunContext) {
        guard let person = self.canceller else {
            return
        }
        for node in context.ledger.missing where node.state == .awaited || node.state == .unchecked {
            context.ledger.update(node.name) { ($0.state, $0.problem) = (.overdue, "\(person) cancelled the wait") }
        }
    }

    private mutating func expect(
        _ missing: [NodeRecord],
        in check: inout Check,
        _ context: inout RunContext
    ) -> Clearance {
        let names = missing.map(\.name)
        let pending = missing.filter { $0.state == .awaited || $0.state == .unchecked }
        guard pending.isEmpty || missing.contains(where: { $0.state == .unreversed }) else {
            for node in pending where node.state == .unchecked {
                context.ledger.update(node.name) { [now = context.now] in
                    $0.extendWait(by: NodeRecord.settlingTime, at: now)
                }
                self.rounds.want([node.name])
            }
            let first = pending[0]
            let problem = names.count == 1 ? first.problem : "\(first.name): \(first.problem)"
            var reason = "\(names.abbreviatedList) must be back first (\(problem))"
            check.awaited = pending.map(\.name)
            // A replica that is catching up needs time, and no advice to go on without it.
            if first.problem.hasPrefix(first.problemLead) {
                reason +=
                    first.hasPassedCheck
                    ? ", although the runbook's own check passed. A corrected monitor counts" : ""
                reason += ". To go on without waiting: selfheal resume \(context.binding.run) --skip"
                if !check.hasNamedMonitor {
                    (check.hasWaited, check.hasNamedMonitor) = (false, true)
                }
            }
            return self.wait(reason, in: &check, &context)
        }
        let complaint = self.complaint(about: missing, context)
        guard missing.allSatisfy(\.isQuestion), self.question != .unanswered, !context.wasCancelled else {
            return .refuse(complaint)
        }
        check.hasWaited = true
        return self.ask(complaint, about: names, isAboutLoop: false, at: context.now)
    }

    mutating func ask(_ text: String, about nodes: [NodeName], isAboutLoop: Bool, at now: Instant) -> Clearance {
        self.question = .open(about: nodes, until: now + Self.answerTime, isAboutLoop: isAboutLoop)
        return .ask(
            Pause(.unconfirmed, reason: "\(text). Without an answer within \(Self.answerTime), the run escalates")
        )
    }

    func wait(_ reason: String, in check: inout Check, _ context: inout RunContext) -> Clearance {
        if !check.hasWaited {
            context.note(.waiting(check.lane.step, check.lane.target, reason: reason))
        }
        check.hasWaited = true
        return .wait
    }

    /// Describes the first of some missing nodes, and names the others.
    private func complaint(about missing: [NodeRecord], _ context: RunContext) -> String {
        let first = missing.first { $0.state == .unreversed } ?? missing[0]
        let others = missing.map(\.name).filter { $0 != first.name }
        return first.complaint(at: context.now) + (others.isEmpty ? "" : "; also missing: \(others.abbreviatedList)")
    }

    /// Ends the run's obligations, and returns the reason that it must escalate, if there is one.
    mutating func close(as outcome: RunOutcome, _ context: inout RunContext) -> (step: StepKey, reason: String)? {
        for node in context.ledger.all(.open) {
            // No further takedown depends on the last voter's restart, so it is only named.
            if node.state == .unconfirmed, !outcome.isEarly {
                context.ledger.update(node.name) { $0.state = .unverifiable }
            }
            if !context.ledger[node.name].isMissing {
                context.releaseStarted(node.name)
            }
        }
        if outcome == .failed, self.question == .unanswered {
            return (StepKey(context.failedStep), context.reason)
        }
        guard !outcome.isEarly, case let missing = context.ledger.missing, let first = missing.first else {
            return nil
        }
        return (first.takedown.step, self.complaint(about: missing, context))
    }

    func nodes(that standing: NodeStanding, _ context: RunContext) -> [NodeName] {
        context.ledger.watched.filter { standing.includes($0, in: context.binding) }.map(\.name).sorted()
    }
}
