// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// Something that was true once, and must still be true for a delayed change.
struct Premise: Hashable, Sendable {
    enum Subject: Hashable, Sendable {
        /// An `ensure` holds, with the facts of its nodes or with the results of its ``probes``.
        case passed(name: String, Expression, scopes: [Scope])
        /// A node that the run has stopped is not serving, and does not answer again.
        case stop(NodeName)
        /// The `verify` of a fence, or of a stop that no monitor sees, still passes.
        case verified(name: String, Verify, scopes: [Scope])
        /// The run's trigger still fires.
        case trigger
        /// No pause or outage has outdated the evidence on which the run began without an approval.
        case evidence
    }

    struct Probe: Hashable, Sendable {
        let order: ProbeRequest
        /// The `probe` step that it repeats, if it belongs to a guard.
        var reading: ProbeReading?
    }

    let subject: Subject
    /// Its place among the run's premises.
    var number = 0
    var step = StepKey("")
    /// The facts of its nodes when it was last seen true.
    var facts: [ProbeReport] = []
    /// The time of that, or `nil` if the run has been paused or interrupted since.
    var checkedAt: Instant?
    /// The probes that check it, whose reports are its facts in this order; empty if the monitors do.
    var probes: [Probe] = []
    /// The latest facts of the nodes that a guard over probes also reads, which have a premise of their own.
    var nodeFacts: [ProbeReport] = []
    /// The nodes whose facts the run itself may have altered since; they cannot make it false.
    var altered: Set<NodeName?> = []
    /// Those of them that a change or a wait was about; no other node has stopped serving by the run's own work.
    var concerned: Set<NodeName?> = []
    /// The nodes of a guard that the run has since taken out, started or promoted; they keep their earlier facts for good.
    var exempt: Set<NodeName?> = []
    /// Whether a change may have had effects on all its nodes, and no probe has found it true since.
    var isDormant = false
    /// Whether its last probe has found it false, and only the run's own changes explain that.
    var isExcused = false
    /// Whether an outage has kept the run from seeing what its changes did to it, so that they excuse nothing.
    var isDoubtful = false
    /// Whether it is a stop that a plain change may reverse without the run noticing; that change then alters it.
    var isLoose = false
    /// The last round that was asked to check it, or `nil` if it has been altered since.
    var round: Int?
    /// The reason that its last check failed.
    var lapse: String?
    /// Whether it is a stop that an undeclared start may have reversed since the run last waited for an operator.
    var mayBeReversed = false

    /// The targets of its probes; that of a local command's `verify` is `nil`.
    var nodes: [NodeName?] { self.facts.map(\.target) }
    var probedNodes: [NodeName] { self.nodes.filter { !self.exempt.contains($0) }.compactMap { $0 } }

    var isGuard: Bool { if case .passed = self.subject { true } else { false } }
    var isOverProbes: Bool { self.isGuard && !self.probes.isEmpty }

    /// Whether it is a guard that the run may have altered, and that no probe has been asked about since.
    var isUnseenGuard: Bool {
        self.isGuard && !self.altered.isEmpty && self.round == nil && !(self.isOverProbes && self.isExcused)
    }

    /// Returns those of its nodes that a change may alter: all of them, unless it is a plain change of known nodes.
    func nodes(alteredBy change: Change) -> [NodeName?] {
        let concerned = self.isGuard || self.isLoose ? change.concerned : Set(change.restored)
        let isEverywhere =
            self.isOverProbes || self.isGuard && change.effect != .changes
            || (self.isGuard || self.isLoose) && concerned.isEmpty
        return self.nodes.filter { node in isEverywhere || node.map(concerned.contains) ?? true }
    }

    /// Whether it is a guard over probes, and a plain change of other nodes has ended too late to excuse it.
    func isApart(from change: Change, _ context: RunContext) -> Bool {
        let isStale = self.checkedAt.map { context.now.elapsed(since: $0) > context.fresh } ?? false
        let isElsewhere =
            !change.concerned.isEmpty && self.nodes.allSatisfy { $0.map(change.concerned.contains) == false }
        return self.isOverProbes && isStale && isElsewhere && change.effect == .changes
    }

    mutating func alter(_ nodes: [NodeName?]) {
        (self.altered, self.round) = (self.altered.union(nodes), nodes.isEmpty ? self.round : nil)
    }

