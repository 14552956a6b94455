// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Warns about a runbook that stops a node first, and then asks whether to do what the stop was for.
enum LateApprovalRules {
    static func check(_ region: RuleRegion, _ rules: LintRules) -> [Diagnostic] {
        // A trigger may ask before the run starts, and its node is usually broken already.
        guard let gate = region.gates.first, !rules.isTriggered, !region.isInHandler, region.states[gate].when == nil,
            let stop = region.acts.last(where: { $0.index < gate }), stop.effect == .stops, stop.nodes != nil,
            self.leadsStraight(from: stop.index, to: gate, in: region),
            let next = region.acts.first(where: { $0.index > gate && $0.effect.isMutating }), next.effect.endangersData,
            !self.mayAskEarlier(than: region.states[gate], in: rules.plan)
        else {
            return []
        }
        let name = region.steps[gate].name
        return [
            .advice(
                Diagnostic.Code(488),
                "'\(name.value)' asks for approval only after '\(stop.step.name.value)' has stopped a node",
                at: name.span,
                notes: [Diagnostic.Note(message: "the node is stopped here", span: stop.step.name.span)],
                help: "move the approval above the stop, so that the node serves while the approver decides"
            )
        ]
    }

    /// Whether only waits lie between two steps, so that the approver learns nothing from the stop.
    private static func leadsStraight(from stop: Int, to gate: Int, in region: RuleRegion) -> Bool {
        (stop..<gate).allSatisfy { index in
            region.states[index].routes.succeeded == .state(index + 1)
                && (index == stop || ["wait", "pause"].contains(region.states[index].action.verb))
        }
    }

    private static func mayAskEarlier(than gate: PlanState, in plan: Plan) -> Bool {
        plan.regions.contains { list in
            list.states.contains { state in
                state.step != gate.step && state.place.line <= gate.place.line
                    && (state.action.gate != nil || state.action.verb == "call")
            }
        }
    }
}
