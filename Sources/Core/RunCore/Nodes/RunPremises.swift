// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// Keeps a run's premises up to date, and finds those that a delayed change has lost.
struct RunPremises: Hashable, Sendable {
    /// The number of guards that are kept, the latest ones.
    private static let guardLimit = 100
    /// The number of lapses that a question names.
    private static let lapseLimit = 10

    /// The guards, the trigger and the evidence; the premise of a stop is in the record of its node.
    private var ofRun: [Premise] = []
    private var count = 0
    /// The changes that have been sent and have not ended.
    var changesInProgress: [FactFreshness.Lane: Change] = [:]
    /// The latest reasons to pause that an operator has accepted.
    private var accepted: [String] = []
    private var hasWaitedForLock = false
    private var lastChangeAt = Instant(milliseconds: 0)
    /// Set while the run's first change must wait for the daemon's view of the trigger.
    var doubt: TriggerDoubt?

    private mutating func add(_ premise: Premise, _ context: inout RunContext) {
        var premise = premise
        self.count += 1
        premise.number = self.count
        if case .stop(let node) = premise.subject {
            context.ledger.change(node) { $0.stopCheck = premise }
        } else {
            self.ofRun.append(premise)
        }
    }

    /// Changes each premise; `body` removes one by setting it to `nil`.
    private mutating func update(_ context: inout RunContext, _ body: (inout Premise?, RunContext) -> Void) {
        func updated(_ premise: Premise?, _ context: RunContext) -> Premise? {
            var premise = premise
            body(&premise, context)
            return premise
        }
        self.ofRun = self.ofRun.compactMap { updated($0, context) }
        for node in context.ledger.all(.mustStayStopped) {
            if case let premise = updated(node.stopCheck, context), premise != node.stopCheck {
                context.ledger.change(node.name) { $0.stopCheck = premise }
            }
        }
    }

    // MARK: Recording

    mutating func begin(_ context: inout RunContext) {
        if context.isRepair {
            self.add(Premise(subject: .trigger, checkedAt: self.doubt == nil ? context.now : nil), &context)
        }
        if context.binding.onEvidence != nil {
            self.add(Premise(subject: .evidence, checkedAt: context.now), &context)
        }
    }

    mutating func add(guard expression: Expression, of step: StepMachine, _ context: inout RunContext) {
        let facts = context.facts(readBy: expression)
        guard !facts.isEmpty else {
            return
        }
        if self.ofRun.count(where: \.isGuard) >= Self.guardLimit, let oldest = self.ofRun.firstIndex(where: \.isGuard) {
            self.ofRun.remove(at: oldest)
        }
        let subject = Premise.Subject.passed(name: step.planned.state.words, expression, scopes: context.scopes)
        self.add(Premise(subject: subject, step: step.key, facts: facts, checkedAt: context.now), &context)
    }

    /// Adds a stop.
    ///
    /// Unless it is that of the node's only service, it counts once the node has been seen down.
    mutating func add(stopOf service: String?, on node: Node, _ context: inout RunContext) {
        let traits = context.inventory.traits(of: node)
        let isOnlyService =
            !node.roles.isEmpty
            && node.roles.allSatisfy { role in service == traits.first { $0.name == role }?.service ?? role }
        guard isOnlyService || context.ledger[node.name].stopCheck == nil else {
            return
        }
        var stop = Premise(subject: .stop(node.name), facts: [ProbeReport(target: node.name, facts: [:])])
        (stop.checkedAt, stop.altered) = (context.now, isOnlyService ? [] : [node.name])
        self.add(stop, &context)
    }

    /// Records a change that may have reached its target.
    mutating func record(_ change: Change, _ context: inout RunContext) {
        (self.lastChangeAt, self.doubt) = (context.now, nil)
        self.update(&context) { premise, context in
            switch premise?.subject {
            // The effects of a stop, a start or a promotion spread to other nodes, and take their time.
            case .passed where change.effect != .changes, .trigger: premise = nil
            case .stop(let node) where !context.ledger[node].isKeptDown: premise = nil
            default: premise.map { premise?.alter($0.nodes(alteredBy: change)) }
            }
        }
    }

    /// Records that a `wait` has passed, with which the author expects the state of its nodes to change.
    mutating func record(waitOn nodes: [NodeName], _ context: inout RunContext) {
        self.update(&context) { premise, _ in premise.map { premise?.alter($0.nodes.filter(nodes.contains)) } }
    }

    /// Forgets the guards, because an operator may have changed their nodes on purpose.
    mutating func dropGuards() {
        self.ofRun.removeAll(where: \.isGuard)
    }

    /// Records that an operator has approved the run, which then no longer rests on its evidence.
    mutating func dropEvidence() {
        self.ofRun.removeAll { $0.subject == .evidence }
    }

