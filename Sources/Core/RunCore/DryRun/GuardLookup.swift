// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunActions
package import RunPlan
package import RunVocabulary

/// The values at an `ensure` or a `require` that a dry run assumes, with which it can show what is true now.
package struct GuardLookup: Hashable, Sendable {
    private let context: CopyOnWriteBox<RunContext>

    init(_ context: RunContext) {
        var values = context
        values.dryRun = nil
        values.invalidateFacts()
        self.context = CopyOnWriteBox(values)
    }

    private static func condition(of state: PlanState) -> Expression? {
        if case .choose(let action) = state.action { action.branches.first?.when } else { state.require }
    }

    /// The nodes whose facts the step's guard reads.
    package func nodes(readBy state: PlanState) -> [NodeName] {
        Self.condition(of: state).map { self.context.value.staleNodes(for: $0) } ?? []
    }

    /// The names of the steps whose results the step's guard reads.
    package static func steps(readBy state: PlanState) -> [String] {
        let paths = self.condition(of: state)?.cel.referencedPaths.map(\.path) ?? []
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
        return Lookup.text(of: context.verdict(on: condition)) { context.explanation(ofFalse: condition) }
    }
}
