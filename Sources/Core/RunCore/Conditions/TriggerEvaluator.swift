// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// Determines when a trigger's condition has held long enough to start its runbook.
///
/// ```
///     quiet ──holds──▶ holding ──for──▶ fired ──▶ spent
///       ▲                 │ does not hold,         │ does not hold,
///       └─────────────────┴ or is unknown ─────────┘ or is unknown
/// ```
///
/// An unknown result neither starts nor continues the timer: `for: 30s` means that the condition was *known* to hold
/// for thirty seconds. Observations older than `staleAfter` are unknown.
///
/// A trigger fires once each time its condition starts to hold. Cooldowns and limits are the caller's responsibility.
/// If the parameters that the trigger supplies change, for example to another node, the timer restarts.
///
/// The evaluator reads no clock. Send it the monitors' observations, followed by `clockReached` no later than
/// ``wakeAt``.
package struct TriggerEvaluator: Hashable, Sendable {
    package enum Finding: Hashable, Sendable {
        case quiet
        case unknown(reason: String)
        case holding(since: Instant, until: Instant)
        /// The condition has reached its hold time.
        ///
        /// This is reported once.
        case fired(since: Instant)
        /// The condition is still true and has already fired.
        case spent(since: Instant)
    }

    private struct Span: Hashable, Sendable {
        let since: Instant
        let parameters: [String: Fact]
        var hasFired = false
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
    private var span: Span?
    private var inheritance: Inheritance?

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
        self.trigger = trigger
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
        self.view = TriggerView(of: trigger, in: self.context)
    }

    /// The nodes of all the plan's selections, sorted.
    package var selectedNodes: [NodeName] {
        Set(self.context.plan.selections.flatMap { self.context.nodes(selectedBy: $0.name) }).sorted()
    }

    /// The time since which the condition has been true, if it is true.
    package var holdsSince: Instant? { self.span?.since }

    /// Describes which clauses of the condition are false, and with which values.
    package var explanation: String {
        self.context.explanation(ofFalse: self.trigger.condition, with: self.view.lists)
    }

    /// The parameters for a run, while the condition is true.
    package var parameters: [String: Fact] { self.span?.parameters ?? [:] }

    /// The state to persist across a restart, including inherited state that has not been confirmed yet.
    package var holding: (since: Instant, parameters: [String: Fact])? {
        let span = self.span ?? self.inheritance.flatMap { $0.until >= self.context.now ? $0.span : nil }
        return span.map { ($0.since, $0.parameters) }
    }

    /// Inherits a previous daemon's state.
    ///
    /// If the condition is found true by `until`, a short restart does not interrupt its hold time.
    package mutating func inherit(since: Instant, parameters: [String: Fact], until: Instant) {
        self.inheritance = Inheritance(span: Span(since: since, parameters: parameters), until: until)
    }

    /// The time at which `clockReached` is due.
    package var wakeAt: Instant? {
        guard let span = self.span, !span.hasFired else {
            return nil
        }
        return span.since + self.trigger.holdsFor
    }

    /// Records a node's facts and current health, without evaluating the condition.
    package mutating func see(_ node: NodeName, _ facts: [String: Fact], health: Fact?, at moment: Instant) {
        self.context.now = max(self.context.now, moment)
        self.view.see(node, facts, health: health, at: self.context.now, for: self.staleAfter)
    }

    /// Evaluates the condition with all observations so far.
    package mutating func clockReached(at moment: Instant) -> Finding {
        self.context.now = max(self.context.now, moment)
        self.view.discard(olderThan: self.staleAfter, at: self.context.now)
        return self.judge()
    }

    private mutating func judge() -> Finding {
        switch self.view.settled ?? self.view.verdict(on: self.trigger, in: self.context) {
        case .fails:
            self.span = nil
            self.inheritance = nil
            return .quiet
        case .unknown(let reason):
            self.span = nil
            return .unknown(reason: reason)
        case .holds:
            let earlier = self.inheritance.flatMap { $0.until >= self.context.now ? $0.span : nil }
            self.inheritance = nil
            let parameters = self.view.parameters
            let same = (self.span ?? earlier).flatMap { $0.parameters == parameters ? $0 : nil }
            var span = same ?? Span(since: self.context.now, parameters: parameters)
            defer { self.span = span }
            guard !span.hasFired else {
                return .spent(since: span.since)
            }
            let due = span.since + self.trigger.holdsFor
            guard self.context.now >= due else {
                return .holding(since: span.since, until: due)
            }
            span.hasFired = true
            return .fired(since: span.since)
        }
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
