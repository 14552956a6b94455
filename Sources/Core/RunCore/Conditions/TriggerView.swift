// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The cached view of the nodes that one condition reads.
///
/// A large cluster delivers a hundred probe results per second, and most repeat the previous one. Nodes are therefore
/// kept in arrays, each result is compared only on the fields that the condition names, and the condition is
/// reevaluated only when one of those changes. With `for_each`, a change reevaluates only that node's instance, unless
/// the trigger also reads the node through a list.
struct TriggerView: Hashable, Sendable {
    /// The result of evaluating one ``TriggerEvaluator/Instance``.
    struct Result {
        let instance: TriggerEvaluator.Instance
        let verdict: Verdict
        /// The parameters for a run, or `nil` if they are unknown or were not needed.
        var parameters: [String: Fact]?
    }

    /// A node that the condition reads.
    private struct Snapshot: Hashable, Sendable {
        let node: Node
        /// The time of the last probe, or `nil` before the first.
        var at: Instant?
        /// The facts named in ``TriggerView/observed``, in the same order.
        var observedFact: [Fact?]
        var problem: Fact?
        /// The node's symptoms, if the condition reads any.
        var symptoms: [NodeSymptom]
        /// The node's value for the expression.
        var value: CELValue
        /// Whether the node is in one of the ``TriggerView/selections``.
        var isListed = false
    }

    /// The fields of nodes that the condition names.
    private let fields: [String]
    /// The subset of `fields` that probes supply.
    private let observed: [String]
    /// Whether every result forces a reevaluation, because the condition reads the observation time or the clock.
    private let alwaysReevaluates: Bool
    private let places: [NodeName: Int]
    private let selections: [String: [Int]]
    /// The nodes of `for_each` come first, so that the instance of each is its index plus one.
    private var snapshots: [Snapshot]
    /// The nodes of `for_each`.
    let nodes: [NodeName]
    /// The reason that the list of `for_each` is unknown, if it is.
    private let listProblem: String?
    private let clauses: NodeCondition?
    /// Whether every instance must be reevaluated, and otherwise the instances that must.
    private var hasChangedForAll = true
    private var changed: Set<TriggerEvaluator.Instance> = []
    /// The earliest time at which any fact can become stale.
    private var staleAt: Instant?
    /// The places of the excused nodes.
    private var excused: Set<Int> = []

    init(of trigger: PlanTrigger, in context: RunContext) {
        let expressions = trigger.expressions + [trigger.objection].compactMap { $0 }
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
        let (fields, observedFact) = (self.fields, [Fact?](repeating: nil, count: self.observed.count))
        let readsSymptoms = expressions.contains { $0.symptomCall != nil }
        func add(_ node: Node) {
            if places[node.name] == nil {
                places[node.name] = snapshots.count
                let symptoms = readsSymptoms ? NodeSymptom.unobserved(on: node) : []
                let value = NodeValue.value(of: node, fields, seen: nil, symptoms: symptoms)
                snapshots.append(Snapshot(node: node, observedFact: observedFact, symptoms: symptoms, value: value))
            }
        }
        let list = trigger.forEach.map { context.evaluate($0.nodes) }
        for name in list.map(NodeValue.names) ?? [] {
            context.binding.inventory[name].map(add)
        }
        self.nodes = snapshots.map(\.node.name)
        self.listProblem = list?.uncertainty.map { "the nodes of 'for_each' are unknown: \($0)" }
        self.clauses = NodeCondition(of: trigger, in: context.plan)
        // The context resolves names that are not selections, and selections with missing nodes.
        let lists = expressions.flatMap { $0.reads.filter($0.cel.freeNames.contains) }
        for name in lists where context.isWhole(selection: name) {
            let nodes = context.nodes(selectedBy: name).compactMap { context.binding.inventory[$0] }
            guard !nodes.isEmpty else {
                continue
            }
            for node in nodes {
                add(node)
            }
            selections[name] = nodes.compactMap { places[$0.name] }
            for place in selections[name] ?? [] {
                snapshots[place].isListed = true
            }
        }
        self.snapshots = snapshots
        self.places = places
        self.selections = selections
    }

