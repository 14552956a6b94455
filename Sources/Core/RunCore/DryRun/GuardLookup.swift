// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunActions
package import RunPlan
package import RunVocabulary

/// The values at a guard that a dry run assumes, with which it can show what is true now.
///
/// A guard is an `ensure`, a `require`, or a branch of which one side only fails.
package struct GuardLookup: Hashable, Sendable {
    /// The values of a guard's condition with which the run fails.
    struct Failure: Hashable, Sendable {
        var value = false
        var includesUnknown = true
    }

    private struct Assignment: Hashable, Sendable {
        let name: String
        /// `nil` if the variable's value at the guard will do.
        let value: Expression?
    }

    private let context: CopyOnWriteBox<RunContext>
    private let failure: Failure
    /// The assignments of the `set` steps that are evaluated again before the guard.
    private var assignments: [[Assignment]] = []

    init(_ context: RunContext, failure: Failure = Failure()) {
        var values = context
        values.dryRun = nil
        values.invalidateFacts()
        (self.context, self.failure) = (CopyOnWriteBox(values), failure)
    }

    private static func condition(of state: PlanState) -> Expression? {
        if case .choose(let action) = state.action { action.branches.first?.when } else { state.require }
    }

    /// Traces the guard's undecided variables back through the earlier `set` steps, which are given in their order.
    package mutating func trace(_ state: PlanState, through sets: [(values: [NamedExpression], isCertain: Bool)]) {
        let context = self.context.value
        func isUndecided(_ name: String) -> Bool {
            context.variable(name)?.value.innerUncertainty?.reasons.contains {
                $0.contains(CommandReport.assumedReason)
            } ?? false
        }
        var needed = Set((Self.condition(of: state)?.cel.freeNames ?? []).filter(isUndecided))
        var overwritten: Set<String> = []
        for (values, isCertain) in sets.reversed() {
            overwritten.formUnion(values.map(\.name))
            let used = values.filter { needed.contains($0.name) }
            guard isCertain || used.isEmpty else {
                self.assignments = []
                return
            }
            self.assignments.insert(
                values.map { Assignment(name: $0.name, value: needed.contains($0.name) ? $0.value : nil) },
                at: 0
            )
            needed.subtract(used.map(\.name))
            needed.formUnion(used.flatMap(\.value.cel.freeNames).filter { isUndecided($0) || overwritten.contains($0) })
        }
    }

    private func expressions(of state: PlanState) -> [Expression] {
        self.assignments.joined().compactMap(\.value) + (Self.condition(of: state).map { [$0] } ?? [])
    }

    /// The nodes whose facts the step's guard reads.
    package func nodes(readBy state: PlanState) -> [NodeName] {
        Set(self.expressions(of: state).flatMap { self.context.value.staleNodes(for: $0) }).sorted()
    }

    /// The names of the steps whose results the step's guard reads.
    package func steps(readBy state: PlanState) -> [String] {
        let paths = self.expressions(of: state).flatMap(\.cel.referencedPaths).map(\.path)
        return paths.filter { $0.count > 1 && $0[0] == "steps" }.map { $0[1] }
    }

    /// Says what the guard is with these facts and probe results; `nil` if it needs more.
    package func verdict(on state: PlanState, facts: [ProbeReport], answers: [(Lookup, [ProbeReport])]) -> String? {
        guard let condition = Self.condition(of: state) else {
            return nil
        }
        var (context, scope) = (self.context.value, Scope())
        context.observe(facts)
        for (lookup, reports) in answers {
            scope.keep(lookup.record(with: reports), isFirst: false)
        }
        context.scopes.append(scope)
        for values in self.assignments {
            let before = context
            for assignment in values {
                let value =
                    assignment.value.map { before.evaluate($0) } ?? self.context.value.variable(assignment.name)?.value
                context.scopes[context.scopes.count - 1].variables.set(assignment.name, to: value ?? .undecided)
            }
        }
        // A variable may now hold nodes that were not observed.
        let read = self.expressions(of: state).flatMap { context.staleNodes(for: $0) }
        guard Set(read).isSubset(of: self.nodes(readBy: state)) else {
            return nil
        }
        switch context.verdict(on: condition) {
        case .holds where self.failure.value:
            return "false: the run fails if \(condition.cel.oneLine), which is the case"
        case .fails where self.failure.value: return "true"
        case .unknown where !self.failure.includesUnknown: return nil
        case let verdict: return Lookup.text(of: verdict) { context.explanation(ofFalse: condition) }
        }
    }
}

extension RunContext {
    /// Treats an undecided branch as a guard if one of its two sides only fails.
    mutating func assumeGuard(in action: ChooseAction, of step: StepMachine) {
        guard action.form != .ensure, action.branches.count == 1,
            case let failsIfTrue = !self.continues(at: action.branches[0].next, after: step),
            failsIfTrue == self.continues(at: action.otherwise, after: step)
        else {
            return
        }
        let failsIfUnknown = !self.continues(at: action.ifUnknown ?? .fail, after: step)
        var assumption = Assumption(step: step.key, kind: .check("the run does not take the failing branch"))
        assumption.guardLookup = GuardLookup(self, failure: .init(value: failsIfTrue, includesUnknown: failsIfUnknown))
        let placed = DryRunState.Placed(position: self.effectCount, assumption: assumption)
        self.dryRun?.value.assumptions.append(placed)
    }
}
