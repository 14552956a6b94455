// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary

/// Says when the condition of a trigger has held long enough to start its runbook.
///
/// ```
///     quiet ──holds──▶ holding ──for──▶ fired ──▶ spent
///       ▲                 │ does not hold,         │ does not hold,
///       └─────────────────┴ or cannot be told ─────┘ or cannot be told
/// ```
///
/// Unknown neither starts the clock nor lets it run on: `for: 30s` means that the condition was *known* to hold for thirty seconds,
/// and a moment in which nobody could tell breaks that. What was last seen longer than `staleAfter` ago is unknown. A trigger fires
/// once for each time that its condition comes to hold; cool-down and limits belong to whoever starts runs. When the parameters that it gives
/// change, it holds of something else, such as another node, and its time begins anew.
///
/// The watch reads no clock. Feed it what the monitors see, and `clockReached` after that and no later than ``wakeAt``.
package struct TriggerEvaluator: Hashable, Sendable {
    package enum Finding: Hashable, Sendable {
        case quiet
        case unknown(reason: String)
        case holding(since: Instant, until: Instant)
        /// The moment has come; said once.
        case fired(since: Instant)
        /// It still holds and has fired already.
        case spent(since: Instant)
    }

    private struct Span: Hashable, Sendable {
        let since: Instant
        let parameters: [String: Fact]
        var hasFired = false
    }

    /// What an earlier watch saw last, and until when it counts.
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

    /// Watches one trigger of a plan.
    ///
    /// The parameters are what conditions may read besides the nodes: the runbook's defaults, for a triggered run. An observation says
    /// nothing any more after `staleAfter`, which should be several rounds of the monitors.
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

    /// Since when the condition holds, if it does.
    package var holdsSince: Instant? { self.span?.since }

    /// Says which clauses of the condition are false, and with which values.
    package var explanation: String {
        self.context.explanation(ofFalse: self.trigger.condition, with: self.view.lists)
    }

    /// What it gives to a run, while it holds.
    package var parameters: [String: Fact] { self.span?.parameters ?? [:] }

    /// What the next watch is to go on with: also what this one has inherited, and had no time to see for itself.
    package var holding: (since: Instant, parameters: [String: Fact])? {
        let span = self.span ?? self.inheritance.flatMap { $0.until >= self.context.now ? $0.span : nil }
        return span.map { ($0.since, $0.parameters) }
    }

    /// Goes on with what an earlier watch saw, if the condition is found to hold by then: a short restart is no moment in which it did not.
    package mutating func inherit(since: Instant, parameters: [String: Fact], until: Instant) {
        self.inheritance = Inheritance(span: Span(since: since, parameters: parameters), until: until)
    }

    /// When `clockReached` is due.
    package var wakeAt: Instant? {
        guard let span = self.span, !span.hasFired else {
            return nil
        }
        return span.since + self.trigger.holdsFor
    }

    /// Takes in what was seen of a node, and what is thought of it by now, which it says nothing of yet.
    package mutating func see(_ node: NodeName, _ facts: [String: Fact], health: Fact?, at moment: Instant) {
        self.context.now = max(self.context.now, moment)
        self.view.see(node, facts, health: health, at: self.context.now, for: self.staleAfter)
    }

    /// What there is to say of all that was seen.
    package mutating func clockReached(at moment: Instant) -> Finding {
        self.context.now = max(self.context.now, moment)
        self.view.forget(olderThan: self.staleAfter, at: self.context.now)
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
    /// The nodes of all its selections as they are with these parameters, sorted.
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
