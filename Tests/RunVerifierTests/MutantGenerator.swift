// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVerifier
import RunVocabulary
import Testing

/// Generates plans with one mutation each, derived from the runbook's properties and safeguards.
///
/// The mutations imitate authoring mistakes: a missing guard, a skipped step, a notification without a channel, an
/// unbounded retry, or a gate after the action. They are applied to the plan, so they do not depend on the runbook's
/// wording.
struct MutantGenerator {
    struct Mutant: Sendable, CustomTestStringConvertible {
        var runbook: String
        var name: String
        var plan: Plan
        /// The property that the mutation must violate, if any.
        var breaks: String?

        var testDescription: String { "\(self.runbook): \(self.name)" }
    }

    private let runbook: String
    private let plan: Plan
    /// A condition that never holds.
    private let never: Expression

    init(_ runbook: String, _ plan: Plan) throws {
        self.runbook = runbook
        self.plan = plan
        let sample = try Prover.plan(
            "runbook: sample\nsteps:\n  - { id: rest, when: 1 > 2, pause: 1s }\n  - { id: again, pause: 1s }\n"
        )
        guard let never = sample.states.first?.state.when else {
            throw Prover.Faulty(description: "the sample has lost its condition")
        }
        self.never = never
    }

    var mutants: [Mutant] {
        self.fromProperties + self.fromSafeguards
    }

    // MARK: Mutations derived from properties

    /// For each property, the mutation that it guards against.
    private var fromProperties: [Mutant] {
        self.plan.properties.compactMap { property -> Mutant? in
            switch property {
            // FailoverProofTests plants the mistakes for these.
            case .exclusive, .everyChange: return nil
            case .before(let first, let then):
                return self.mutant("'\(first)' before '\(then)' is passed over", breaks: property) { plan in
                    plan.change(first) { $0.when = self.never }
                }
            case .everyPathNotifies(let channel, _):
                return self.mutant("'\(channel)' is not told", breaks: property) { plan in
                    plan.reportTo = plan.reportTo.map { _ in ["nobody"] }
                    plan.changeAll { state in
                        if case .notify(var action) = state.action {
                            action.channels = ["nobody"]
                            state.action = .notify(action)
                        }
                    }
                }
            case .everyPathEndsWithin:
                return self.mutant("it may take a year", breaks: property) { plan in
                    plan.deadline = nil
                    plan.changeAll { state in
                        state.deadline = nil
                        state.retry?.attempts = 100_000
                        state.retry?.within = nil
                        if case .wait(var action) = state.action {
                            action.timeout = .minutes(1_000_000)
                            state.action = .wait(action)
                        }
                        if case .run(var action) = state.action {
                            action.timeout = .minutes(1_000_000)
                            state.action = .run(action)
                        }
                    }
                }
            case .everyPathPasses(let step, _):
                return self.mutant("'\(step)' is passed over", breaks: property) { plan in
                    plan.change(step) { $0.when = self.never }
                }
            // A run can end as 'succeeded' or 'failed' without a finish step.
            case .possible(.succeeded), .possible(.failed), .possible(.cancelled): return nil
            case .possible(let outcome):
                return self.mutant("it never ends \(outcome.rawValue)", breaks: property) { plan in
                    plan.deny(outcome)
                }
            case .neverStep, .neverInTruth, .neverTogether, .atMost, .afterInDoubt: return nil
            }
        }
    }

    // MARK: Mutations derived from safeguards

    /// Mutants that each omit one safeguard of one step.
    ///
    /// The verifier decides whether a property fails.
    private var fromSafeguards: [Mutant] {
        var all: [Mutant] = []
        for (id, state) in self.plan.states {
            if state.require != nil {
                all.append(self.mutant("'\(state.step)' requires nothing") { $0[id].require = nil })
            }
            if state.when != nil {
                all.append(self.mutant("'\(state.step)' asks for no reason") { $0[id].when = nil })
            }
            switch state.action {
            case .notify(var action):
                action.channels = ["nobody"]
                all.append(self.mutant("'\(state.step)' tells nobody") { $0[id].action = .notify(action) })
            case .approve:
                all.append(self.mutant("'\(state.step)' is taken as granted") { $0[id].when = self.never })
            case .probe, .wait:
                all.append(self.mutant("'\(state.step)' does not look") { $0[id].when = self.never })
            case .run(var action):
                if action.verify != nil {
                    action.verify = nil
                    all.append(self.mutant("'\(state.step)' proves nothing") { $0[id].action = .run(action) })
                }
            case .request, .confirm, .choose, .parallel, .forEach, .call, .set, .pause, .finish: break
            }
            if let next = self.plan.neighbour(of: id) {
                all.append(self.mutant("'\(state.step)' comes after the next") { $0.swap(id, next) })
            }
        }
        return all
    }

    private func mutant(
        _ name: String,
        breaks property: PlanProperty? = nil,
        _ change: (inout Plan) -> Void
    ) -> Mutant {
        var plan = self.plan
        change(&plan)
        return Mutant(runbook: self.runbook, name: name, plan: plan, breaks: property?.text)
    }
}

extension Plan {
    fileprivate subscript(id: StateID) -> PlanState {
        get { self.regions[id.region.index].states[id.index] }
        set { self.regions[id.region.index].states[id.index] = newValue }
    }

    fileprivate mutating func change(_ step: StepName, _ body: (inout PlanState) -> Void) {
        self.changeAll { state in
            if state.step == step {
                body(&state)
            }
        }
    }

    fileprivate mutating func changeAll(_ body: (inout PlanState) -> Void) {
        for region in self.regions.indices {
            for state in self.regions[region].states.indices {
                body(&self.regions[region].states[state])
            }
        }
    }

    /// Replaces every end with this outcome by another.
    ///
    /// A run that reaches the end of its list becomes `escalated` instead of `succeeded`.
    fileprivate mutating func deny(_ outcome: RunOutcome) {
        let other: RunOutcome = outcome == .escalated ? .failed : .escalated
        self.changeAll { state in
            if case .finish(outcome, let message) = state.action {
                state.action = .finish(outcome: other, message: message)
            }
        }
    }

    /// Returns the next step in the list, if this step leads to it and both have the same other routes.
    fileprivate func neighbour(of id: StateID) -> StateID? {
        let states = self.regions[id.region.index].states
        let next = StateID(region: id.region, index: id.index + 1)
        guard states.indices.contains(next.index), states[id.index].routes.succeeded == .state(next.index),
            states[id.index].isMovable, states[next.index].isMovable
        else {
            return nil
        }
        return next
    }

    /// Swaps the actions of two states, and keeps their routes.
    fileprivate mutating func swap(_ one: StateID, _ other: StateID) {
        let (first, second) = (self[one], self[other])
        self[one] = second
        self[one].routes = first.routes
        self[other] = first
        self[other].routes = second.routes
    }
}

extension PlanState {
    fileprivate var isMovable: Bool {
        switch self.action {
        case .probe, .wait, .run, .request, .approve, .confirm, .notify: true
        case .choose, .parallel, .forEach, .call, .set, .pause, .finish: false
        }
    }
}
