// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

/// Detects properties that hold vacuously, because no path decides the relevant actions or the steps have none.
struct Vacuity {
    let plan: Plan
    let exploration: Exploration

    init(_ verification: Verification, _ exploration: Exploration) {
        self.plan = StepLocations(verification.binding.plan).plan
        self.exploration = exploration
    }

    /// Descriptions of the branches that were never taken.
    var untried: [String] {
        self.plan.states.filter { self.exploration.reached.contains($0.state.step) }.flatMap { id, state in
            self.exploration.decisions.untried(at: state, among: self.plan[id.region].states)
        }
    }

    /// Describes the reached steps that decide on values that the model does not vary.
    func fixedReadings(of verification: Verification) -> [String] {
        let readings = FixedReadings(self.plan, verification.binding, verification.assumptions)
        return self.plan.states.map(\.state).filter { self.exploration.reached.contains($0.step) }.flatMap { state in
            readings.read(by: state).map { "'\(state.step)' (line \(state.place.line)) depends on \($0)" }
        }
    }

    /// Returns the steps with an untried branch that bypasses a property's safeguard, so that it may hold only in the
    /// model.
    func bypasses(of property: Property) -> [(part: StaticPaths.Part, reason: String)] {
        self.plan.states.filter { self.exploration.reached.contains($0.state.step) }.flatMap { id, state in
            var found: [(part: StaticPaths.Part, reason: String)] = []
            if self.exploration.decisions.isNeverSkipped(state), self.skipping(state, mayBreak: property) {
                found.append((.skip(id), "'\(state.step)' has a 'when', but no explored path skips it"))
            }
            for (next, how) in self.exploration.decisions.untakenBranches(of: state)
            where self.mayBreak(property, from: id, to: next) {
                found.append((.branch(id, next), "no explored path leaves '\(state.step)' \(how)"))
            }
            return found
        }
    }

    /// Whether the step is a safeguard, or contains one for a step outside it.
    private func skipping(_ state: PlanState, mayBreak property: Property) -> Bool {
        self.rests(property, on: state)
            || self.plan.holds(in: state) { self.rests(property, on: $0) }
                && self.isChecked(property, outside: [state])
    }

    /// Whether the property is checked at a step that is neither one of these nor nested with one of them.
    private func isChecked(_ property: Property, outside states: [PlanState]) -> Bool {
        self.plan.states.contains { _, other in
            self.isChecked(property, at: other)
                && !states.contains { state in
                    self.plan.holds(in: state) { $0.step == other.step }
                        || self.plan.holds(in: other) { $0.step == state.step }
                }
        }
    }

    /// Whether a branch can reach the property's subject without passing any of its safeguards.
    private func mayBreak(_ property: Property, from choice: StateID, to next: Int) -> Bool {
        let states = self.plan[choice.region].states
        let isNotified = property == .operatorIsNotified
        let guards = Set(
            states.indices.filter { index in
                self.plan.holds(in: states[index]) { isNotified ? $0.sendsNotification : self.rests(property, on: $0) }
            }
        )
        func unguarded(from start: Int) -> Set<Int> {
            var (found, open) = (Set<Int>(), [start])
            while let index = open.popLast() {
                open += !guards.contains(index) && found.insert(index).inserted ? states[index].destinations : []
            }
            return found
        }
        guard !guards.isEmpty || isNotified && choice.region == Plan.main, unguarded(from: 0).contains(choice.index)
        else {
            return false
        }
        let ahead = unguarded(from: next).map { states[$0] }
        // The safeguard of a nested list may protect a step that follows the list.
        let leavesList = !isNotified && choice.region != Plan.main && ahead.contains(where: \.endsListSuccessfully)
        return ahead.contains { self.isChecked(property, at: $0) }
            || leavesList && self.isChecked(property, outside: states)
    }