    /// Whether a change must check it: it applies to the change, and is older than `fresh`.
    ///
    /// The run's own changes postpone no guard of a takedown, and all others, so that a job does not probe as it works.
    func isDue(for change: Change, lastChangeAt: Instant, _ context: RunContext) -> Bool {
        let isStrict = self.isGuard && !change.removed.isEmpty
        let isReliedOn = change.needsStop && change.affected.contains { self.subject == .stop($0) }
        guard !change.isCompletion || isReliedOn, !self.isDormant || self.isDoubtful || isStrict,
            !self.step.isInIteration(before: change.lane.step), !change.lane.step.isInIteration(before: self.step)
        else {
            return false
        }
        guard let checkedAt = self.checkedAt, self.lapse == nil else {
            return true
        }
        let since = isStrict ? checkedAt : max(checkedAt, lastChangeAt)
        return (!self.mayBeReversed || change.effect != .changes) && context.now.elapsed(since: since) > context.fresh
    }

    /// Takes the answer of a round, during which these changes were in progress.
    mutating func judge(
        _ reports: [ProbeReport],
        byNode: [NodeName?: ProbeReport],
        of round: Int,
        during changes: [Change],
        _ context: RunContext
    ) {
        // A later request may have replaced that for this round, whose answer its command still waits for.
        let facts =
            self.isOverProbes
            ? reports : self.facts.compactMap { self.exempt.contains($0.target) ? $0 : byNode[$0.target] }
        guard let asked = self.round, asked >= round, facts.count == self.facts.count else {
            return
        }
        self.lapse = self.lapse(given: facts, context)
        if self.lapse == nil {
            (self.facts, self.altered) = (facts, asked == round ? [] : self.altered)
            self.concerned.formIntersection(self.altered)
            (self.isDormant, self.isExcused, self.isDoubtful) = (self.isDormant && !self.altered.isEmpty, false, false)
        } else if !self.isDoubtful {
            let altered = self.altered.union(changes.flatMap(self.nodes(alteredBy:)))
            let concerned = self.concerned.union(changes.flatMap(\.concerned).map(Optional.some))
            func holds(excusing isOwn: (_ old: ProbeReport, _ new: ProbeReport) -> Bool) -> Bool {
                let mixed = zip(self.facts, facts).map { altered.contains($1.target) && isOwn($0, $1) ? $0 : $1 }
                return self.lapse(given: mixed, context) == nil
            }
            let isExplained = holds { _, _ in true }
            self.isExcused =
                !self.isGuard || context.plan.hasFullStop
                ? isExplained
                : holds { !$1.isLost(since: $0, byAnswer: self.isOverProbes) || concerned.contains($1.target) }
            // The loss of a node that may depend on a changed one holds up only a takedown.
            self.isDormant = self.isDormant || isExplained && !self.isExcused
            self.lapse = self.isExcused ? nil : self.lapse
        }
        self.checkedAt = self.lapse == nil ? context.now : self.checkedAt
    }

    private func lapse(given facts: [ProbeReport], _ context: RunContext) -> String? {
        switch self.subject {
        case .passed(let name, let expression, let scopes):
            var context = context.withoutObservations
            context.scopes = scopes
            context.observe(self.isOverProbes ? self.nodeFacts : facts)
            self.probes.compactMap(\.reading).show(facts, in: &context)
            switch context.verdict(on: expression) {
            case .holds: return nil
            case .fails: return "the check '\(name)' now fails: \(context.explanation(ofFalse: expression))"
            case .unknown(let reason): return "the check '\(name)' now has no result: \(reason)"
            }
        case .stop(let node):
            let answers = [self.facts, facts].map { $0.first?.facts["answered"] } == [.bool(false), .bool(true)]
            if facts.first?.health != .serving, answers {
                return "\(node), which it stopped, answers again"
            }
            return facts.first?.health == .serving ? "\(node), which it stopped, is serving again" : nil
        case .verified(let name, let verify, let scopes):
            var context = context
            context.scopes = scopes
            let names = verify.names(for: facts, on: self.probedNodes, context)
            let place = self.probedNodes.map { " on \($0)" }.joined()
            // An unknown result passes, because a host that does not answer takes no writes either.
            return context.verdict(on: verify.expect, with: names) != .fails
                ? nil : "'\(name)'\(place) no longer holds: \(context.explanation(ofFalse: verify.expect, with: names))"
        case .trigger, .evidence: return nil
        }
    }
}
