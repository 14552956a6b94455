// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// The obligations that were true once, and must still be true for a delayed change.
struct Conditions: Hashable, Sendable {
    private struct Guard: Hashable, Sendable {
        let name: String
        let expression: Expression
        let scopes: [Scope]
    }

    private enum Subject: Hashable, Sendable {
        /// An `ensure` over the facts of nodes holds.
        case passed(Guard)
        /// A node that the run has stopped is not serving.
        case stop(NodeName)
        /// The run's trigger still fires.
        case trigger
        /// No pause or outage has outdated the evidence on which the run began without an approval.
        case evidence
    }

    private struct Entry: Hashable, Sendable {
        let subject: Subject
        var step = StepKey("")
        /// The facts of its nodes when it was last seen true.
        var facts: [ProbeReport] = []
        /// The time of that, or `nil` if the run has been paused or interrupted since.
        var checkedAt: Instant?
        /// The nodes whose facts the run itself may have altered since.
        ///
        /// They cannot make it false.
        var altered: Set<NodeName> = []
        /// The last round that was asked to check it, or `nil` if it has been altered since.
        var round: Int?
        /// The reason that its last check failed.
        var lapse: String?
        /// Whether it is a stop that an undeclared start may have reversed since the run last waited for an operator.
        var mayBeReversed = false

        var nodes: [NodeName] { self.facts.compactMap(\.target) }

        var isGuard: Bool {
            if case .passed = self.subject { true } else { false }
        }

        /// Returns those of its nodes that a change may alter: all of them, unless it is a plain change of known nodes.
        func nodes(alteredBy change: Change) -> [NodeName] {
            guard self.isGuard else {
                return self.nodes.filter(change.restored.contains)
            }
            return change.effect != .changes || change.concerned.isEmpty
                ? self.nodes : self.nodes.filter(change.concerned.contains)
        }
    }

    /// The number of guards that are kept, the latest ones.
    private static let guardLimit = 100
    /// The number of lapses that a question names.
    private static let lapseLimit = 10

    private var entries: [Entry] = []
    private var changesInProgress: [FactFreshness.Lane: Change] = [:]
    /// The latest reasons to pause that an operator has accepted.
    private var accepted: [String] = []
    private var hasWaitedForLock = false
    private var lastChangeAt = Instant(milliseconds: 0)
    /// Set while the run's first change must wait for the daemon's view of the trigger.
    var doubt: TriggerDoubt?

    // MARK: Recording

    mutating func begin(_ context: RunContext) {
        if context.isTriggered, context.binding.isScheduled != true {
            self.entries.append(Entry(subject: .trigger, checkedAt: self.doubt == nil ? context.now : nil))
        }
        if context.binding.onEvidence != nil {
            self.entries.append(Entry(subject: .evidence, checkedAt: context.now))
        }
    }

    mutating func add(guard expression: Expression, of step: StepMachine, _ context: RunContext) {
        let facts = context.facts(readBy: expression)
        guard !facts.isEmpty else {
            return
        }
        if self.entries.count(where: \.isGuard) >= Self.guardLimit,
            let oldest = self.entries.firstIndex(where: \.isGuard)
        {
            self.entries.remove(at: oldest)
        }
        let passed = Guard(
            name: step.planned.state.words,
            expression: expression,
            scopes: context.scopes
        )
        self.entries.append(Entry(subject: .passed(passed), step: step.key, facts: facts, checkedAt: context.now))
    }

    /// Adds a stop.
    ///
    /// Unless it is that of the node's only service, it counts once the node has been seen down.
    mutating func add(stopOf service: String?, on node: Node, _ context: RunContext) {
        let traits = context.inventory.traits(of: node)
        let isOnlyService =
            !node.roles.isEmpty
            && node.roles.allSatisfy { role in service == traits.first { $0.name == role }?.service ?? role }
        guard isOnlyService || !self.entries.contains(where: { $0.subject == .stop(node.name) }) else {
            return
        }
        var entry = Entry(
            subject: .stop(node.name),
            facts: [ProbeReport(target: node.name, facts: [:])],
            checkedAt: context.now
        )
        entry.altered = isOnlyService ? [] : [node.name]
        self.entries.removeAll { $0.subject == entry.subject }
        self.entries.append(entry)
    }

    mutating func begin(_ change: Change) {
        self.changesInProgress[change.lane] = change
    }

    mutating func end(_ lane: FactFreshness.Lane) {
        self.changesInProgress[lane] = nil
    }