    private func isChecked(_ property: Property, at state: PlanState) -> Bool {
        if property == .operatorIsNotified {
            guard self.plan.reportTo == nil, case .finish(let outcome, _) = state.action,
                outcome == .failed || outcome == .escalated
            else {
                return false
            }
            return !(self.plan.finally.map { self.plan[$0].states.contains(where: \.sendsNotification) } ?? false)
        }
        guard case .own(let index) = property else {
            return self.plan.holds(in: state) { $0.action.acting?.effect.endangersData ?? false }
        }
        switch self.plan.properties[index] {
        case .before(_, let then): return self.plan.holds(in: state) { $0.step == then }
        case .exclusive(let periods): return self.plan.holds(in: state) { periods.flatMap(\.from).contains($0.step) }
        case .everyChange: return self.plan.holds(in: state, self.changes)
        case .everyPathNotifies(let channel, let unless) where self.plan.reportTo?.contains(channel) ?? false:
            guard case .finish(.notNeeded, _) = state.action else {
                return false
            }
            return state.severity == nil && unless != .notNeeded
        case .everyPathNotifies(_, let unless), .everyPathPasses(_, let unless):
            if let last = self.plan.finally, self.plan[last].states.contains(where: { self.rests(property, on: $0) }) {
                return false
            }
            guard case .finish(let outcome, _) = state.action else {
                return state.routes.succeeded == .end && unless != .succeeded
            }
            return outcome != unless
        default: return false
        }
    }

    private func rests(_ property: Property, on state: PlanState) -> Bool {
        if case .dataLossIsApproved = property, case .approve = state.action {
            return self.plan.states.contains { $0.state.action.acting?.effect.endangersData ?? false }
        }
        guard case .own(let index) = property else {
            return false
        }
        switch self.plan.properties[index] {
        case .before(let step, _), .everyPathPasses(let step, _), .afterInDoubt(_, let step): return step == state.step
        case .exclusive(let periods): return periods.flatMap(\.until).contains(state.step)
        case .everyChange(let after, _): return after.contains(state.step)
        case .everyPathNotifies(let channel, _):
            return if case .notify(let action) = state.action { action.channels.contains(channel) } else { false }
        default: return false
        }
    }

    func changes(_ state: PlanState) -> Bool {
        state.action.acting?.effect.isMutating ?? false
    }

    /// Returns the reason that a property is meaningless, because it concerns the actions of a step that has none.
    func mistake(in property: PlanProperty) -> String? {
        if case .before = property {
            return nil
        }
        if case .everyPathNotifies(let channel, _) = property {
            let notified = self.plan.notifiedChannels
            let known =
                notified.isEmpty
                ? "the runbook has no notifications" : "the runbook notifies \(notified.joined(separator: ", "))"
            return notified.contains(channel) ? nil : "no step notifies '\(channel)'; \(known)"
        }
        return property.checkedSteps.first { !self.plan.acts(in: $0) }.map { step in
            "'\(step)' sends no command, and this property applies only to commands; name the step that sends one"
        }
    }

    /// Returns the reason that a property was not verified although no violation was found.
    func reason(for property: PlanProperty) -> String? {
        for step in property.checkedSteps {
            if !self.plan.acts(in: step) {
                if !self.exploration.reached.contains(step) {
                    return "no path reaches '\(step)'"
                }
            } else if !self.exploration.acting.contains(step) {
                return "no path sends a command of '\(step)'"
            }
        }
        return nil
    }
}

extension PlanState {
    fileprivate var endsListSuccessfully: Bool {
        guard case .finish(let outcome, _) = self.action else {
            return self.routes.succeeded == .end
        }
        return outcome == .succeeded || outcome == .notNeeded
    }

    fileprivate var sendsNotification: Bool {
        if case .notify(let action) = self.action { !action.channels.isEmpty } else { false }
    }
}

extension PlanProperty {
    /// The steps at whose actions it is checked.
    ///
    /// Empty for a property that is checked at the end or continuously.
    var checkedSteps: [StepName] {
        switch self {
        case .neverStep(let step, _), .neverInTruth(let step, _), .before(_, let step), .afterInDoubt(let step, _):
            [step]
        case .neverTogether(let steps): steps
        case .exclusive(let periods): periods.flatMap(\.from)
        case .everyChange, .atMost, .everyPathNotifies, .everyPathEndsWithin, .everyPathPasses, .possible: []
        }
    }
}
