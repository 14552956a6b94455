// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Warns about a loop over a whole role that stops each node and changes it, while no later step starts it.
///
/// A run waits for the first node of such a loop and then asks, unless the runbook declares what is meant.
enum EmptiedRoleRules {
    /// Checks the lists of a runbook, whose order is that of the file.
    static func check(_ regions: [RuleRegion], _ rules: LintRules) -> [Diagnostic] {
        let assumptions = rules.plan.assumptions
        let declared = (assumptions?.fullStop ?? []) + (assumptions?.leftStopped ?? [])
        return regions.compactMap { region in
            guard let list = region.loop?.syntax.elements?.cel?.text, !declared.contains(list),
                let selection = rules.plan.selections.first(where: { $0.name == list }), let role = selection.role,
                selection == Selection(name: list, role: role), rules.configuredRoles.sizes[role] != 1,
                let stop = region.acts.first(where: { $0.effect == .stops && $0.nodes != nil }),
                let change = region.acts.last(where: { $0.index > stop.index && $0.effect == .changes }),
                !self.mayStart(role, after: stop, in: rules.plan), !rules.hasWarned(of: stop.step)
            else {
                return nil
            }
            return .advice(
                Diagnostic.Code(478),
                "the loop stops every node of '\(list)', and no later step declares that it starts them",
                at: stop.step.name.span,
                help: "if '\(change.step.name.value)' starts the node, write 'effect: starts'; "
                    + "if the nodes are meant to stay down, add 'assume: { left_stopped: [\(list)] }'"
            )
        }
    }

    /// Whether the stop has a cleanup that starts, or a step below it may start the role; called runbooks always count.
    private static func mayStart(_ role: String, after stop: RuleRegion.Action, in plan: Plan) -> Bool {
        let others = plan.selections.filter { $0.role != nil && $0.role != role }.map(\.name)
        func starts(_ state: PlanState) -> Bool {
            if case .run(let action) = state.action, let list = action.targets?.nodes.text, others.contains(list) {
                return false
            }
            return state.action.effect == .starts || state.action.effect == .restarts
        }
        return plan.regions.contains { region in
            switch region.role {
            case .undo, .onFailure: false
            case .called, .cleanup, .finally: region.states.contains(where: starts)
            case .main, .loop, .branch:
                region.states.contains { starts($0) && $0.place.line >= stop.step.span.start.line }
            }
        }
    }
}