    /// Records a change that may have reached its target.
    mutating func record(_ change: Change, _ context: RunContext) {
        (self.lastChangeAt, self.doubt) = (context.now, nil)
        self.entries.removeAll { entry in
            switch entry.subject {
            // The effects of a stop, a start or a promotion spread to other nodes, and take their time.
            case .passed: change.effect != .changes
            case .stop(let node): !context.stopped.keepsDown(node)
            case .trigger: true
            case .evidence: false
            }
        }
        self.alter { $0.nodes(alteredBy: change) }
    }

    /// Records that a `wait` has passed, with which the author expects the state of its nodes to change.
    mutating func record(waitOn nodes: [NodeName]) {
        self.alter { $0.nodes.filter(nodes.contains) }
    }

    private mutating func alter(_ nodes: (Entry) -> [NodeName]) {
        for index in self.entries.indices {
            if case let nodes = nodes(self.entries[index]), !nodes.isEmpty {
                self.entries[index].altered.formUnion(nodes)
                self.entries[index].round = nil
            }
        }
    }

    /// Lets further plain changes pass the stop of a node that this one may start.
    mutating func allowReturn(of node: NodeName) {
        for index in self.entries.indices where self.entries[index].subject == .stop(node) {
            self.entries[index].mayBeReversed = true
        }
    }

    /// Forgets the stop of a node that the run itself has brought back.
    mutating func dropStop(of node: NodeName) {
        self.entries.removeAll { $0.subject == .stop(node) }
    }

    /// Forgets the guards, because an operator may have changed their nodes on purpose.
    mutating func dropGuards() {
        self.entries.removeAll(where: \.isGuard)
    }

    /// Records that an operator has approved the run, which then no longer rests on its evidence.
    mutating func dropEvidence() {
        self.entries.removeAll { $0.subject == .evidence }
    }

    /// Records that an operator goes on although some conditions no longer hold.
    mutating func acceptLapses(shownAs reason: String) {
        self.accepted = self.accepted.suffix(Self.lapseLimit) + [reason]
        self.entries.removeAll { $0.lapse != nil }
        self.dropEvidence()
    }

    /// Makes the next change check every condition.
    ///
    /// A wait for a lock keeps the evidence, or the second of two unattended repairs would always need an operator.
    mutating func outdate(after cause: PauseCause) {
        self.hasWaitedForLock = self.hasWaitedForLock || cause == .lock
        for index in self.entries.indices where cause != .lock || self.entries[index].subject != .evidence {
            self.entries[index].checkedAt = nil
        }
    }

    /// Records that no engine may have driven the run for longer than its facts stay fresh.
    mutating func recordOutage(_ context: RunContext) {
        let hasBegun = context.hasChanged || !self.changesInProgress.isEmpty
        // Begun work is finished on the evidence that it began with.
        for index in self.entries.indices where !hasBegun || self.entries[index].subject != .evidence {
            self.entries[index].checkedAt = nil
        }
        if context.isTriggered, context.binding.isScheduled != true, !context.hasChanged,
            context.plan.needsFiringTrigger
        {
            self.doubt = TriggerDoubt(context)
        }
    }

    /// Ends the wait for the daemon's view of the trigger if it is over, and returns whether it did.
    mutating func endReassessment(_ context: RunContext) -> Bool {
        guard let doubt = self.doubt, doubt.end.map({ $0 <= context.now }) == true || context.isTriggerResolved else {
            return false
        }
        if case .condition = doubt, let index = self.entries.firstIndex(where: { $0.subject == .trigger }) {
            self.entries[index].lapse = "the daemon has not found its trigger true again"
        }
        self.doubt = nil
        return true
    }

    // MARK: Checking

    func consent(_ context: RunContext) -> Action.Consent {
        var consent = Action.Consent(
            isMissing: self.entries.contains { $0.subject == .evidence },
            questions: context.grants.map(\.value.gate.message) + self.accepted
        )
        consent.hasWaitedForLock = self.hasWaitedForLock
        return consent
    }

