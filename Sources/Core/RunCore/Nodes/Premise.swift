// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// Something that was true once, and must still be true for a delayed change.
struct Premise: Hashable, Sendable {
    enum Subject: Hashable, Sendable {
        /// An `ensure` over the facts of nodes holds.
        case passed(name: String, Expression, scopes: [Scope])
        /// A node that the run has stopped is not serving.
        case stop(NodeName)
        /// The run's trigger still fires.
        case trigger
        /// No pause or outage has outdated the evidence on which the run began without an approval.
        case evidence
    }

    let subject: Subject
    /// Its place among the run's premises.
    var number = 0
    var step = StepKey("")
    /// The facts of its nodes when it was last seen true.
    var facts: [ProbeReport] = []
    /// The time of that, or `nil` if the run has been paused or interrupted since.
    var checkedAt: Instant?
    /// The nodes whose facts the run itself may have altered since; they cannot make it false.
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

    mutating func alter(_ nodes: [NodeName]) {
        if !nodes.isEmpty {
            (self.altered, self.round) = (self.altered.union(nodes), nil)
        }
    }

    /// Whether a change must check it: it applies to the change, and is older than `fresh`.
    ///
    /// The time of the run's own changes counts only for the guards of a takedown, so that a job does not probe as it works.
    func isDue(for change: Change, lastChangeAt: Instant, _ context: RunContext) -> Bool {
        let isReliedOn = change.needsStop && change.affected.contains { self.subject == .stop($0) }
        guard !change.isCompletion || isReliedOn, !self.step.isInIteration(before: change.lane.step),
            !change.lane.step.isInIteration(before: self.step)
        else {
            return false
        }
        guard let checkedAt = self.checkedAt, self.lapse == nil else {
            return true
        }
        let since = self.isGuard && !change.removed.isEmpty ? checkedAt : max(checkedAt, lastChangeAt)
        return (!self.mayBeReversed || change.effect != .changes) && context.now.elapsed(since: since) > context.fresh
    }

    /// Takes the answer of a round, during which these changes were in progress.
    mutating func judge(
        _ reports: [NodeName?: ProbeReport],
        of round: Int,
        during changes: [Change],
        _ context: RunContext
    ) {
        // A later request may have replaced that for this round, whose answer its command still waits for.
        let facts = self.facts.compactMap { reports[$0.target] }
        guard let asked = self.round, asked >= round, facts.count == self.facts.count else {
            return
        }
        self.lapse = self.lapse(given: facts, context)
        if self.lapse == nil {
            (self.facts, self.altered) = (facts, asked == round ? [] : self.altered)
        } else {
            let altered = Set<NodeName?>(self.altered.union(changes.flatMap(self.nodes(alteredBy:))).map(\.self))
            let unaltered = zip(self.facts, facts).map { old, new in altered.contains(new.target) ? old : new }
            self.lapse = self.lapse(given: unaltered, context) == nil ? nil : self.lapse
        }
        self.checkedAt = self.lapse == nil ? context.now : self.checkedAt
    }

    private func lapse(given facts: [ProbeReport], _ context: RunContext) -> String? {
        switch self.subject {
        case .passed(let name, let expression, let scopes):
            var context = context.withoutObservations
            context.scopes = scopes
            context.observe(facts)
            switch context.verdict(on: expression) {
            case .holds: return nil
            case .fails: return "the check '\(name)' now fails: \(context.explanation(ofFalse: expression))"
            case .unknown(let reason): return "the check '\(name)' now has no result: \(reason)"
            }
        case .stop(let node):
            return facts.first?.health == .serving ? "\(node), which it stopped, is serving again" : nil
        case .trigger, .evidence: return nil
        }
    }
}
