// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The cached view of the nodes that one condition reads.
///
/// A large cluster delivers a hundred probe results per second, and most repeat the previous one. Nodes are therefore
/// kept in arrays, each result is compared only on the fields that the condition names, and the condition is
/// reevaluated only when one of those changes.
struct TriggerView: Hashable, Sendable {
    /// A node that the condition reads.
    private struct Snapshot: Hashable, Sendable {
        let node: Node
        /// The time of the last probe, or `nil` before the first.
        var at: Instant?
        /// The facts named in ``TriggerView/observed``, in the same order.
        var observedFact: [Fact?]
        var problem: Fact?
        /// The node's value for the expression.
        var value: CELValue
    }

    /// The fields of nodes that the condition names.
    private let fields: [String]
    /// The subset of `fields` that probes supply.
    private let observed: [String]
    /// Whether every result forces a reevaluation, because the condition reads the observation time or the clock.
    private let alwaysReevaluates: Bool
    private let places: [NodeName: Int]
    private let selections: [String: [Int]]
    private var snapshots: [Snapshot]
    /// The condition's cached result for the current facts.
    private var verdict: Verdict?
    /// The parameters for a run, valid while the condition is true.
    private(set) var parameters: [String: Fact] = [:]
    /// The earliest time at which any fact can become stale.
    private var staleAt: Instant?

    init(of trigger: PlanTrigger, in context: RunContext) {
        let expressions = trigger.expressions
        let text = expressions.map(\.text).joined(separator: " ")
        // Every field that a condition reads appears in its text, or is read by a function that does.
        var wanted = Set(ResultTypes.node.fields.map(\.name).filter { text.contains($0) })
        wanted.insert("name")
        for (function, fields) in HostFunctions.fieldsRead where text.contains(function) {
            wanted.formUnion(fields)
        }
        self.fields = ResultTypes.node.fields.map(\.name).filter { wanted.contains($0) }
        self.observed = ResultTypes.observedFieldNames.filter { wanted.contains($0) }
        self.alwaysReevaluates =
            wanted.contains("observed_at") || expressions.contains { $0.cel.freeNames.contains("run") }
        var places: [NodeName: Int] = [:]
        var selections: [String: [Int]] = [:]
        var snapshots: [Snapshot] = []
        // The context resolves names that are not selections, and selections with missing nodes.
        for name in expressions.flatMap(\.reads) where context.isWhole(selection: name) {
            let nodes = context.nodes(selectedBy: name).compactMap { context.binding.inventory[$0] }
            guard !nodes.isEmpty else {
                continue
            }
            for node in nodes where places[node.name] == nil {
                places[node.name] = snapshots.count
                let observedFact = [Fact?](repeating: nil, count: self.observed.count)
                snapshots.append(
                    Snapshot(
                        node: node,
                        observedFact: observedFact,
                        value: NodeValue.value(of: node, self.fields, seen: nil)
                    )
                )
            }
            selections[name] = nodes.compactMap { places[$0.name] }
        }
        self.snapshots = snapshots
        self.places = places
        self.selections = selections
    }

    /// Records a node's facts and health.
    ///
    /// Nodes that the condition does not read are ignored.
    mutating func see(
        _ node: NodeName,
        _ facts: [String: Fact],
        health: Fact?,
        at moment: Instant,
        for span: Milliseconds
    ) {
        guard let place = self.places[node] else {
            return
        }
        let hasChanged = self.alwaysReevaluates || self.hasChanged(facts, health, at: place)
        self.snapshots[place].at = moment
        // Later observations go stale later, so this time can only be too early.
        self.staleAt = self.staleAt ?? moment + span + Milliseconds(1)
        if hasChanged {
            self.take(facts, health, at: place)
        }
    }

    private func hasChanged(_ facts: [String: Fact], _ health: Fact?, at place: Int) -> Bool {
        guard self.snapshots[place].at != nil else {
            return true
        }
        var isMissing = false
        for index in self.observed.indices {
            let fact = self.observed[index] == "health" ? health : facts[self.observed[index]]
            guard fact == self.snapshots[place].observedFact[index] else {
                return true
            }
            isMissing = isMissing || fact == nil
        }
        // The problem is the reason for the unknown value of a missing fact.
        return isMissing && facts["problem"] != self.snapshots[place].problem
    }

    private mutating func take(_ facts: [String: Fact], _ health: Fact?, at place: Int) {
        var facts = facts
        facts["health"] = health
        self.snapshots[place].observedFact = self.observed.map { facts[$0] }
        self.snapshots[place].problem = facts["problem"]
        let snapshot = self.snapshots[place]
        self.snapshots[place].value = NodeValue.value(
            of: snapshot.node,
            self.fields,
            seen: snapshot.at.map { NodeSnapshot(facts: facts, at: $0) }
        )
        self.verdict = nil
    }

    /// Replaces facts older than `span` with unknown values that give the reason.
    ///
    /// It scans the nodes only when the oldest observation may have become stale.
    mutating func discard(olderThan span: Milliseconds, at now: Instant) {
        guard let staleAt = self.staleAt, staleAt <= now else {
            return
        }
        for place in self.snapshots.indices {
            guard let at = self.snapshots[place].at, now.elapsed(since: at) > span else {
                continue
            }
            self.snapshots[place].at = now
            self.take(["problem": .string("the last probe result is \(now.elapsed(since: at)) old")], nil, at: place)
        }
        self.staleAt = self.snapshots.lazy.compactMap(\.at).min().map { $0 + span + Milliseconds(1) }
    }

    /// The cached result, if it is still valid.
    var settled: Verdict? { self.alwaysReevaluates ? nil : self.verdict }

    /// The selections as the condition sees them now.
    var lists: NamedValues {
        var lists: NamedValues = [:]
        for (name, places) in self.selections {
            lists.set(name, to: .list(places.map { self.snapshots[$0].value }))
        }
        return lists
    }

    mutating func verdict(on trigger: PlanTrigger, in context: RunContext) -> Verdict {
        let lists = self.lists
        var verdict = context.verdict(on: trigger.condition, with: lists)
        for argument in trigger.parameters ?? [] where verdict == .holds {
            verdict = self.give(argument.name, context.evaluate(argument.value, with: lists), of: context.plan)
        }
        self.verdict = verdict
        return verdict
    }

    /// Records one parameter for the run.
    ///
    /// An unknown value makes the verdict unknown, so that no run starts without its subject.
    private mutating func give(_ name: String, _ value: CELValue, of plan: Plan) -> Verdict {
        if let reason = value.uncertainty {
            return .unknown(reason: "the parameter '\(name)' is unknown: \(reason)")
        }
        let text =
            if case .duration(let length) = value { "\(Milliseconds(nanoseconds: length.nanoseconds).count)ms" } else {
                value.text
            }
        let kind = plan.parameters.first { $0.name == name }?.kind ?? .string
        guard let fact = ParameterText.fact(text, of: kind) else {
            return .unknown(reason: "'\(text)' is not valid for the parameter '\(name)'; expected \(kind.example)")
        }
        self.parameters[name] = fact
        return .holds
    }
}