    /// Returns the entries that a change must check: those that apply to it, and are older than `fresh`.
    ///
    /// The time of the run's own changes counts only for the guards of a takedown, so that a job does not probe as it works.
    private func due(for change: Change, _ context: RunContext) -> [Int] {
        self.entries.indices.filter { index in
            let entry = self.entries[index]
            let step = change.lane.step
            let isReliedOn = change.needsStop && change.affected.contains { entry.subject == .stop($0) }
            guard !change.isCompletion || isReliedOn, !entry.step.isInIteration(before: step),
                !step.isInIteration(before: entry.step)
            else {
                return false
            }
            guard let checkedAt = entry.checkedAt, entry.lapse == nil else {
                return true
            }
            guard !entry.mayBeReversed || change.effect != .changes else {
                return false
            }
            let since = entry.isGuard && !change.removed.isEmpty ? checkedAt : max(checkedAt, self.lastChangeAt)
            return context.now.elapsed(since: since) > context.fresh
        }
    }

    /// Returns the nodes that a round must probe for a change.
    mutating func request(for change: Change, in round: Int, _ context: RunContext) -> [NodeName] {
        self.request(self.due(for: change, context), in: round)
    }

    /// Returns the nodes that show whether the conditions have survived the run's own changes.
    ///
    /// The run probes them as it begins to wait for an operator, so that it can tell a later lapse from its own work.
    mutating func requestAltered(in round: Int) -> [NodeName] {
        for index in self.entries.indices {
            self.entries[index].mayBeReversed = false
        }
        let altered = self.entries.indices.filter { !self.entries[$0].altered.isEmpty && self.entries[$0].round == nil }
        return self.request(altered, in: round)
    }

    private mutating func request(_ indices: [Int], in round: Int) -> [NodeName] {
        for index in indices where !self.entries[index].facts.isEmpty {
            self.entries[index].round = round
        }
        return indices.flatMap { self.entries[$0].nodes }
    }

    mutating func judge(_ reports: [ProbeReport], of round: Int, _ context: RunContext) {
        let byNode = Dictionary(reports.map { ($0.target, $0) }) { $1 }
        for (index, var entry) in self.entries.enumerated() where entry.round != nil {
            // A later request may have replaced that for this round, whose answer its command still waits for.
            let facts = entry.facts.compactMap { byNode[$0.target] }
            guard entry.round.map({ $0 >= round }) == true, facts.count == entry.facts.count else {
                continue
            }
            entry.lapse = Self.lapse(of: entry.subject, given: facts, context)
            if entry.lapse == nil {
                (entry.facts, entry.altered) = (facts, entry.round == round ? [] : entry.altered)
            } else {
                let altered = entry.altered.union(self.changesInProgress.values.flatMap(entry.nodes(alteredBy:)))
                let unaltered = zip(entry.facts, facts).map { old, new in
                    new.target.map(altered.contains) == true ? old : new
                }
                if Self.lapse(of: entry.subject, given: unaltered, context) == nil {
                    entry.lapse = nil
                }
            }
            entry.checkedAt = entry.lapse == nil ? context.now : entry.checkedAt
            self.entries[index] = entry
        }
    }

    private static func lapse(of subject: Subject, given facts: [ProbeReport], _ context: RunContext) -> String? {
        switch subject {
        case .passed(let passed):
            var context = context.withoutObservations
            context.scopes = passed.scopes
            context.observe(facts)
            switch context.verdict(on: passed.expression) {
            case .holds: return nil
            case .fails:
                return "the check '\(passed.name)' now fails: \(context.explanation(ofFalse: passed.expression))"
            case .unknown(let reason): return "the check '\(passed.name)' now has no result: \(reason)"
            }
        case .stop(let node):
            return facts.first?.health == .serving ? "\(node), which it stopped, is serving again" : nil
        case .trigger, .evidence: return nil
        }
    }

    /// Forgets the stops that an undo relies on and that no longer hold, and returns their nodes.
    mutating func takeLapsedStops(of change: Change) -> [NodeName] {
        let nodes = change.affected.filter { node in
            change.needsStop && self.entries.contains { $0.subject == .stop(node) && $0.lapse != nil }
        }
        for node in nodes {
            self.dropStop(of: node)
        }
        return nodes
    }

    /// Returns the pause for a change whose conditions have lapsed, once its round has been answered.
    func question(before change: Change, _ context: RunContext) -> Pause? {
        let lapses = self.due(for: change, context).map { self.entries[$0] }.compactMap { entry -> String? in
            switch entry.subject {
            case .trigger
            where context.isTriggerResolved && self.changesInProgress.isEmpty && context.plan.needsFiringTrigger:
                "its trigger has resolved"
            case .evidence where entry.checkedAt == nil: "the evidence for a repair without an approval is out of date"
            default: entry.lapse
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