    /// Records that an operator goes on although some premises no longer hold.
    mutating func acceptLapses(shownAs reason: String, _ context: inout RunContext) {
        self.accepted = self.accepted.suffix(Self.lapseLimit) + [reason]
        self.update(&context) { premise, _ in premise = premise?.lapse == nil ? premise : nil }
        self.dropEvidence()
    }

    /// Makes the next change check every premise.
    ///
    /// A wait for a lock keeps the evidence, or the second of two unattended repairs would always need an operator.
    mutating func outdate(after cause: PauseCause, _ context: inout RunContext) {
        self.hasWaitedForLock = self.hasWaitedForLock || cause == .lock
        self.outdate(keepingEvidence: cause == .lock, &context)
    }

    /// Records that no engine may have driven the run for longer than its facts stay fresh.
    mutating func recordOutage(_ context: inout RunContext) {
        // Begun work is finished on the evidence that it began with.
        self.outdate(keepingEvidence: context.hasChanged || !self.changesInProgress.isEmpty, &context)
        if context.isRepair, !context.hasChanged, context.plan.needsFiringTrigger {
            self.doubt = TriggerDoubt(context)
        }
    }

    private mutating func outdate(keepingEvidence: Bool, _ context: inout RunContext) {
        self.update(&context) { premise, _ in
            if !keepingEvidence || premise?.subject != .evidence {
                premise?.checkedAt = nil
            }
        }
    }

    /// Ends the wait for the daemon's view of the trigger if it is over, and returns whether it did.
    mutating func endReassessment(_ context: RunContext) -> Bool {
        guard let doubt = self.doubt, doubt.isOver(at: context.now) || context.isTriggerResolved else {
            return false
        }
        if case .condition = doubt, let index = self.ofRun.firstIndex(where: { $0.subject == .trigger }) {
            self.ofRun[index].lapse = "the daemon has not found its trigger true again"
        }
        self.doubt = nil
        return true
    }

    // MARK: Checking

    func consent(_ context: RunContext) -> Action.Consent {
        var consent = Action.Consent(
            isMissing: self.ofRun.contains { $0.subject == .evidence },
            questions: context.grants.map(\.value.gate.message) + self.accepted
        )
        consent.hasWaitedForLock = self.hasWaitedForLock
        return consent
    }

    /// Returns the nodes that a round must probe for a change.
    mutating func request(for change: Change, in round: Int, _ context: inout RunContext) -> [NodeName] {
        self.request(in: round, &context) { [time = self.lastChangeAt] in $0.isDue(for: change, lastChangeAt: time, $1)
        }
    }

    /// Returns the nodes that show whether the premises have survived the run's own changes.
    ///
    /// The run probes them as it begins to wait for an operator, so that it can tell a later lapse from its own work.
    mutating func requestAltered(in round: Int, _ context: inout RunContext) -> [NodeName] {
        self.update(&context) { premise, _ in premise?.mayBeReversed = false }
        return self.request(in: round, &context) { premise, _ in !premise.altered.isEmpty && premise.round == nil }
    }

    private mutating func request(
        in round: Int,
        _ context: inout RunContext,
        where isChosen: (Premise, RunContext) -> Bool
    ) -> [NodeName] {
        var nodes: [NodeName] = []
        self.update(&context) { premise, context in
            if let chosen = premise, !chosen.facts.isEmpty, isChosen(chosen, context) {
                premise?.round = round
                nodes += chosen.nodes
            }
        }
        return nodes
    }

    mutating func judge(_ reports: [ProbeReport], of round: Int, _ context: inout RunContext) {
        let (byNode, changes) = (
            Dictionary(reports.map { ($0.target, $0) }) { $1 }, Array(self.changesInProgress.values)
        )
        self.update(&context) { premise, context in premise?.judge(byNode, of: round, during: changes, context) }
    }

    /// Returns the pause for a change whose premises have lapsed, once its round has been answered.
    func question(before change: Change, _ context: RunContext) -> Pause? {
        let all = self.ofRun + context.ledger.all(.mustStayStopped).compactMap(\.stopCheck)
        let due = all.filter { $0.isDue(for: change, lastChangeAt: self.lastChangeAt, context) }
        let lapses = due.sorted { $0.number < $1.number }.compactMap { premise -> String? in
            switch premise.subject {
            case .trigger
            where context.isTriggerResolved && self.changesInProgress.isEmpty && context.plan.needsFiringTrigger:
                "its trigger has resolved"
            case .evidence where premise.checkedAt == nil:
                "the evidence for a repair without an approval is out of date"
            default: premise.lapse
            }
        }
        guard !lapses.isEmpty else {
            return nil
        }
        let more = lapses.count > Self.lapseLimit ? ["and \(lapses.count - Self.lapseLimit) more"] : []
        let isObsolete = context.isTriggered && !context.hasChanged && self.changesInProgress.isEmpty
        let reason = "after the delay, " + (lapses.prefix(Self.lapseLimit) + more).joined(separator: "; ")
        return Pause(isObsolete ? .obsolete : .changed, reason: reason)
    }
}
