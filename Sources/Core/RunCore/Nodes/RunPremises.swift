// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// Keeps a run's premises up to date, and finds those that a delayed change has lost.
struct RunPremises: Hashable, Sendable {
    /// The number of guards that are kept, the latest ones, and that of the verified fences.
    private static let guardLimit = 100
    /// The number of lapses that a question names.
    private static let lapseLimit = 10

    /// The guards, the trigger and the evidence; the premise of a stop is in the record of its node.
    private var ofRun: [Premise] = []
    private var count = 0
    /// The changes that have been sent and have not ended.
    var changesInProgress: [FactFreshness.Lane: Change] = [:]
    private var hasWaitedForLock = false
    /// Whether a premise may be altered and not yet probed, so that other events need not look for one.
    private var hasChanges = false
    private var awaitsOperator = false
    private var lastChangeAt = Instant(milliseconds: 0)
    /// The time at which the altered guards are probed, unless another change ends first.
    private(set) var probeAt: Instant?
    /// Set while the run's first change must wait for the daemon's view of the trigger.
    var doubt: TriggerDoubt?

    private mutating func add(_ premise: Premise, _ context: inout RunContext) {
        var premise = premise
        self.count += 1
        premise.number = self.count
        if case .stop(let node) = premise.subject {
            return context.ledger.change(node) { $0.stopCheck = premise }
        }
        let alike = self.ofRun.indices.filter {
            self.ofRun[$0].isGuard == premise.isGuard && !self.ofRun[$0].facts.isEmpty
        }
        if alike.count >= Self.guardLimit {
            self.ofRun.remove(at: alike[0])
        }
        self.ofRun.append(premise)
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
        let subject = Premise.Subject.passed(name: step.planned.name, expression, scopes: context.scopes)
        let (facts, readings) = (context.facts(readBy: expression), context.currentReadings(of: expression))
        if !facts.isEmpty {
            self.add(Premise(subject: subject, step: step.key, facts: facts, checkedAt: context.now), &context)
        }
        var probed = Premise(subject: subject, step: step.key, facts: readings.flatMap(\.reports), nodeFacts: facts)
        probed.probes = readings.map { Premise.Probe(order: $0.order, reading: $0) }
        probed.checkedAt = readings.map(\.answered.at).min()
        probed.isDormant = readings.contains { context.hasChanged(since: $0.answered) }
        probed.alter(probed.isDormant ? probed.nodes : [])
        if !probed.facts.isEmpty {
            self.hasChanges = self.hasChanges || probed.isDormant
            self.add(probed, &context)
        }
    }

    /// Adds the premises of a change that has succeeded, if it is a stop or a fence.
    ///
    /// Unless it has stopped the only service of a node that was serving, it counts once a probe has found it in force.
    mutating func add(stop change: Change, of step: StepMachine, _ context: inout RunContext) {
        let target = change.lane.target
        guard change.effect == .stops || change.effect == .fences else {
            return
        }
        let nodes = change.affected.compactMap { context.inventory[$0] }
        for node in nodes where context.ledger[node.name].isMonitored {
            let traits = context.inventory.traits(of: node)
            let services = node.roles.map { role in traits.first { $0.name == role }?.service ?? role }
            let isCertain = target != nil && change.effect == .stops && context.ledger[node.name].before == .serving
            let isOnlyService = isCertain && !services.isEmpty && services.allSatisfy { $0 == step.planned.service }
            if isOnlyService || context.ledger[node.name].stopCheck == nil {
                var stop = Premise(subject: .stop(node.name), facts: [ProbeReport(target: node.name, facts: [:])])
                (stop.checkedAt, stop.altered) = (context.now, isOnlyService ? [] : [node.name])
                (stop.isLoose, stop.isDormant) = (!isCertain, !isCertain)
                self.add(stop, &context)
            }
        }
        let isSeen = change.effect == .stops && target.map { context.ledger[$0].isMonitored } ?? false
        if !isSeen, let verify = step.planned.acting?.verify,
            let order = ProbeRequest(
                verify.probe,
                targets: [target].compactMap { $0 },
                timeout: .seconds(5),
                maxOutput: step.planned.state.maxOutput,
                context
            )
        {
            var fence = Premise(subject: .verified(name: step.planned.state.words, verify, scopes: context.scopes))
            (fence.facts, fence.checkedAt) = ([ProbeReport(target: target, facts: [:])], context.now)
            fence.probes = [Premise.Probe(order: order)]
            (fence.altered, fence.isLoose, fence.isDormant) = ([target], true, true)
            self.add(fence, &context)
        }
    }

    /// Records a change that may have reached its target.
    mutating func record(_ change: Change, _ context: inout RunContext) {
        (self.lastChangeAt, self.doubt, self.hasChanges) = (context.now, nil, true)
        self.update(&context) { premise, context in
            guard premise?.isApart(from: change, context) == false, var kept = premise.take() else { return }
            switch kept.subject {
            case .trigger: return
            case .passed:
                // The effects of a stop, a start or a promotion spread to other nodes, and take their time.
                let spreads = change.effect != .changes
                guard !spreads || !kept.step.isInIteration(before: change.lane.step) else { return }
                let related = context.inventory.nodes(sharingFateWith: spreads ? change.affected : [])
                let out = Set(related + change.traffic.drained)
                kept.exempt.formUnion(kept.nodes.filter { $0.map(out.contains) ?? false })
                kept.concerned.formUnion(change.concerned.map(Optional.some) + [nil])
                kept.isDormant = kept.isDormant || kept.isOverProbes || spreads
                // The results of one probe are compared with each other, so that none of them can be left out.
                guard kept.isOverProbes ? kept.exempt.isEmpty : !kept.probedNodes.isEmpty else { return }
            case .stop(let node) where kept.isLoose ? change.restored.contains(node) : !context.ledger[node].isKeptDown:
                return
            case .stop, .verified, .evidence: break
            }
            kept.alter(kept.nodes(alteredBy: change))
            premise = kept
        }
    }