    /// Returns the instance of a node of `for_each`.
    func instance(of node: NodeName) -> TriggerEvaluator.Instance? {
        self.places[node].flatMap { $0 < self.nodes.count ? $0 + 1 : nil }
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

    /// Records the symptoms among the facts of one monitor.
    mutating func see(symptomsIn facts: [String: Fact], of node: NodeName) {
        guard let place = self.places[node] else {
            return
        }
        let snapshot = self.snapshots[place]
        let symptoms = snapshot.symptoms.map {
            NodeSymptom(name: $0.name, fact: facts[Symptom.factName($0.name)] ?? $0.fact)
        }
        guard symptoms != snapshot.symptoms else {
            return
        }
        self.snapshots[place].symptoms = symptoms
        var known = Dictionary(uniqueKeysWithValues: zip(self.observed, snapshot.observedFact)).compactMapValues { $0 }
        known["problem"] = snapshot.problem
        self.take(known, known["health"], at: place)
    }

    /// Describes the nodes of an instance that are not up, or that have a symptom which the condition names.
    ///
    /// It stands in for the values of a condition over symptoms, which has too many clauses to list.
    private func findings(of trigger: PlanTrigger, _ instance: TriggerEvaluator.Instance) -> String {
        let snapshots = instance == TriggerEvaluator.whole ? self.snapshots : [self.snapshots[instance - 1]]
        let lines = snapshots.compactMap { snapshot in
            let facts = Dictionary(uniqueKeysWithValues: zip(self.observed, snapshot.observedFact)).compactMapValues {
                $0
            }
            let isDown = facts["health"].map { $0 == .string("down") } ?? (facts["serving"] == .bool(false))
            let symptoms = snapshot.symptoms.filter {
                trigger.condition.text.contains($0.name) || trigger.reads(symptom: $0.name)
            }.compactMap(\.text)
            let parts =
                (isDown ? ["is down"] : []) + (symptoms.isEmpty ? [] : ["reports \(symptoms.joined(separator: ", "))"])
            return parts.isEmpty ? nil : "\(snapshot.node.name) \(parts.joined(separator: " and "))"
        }
        let more = lines.count > Self.listedNodeLimit ? ["and \(lines.count - Self.listedNodeLimit) more"] : []
        return lines.isEmpty
            ? "no node is down or reports a symptom that the trigger reads"
            : (lines.prefix(Self.listedNodeLimit) + more).joined(separator: "; ")
    }

    private static let listedNodeLimit = 5

    /// Returns the facts that the condition of an instance reads, by the node's name.
    func facts(of instance: TriggerEvaluator.Instance) -> [String: [String: Fact]] {
        var all: [String: [String: Fact]] = [:]
        for (place, snapshot) in self.snapshots.enumerated()
        where snapshot.at != nil && (snapshot.isListed || place == instance - 1) {
            var facts = Dictionary(uniqueKeysWithValues: zip(self.observed, snapshot.observedFact))
                .compactMapValues { $0 }
            facts["problem"] = snapshot.problem
            all[snapshot.node.name.text] = facts
        }
        return all
    }

    var failedNodes: [NodeName] {
        self.snapshots.indices.filter { !self.excused.contains($0) }.map { self.snapshots[$0] }.filter { snapshot in
            zip(self.observed, snapshot.observedFact).contains { $0 == "health" && $1 == .string("down") }
                || snapshot.symptoms.contains { $0.name == Symptom.repair && $0.text != nil }
        }.map(\.node.name)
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
            seen: snapshot.at.map { NodeSnapshot(facts: facts, at: $0) },
            symptoms: snapshot.symptoms
        )
        if snapshot.isListed {
            self.hasChangedForAll = true
        } else {
            self.changed.insert(place + 1)
        }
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

    /// The selections as the condition sees them now.
    private var lists: NamedValues {
        var lists: NamedValues = [:]
        for (name, places) in self.selections {
            lists.set(name, to: .list(places.map { self.snapshots[$0].value }))
        }
        return lists
    }

    mutating func excuse(_ nodes: Set<NodeName>) {
        let places = Set(nodes.compactMap { self.places[$0] })
        self.hasChangedForAll = self.hasChangedForAll || places != self.excused
        self.excused = places
    }

    /// The selections without the excused nodes.
    ///
    /// One that would be empty has them as healthy nodes instead, because `all` is true for an empty list.
    private var unexcusedLists: (lists: NamedValues, hasStandIns: Bool) {
        var (lists, hasStandIns): (NamedValues, Bool) = ([:], false)
        let facts: [String: Fact] = [
            "health": .string("up"), "serving": .bool(true), "answered": .bool(true), "problem": .string(""),
        ]
        for (name, places) in self.selections {
            var values = places.filter { !self.excused.contains($0) }.map { self.snapshots[$0].value }
            if values.isEmpty {
                hasStandIns = true
                values = places.map { self.snapshots[$0] }.map { snapshot in
                    NodeValue.value(
                        of: snapshot.node,
                        self.fields,
                        seen: snapshot.at.map { NodeSnapshot(facts: facts, at: $0) }
                    )
                }
            }
            lists.set(name, to: .list(values))
        }
        return (lists, hasStandIns)
    }

    /// Whether an instance must be reevaluated.
    var isOutdated: Bool {
        self.alwaysReevaluates || self.hasChangedForAll || !self.changed.isEmpty
    }

    /// Evaluates the instances whose facts have changed.
    ///
    /// With excused nodes, a condition must hold without them, and must not fail with them. So they fire nothing, but
    /// a clause that requires a quorum still counts them.
    mutating func results(of trigger: PlanTrigger, in context: RunContext) -> [Result] {
        let isForAll = self.alwaysReevaluates || self.hasChangedForAll
        let instances = isForAll ? self.nodes.indices.map { $0 + 1 } : self.changed.sorted()
        (self.hasChangedForAll, self.changed) = (false, [])
        let all = self.results(of: instances, trigger, with: self.lists, in: context)
        guard !self.excused.isEmpty, all.contains(where: { $0.verdict != .fails }) else {
            return all
        }
        let (lists, hasStandIns) = self.unexcusedLists
        return zip(all, self.results(of: instances, trigger, with: lists, in: context)).map { with, without in
            let fails =
                with.verdict == .fails || self.excused.contains(with.instance - 1)
                || hasStandIns && without.verdict != .holds
            return fails ? Result(instance: with.instance, verdict: .fails) : without
        }
    }

    private func results(
        of instances: [TriggerEvaluator.Instance],
        _ trigger: PlanTrigger,
        with lists: NamedValues,
        in context: RunContext
    ) -> [Result] {
        var values = lists
        guard let clauses = self.clauses else {
            let verdict = context.verdict(on: trigger.condition, with: values)
            let result = Result(instance: TriggerEvaluator.whole, verdict: verdict)
            return [verdict == .holds ? Self.addingParameters(to: result, trigger, values, context) : result]
        }
        if let problem = self.listProblem {
            return [Result(instance: TriggerEvaluator.whole, verdict: .unknown(reason: problem))]
        }
        let shared = clauses.sharedVerdict(with: values, in: context)
        return instances.map { instance in
            values.set(clauses.variable, to: self.snapshots[instance - 1].value)
            let result = Result(instance: instance, verdict: clauses.verdict(given: shared, with: values, in: context))
            // The parameters of an unknown instance show which runs it concerns.
            return result.verdict == .fails ? result : Self.addingParameters(to: result, trigger, values, context)
        }
    }

    /// Evaluates the parameters for the run.
    ///
    /// An unknown value makes the verdict unknown, so that no run starts without its subject.
    private static func addingParameters(
        to result: Result,
        _ trigger: PlanTrigger,
        _ values: NamedValues,
        _ context: RunContext
    ) -> Result {
        func unknown(_ reason: String) -> Result {
            result.verdict == .holds ? Result(instance: result.instance, verdict: .unknown(reason: reason)) : result
        }
        var parameters: [String: Fact] = [:]
        for argument in trigger.parameters ?? [] {
            let (name, value) = (argument.name, context.evaluate(argument.value, with: values))
            if let reason = value.uncertainty {
                return unknown("the parameter '\(name)' is unknown: \(reason)")
            }
            let text =
                if case .duration(let length) = value {
                    "\(Milliseconds(nanoseconds: length.nanoseconds).count)ms"
                } else {
                    value.text
                }
            let parameter = context.plan.parameters.first { $0.name == name }
            let kind = parameter?.kind ?? .string
            let isListOrNode = kind == .list || kind.holdsNodes
            guard let fact = isListOrNode ? kind.fact(of: value) : ParameterText.fact(text, of: kind) else {
                return unknown("'\(text)' is not valid for the parameter '\(name)'; expected \(kind.example)")
            }
            if let problem = parameter?.problem(with: fact, in: context.inventory) {
                return unknown(problem)
            }
            parameters[name] = fact
        }
        return Result(instance: result.instance, verdict: result.verdict, parameters: parameters)
    }

    /// Describes the values that decide the condition of an instance.
    func values(of trigger: PlanTrigger, _ instance: TriggerEvaluator.Instance, in context: RunContext) -> String? {
        guard !trigger.readsSymptoms else {
            return self.findings(of: trigger, instance)
        }
        var values = self.lists
        if let clauses = self.clauses, instance != TriggerEvaluator.whole {
            values.set(clauses.variable, to: self.snapshots[instance - 1].value)
        }
        return context.values(of: trigger.condition, with: values)
    }

    /// Evaluates the trigger's objection for an instance, without the excused nodes; an unknown value is an objection.
    func objection(of trigger: PlanTrigger, _ instance: TriggerEvaluator.Instance, in context: RunContext) -> String? {
        guard let objection = trigger.objection else {
            return nil
        }
        var values = self.unexcusedLists.lists
        if let clauses = self.clauses, instance != TriggerEvaluator.whole {
            values.set(clauses.variable, to: self.snapshots[instance - 1].value)
        }
        let value = context.evaluate(objection, with: values)
        return value.uncertainty.map { "its evidence is unknown: \($0)" } ?? value.text
    }

    /// Describes the values that make the condition false.
    ///
    /// With `for_each`, it describes the first node that meets the clauses about itself.
    func explanation(of trigger: PlanTrigger, in context: RunContext) -> String {
        guard !trigger.readsSymptoms else {
            let held = self.excused.isEmpty ? "" : "; held nodes fire no trigger"
            return "the trigger is false: \(self.findings(of: trigger, TriggerEvaluator.whole))\(held)"
        }
        var values = self.lists
        guard let clauses = self.clauses else {
            guard self.excused.isEmpty || context.verdict(on: trigger.condition, with: values) == .fails else {
                return "the trigger is not true without the held nodes"
            }
            return context.values(of: trigger.condition, with: values) ?? "the trigger is false"
        }
        for place in self.nodes.indices where !self.excused.contains(place) {
            values.set(clauses.variable, to: self.snapshots[place].value)
            if clauses.ownVerdict(with: values, in: context) == .holds {
                return
                    "for \(self.nodes[place]), \(context.values(of: trigger.condition, with: values) ?? "the trigger is false")"
            }
        }
        guard !self.nodes.isEmpty else {
            return "the trigger selects no nodes"
        }
        return "the trigger is true for none of \(self.nodes.count.counted("node"))"
            + (self.excused.isEmpty ? "" : ", apart from held ones")
    }
}
