// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan

/// The condition of a trigger with `for_each`, split at its outermost `&&`.
///
/// A clause over a list costs time for each of its nodes, so evaluating it for each node would be quadratic. Clauses
/// without the variable are therefore evaluated once, and clauses with both the variable and a list only for the nodes
/// that meet all the others.
struct NodeCondition: Hashable, Sendable {
    let variable: String
    /// The clauses that do not read the variable.
    private var shared: [Expression] = []
    /// The clauses that read the variable and no list.
    private var own: [Expression] = []
    private var mixed: [Expression] = []

    /// Fails if the trigger has no `for_each`.
    init?(of trigger: PlanTrigger, in plan: Plan) {
        guard let variable = trigger.forEach?.name else {
            return nil
        }
        self.variable = variable
        let whole = trigger.condition.cel
        let parts = if case .all(let operands) = whole.root.kind { operands.map(whole.part) } else { [whole] }
        for part in parts {
            let clause = Expression(part, place: trigger.condition.place)
            if !part.freeNames.contains(variable) {
                self.shared.append(clause)
            } else if plan.selections.contains(where: { part.freeNames.contains($0.name) }) {
                self.mixed.append(clause)
            } else {
                self.own.append(clause)
            }
        }
    }

    func sharedVerdict(with values: NamedValues, in context: RunContext) -> Verdict {
        Self.verdict(on: self.shared, values, context)
    }

    func ownVerdict(with values: NamedValues, in context: RunContext) -> Verdict {
        Self.verdict(on: self.own, values, context)
    }

    /// Returns the verdict for the node in `values`.
    func verdict(given shared: Verdict, with values: NamedValues, in context: RunContext) -> Verdict {
        let own = shared == .fails ? shared : self.ownVerdict(with: values, in: context)
        guard own == .holds else {
            return own
        }
        return shared == .holds ? Self.verdict(on: self.mixed, values, context) : shared
    }

    private static func verdict(on clauses: [Expression], _ values: NamedValues, _ context: RunContext) -> Verdict {
        var result = Verdict.holds
        for clause in clauses where result != .fails {
            let verdict = context.verdict(on: clause, with: values)
            if result == .holds || verdict == .fails {
                result = verdict
            }
        }
        return result
    }
}