    /// Records that a `wait` has passed, with which the author expects the state of its nodes to change.
    mutating func record(waitOn nodes: [NodeName], _ context: inout RunContext) {
        self.hasChanges = true
        self.update(&context) { premise, _ in
            guard let own = premise else { return }
            let awaited = own.nodes.filter { $0.map(nodes.contains) ?? (nodes.isEmpty && own.isGuard) }
            premise?.concerned.formUnion(awaited)
            premise?.alter(own.isOverProbes && !awaited.isEmpty ? own.nodes : awaited)
        }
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
    mutating func acceptLapses(_ context: inout RunContext) {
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
        for (index, own) in self.ofRun.enumerated() where own.isGuard {
            self.ofRun[index].isDoubtful = !own.isExcused && !(own.altered.isEmpty && self.changesInProgress.isEmpty)
        }
        if context.isRepair, !context.hasChanged, context.plan.needsFiringTrigger {
            self.doubt = TriggerDoubt(context)
        }
    }

    private mutating func outdate(keepingEvidence: Bool, _ context: inout RunContext) {
        self.update(&context) { premise, _ in
            guard !keepingEvidence || premise?.subject != .evidence else { return }
            premise?.checkedAt = nil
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

    var consent: Action.Consent {
        var consent = Action.Consent(isMissing: self.ofRun.contains { $0.subject == .evidence })
        consent.hasWaitedForLock = self.hasWaitedForLock
        return consent
    }

    /// Returns the premises that a round must check for a change.
    mutating func request(for change: Change, in round: Int, _ context: inout RunContext) -> [Premise] {
        let time = self.lastChangeAt
        return self.request(in: round, &context) { $0.isDue(for: change, lastChangeAt: time, $1) }
    }

    /// Returns the premises to probe so that the run can tell a later lapse from its own work.
    ///
    /// It probes all as it begins to wait for an operator, and a new stop at once. The guards are probed once the
    /// effects of the last change have had time to show; while a full stop lasts, they wait.
    mutating func requestAltered(in round: Int, awaitsOperator: Bool, _ context: inout RunContext) -> [Premise] {
        let beginsToWait = awaitsOperator && !self.awaitsOperator
        (self.awaitsOperator, self.probeAt) = (awaitsOperator, nil)
        guard awaitsOperator || self.hasChanges else {
            return []
        }
        let holdsNode = !context.ledger.all(.held).isEmpty
        let isJobAtWork = !self.changesInProgress.isEmpty && context.ledger.watched.isEmpty
        let mayProbe = !isJobAtWork && !(holdsNode && context.plan.hasFullStop)
        let settledAt =
            self.lastChangeAt + (holdsNode ? NodeRecord.settlingTime : min(NodeRecord.settlingTime, context.fresh))
        self.update(&context) { premise, _ in
            guard let own = premise, awaitsOperator else { return }
            premise?.mayBeReversed = false
            premise?.round = beginsToWait && own.isDormant ? nil : own.round
        }
        let premises = self.request(in: round, &context) { premise, context in
            guard premise.isGuard, !awaitsOperator else {
                let isUnseen = !premise.altered.isEmpty || premise.facts.allSatisfy(\.facts.isEmpty)
                return isUnseen && premise.round == nil && (awaitsOperator || premise.isDormant)
            }
            return premise.isUnseenGuard && mayProbe && settledAt <= context.now
        }
        self.hasChanges = self.ofRun.contains(where: \.isUnseenGuard)
        self.probeAt = self.hasChanges && mayProbe ? settledAt : nil
        return premises
    }

    private mutating func request(
        in round: Int,
        _ context: inout RunContext,
        where isChosen: (Premise, RunContext) -> Bool
    ) -> [Premise] {
        var all: [Premise] = []
        self.update(&context) { premise, context in
            if let chosen = premise, !chosen.facts.isEmpty, isChosen(chosen, context) {
                premise?.round = round
                all.append(chosen)
            }
        }
        return all
    }

    /// Takes the answer of the monitors, or that of the probe of one premise.
    mutating func judge(_ reports: [ProbeReport], of round: Int, about number: Int?, _ context: inout RunContext) {
        let byNode = Dictionary(reports.map { ($0.target, $0) }) { $1 }
        let changes = Array(self.changesInProgress.values)
        let ofNodes = self.ofRun.filter { $0.isGuard && !$0.isOverProbes }
        self.update(&context) { premise, context in
            if let own = premise, number == (own.probes.isEmpty ? nil : own.number) {
                premise?.nodeFacts =
                    own.isOverProbes ? ofNodes.last { $0.step == own.step }?.facts ?? own.nodeFacts : []
                premise?.judge(reports, byNode: byNode, of: round, during: changes, context)
            }
        }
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
