// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The nodes as one condition sees them, kept from one look to the next.
///
/// A cluster is looked at node by node, a hundred times a second where there are a thousand, and most looks say what the last one said. So the
/// nodes lie in arrays, each look is held against the fields alone that the condition names, and the condition is worked out again when
/// something changed that it can see.
struct TriggerView: Hashable, Sendable {
    /// A node that the condition reads.
    private struct Sight: Hashable, Sendable {
        let node: Node
        /// When it was last looked at; nothing before the first time.
        var at: Instant?
        /// The facts that ``TriggerView/observed`` names, in its order.
        var told: [Fact?]
        var problem: Fact?
        /// The node as the expression has it.
        var value: CELValue
    }

    /// The fields of nodes that the condition names.
    private let fields: [String]
    /// Those of them that looks find out.
    private let observed: [String]
    /// Whether each look is news: the condition asks when it was, or goes by time.
    private let isNeverSettled: Bool
    private let places: [NodeName: Int]
    private let selections: [String: [Int]]
    private var sights: [Sight]
    /// What the condition said of what is seen now.
    private var verdict: Verdict?
    /// What the trigger gives to a run, as long as that verdict is that it holds.
    private(set) var parameters: [String: Fact] = [:]
    /// Before then nothing that was seen is too old.
    private var staleAt: Instant?

    init(of trigger: PlanTrigger, in context: RunContext) {
        let expressions = trigger.expressions
        let text = expressions.map(\.text).joined(separator: " ")
        // Whatever field a condition reads stands in its text, or is read by a function that does.
        var wanted = Set(ResultTypes.node.fields.map(\.name).filter { text.contains($0) })
        wanted.insert("name")
        for (function, fields) in HostFunctions.fieldsRead where text.contains(function) {
            wanted.formUnion(fields)
        }
        self.fields = ResultTypes.node.fields.map(\.name).filter { wanted.contains($0) }
        self.observed = ResultTypes.observedFieldNames.filter { wanted.contains($0) }
        self.isNeverSettled =
            wanted.contains("observed_at") || expressions.contains { $0.cel.freeNames.contains("run") }
        var places: [NodeName: Int] = [:]
        var selections: [String: [Int]] = [:]
        var sights: [Sight] = []
        // A name that is no selection, or that names nodes which are not there, is left to the context.
        for name in expressions.flatMap(\.reads) where context.isWhole(selection: name) {
            let nodes = context.nodes(selectedBy: name).compactMap { context.binding.inventory[$0] }
            guard !nodes.isEmpty else {
                continue
            }
            for node in nodes where places[node.name] == nil {
                places[node.name] = sights.count
                let told = [Fact?](repeating: nil, count: self.observed.count)
                sights.append(Sight(node: node, told: told, value: NodeValue.value(of: node, self.fields, seen: nil)))
            }
            selections[name] = nodes.compactMap { places[$0.name] }
        }
        self.sights = sights
        self.places = places
        self.selections = selections
    }

    /// Takes in what was seen of a node, and what is thought of it; of nodes that the condition does not read it need not know.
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
        let isNews = self.isNeverSettled || self.isNews(facts, health, at: place)
        self.sights[place].at = moment
        // What is seen later is stale later, so that the moment can only be too early.
        self.staleAt = self.staleAt ?? moment + span + Milliseconds(1)
        if isNews {
            self.take(facts, health, at: place)
        }
    }

    private func isNews(_ facts: [String: Fact], _ health: Fact?, at place: Int) -> Bool {
        guard self.sights[place].at != nil else {
            return true
        }
        var isMissing = false
        for index in self.observed.indices {
            let fact = self.observed[index] == "health" ? health : facts[self.observed[index]]
            guard fact == self.sights[place].told[index] else {
                return true
            }
            isMissing = isMissing || fact == nil
        }
        // What is missing is unknown for the reason that the problem gives.
        return isMissing && facts["problem"] != self.sights[place].problem
    }

    private mutating func take(_ facts: [String: Fact], _ health: Fact?, at place: Int) {
        var facts = facts
        facts["health"] = health
        self.sights[place].told = self.observed.map { facts[$0] }
        self.sights[place].problem = facts["problem"]
        let sight = self.sights[place]
        self.sights[place].value = NodeValue.value(
            of: sight.node,
            self.fields,
            seen: sight.at.map { NodeSnapshot(facts: facts, at: $0) }
        )
        self.verdict = nil
    }

    /// What was seen longer ago than this is replaced by the knowledge that nothing is known, with the reason.
    ///
    /// All nodes are gone through only when the oldest look may have become too old.
    mutating func forget(olderThan span: Milliseconds, at now: Instant) {
        guard let staleAt = self.staleAt, staleAt <= now else {
            return
        }
        for place in self.sights.indices {
            guard let at = self.sights[place].at, now.elapsed(since: at) > span else {
                continue
            }
            self.sights[place].at = now
            self.take(["problem": .string("the last probe result is \(now.elapsed(since: at)) old")], nil, at: place)
        }
        self.staleAt = self.sights.lazy.compactMap(\.at).min().map { $0 + span + Milliseconds(1) }
    }

    /// What the condition said, as long as it cannot say anything else.
    var settled: Verdict? { self.isNeverSettled ? nil : self.verdict }

    /// The selections as the condition sees them now.
    var lists: NamedValues {
        var lists: NamedValues = [:]
        for (name, places) in self.selections {
            lists.set(name, to: .list(places.map { self.sights[$0].value }))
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

    /// A run that would not know what it is about does not start.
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
