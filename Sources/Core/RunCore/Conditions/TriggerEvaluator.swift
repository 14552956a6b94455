// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
package import RunVocabulary

/// Determines when a trigger's condition has held long enough to start its runbook.
///
/// ```
///     quiet ──holds──▶ holding ──for──▶ fired
///       ▲                 │               │
///       └─────────────────┴───────────────┘ does not hold, or is unknown
/// ```
///
/// A trigger with `for_each` has one instance of this machine for each node, and any other trigger has a single one.
///
/// An unknown result neither starts nor continues the timer: `for: 30s` means that the condition was *known* to hold
/// for thirty seconds. Observations older than `staleAfter` are unknown.
///
/// A trigger fires once each time its condition starts to hold. Cooldowns and limits are the caller's responsibility.
/// If the parameters that the trigger supplies change, for example to another node, the timer restarts.
///
/// The evaluator reads no clock. Send it the monitors' observations, followed by ``evaluate(at:)`` no later than
/// ``wakeAt``.
package struct TriggerEvaluator: Hashable, Sendable {
    /// ``whole``, or the position of a node in `for_each`, counted from 1.
    package typealias Instance = Int

    /// The instance that stands for the whole trigger.
    package static let whole: Instance = 0

    package enum Finding: Hashable, Sendable {
        case quiet
        case unknown(reason: String)
        case holding(since: Instant, until: Instant)
        /// The condition has reached its hold time.
        case fired(since: Instant)
    }

    /// The new state of an instance.
    package struct Change: Hashable, Sendable {
        package let instance: Instance
        package let finding: Finding
        /// The parameters for a run, or `nil` if the condition is false or they are unknown.
        package let parameters: [String: Fact]?
    }

    private struct Span: Hashable, Sendable {
        let since: Instant
        let parameters: [String: Fact]
    }

    /// The state that a previous daemon last saw, and its expiry.
    private struct Inheritance: Hashable, Sendable {
        let span: Span
        let until: Instant
    }

    package let trigger: PlanTrigger
    private var context: RunContext
    private var view: TriggerView
    private let staleAfter: Milliseconds
    /// The reason that a computed `for` has no valid value, which makes a true condition unknown.
    private let holdTimeProblem: String?
    /// The instances whose condition is true.
    private var spans: [Instance: Span] = [:]
    private var inheritances: [Instance: Inheritance] = [:]
    /// The last change that was reported for each instance.
    private var reported: [Instance: Change] = [:]
    /// The time at which ``evaluate(at:)`` is due.
    package private(set) var wakeAt: Instant?

    /// Creates a tracker for one trigger of a plan.
    ///
    /// The parameters are available to conditions, and are the runbook's defaults for a triggered run. An observation
    /// expires after `staleAfter`, which should span several probe intervals.
    package init(
        trigger: PlanTrigger,
        of plan: Plan,
        parameters: [String: Fact],
        inventory: Inventory,
        staleAfter: Milliseconds
    ) {
        self.staleAfter = staleAfter
        self.context = RunContext(
            binding: RunBinding(
                run: "trigger",
                plan: plan,
                parameters: parameters,
                inventory: inventory,
                requestedBy: "selfheal"
            )
        )
        self.context.resolveSelections()
        var (trigger, problem) = (trigger, String?.none)
        if let expression = trigger.computedHoldsFor {
            let value = self.context.evaluate(expression)
            if case .duration(let length) = value, length.nanoseconds >= 0 {
                trigger.holdsFor = Milliseconds(nanoseconds: length.nanoseconds)
            } else {
                problem = "'for' ('\(expression.text)') is \(value.text), but must be a duration of 0s or more"
            }
        }
        self.trigger = trigger
        self.holdTimeProblem = problem
        self.view = TriggerView(of: trigger, in: self.context)
    }

    /// The nodes of all the plan's selections, sorted.
    package var selectedNodes: [NodeName] {
        Set(self.context.plan.selections.flatMap { self.context.nodes(selectedBy: $0.name) }).sorted()
    }

    /// Returns the node of an instance, or `nil` for ``whole``.
    package func node(of instance: Instance) -> NodeName? {
        instance == Self.whole ? nil : self.view.nodes[instance - 1]
    }

    /// Returns the instance that covers a node, or `nil` if `for_each` does not list the node.
    package func instance(of node: NodeName) -> Instance? {
        self.trigger.forEach == nil ? Self.whole : self.view.instance(of: node)
    }

    /// Describes the values that decide the condition of an instance, after a colon; empty if it is unknown.
    package func valuesText(of instance: Instance) -> String {
        self.view.values(of: self.trigger, instance, in: self.context).map { ": \($0)" } ?? ""
    }

    /// Returns the facts that the condition of an instance reads, by the node's name.
    package func facts(of instance: Instance) -> [String: [String: Fact]] {
        self.view.facts(of: instance)
    }

    /// The parameters of the instances that this evaluator has itself found true, for however long.
    package var trueInstances: Set<[String: Fact]> {
        Set(self.spans.values.map(\.parameters))
    }

    /// Returns the trigger's objection to a start now, or `nil` if it has no such expression.
    package func objection(of instance: Instance) -> String? {
        self.view.objection(of: self.trigger, instance, in: self.context)
    }

    /// The nodes that are not excused, and are down or have the symptom `crashed`.
    package var failedNodes: [NodeName] {
        self.view.failedNodes
    }

    /// Describes the values that make the condition false.
    package var explanation: String {
        self.view.explanation(of: self.trigger, in: self.context)
    }

    /// The state to persist across a restart, including inherited state that has not been confirmed yet.
    package var holding: [Instance: (since: Instant, parameters: [String: Fact])] {
        let inherited = self.inheritances.compactMapValues { $0.until >= self.context.now ? $0.span : nil }
        return self.spans.merging(inherited) { own, _ in own }.mapValues { ($0.since, $0.parameters) }
    }

    /// Inherits a previous daemon's state.
    ///
    /// If the condition is found true by `until`, a short restart does not interrupt its hold time.
    package mutating func inherit(_ instance: Instance, since: Instant, parameters: [String: Fact], until: Instant) {
        self.inheritances[instance] = Inheritance(span: Span(since: since, parameters: parameters), until: until)
    }

    /// Records a node's facts and current health, without evaluating the condition.
    package mutating func see(_ node: NodeName, _ facts: [String: Fact], health: Fact?, at moment: Instant) {
        self.context.now = max(self.context.now, moment)
        self.view.see(node, facts, health: health, at: self.context.now, for: self.staleAfter)
    }

    /// Records the symptoms among the facts of one monitor, without evaluating the condition.
    package mutating func see(symptomsIn facts: [String: Fact], of node: NodeName) {
        self.view.see(symptomsIn: facts, of: node)
    }

    /// Names the nodes that must not make the condition true or unknown, although they can still make it false.
    package mutating func excuse(_ nodes: Set<NodeName>) {
        self.view.excuse(nodes)
    }

    /// Evaluates the condition with all observations so far.
    ///
    /// - Returns: The instances whose state has changed. The first call returns every instance.
    package mutating func evaluate(at moment: Instant) -> [Change] {
        self.context.now = max(self.context.now, moment)
        self.view.discard(olderThan: self.staleAfter, at: self.context.now)
        let isDue = self.wakeAt.map { $0 <= self.context.now } ?? false
        guard isDue || self.view.isOutdated else {
            return []
        }
        var changes: [Change] = []
        for result in self.view.isOutdated ? self.view.results(of: self.trigger, in: self.context) : [] {
            let change = self.apply(result)
            self.report(change, to: &changes)
        }
        for (instance, span) in isDue ? self.spans.sorted(by: { $0.key < $1.key }) : [] {
            self.report(self.change(of: instance, span), to: &changes)
        }
        if !changes.isEmpty {
            let (holdsFor, now) = (self.trigger.holdsFor, self.context.now)
            self.wakeAt = self.spans.values.lazy.map { $0.since + holdsFor }.filter { $0 > now }.min()
        }
        return changes
    }

    private mutating func report(_ change: Change, to changes: inout [Change]) {
        if self.reported.updateValue(change, forKey: change.instance) != change {
            changes.append(change)
        }
    }

    private mutating func apply(_ result: TriggerView.Result) -> Change {
        let instance = result.instance
        switch result.verdict == .holds ? self.holdTimeProblem.map(Verdict.unknown) ?? .holds : result.verdict {
        case .fails:
            self.spans[instance] = nil
            self.inheritances[instance] = nil
            return Change(instance: instance, finding: .quiet, parameters: nil)
        case .unknown(let reason):
            self.spans[instance] = nil
            return Change(instance: instance, finding: .unknown(reason: reason), parameters: result.parameters)
        case .holds:
            let (now, parameters) = (self.context.now, result.parameters ?? [:])
            let earlier = self.inheritances.removeValue(forKey: instance).flatMap { $0.until >= now ? $0.span : nil }
            let same = (self.spans[instance] ?? earlier).flatMap { $0.parameters == parameters ? $0 : nil }
            let span = same ?? Span(since: now, parameters: parameters)
            self.spans[instance] = span
            return self.change(of: instance, span)
        }
    }

    private func change(of instance: Instance, _ span: Span) -> Change {
        let due = span.since + self.trigger.holdsFor
        let finding: Finding =
            self.context.now < due ? .holding(since: span.since, until: due) : .fired(since: span.since)
        return Change(instance: instance, finding: finding, parameters: span.parameters)
    }
}

extension Plan {
    /// Returns the sorted nodes of all selections for these parameters.
    package func selectedNodes(parameters: [String: Fact], in inventory: Inventory) -> [NodeName] {
        var context = RunContext(
            binding: RunBinding(
                run: "selections",
                plan: self,
                parameters: parameters,
                inventory: inventory,
                requestedBy: "selfheal"
            )
        )
        context.resolveSelections()
        return Set(self.selections.flatMap { context.nodes(selectedBy: $0.name) }).sorted()
    }
}
