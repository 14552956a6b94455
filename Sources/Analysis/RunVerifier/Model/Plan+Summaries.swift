// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunVocabulary

/// Replaces the calls that `assume: { summarized: … }` names with one command each.
///
/// The command changes something if the called runbook can with these arguments and any settings. It can fail or be in
/// doubt like any command, and has each outcome that the runbook can have.
extension Plan {
    /// The exit status of a summary whose runbook was not needed.
    private static let notNeededStatus = 3

    package func summarizingCalls() throws(Verification.Refusal) -> Plan {
        guard let names = self.assumptions?.summarized else {
            return self
        }
        let possible = StaticPaths(self).parts
        var plan = self
        plan.assumptions?.summarized = nil
        for (id, _) in self.states where plan[id.region].states.indices.contains(id.index) {
            guard case .call(var call) = plan[id].action, names.contains(call.runbook) else {
                continue
            }
            let regions = self.regions(inside: self[id].action.regions)
            let inside = self.states.filter { regions.contains($0.id.region) }
            let states = inside.filter { possible.contains(.work($0.id)) }.map(\.state)
            let summary = try Self.summary(of: call, states, all: inside.map(\.state), for: self[id])
            for region in regions {
                plan.regions[region.index].states = region == call.regions.main ? summary : []
            }
            (call.arguments, call.parameters, call.selections) = ([], [], [])
            call.regions = RunbookRegions(main: call.regions.main)
            plan.regions[id.region.index].states[id.index].action = .call(call)
        }
        return plan
    }

    private func regions(inside outer: [RegionID]) -> Set<RegionID> {
        outer.reduce(Set(outer)) { $0.union(self.regions(inside: self[$1].states.flatMap(\.regions))) }
    }

    private static func summary(
        of call: CallAction,
        _ possible: [PlanState],
        all: [PlanState],
        for step: PlanState
    ) throws(Verification.Refusal) -> [PlanState] {
        let place = step.place
        let effects = possible.compactMap { $0.action.acting?.effect }
        let selections =
            call.selections
            + all.flatMap { state -> [Selection] in
                if case .call(let inner) = state.action { inner.selections } else { [] }
            }
        // The model must see what happens to brokers and voters.
        let hasModelledNodes = selections.contains { $0.role.map { RoleTraits.builtIn(named: $0) != nil } ?? true }
        let stopsNodes = effects.contains { $0.takesDown } && hasModelledNodes
        guard let deadline = call.regions.deadline, call.outputs == nil, !stopsNodes,
            let word = CELTemplate.parse("\(call.runbook) (\(step.step))").0,
            let isNotNeeded = CELExpression.parse("steps.summary.results[0].exit_status == \(Self.notNeededStatus)").0
        else {
            throw Verification.Refusal(
                message: "the runbook '\(call.runbook)' cannot be summarized",
                help: "it needs a 'deadline', and must have no 'outputs' and stop no broker, voter or named node"
            )
        }
        var action = RunAction(
            targets: nil,
            command: .command([Template(word, place: place)]),
            effect: effects.first(where: \.endangersData)
                ?? (effects.contains(where: \.isMutating) ? .changes : .reads),
            // Whether a call repeats an earlier one's command depends on its own steps.
            repeating: .safe,
            timeout: deadline,
            batch: Batch(size: .number(1), pause: .zero, maxFailures: .number(0)),
            verify: nil
        )
        let mayBeNotNeeded = possible.contains { if case .finish(.notNeeded, _) = $0.action { true } else { false } }
        action.expected = mayBeNotNeeded ? [0...0, Self.notNeededStatus...Self.notNeededStatus] : nil
        var routes = Routes(succeeded: mayBeNotNeeded ? .state(1) : .end, otherwise: .fail)
        routes.inDoubt = .fail
        var notNeeded = PlanState(
            step: "not_needed",
            place: place,
            action: .finish(outcome: .notNeeded, message: nil),
            routes: Routes(succeeded: .end, otherwise: .fail)
        )
        notNeeded.when = Expression(isNotNeeded, place: place)
        return [PlanState(step: "summary", place: place, action: .run(action), routes: routes)]
            + (mayBeNotNeeded ? [notNeeded] : [])
    }
}
